package wire_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

func keyOf(letter string) nkeys.KeyPair {
	key, _ := nkeys.FromRawSeed(nkeys.PrefixByteUser, []byte(strings.Repeat(letter, 32)))
	return key
}

func publicOf(letter string) string {
	key, _ := keyOf(letter).PublicKey()
	return key
}

const (
	eveUID    = "eeeeeeeeeeeeeeeeeeeeeeeeee"
	stopEve   = `{"name":"stop","targetOwner":"local","targetActor":"eve","targetLifecycleUid":"` + eveUID + `"}`
	sessionID = "s123456789012345678901"
)

// scene is a set of named texts: two anchors, a root handle for al, its child for bob, a session grant, and the records. Everything
// verifies until a test edits one text.
type scene map[string]string

func newScene(t testing.TB, name, old, new string) scene {
	t.Helper()
	const window = `"validFrom":1780000000000,"validTo":1800000000000}`
	const scope = `"handles":[{"endpoint":"com.acme.>","commands":[{"name":"list","authz":"any"},{"name":"drop"},` + stopEve + `],"reads":["ev"]}]`
	const grants = `"grants":[{"endpoint":"com.acme.ci","commands":[{"name":"list"},` + stopEve + `],"reads":["ev.a"]}],`
	const common = `{"v":1,"space":"main","iat":1790000000000,"exp":1790000600000,`
	s := scene{
		"r": `{"keyId":"r","publicKey":"` + publicOf("r") + `","owner":"com.acme","roles":["handles"],"scope":{` + scope + `},` + window,
		"a": `{"keyId":"a","publicKey":"` + publicOf("a") + `","owner":"local.al","ownerLifecycleUid":"` + hUID +
			`","roles":["handles","sessions"],"scope":{"sessions":["com.acme.>"],` + scope + `},` + window,
		"root": common + grants + `"id":"h1","issuer":{"keyId":"r"},"holder":{"id":"local.al","lifecycleUid":"` + hUID + `"},"sturdy":true}`,
		"child": common + grants + `"id":"h2","issuer":{"keyId":"a"},"holder":{"id":"local.bob","lifecycleUid":"` + tUID +
			`"},"parentDigest":"PARENT","sturdy":false,"epoch":3}`,
		"grant": common + `"sessionId":"` + sessionID + `","nonce":"n123456789012345678901","issuer":{"keyId":"a"},"window":8,
			"holder":{"id":"local.bob","lifecycleUid":"` + tUID + `","processEpoch":3},"target":{"id":"local.eve","lifecycleUid":"` + eveUID + `"},
			"endpoint":"com.acme.ci","serving":{"instanceId":"` + instA + `","epoch":5},
			"subjects":{"in":"cotal.main.eps.com_acme_ci.` + sessionID + `.5.in","out":"cotal.main.eps.com_acme_ci.` + sessionID + `.5.out"}}`,
		"al": hUID, "bob": tUID, "eve": eveUID, "registered": "PARENT",
	}
	if !strings.Contains(s[name], old) {
		t.Fatalf("%s has no %s", name, old)
	}
	s[name] = strings.ReplaceAll(s[name], old, new)
	return s
}

func (s scene) read(name string) error {
	if s["unreadable"] == name {
		return errors.New("no answer")
	}
	return nil
}

func (s scene) Anchor(id string) (*wire.Anchor, error) {
	if s[id] == "" {
		return nil, nil
	}
	a, err := wire.ParseAnchor([]byte(s[id]))
	if err != nil {
		return nil, err
	}
	a.Revoked = s["revoked"] == id
	return a, s.read(id)
}

func (s scene) Handle(_, id string) (string, bool, error) {
	return s["registered"], s["revoked"] == id, s.read(id)
}

func (s scene) Lifecycle(p wire.Principal) (string, int64, error) {
	return s[p.Actor], 3, s.read(p.Actor)
}

func (s scene) verifier() wire.Verifier {
	return wire.Verifier{Space: "main", Now: time.UnixMilli(1790000300000), Records: s}
}

func (s scene) signed(t *testing.T, name, key string) []byte {
	t.Helper()
	return natstest.Must(wire.Sign([]byte(s[name]), keyOf(key)))(t)
}

func (s scene) chain(t *testing.T) [][]byte {
	t.Helper()
	root := s.signed(t, "root", "r")
	for _, name := range []string{"child", "registered"} {
		s[name] = strings.Replace(s[name], "PARENT", parse(t, string(root)).Digest, 1)
	}
	return [][]byte{root, s.signed(t, "child", "a")}
}

