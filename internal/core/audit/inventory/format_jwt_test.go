package inventory_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// Each invalid file is reported with its position and is not quoted. The other files are still judged.
func TestBadJWTs(t *testing.T) {
	t.Parallel()
	h := NewHierarchy(t)
	files := h.Files(t)
	good, seed := Creds(t, AppContract(t))
	account := string(files["account"])
	armoured, err := jwt.DecorateJWT(account)
	Must(t, err)
	v1 := func(data []byte, key nkeys.KeyPair) []byte {
		return []byte(version1(t, string(data), key))
	}
	for _, tt := range []struct {
		name, want string // want is "" if the file is judged, "skip" if it is skipped, else a part of the error
		data       []byte
		code       string // the expected finding
	}{
		{"armoured.txt", "", armoured, "A046"},
		{"armoured twice.txt", "4:1: the file has more text after the first JWT",
			append(bytes.TrimRight(armoured, "\n"), append([]byte("\n"), armoured...)...), ""},
		{"two.jwt", "2:1: the file has more text after the first JWT", []byte(account + "\n" + account), ""},
		{"two users.creds", "the file has more text after the first user", append(slices.Clone(good), good...), ""},
		{"cut.jwt", "the file has no JWT with a valid signature", []byte(account[:len(account)-30]), ""},
		{"wrong.jwt", "the file has no JWT with a valid signature", []byte(account[:len(account)-4] + "AAAA"), ""},
		{"v1 account.jwt", "the JWT must be version 2, not version 1", v1(files["account"], h.OperatorKey), ""},
		{"v1 operator.jwt", "the JWT must be version 2, not version 1", v1(files["operator"], h.OperatorKey), ""},
		{"v1 user.jwt", "the JWT must be version 2, not version 1", v1(files["user"], h.SignerKey), ""},
		{"activation.jwt", "skip", activationJWT(t), "A056"},
		{"generic.jwt", "skip", generic(t), "A056"},
		{"binary.jwt", "skip", []byte{0, 1, 2, 0xff}, ""},
		{"huge.jwt", "is larger than the limit", []byte("eyJ"), ""},
	} {
		dir := t.TempDir()
		WriteFile(t, filepath.Join(dir, tt.name), tt.data)
		if tt.name == "huge.jwt" {
			Must(t, os.Truncate(filepath.Join(dir, tt.name), 100<<20))
		}
		WriteFile(t, filepath.Join(dir, "z.creds"), good)
		r, err := audit.Paths(audit.Config{Now: Now()}, []string{dir})
		if r == nil {
			t.Fatalf("%s: got no report and %v", tt.name, err)
		}
		wantFiles := 1
		if tt.want == "" {
			wantFiles = 2
		}
		if r.Checked.Files != wantFiles {
			t.Errorf("%s: files, got %d, want %d", tt.name, r.Checked.Files, wantFiles)
		}
		if tt.code != "" && !slices.ContainsFunc(r.Findings, func(f audit.Finding) bool {
			return f.Code == tt.code &&
				filepath.Base(f.File) == tt.name
		}) {
			t.Errorf("%s: got no %s in %v", tt.name, tt.code, Codes(r))
		}
		var probs problem.Problems
		switch {
		case tt.want == "" || tt.want == "skip":
			if err != nil {
				t.Errorf("%s: %v", tt.name, err)
			}
		case !errors.As(err, &probs) || len(probs) != 1 || !strings.Contains(err.Error(), tt.want) ||
			!strings.HasPrefix(err.Error(), filepath.Join(dir, tt.name)+":"):
			t.Errorf("%s: got %v, want %q", tt.name, err, tt.want)
		}
		if out := Rendered(t, r, err); strings.Contains(out, string(seed)) || strings.Contains(out, "eyJ0eXAi") {
			t.Errorf("%s: a seed or JWT stands in the output", tt.name)
		}
	}
}

// version1 signs a JWT's claims in format version 1: the type is outside "nats", and the signature covers only the claims.
func version1(t *testing.T, token string, key nkeys.KeyPair) string {
	t.Helper()
	claims := RawClaims(t, token)
	nats := claims["nats"].(map[string]any)
	claims["type"] = nats["type"]
	delete(nats, "type")
	delete(nats, "version")
	return sign1(t, claims, key)
}

func generic(t *testing.T) []byte {
	t.Helper()
	key := NewKey(t, nkeys.CreateAccount)
	c := jwt.NewGenericClaims(PublicKey(t, key))
	c.Data["type"] = "odd"
	token, err := c.Encode(key)
	Must(t, err)
	return []byte(token)
}

// sign1 encodes claims with the header and signature of format version 1.
func sign1(t testing.TB, claims map[string]any, key nkeys.KeyPair) string {
	t.Helper()
	body, err := json.Marshal(claims)
	Must(t, err)
	text := base64.RawURLEncoding.EncodeToString(body)
	sig, err := key.Sign([]byte(text))
	Must(t, err)
	return base64.RawURLEncoding.EncodeToString([]byte(`{"typ":"jwt","alg":"ed25519"}`)) + "." + text + "." + base64.RawURLEncoding.EncodeToString(sig)
}

func accountJWT(t *testing.T) []byte {
	t.Helper()
	key, err := nkeys.CreateAccount()
	Must(t, err)
	public, err := key.PublicKey()
	Must(t, err)
	return Signed(t, jwt.NewAccountClaims(public))
}

// activationJWT returns an activation token, which is a JWT but not a credential.
func activationJWT(t *testing.T) []byte {
	t.Helper()
	importer, err := NewKey(t, nkeys.CreateAccount).PublicKey()
	Must(t, err)
	c := jwt.NewActivationClaims(importer)
	c.ImportSubject, c.ImportType = "a", jwt.Stream
	token, err := c.Encode(NewKey(t, nkeys.CreateAccount))
	Must(t, err)
	return []byte(token)
}
