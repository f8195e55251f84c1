package spaces_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
	"github.com/cotalctl/cotalctl/spaces"
)

func web(tenant any) spaces.User {
	return spaces.User{Profile: "web", Params: map[string]any{"tenant": tenant}}
}

func errorOf[T any](_ T, err error) error { return err }

// kindsOf returns the kinds that an error has, and checks what every error promises.
func kindsOf(t *testing.T, err error, secret string) (kinds []error) {
	t.Helper()
	if err == nil {
		return nil
	}
	e, ok := errors.AsType[*spaces.Error](err)
	if !ok {
		t.Fatalf("%v is a %T", err, err)
	}
	if all := fmt.Sprintf("%v %#v %+v", e, e, e.Unwrap()); strings.Contains(all, secret) {
		t.Error("the error shows a seed")
	}
	for _, kind := range []error{spaces.ErrInvalid, spaces.ErrNoSpace, spaces.ErrRefused, spaces.ErrUnreachable, spaces.ErrBusy, context.Canceled,
		context.DeadlineExceeded} {
		if errors.Is(err, kind) {
			kinds = append(kinds, kind)
		}
	}
	if kinds == nil {
		t.Errorf("%v has no kind", err)
	}
	return kinds
}

// leavesAfterHandshake starts a server that ends each connection after its TLS handshake, without an alert. A client sees that when its
// certificate is refused and the alert is lost. It returns the address, and the file of the authority.
func leavesAfterHandshake(t *testing.T) (address, authority string) {
	folder := t.TempDir()
	must.OK(natstest.WriteCertificate(folder, "127.0.0.1"))
	authority = filepath.Join(folder, "cert.pem")
	config := &tls.Config{Certificates: []tls.Certificate{must.Get(tls.LoadX509KeyPair(authority, filepath.Join(folder, "key.pem")))}}
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			fmt.Fprint(conn, `INFO {"tls_required":true,"max_payload":1024}`+"\r\n")
			_ = tls.Server(conn, config).Handshake() // the client reports a failure
			conn.Close()
		}
	}()
	return listener.Addr().String(), authority
}

func TestKindsOfErrors(t *testing.T) {
	ctx := t.Context()
	dir, config := running(t, spaces.Policy{Text: []byte(shop)})
	must.Get(dir.Apply(ctx, spaces.Policy{Text: []byte("policy: other\nprofiles: {p: {publish: p}}")}))
	cred, ended := must.Get(dir.Mint(ctx, "shop", web("a"))), must.Get(dir.Mint(ctx, "shop", web("b")))
	must.Get(dir.Revoke(ctx, "shop", ended.Name))
	seed := string(must.Get(must.Get(jwt.ParseDecoratedUserNKey(cred.Creds())).Seed()))
	with := func(edit func(*spaces.Config)) *spaces.Dir {
		c := config
		edit(&c)
		return must.Get(spaces.Open(c))
	}
	silent := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	defer silent.Close()
	frozen := with(func(c *spaces.Config) { c.Server, c.Timeout = silent.Addr().String(), 100*time.Millisecond })
	leaving := with(func(c *spaces.Config) { c.Server, c.TLSCA = leavesAfterHandshake(t) })
	missing := with(func(c *spaces.Config) { c.Dir = filepath.Join(t.TempDir(), "none") })
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	var decoded spaces.Credential
	must.OK(json.Unmarshal(must.Get(json.Marshal(cred)), &decoded))
	user := func(edit func(*spaces.User)) spaces.User {
		u := web("c")
		edit(&u)
		return u
	}
	system := must.Get(os.ReadFile(filepath.Join(config.Dir, "creds", "cotalctl-doctor.creds")))
	locked := func() error {
		defer must.Get(must.Get(keydir.Open(config.Dir)).Lock(ctx))()
		return errorOf(with(func(c *spaces.Config) { c.Timeout = 50 * time.Millisecond }).Apply(ctx, spaces.Policy{Text: []byte(shop)}))
	}
	for _, c := range []struct {
		name      string
		got, want error
	}{
		{"a number from JSON", errorOf(dir.Mint(ctx, "shop", web(float64(7)))), nil},
		{"a checked mint", errorOf(dir.Mint(ctx, "shop", user(func(u *spaces.User) { u.Check = true }))), nil},
		{"the doctor", errorOf(dir.Doctor(ctx, "shop")), nil},
		{"a good policy", spaces.Check(spaces.Policy{Text: []byte(shop)}), nil},
		{"no directory named", errorOf(spaces.Open(spaces.Config{})), spaces.ErrInvalid},
		{"an empty URL", errorOf(spaces.Open(spaces.Config{Dir: "d", Server: " , "})), spaces.ErrInvalid},
		{"a port of letters", errorOf(spaces.Open(spaces.Config{Dir: "d", Server: "nats://h:x"})), spaces.ErrInvalid},
		{"a zero Dir", errorOf(new(spaces.Dir).Mint(ctx, "", web("a"))), spaces.ErrInvalid},
		{"a fraction", errorOf(dir.Mint(ctx, "shop", web(0.5))), spaces.ErrInvalid},
		{"a wildcard", errorOf(dir.Mint(ctx, "shop", web(">"))), spaces.ErrInvalid},
		{"a seed as a value", errorOf(dir.Mint(ctx, "shop", web(seed))), spaces.ErrInvalid},
		{"a seed as the profile", errorOf(dir.Mint(ctx, "shop", spaces.User{Profile: seed})), spaces.ErrInvalid},
		{"no value", errorOf(dir.Mint(ctx, "shop", spaces.User{Profile: "web"})), spaces.ErrInvalid},
		{"seconds as a TTL", errorOf(dir.Mint(ctx, "shop", user(func(u *spaces.User) { u.TTL = 3600 }))), spaces.ErrInvalid},
		{"a key with a line end", errorOf(dir.Mint(ctx, "shop", user(func(u *spaces.User) { u.Key = cred.Key + "\n" }))), spaces.ErrInvalid},
		{"an unknown user", errorOf(dir.Revoke(ctx, "shop", "web.nobody")), spaces.ErrInvalid},
		{"a credential as the user", errorOf(dir.Revoke(ctx, "shop", string(cred.Creds()))), spaces.ErrInvalid},
		{"an unknown contract", errorOf(dir.Provision(ctx, "x", spaces.Provisioning{Contract: "nope"})), spaces.ErrInvalid},
		{"a faulty policy", errorOf(dir.Apply(ctx, spaces.Policy{Text: []byte("policy: [")})), spaces.ErrInvalid},
		{"listed users without Out", errorOf(dir.Apply(ctx, spaces.Policy{Text: []byte(shop + "users: {web: [a]}")})), spaces.ErrInvalid},
		{"a decoded credential", errorOf(dir.Connect(ctx, &decoded)), spaces.ErrInvalid},
		{"no credential", errorOf(dir.Connect(ctx, nil)), spaces.ErrInvalid},
		{"no directory", errorOf(missing.Doctor(ctx, "")), spaces.ErrNoSpace},
		{"no space", errorOf(dir.Mint(ctx, "shoe", web("a"))), spaces.ErrNoSpace},
		{"a failing test", spaces.Check(spaces.Policy{Text: []byte(shop + "tests: {web.a: {can: [publish x]}}")}), spaces.ErrRefused},
		{"a revoked key", errorOf(dir.Mint(ctx, "shop", user(func(u *spaces.User) { u.Renew = ended.Creds() }))), spaces.ErrRefused},
		{"a system credential", errorOf(dir.Mint(ctx, "shop", user(func(u *spaces.User) { u.Renew = system }))), spaces.ErrRefused},
		{"a key of another space", errorOf(dir.Revoke(ctx, "other", cred.Key)), spaces.ErrRefused},
		{"a missing server", errorOf(with(func(c *spaces.Config) { c.Servers, c.Timeout = 2, time.Second }).Doctor(ctx, "shop")), spaces.ErrRefused},
		{"a server that leaves after the TLS handshake", errorOf(leaving.Revoke(ctx, "shop", ended.Key)), spaces.ErrRefused},
		{"a silent server: doctor", errorOf(frozen.Doctor(ctx, "shop")), spaces.ErrUnreachable},
		{"a silent server: revoke", errorOf(frozen.Revoke(ctx, "shop", ended.Key)), spaces.ErrUnreachable},
		{"a lock", locked(), spaces.ErrBusy},
		{"a cancelled call", errorOf(dir.Mint(cancelled, "shop", web("a"))), context.Canceled},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := kindsOf(t, c.got, seed); c.want == nil && c.got != nil || c.want != nil && (len(got) != 1 || !errors.Is(got[0], c.want)) {
				t.Errorf("got %v (%v), want %v", got, c.got, c.want)
			}
		})
	}
	if problems, _ := errors.AsType[matrix.Problems](spaces.Check(spaces.Policy{File: "p.yaml", Text: []byte("policy: [")})); len(problems) == 0 {
		t.Error("the error of a faulty policy has no problems")
	}
	if shown := fmt.Sprintf("%v %+v %#v %s", cred, cred, *cred, must.Get(json.Marshal(cred))); strings.Contains(shown, seed) || strings.Contains(shown, "eyJ") {
		t.Error("a credential shows its secret")
	}
}