var presenter = wire.Holder{Principal: wire.Principal{Owner: "local", Actor: "bob"}, LifecycleUID: tUID}

func wantDenial(t *testing.T, err error, code, words string) {
	t.Helper()
	var r *wire.Denial
	if code == "" && err == nil || errors.As(err, &r) && r.Code == code && strings.Contains(err.Error(), words) {
		return
	}
	t.Errorf("got %v, want %q with %q", err, code, words)
}

const denied = "permission-denied"

func TestVerifyChain(t *testing.T) {
	for _, tt := range []struct{ text, old, new, code, words string }{
		{"", "", "", "", ""},
		{"child", `"ev.a"`, `"ev.a.b"`, "", ""},
		{"root", `"sturdy":true`, `"sturdy":false,"epoch":3`, "", ""},
		{"root", `"sturdy":true`, `"sturdy":false,"epoch":2`, "expired", "epoch 2 of local.al"},
		{"child", `"epoch":3`, `"epoch":2`, "expired", "epoch 2 of local.bob"},
		{"child", tUID, instA, "expired", "bound to lifecycle"},
		{"child", "local.bob", "local.cy", denied, "local.bob presents it"},
		{"bob", tUID, "", "expired", "holder local.bob is not current"},
		{"al", hUID, instA, "expired", "holder local.al is not current"},
		{"eve", eveUID, instA, "expired", "target local.eve is not current"},
		{"root", `"main"`, `"other"`, denied, "space other"},
		{"child", `"list"`, `"drop"`, denied, "exceeds its parent"},
		{"child", `"ev.a"`, `"ev"`, denied, "exceeds its parent"},
		{"child", `"parentDigest":"PARENT",`, ``, denied, "parentDigest is missing"},
		{"child", "1790000600000", "1790000300001", "", ""},
		{"child", "1790000600000", "1790000300000", "expired", "expired at"},
		{"child", `"v":1`, `"v":1,"nbf":1790000300001`, "failed-precondition", "not valid before"},
		{"root", "1790000600000", "1792592000000", "", ""},
		{"root", "1790000600000", "1792592000001", denied, "more than 720h"},
		{"child", "1790000600000", "1790086400001", "contract-invalid", "is too late for a live handle"},
		{"root", `"keyId":"r"`, `"keyId":"x"`, denied, "not a trust anchor"},
		{"r", `"keyId":"r"`, `"keyId":"x"`, denied, "not a trust anchor"},
		{"r", publicOf("r"), publicOf("x"), denied, "signature"},
		{"r", "com.acme.>", "org.acme.>", denied, "scope of key r"},
		{"a", "," + stopEve, "", denied, "scope of key a"},
		{"a", `,"reads":["ev"]`, "", denied, "scope of key a"},
		{"r", "1800000000000", "1790000300000", denied, "valid only"},
		{"r", "1780000000000", "1790000000001", denied, "valid only"},
		{"a", "local.al", "local.cy", denied, "does not belong"},
		{"a", hUID, instA, denied, "does not belong"},
		{"a", `"ownerLifecycleUid":"` + hUID + `",`, "", denied, "does not belong"},
		{"revoked", "", "r", denied, "key r is revoked"},
		{"revoked", "", "h1", denied, "r.h1: it is revoked"},
		{"registered", "PARENT", "", "failed-precondition", "not registered"},
		{"registered", "PARENT", "sha256:0", denied, "another handle"},
		{"unreadable", "", "h1", "unavailable", "revocation"},
		{"unreadable", "", "a", "unavailable", "key a"},
		{"unreadable", "", "eve", "unavailable", "local.eve"},
	} {
		s := newScene(t, tt.text, tt.old, tt.new)
		_, err := s.verifier().Chain(presenter, s.chain(t))
		wantDenial(t, err, tt.code, tt.words)
	}
}

