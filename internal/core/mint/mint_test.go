package mint

import (
	"crypto"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

type countingSigner struct {
	crypto.Signer
	calls int
}

func (s *countingSigner) Sign(rand io.Reader, message []byte, opts crypto.SignerOpts) ([]byte, error) {
	s.calls++
	return s.Signer.Sign(rand, message, opts)
}

func counted(t *testing.T) (*Issuer, *countingSigner) {
	seed, account, _ := accountKey(t, 1)
	issuer := newIssuer(t, seed, account)
	signer := &countingSigner{Signer: issuer.signer}
	issuer.signer = signer
	return issuer, signer
}

func request() Request {
	return Request{
		Set: set(patterns("a.b", "a.c.>"), patterns("_INBOX.x.>")), Profile: profile(), Name: "w1",
		UserSeed: material(7), Tags: []string{"profile:worker", "owner:Acme"}, Now: noon,
	}
}

func TestMintClaims(t *testing.T) {
	issuer, signer := counted(t)
	r := request()
	r.Now = noon.Add(900 * time.Millisecond)
	c, err := issuer.Mint(r)
	if err != nil {
		t.Fatal(err)
	}
	claims, err := jwt.DecodeUserClaims(c.JWT)
	if err != nil {
		t.Fatal(err)
	}
	type view struct {
		Name, Subject       string
		Issued, Expires     int64
		Tags, Types         []string
		Subs, Data, Payload int64
		Bearer              bool
	}
	want := view{
		Name: "w1", Subject: c.PublicKey, Issued: noon.Unix(), Expires: noon.Add(24 * time.Hour).Unix(),
		Tags: r.Tags, Types: []string{"STANDARD", "WEBSOCKET"}, Subs: -1, Data: -1, Payload: -1,
	}
	got := view{
		claims.Name, claims.Subject, claims.IssuedAt, claims.Expires, claims.Tags, claims.AllowedConnectionTypes,
		claims.Subs, claims.Data, claims.NatsLimits.Payload, claims.BearerToken,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("claims (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(r.Set.JWT(), claims.Permissions); diff != "" {
		t.Errorf("permissions (-want +got):\n%s", diff)
	}
	if signer.calls != 1 {
		t.Errorf("signatures, got %d, want 1", signer.calls)
	}
}

func TestRefused(t *testing.T) {
	bad := func(p compile.List) func(*Request) { return func(r *Request) { r.Set.Pub = p } }
	queued := patterns("a")
	queued.Allow[0].Queue = "q"
	cases := map[string]struct {
		edit func(*Request)
		want string
	}{
		"no profile":     {func(r *Request) { r.Profile = nil }, `the request needs the profile of its permission set`},
		"no set":         {func(r *Request) { r.Set = nil }, `the request needs a compiled permission set`},
		"other profile":  {func(r *Request) { r.Set.Profile = "root" }, `the permission set belongs to profile "root", not "worker"`},
		"trust":          {func(r *Request) { r.Profile.Trust = "" }, `trust of profile worker must be a trust class, not ""`},
		"lifetime class": {func(r *Request) { r.Profile.Lifetime.Class = "" }, `lifetime of profile worker must be a lifetime class, not ""`},
		"sealed":         {func(r *Request) { r.Profile.Trust = contract.TrustSealed }, `profile worker is not mintable, because it has trust sealed`},
		"never expires":  {func(r *Request) { r.Profile.Lifetime.Class = contract.LifetimeNone }, `profile worker is not mintable, because it has lifetime none`},
		"above max":      {func(r *Request) { r.TTL = 48*time.Hour + 1 }, `lifetime of profile worker must be 1s to 48h0m0s, not 48h0m0.000000001s`},
		"below a second": {func(r *Request) { r.TTL = time.Second - 1 }, `lifetime of profile worker must be 1s to 48h0m0s, not 999.999999ms`},
		"negative":       {func(r *Request) { r.TTL = -time.Hour }, `lifetime of profile worker must be 1s to 48h0m0s, not -1h0m0s`},
		"max is default": {func(r *Request) { r.Profile.Lifetime.Max, r.TTL = 0, 25*time.Hour }, `lifetime of profile worker must be 1s to 24h0m0s, not 25h0m0s`},
		"no default":     {func(r *Request) { r.Profile.Lifetime.Default = 0 }, `lifetime of profile worker must be 1s to 48h0m0s, not 0s`},
		"no clock":       {func(r *Request) { r.Now = time.Time{} }, `the issue time must be after 1970, not 0001-01-01T00:00:00Z`},
		"gate":           {func(r *Request) { r.Gate = -1 }, `limits cannot be negative, but gate is -1 and subs is 0`},
		"short seed":     {func(r *Request) { r.UserSeed = r.UserSeed[1:] }, `the user seed must be 32 bytes of raw key material, not 31 bytes`},
		"no user":        {func(r *Request) { r.UserSeed = nil }, `the user's public key must be of type user, not unknown`},
		"two users":      {func(r *Request) { r.UserPublic = "U" }, `the user key must be a seed or a public key, not both`},
		"empty tag":      {func(r *Request) { r.Tags[1] = "" }, `tag 2 is empty or is not valid UTF-8`},
		"tag twice":      {func(r *Request) { r.Tags[1] = r.Tags[0] }, `tag "profile:worker" occurs twice`},
		"name":           {func(r *Request) { r.Name = "\xff" }, `the name is not valid UTF-8`},
		"mode all":       {bad(compile.List{Mode: compile.ModeAll}), `publish permissions must have mode none or patterns, not "all"`},
		"no mode":        {bad(compile.List{}), `publish permissions must have mode none or patterns, not ""`},
		"empty list":     {bad(compile.List{Mode: compile.ModePatterns}), `publish permissions need at least one allow entry`},
		"none and allow": {bad(compile.List{Mode: compile.ModeNone, Allow: queued.Allow}), `publish permissions of mode none cannot have allow entries`},
		"publish queue":  {bad(queued), `row R-a: publish entry "a q" must have no queue`},
		"space":          {bad(patterns("a b")), `row R-a b: publish entry "a b" must have dotted tokens without white space`},
		"empty token":    {bad(patterns("a..b")), `row R-a..b: publish entry "a..b" must have dotted tokens without white space`},
		"empty pattern":  {bad(patterns("")), `row R-: publish entry "" must have dotted tokens without white space`},
		"scoped":         {func(r *Request) { r.Scoped = true }, `a scoped user of profile worker needs a signing key with a scope, not the account's identity key`},
		"not UTF-8":      {bad(patterns("a.\xff")), "row R-a.\xff: publish entry \"a.\\xff\" must have dotted tokens without white space"},
	}
	issuer, signer := counted(t)
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			r := request()
			c.edit(&r)
			_, err := issuer.Mint(r)
			if diff := cmp.Diff(c.want, fmt.Sprint(err)); diff != "" {
				t.Errorf("error (-want +got):\n%s", diff)
			}
			var p *problem.Problem
			if !errors.As(err, &p) {
				t.Errorf("error %T carries no problem", err)
			}
		})
	}
	if signer.calls != 0 {
		t.Errorf("signatures, got %d, want none", signer.calls)
	}
	if _, err := issuer.Mint(request()); err != nil || signer.calls != 1 {
		t.Errorf("the unedited request, got %v and %d signatures, want one signature", err, signer.calls)
	}
}