func TestUserKeepsItsKey(t *testing.T) {
	ctx := t.Context()
	dir, config := running(t, spaces.Policy{Text: []byte(shop)})
	pair := must.Get(nkeys.CreateUser())
	own := web("a")
	own.Key = must.Get(pair.PublicKey())
	bare := must.Get(dir.Mint(ctx, "", own))
	must.Get(nats.Connect(config.Server, append(bare.Options(), nats.UserJWTAndSeed(bare.JWT(), string(must.Get(pair.Seed()))))...)).Close()

	first, again := must.Get(dir.Mint(ctx, "", web("b"))), web("b")
	again.Renew, again.TTL = first.Creds(), time.Hour
	second := must.Get(dir.Mint(ctx, "", again))
	must.Get(dir.Connect(ctx, second)).Close()
	got := []any{bare.Key, strings.Contains(string(bare.Creds()), "SEED"), second.Key, second.Inbox, second.Expires.Before(first.Expires)}
	if diff := cmp.Diff([]any{own.Key, false, first.Key, "_INBOX_web.b", true}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestResultOfApply(t *testing.T) {
	dir, _ := running(t, spaces.Policy{Text: []byte(shop)})
	next := []byte(shop + "  ops: {subscribe: alerts}\n")
	added := []spaces.Change{{Action: "create", Kind: "profile", Name: "ops", Detail: "subscribe alerts"}}
	for _, c := range []struct {
		policy spaces.Policy
		want   spaces.Result
	}{
		{spaces.Policy{Text: next, PlanOnly: true}, spaces.Result{Changes: added}},
		{spaces.Policy{Text: next}, spaces.Result{Changes: added, Applied: true}},
		{spaces.Policy{Text: next}, spaces.Result{Applied: true}},
	} {
		got := must.Get(dir.Apply(t.Context(), c.policy))
		if (len(got.Servers) == 1) == c.policy.PlanOnly {
			t.Errorf("a call with PlanOnly %t has the servers %v", c.policy.PlanOnly, got.Servers)
		}
		c.want.Space, c.want.Servers = "shop", got.Servers
		if diff := cmp.Diff(&c.want, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