// TestVerifyPresentation alters a presentation after it was signed.
func TestVerifyPresentation(t *testing.T) {
	s := newScene(t, "", "", "")
	c := s.chain(t)
	edited := func(old, new string) [][]byte {
		return [][]byte{c[0], []byte(strings.ReplaceAll(string(c[1]), old, new))}
	}
	respelled := []byte(string(c[1]))
	respelled[strings.Index(string(c[1]), `","space"`)-1]++ // the last character of sig has four unused bits
	for _, tt := range []struct {
		chain       [][]byte
		code, words string
	}{
		{edited(",", ",\n"), "", ""},
		{edited("h2", "h3"), denied, "signature"},
		{[][]byte{c[0], respelled}, denied, "signature"},
		{c[1:], denied, "parent is missing"},
		{nil, "contract-invalid", "handles, not 0"},
		{make([][]byte, wire.MaxChain+1), "contract-invalid", "handles, not 17"},
		{[][]byte{s.signed(t, "grant", "a")}, "contract-invalid", "unknown key"},
	} {
		_, err := s.verifier().Chain(presenter, tt.chain)
		wantDenial(t, err, tt.code, tt.words)
	}
}

func TestVerifySessionGrant(t *testing.T) {
	for _, tt := range []struct{ text, old, new, code, words string }{
		{"", "", "", "", ""},
		{"grant", `"processEpoch":3`, `"processEpoch":2`, "expired", "epoch 2"},
		{"grant", "local.bob", "local.al", denied, "presents it"},
		{"grant", tUID, instA, "expired", "bound to lifecycle"},
		{"grant", "main", "other", denied, "space other"},
		{"grant", "acme", "other", denied, "outside the scope"},
		{"a", `"sessions":["com.acme.>"],`, "", denied, "outside the scope"},
		{"a", "sessions", "receipts", denied, "lacks the role sessions"},
		{"eve", eveUID, "", "expired", "target"},
		{"grant", "1790000600000", "1790000300000", "expired", "expired at"},
		{"grant", "1790000600000", "1790086400001", "contract-invalid", "exp: is out of range"},
		{"grant", ".5.out", ".*.out", "contract-invalid", "subjects.out"},
		{"grant", sessionID, "s1", "contract-invalid", "sessionId"},
		{"grant", `"window":8`, `"window":0`, "contract-invalid", "window"},
	} {
		s := newScene(t, tt.text, tt.old, tt.new)
		_, err := s.verifier().SessionGrant(presenter, s.signed(t, "grant", "a"))
		wantDenial(t, err, tt.code, tt.words)
	}
}

// TestRequiredClaims removes one claim of §13.10 at a time from a signed handle or session grant. The artifact is then invalid, which is
// decided before its signature is checked.
func TestRequiredClaims(t *testing.T) {
	s := newScene(t, "", "", "")
	chain := s.chain(t)
	for _, tt := range []struct {
		signed []byte
		claims string
		verify func(data []byte) error
	}{
		{chain[1], "space issuer sig id holder grants iat exp",
			func(data []byte) error { _, err := s.verifier().Chain(presenter, [][]byte{chain[0], data}); return err }},
		{s.signed(t, "grant", "a"), "space issuer sig sessionId subjects holder serving window iat exp nonce",
			func(data []byte) error { _, err := s.verifier().SessionGrant(presenter, data); return err }},
	} {
		wantDenial(t, tt.verify(tt.signed), "", "")
		for claim := range strings.FieldsSeq(tt.claims) {
			var members map[string]json.RawMessage
			natstest.OK(t, json.Unmarshal(tt.signed, &members))
			delete(members, claim)
			wantDenial(t, tt.verify(natstest.Must(json.Marshal(members))(t)), "contract-invalid", `missing key "`+claim+`"`)
		}
	}
}

func TestParseAnchorRefuses(t *testing.T) {
	seed, _ := keyOf("a").Seed()
	for _, tt := range []struct{ old, new, want string }{
		{publicOf("a"), string(seed), "publicKey: is not a public user nkey"},
		{"local.al", "al", "owner: is neither"},
		{"local.al", "com.acme", "ownerLifecycleUid: is set, but the owner is a domain"},
		{`"sessions"]`, `"admin"]`, "roles[1]: is not a valid"},
		{`,"sessions"]`, `]`, "scope.sessions: is the scope of a role"},
		{"com.acme.>", ">", "endpoint: is not a valid"},
		{`"any"`, `"any","targetOwner":"local"`, "cannot be combined with a target"},
		{"1800000000000", "1780000000000", "validTo: is not after"},
		{`"scope"`, `"scopes"`, "unknown key"},
	} {
		_, err := wire.ParseAnchor([]byte(newScene(t, "a", tt.old, tt.new)["a"]))
		if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), string(seed)) {
			t.Errorf("got %v, want %q and no seed", err, tt.want)
		}
	}
}