func TestTypedRefusals(t *testing.T) {
	issuer, _ := counted(t)
	r := request()
	r.Profile.Trust = contract.TrustSealed
	_, err := issuer.Mint(r)
	if sealed := (*SealedError)(nil); !errors.As(err, &sealed) || sealed.Profile != "worker" {
		t.Errorf("sealed, got %T", err)
	}
	r = request()
	r.TTL = 49 * time.Hour
	_, err = issuer.Mint(r)
	want := &LifetimeError{Profile: "worker", Got: 49 * time.Hour, Max: 48 * time.Hour}
	if got := (*LifetimeError)(nil); !errors.As(err, &got) || *got != *want {
		t.Errorf("lifetime, got %v, want %v", err, want)
	}
}

func TestPreparedIsTheSame(t *testing.T) {
	issuer, _ := counted(t)
	r := request()
	want, err := issuer.Mint(r)
	if err != nil {
		t.Fatal(err)
	}
	if r.Prepared, err = Prepare(r.Set); err != nil {
		t.Fatal(err)
	}
	if _, err := issuer.Mint(r); err == nil {
		t.Error("a set beside a prepared set was accepted")
	}
	r.Set = nil
	got, err := issuer.Mint(r)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want.JWT, got.JWT); diff != "" {
		t.Error(diff)
	}
}

