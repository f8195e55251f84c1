package ep

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/wire"
)

// vectors are those of RFC 8785: 3.2.2, 3.2.3, and the edges of appendix B.
var vectors = map[string]string{
	`{"numbers": [333333333.33333329, 1E30, 4.50, 2e-3, 0.000000000000000000000000001],
	  "string": "\u20ac$\u000F\u000aA'\u0042\u0022\u005c\\\"\/", "literals": [null, true, false]}`: `{"literals":[null,true,false],` +
		`"numbers":[333333333.3333333,1e+30,4.5,0.002,1e-27],"string":"€$\u000f\nA'B\"\\\\\"/"}`,
	`{"\u20ac": 5, "\r": 1, "\ufb33": 7, "1": 2, "\ud83d\ude00": 6, "\u0080": 3, "\u00f6": 4}`: "{\"\\r\":1,\"1\":2,\"\u0080\":3," +
		"\"\u00f6\":4,\"\u20ac\":5,\"\U0001f600\":6,\"\ufb33\":7}",
	`"\u2028\u007f<>&"`: "\"\u2028\x7f<>&\"",
	`[-0, -0.0, 4.9406564584124654e-324, 1.7976931348623157E308, 9007199254740993, 295147905179352825856]`: `[0,0,5e-324,` +
		`1.7976931348623157e+308,9007199254740992,295147905179352830000]`,
	`[9.9999999999999974e22, 1e23, 999999999999999868928, 1e21, 0.0000009999999999999997, 1e-6, 1424953923781206.25]`: `[9.999999999999997e+22,` +
		`1e+23,999999999999999900000,1e+21,9.999999999999997e-7,0.000001,1424953923781206.2]`,
}

var notIJSON = []string{``, `NaN`, `[1e999]`, `"\ud800"`, `{"a":1,"\u0061":2}`, "\"\xff\"", `{} {}`, `[1,]`}

func TestCanonical(t *testing.T) {
	for in, want := range vectors {
		if got, err := Canonical([]byte(in)); string(got) != want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", in, got, err, want)
		}
	}
	for _, in := range notIJSON {
		if got, err := Canonical([]byte(in)); err == nil {
			t.Errorf("%q: got %s, want a refusal", in, got)
		}
	}
}

// agree compares with package wire, which has its own reader to name the places of faults, and reads only 16 levels.
func agree(t *testing.T, document string) {
	got, err := Canonical([]byte(document))
	if size, _ := Measure([]byte(document)); size.Depth >= 16 {
		return
	}
	if want, wantErr := wire.Canonical([]byte(document)); (err == nil) != (wantErr == nil) || err == nil && string(got) != string(want) {
		t.Errorf("%q: got %s, %v; package wire has %s, %v", document, got, err, want, wantErr)
	}
}

func TestCanonicalAgreesWithWire(t *testing.T) {
	random := rand.New(rand.NewPCG(8785, 1))
	for range 2000 {
		agree(t, document(random, 3))
	}
}

func document(random *rand.Rand, depth int) string {
	text := func() (s string) {
		for range random.IntN(3) {
			s += []string{`a`, `é`, `😀`, `\n`, `\/`, `\ud83d\ude00`, fmt.Sprintf(`\u%04x`, random.IntN(1<<16)), `\u001f`}[random.IntN(8)]
		}
		return `"` + s + `"`
	}
	switch kind := random.IntN(3 + min(depth, 1)*3); kind {
	case 0:
		return strconv.FormatFloat(math.Float64frombits(random.Uint64()), 'E', 20, 64)
	case 1:
		return fmt.Sprintf("%de%d", random.Int64()>>random.IntN(64), random.IntN(30)-15)
	case 2:
		return text()
	default:
		parts := make([]string, random.IntN(4))
		for i := range parts {
			if parts[i] = document(random, depth-1); kind > 3 {
				parts[i] = text() + ": " + parts[i]
			}
		}
		return fmt.Sprintf(map[bool]string{false: "[%s]", true: "{%s}"}[kind > 3], strings.Join(parts, ", "))
	}
}

func FuzzCanonical(f *testing.F) {
	for in := range vectors {
		f.Add(in)
	}
	for _, in := range notIJSON {
		f.Add(in)
	}
	f.Fuzz(agree)
}

func TestMeasure(t *testing.T) {
	for in, want := range map[string]Size{`1`: {1, 0, 0}, `[]`: {2, 1, 0}, `{"a":[1,{"b":2}],"c":3}`: {23, 3, 5}} {
		if got, err := Measure([]byte(in)); got != want || err != nil {
			t.Errorf("%s: got %v, %v, want %v", in, got, err, want)
		}
	}
}
