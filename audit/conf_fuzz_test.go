package audit_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/conf"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// seedText matches an nkey seed.
var seedText = regexp.MustCompile(`S[UAOXNC][A-Z2-7]{56}`)

// fuzzTime is the timeout of one input. No input should come near it.
const fuzzTime = 20 * time.Second

// audited runs an audit twice and checks the properties that hold for all input: it ends, does not panic, gives the same result both times,
// and prints no secret in any output format.
func audited(t *testing.T, data []byte, run func() (*audit.Report, error)) {
	t.Helper()
	start := time.Now()
	r, err := run()
	if took := time.Since(start); took > fuzzTime {
		t.Fatalf("took %v for %d bytes", took, len(data))
	}
	if (r == nil) == (err == nil) {
		t.Fatalf("got report %v and error %v, want one", r, err)
	}
	again, errAgain := run()
	out, outAgain := Rendered(t, r, err), Rendered(t, again, errAgain)
	if diff := cmp.Diff(out, outAgain); diff != "" {
		t.Fatalf("not the same twice:\n%s", diff)
	}
	for _, seed := range seedText.FindAllString(string(data), -1) {
		if strings.Contains(out, seed) {
			t.Fatalf("a seed of the input stands in the output:\n%s", out)
		}
	}
	for _, secret := range fuzzPasswords(data) {
		if strings.Contains(out, secret) {
			t.Fatalf("the password %q of the input stands in the output:\n%s", secret, out)
		}
	}
	if r != nil && len(r.Findings) > 1000+200*len(data) {
		t.Fatalf("%d findings of %d bytes", len(r.Findings), len(data))
	}
}

// Rendered includes the notes in every format. Otherwise the tests for leaks would miss them.
func TestRenderedIsWhole(t *testing.T) {
	t.Parallel()
	c := AppContract(t)
	c.Residuals["ECHO"].Can = "be seen too"
	r := Judged(t, c, User(t, c, "worker", Worker()))
	r.Findings = append(r.Findings, audit.Finding{Code: "A046", Severity: audit.Note, Subject: "k", Message: "to be seen"})
	out := Rendered(t, r, nil)
	for _, text := range []string{"to be seen", "seen too"} {
		if n := strings.Count(out, text); n < 4 {
			t.Errorf("%q stands %d times in the output, want it in text, JSON, SARIF and JUnit:\n%s", text, n, out)
		}
	}
}

// fuzzPasswords returns the long passwords in a configuration. It uses the server's parser, not the code under test.
func fuzzPasswords(data []byte) (out []string) {
	defer func() { _ = recover() }() // the parser panics on some texts
	if bytes.Contains(bytes.ToLower(data), []byte("nclude")) {
		return nil
	}
	m, err := conf.Parse(string(data))
	if err != nil {
		return nil
	}
	left, names := 10000, map[string]bool{}
	var walk func(v any, key string, depth int)
	walk = func(v any, key string, depth int) {
		if left--; left < 0 || depth > 64 {
			return
		}
		switch v := v.(type) {
		case map[string]any:
			for k, e := range v {
				names[k] = names[k] || key == "accounts"
				walk(e, strings.ToLower(k), depth+1)
			}
		case []any:
			for _, e := range v {
				walk(e, key, depth+1)
			}
		case string:
			names[v] = names[v] || key == "user" || key == "username"
			if (key == "password" || key == "pass" || key == "token") && len(v) >= 8 &&
				strings.ContainsAny(v, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789") {
				out = append(out, v)
			}
		}
	}
	walk(m, "", 0)
	return slices.DeleteFunc(out, func(password string) bool { return names[password] }) // names stay readable
}

// FuzzConfig feeds the audit texts as server configurations.
func FuzzConfig(f *testing.F) {
	seeds := confSeeds(f)
	for _, text := range seeds {
		f.Add([]byte(text))
	}
	kp, _ := nkeys.CreateUser()
	seed, _ := kp.Seed()
	f.Add([]byte("authorization { users: [{user: u, password: \"Hidden-Pa55word\", permissions: {publish: \"" + string(seed) + "\"}}] }\n"))
	f.Add([]byte("authorization { token: \"Hidden-Pa55word\" }\nleafnodes { remotes: [{url: \"nats://u:Hidden-Pa55word@h:1\"}] }\n"))
	f.Add([]byte("include 'x'\nauthorization {}\n}}]]"))
	if len(seeds) < 50 {
		f.Fatalf("%d seeds", len(seeds))
	}
	cfg := audit.Config{Contract: AppContract(f), Now: Now(), ControlLine: 5000}
	for _, text := range seeds[:3] {
		if r, err := audit.Bytes(cfg, "server.conf", []byte(text)); err != nil || len(r.Findings) == 0 {
			f.Fatalf("a known configuration gives %v and no finding, want some", err)
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, name := range []string{"server.conf", "stdin"} {
			audited(t, data, func() (*audit.Report, error) { return audit.Bytes(cfg, name, data) })
		}
	})
}