func TestNewIssuerRefuses(t *testing.T) {
	seed, account, _ := accountKey(t, 1)
	user, err := nkeys.EncodeSeed(nkeys.PrefixByteUser, material(1))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		seed    []byte
		account string
		want    string
	}{
		"user seed":  {user, account, "the signing seed must be of type account, not user"},
		"no seed":    {nil, account, "signing seed: nkeys: invalid encoded key"},
		"no account": {seed, "", "the account must be a public account key, not a key of type unknown"},
	} {
		if _, err := NewIssuer(c.seed, c.account); fmt.Sprint(err) != c.want {
			t.Errorf("%s, got %v, want %s", name, err, c.want)
		}
	}
	if _, err := NewIssuer(seed, account); err != nil {
		t.Errorf("the good pair: %v", err)
	}
}

// TestNothingPrintsSecrets formats every type that holds key material with the verbs that a log line would use.
func TestNothingPrintsSecrets(t *testing.T) {
	issuer, _ := counted(t)
	r := request()
	c, err := issuer.Mint(r)
	if err != nil {
		t.Fatal(err)
	}
	creds, err := c.Creds()
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := ReadCreds(creds)
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	for _, v := range []any{issuer, r, &r, c, parsed} {
		for _, verb := range []string{"%v", "%+v", "%#v", "%s"} {
			text := fmt.Sprintf(verb, v)
			if len(text) > 120 || strings.Contains(text, "eyJ") || strings.Contains(text, "7 7 7") || strings.Contains(text, "0x7, 0x7") {
				t.Errorf("%s of %T prints %d bytes", verb, v, len(text))
			}
			checked++
		}
	}
	if checked != 20 {
		t.Errorf("formatted %d times, want 20", checked)
	}
}

// TestConcurrentMints shares an issuer and a prepared set between goroutines. The credentials must equal those minted sequentially.
func TestConcurrentMints(t *testing.T) {
	seed, account, _ := accountKey(t, 1)
	issuer := newIssuer(t, seed, account)
	prepared, err := Prepare(agentLike())
	if err != nil {
		t.Fatal(err)
	}
	const workers = 16
	mint := func(issuer *Issuer, n byte) string {
		r := request()
		r.UserSeed, r.Name = material(n), fmt.Sprint("user-", n)
		if n%2 == 0 {
			r.Set, r.Prepared = nil, prepared
		}
		c, err := issuer.Mint(r)
		if err != nil {
			t.Error(err)
			return ""
		}
		return c.JWT
	}
	got := make([]string, workers)
	var group sync.WaitGroup
	for n := range workers {
		group.Go(func() {
			for range 20 {
				got[n] = mint(issuer, byte(n))
			}
		})
	}
	group.Wait()
	for n := range workers {
		if want := mint(newIssuer(t, seed, account), byte(n)); got[n] != want {
			t.Errorf("credential %d differs from the one minted alone", n)
		}
	}
}
