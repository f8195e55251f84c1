package wire_test

import (
	"crypto/ed25519"
	"encoding/base64"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire"
)

func TestCanonical(t *testing.T) {
	for _, tt := range []struct{ name, in, want string }{
		{"RFC 8785, 3.2.2", `{"numbers": [333333333.33333329, 1E30, 4.50, 2e-3, 0.000000000000000000000000001],
			"string": "\u20ac$\u000F\u000aA'\u0042\u0022\u005c\\\"\/", "literals": [null, true, false]}`,
			`{"literals":[null,true,false],"numbers":[333333333.3333333,1e+30,4.5,0.002,1e-27],"string":"€$\u000f\nA'B\"\\\\\"/"}`},
		{"the names of RFC 8785, 3.2.3", `{"\u20ac": 5, "\r": 1, "\ufb33": 7, "1": 2, "\ud83d\ude00": 6, "\u0080": 3, "\u00f6": 4}`,
			"{\"\\r\":1,\"1\":2,\"\u0080\":3,\"\u00f6\":4,\"\u20ac\":5,\"\U0001f600\":6,\"\ufb33\":7}"},
		{"not escaped", `"\u2028\u2029\u007f<>&"`, "\"\u2028\u2029\x7f<>&\""},
		{"short escapes", `"\u0008\u0009\u000c\u0000"`, `"\b\t\f\u0000"`},
		{"nested", `[{"b": {"d": [], "c": {}}, "a": 0}]`, `[{"a":0,"b":{"c":{},"d":[]}}]`},
	} {
		got, err := wire.Canonical([]byte(tt.in))
		if diff := cmp.Diff(tt.want, string(got)); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", tt.name, err, diff)
		}
	}
	for _, in := range []string{`{"a":[1e999]}`, `NaN`, `"\ud800"`, `{"a":1,"\u0061":2}`, "\"\xff\"", ``} {
		if got, err := wire.Canonical([]byte(in)); err == nil {
			t.Errorf("%q: got %s, want a refusal", in, got)
		}
	}
}

// TestCanonicalNumbers is appendix B of RFC 8785.
func TestCanonicalNumbers(t *testing.T) {
	for bits, want := range map[uint64]string{
		0x0000000000000000: "0", 0x8000000000000000: "0", 0x0000000000000001: "5e-324", 0x8000000000000001: "-5e-324",
		0x7fefffffffffffff: "1.7976931348623157e+308", 0xffefffffffffffff: "-1.7976931348623157e+308",
		0x4340000000000000: "9007199254740992", 0xc340000000000000: "-9007199254740992", 0x4430000000000000: "295147905179352830000",
		0x44b52d02c7e14af5: "9.999999999999997e+22", 0x44b52d02c7e14af6: "1e+23", 0x44b52d02c7e14af7: "1.0000000000000001e+23",
		0x444b1ae4d6e2ef4e: "999999999999999700000", 0x444b1ae4d6e2ef4f: "999999999999999900000", 0x444b1ae4d6e2ef50: "1e+21",
		0x3eb0c6f7a0b5ed8c: "9.999999999999997e-7", 0x3eb0c6f7a0b5ed8d: "0.000001",
		0x41b3de4355555553: "333333333.3333332", 0x41b3de4355555554: "333333333.33333325", 0x41b3de4355555555: "333333333.3333333",
		0x41b3de4355555556: "333333333.3333334", 0x41b3de4355555557: "333333333.33333343",
		0xbecbf647612f3696: "-0.0000033333333333333333", 0x43143ff3c1cb0959: "1424953923781206.2",
	} {
		got, err := wire.Canonical([]byte(strconv.FormatFloat(math.Float64frombits(bits), 'E', 25, 64)))
		if string(got) != want || err != nil {
			t.Errorf("%016x: got %s, %v, want %s", bits, got, err, want)
		}
	}
}

// TestSign compares with plain Ed25519 over a canonical form written by hand.
func TestSign(t *testing.T) {
	sig := ed25519.Sign(ed25519.NewKeyFromSeed([]byte(strings.Repeat("r", 32))), []byte(`{"a":{"sig":">"},"z":1}`))
	want := `{"a":{"sig":">"},"sig":"` + base64.RawURLEncoding.EncodeToString(sig) + `","z":1}`
	for _, in := range []string{`{"z": 1.0, "a": {"sig": ">"}}`, `{"sig": "old", "z": 1, "a": {"sig": "\u003e"}}`} {
		if got, err := wire.Sign([]byte(in), keyOf("r")); string(got) != want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", in, got, err, want)
		}
	}
	if _, err := wire.Sign([]byte(`[]`), keyOf("r")); err == nil {
		t.Error("an array was signed")
	}
}