// FuzzJWT feeds the audit credentials: files, bare JWTs, compiled sets, and the claims of a JWT.
func FuzzJWT(f *testing.F) {
	c := AppContract(f)
	cfg := audit.Config{Contract: c, Now: Now()}
	issuer, _ := nkeys.CreateAccount()
	userKey, _ := nkeys.CreateUser()
	public, _ := userKey.PublicKey()
	seed, _ := userKey.Seed()
	known := 0
	for _, profile := range []string{"worker", "server", "writer", "scanner"} {
		uc := User(f, c, profile, Values(profile))
		uc.Subject = public
		token, err := uc.Encode(issuer)
		Must(f, err)
		creds, err := jwt.FormatUserConfig(token, seed)
		Must(f, err)
		for _, data := range [][]byte{[]byte(token), creds} {
			if r, err := audit.Bytes(cfg, "u.creds", data); err == nil && r.Checked.Files == 1 && r.Checked.Entries > 0 && r.Errors() == 0 {
				known++
			}
			f.Add(data)
		}
	}
	if known != 8 {
		f.Fatalf("%d known credentials are judged without an error, want 8", known)
	}
	found := 0
	for _, edit := range faultyEdits() {
		token := Signed(f, User(f, c, "worker", Worker(), edit))
		claims, err := base64.RawURLEncoding.DecodeString(strings.Split(string(token), ".")[1])
		Must(f, err)
		if r, err := judgedClaims(cfg, claims); err == nil && len(r.Findings) > 0 {
			found++
		}
		f.Add(claims)
	}
	if found < 30 {
		f.Fatalf("%d signed claims have findings, want those of all edits", found)
	}
	leaky := User(f, c, "worker", Worker(), PubAllow(string(seed)+".x", "x"+string(seed)),
		func(uc *jwt.UserClaims) { uc.Name = string(seed) })
	claims, _ := base64.RawURLEncoding.DecodeString(strings.Split(string(Signed(f, leaky)), ".")[1])
	f.Add(claims)
	account := jwt.NewAccountClaims(natstest.Must(issuer.PublicKey())(f))
	account.Mappings = jwt.Mapping{"other": {{Subject: "a.x"}}}
	f.Add(Signed(f, account))
	set, err := json.Marshal(map[string]any{"schema": compile.DocumentSchema, "contract": c.Name, "profile": "worker", "space": "main",
		"topology": "one", "account": "main",
		"pub": map[string]any{"mode": "patterns", "allow": []any{map[string]any{"pattern": "a.>", "rows": []string{"POST"}}}, "deny": []any{}},
		"sub": map[string]any{"mode": "none"}})
	Must(f, err)
	if r, err := audit.Bytes(cfg, "set.json", set); err != nil || len(r.Findings) == 0 {
		f.Fatalf("a known set gives %v and no finding", err)
	}
	f.Add(set)
	f.Fuzz(func(t *testing.T, data []byte) {
		audited(t, data, func() (*audit.Report, error) { return audit.Bytes(cfg, "stdin", data) })
		if json.Unmarshal(data, &jwt.UserClaims{}) == nil {
			audited(t, data, func() (*audit.Report, error) { return judgedClaims(cfg, data) })
		}
	})
}

// judgedClaims signs the claims of a user and audits the JWT. A fuzzer that mutated signed JWTs would only reach the signature check.
func judgedClaims(cfg audit.Config, claims []byte) (*audit.Report, error) {
	uc := &jwt.UserClaims{}
	key, err := nkeys.FromRawSeed(nkeys.PrefixByteAccount, make([]byte, 32))
	if err := errors.Join(err, json.Unmarshal(claims, uc)); err != nil {
		return nil, err
	}
	uc.Issuer, _ = key.PublicKey()
	uc.Type, uc.Version = jwt.UserClaim, 2
	claims, _ = json.Marshal(uc) // Encode would take iat from the clock
	encode := base64.RawURLEncoding.EncodeToString
	token := encode([]byte(`{"typ":"JWT","alg":"ed25519-nkey"}`)) + "." + encode(claims)
	signature, _ := key.Sign([]byte(token))
	return audit.Bytes(cfg, "u.jwt", []byte(token+"."+encode(signature)))
}

// confSeeds returns the configurations from the testdata of other packages, as fuzz seeds.
func confSeeds(t testing.TB) (texts []string) {
	const checks = "core/audit/checks/testdata/"
	for _, pattern := range []string{checks + "cases/*", checks + "examples/A0[69]*", checks + "configmap.yaml", "nats/natsconf/testdata/*.conf"} {
		for _, path := range natstest.Must(filepath.Glob("../internal/" + pattern))(t) {
			between := `(?m)^-- .* --\n`
			if filepath.Ext(path) == ".txt" {
				between = `\n`
			}
			texts = append(texts, regexp.MustCompile(between).Split(string(natstest.Must(os.ReadFile(path))(t)), -1)...)
		}
	}
	return slices.DeleteFunc(texts, func(text string) bool { return text == "" })
}

// faultyEdits seed FuzzJWT with entries for each group of checks, in each of the four lists.
func faultyEdits() []func(*jwt.UserClaims) {
	edits := []func(*jwt.UserClaims){Untagged, Expires(-time.Hour), func(uc *jwt.UserClaims) { uc.SetScoped(true) }}
	for _, entry := range []string{">", "_INBOX.>", "*.x.>", "$JS.API.>", "$JS.hub.API.CONSUMER.CREATE.S", "$JS.API.DIRECT.GET.KV_b.$KV.b.*", "$JS.API.CONSUMER.MSG.NEXT.S.c", "$JS.ACK.*.*.S.c.>", "$KV.b.>", "$SYS.REQ.>", "$MQTT.>", "_R_.>", "a.* q", "a.>.x", "x.b*", "app.*.log.x", "app.main.talk.alice.*.team"} {
		edits = append(edits, PubAllow(entry), SubAllow(entry), PubDeny(entry), Edits(Untagged, SubDeny(entry)))
	}
	return edits
}
