package calloutkeys_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
)

func TestRead(t *testing.T) {
	seed := func(prefix nkeys.PrefixByte) string {
		text, _ := nkeys.EncodeSeed(prefix, make([]byte, 32))
		return string(text)
	}
	issuer := seed(nkeys.PrefixByteAccount)
	k := &calloutkeys.Keys{Schema: calloutkeys.Schema, Space: "shop", UserSeed: seed(nkeys.PrefixByteUser), Curve: seed(nkeys.PrefixByteCurve),
		Callout: calloutkeys.Signer{Account: "AUTH", Seed: issuer}, Accounts: map[string]calloutkeys.Signer{"app": {Account: "APP", Seed: issuer}}}
	data, _ := json.Marshal(k)
	path := filepath.Join(t.TempDir(), calloutkeys.KeysFile)
	for _, tt := range []struct{ old, new, want string }{
		{"", "", ""},
		{"/v1", "/v2", "not a file of the format"},
		{"}}}", "}}}{}", "not a file of the format"},
		{"topology", "space", "not a file of the format"},
		{"topology", issuer, "not a file of the format"},
		{k.UserSeed, issuer, "user_seed is missing"},
		{k.Curve, k.Curve[1:], "curve_seed is missing"},
		{`"topology":""`, `"user_jwt":"x"`, "callout is missing"},
		{`"APP"`, `""`, "accounts.app is missing"},
	} {
		if err := os.WriteFile(path, []byte(strings.Replace(string(data), tt.old, tt.new, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := calloutkeys.Read(path)
		if tt.want == "" {
			if diff := cmp.Diff(k, got); diff != "" {
				t.Errorf("%v (-want +got):\n%s", err, diff)
			}
		} else if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "AAAAAA") {
			t.Errorf("%s as %s: got %v, want %q and no seed", tt.old, tt.new, err, tt.want)
		}
	}
}
