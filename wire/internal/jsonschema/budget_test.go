package jsonschema

import (
	"math"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"
)

// repeated joins n parts, in which @i is the part's number and @j the next.
func repeated(n int, part string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.ReplaceAll(strings.ReplaceAll(part, "@i", strconv.Itoa(i)), "@j", strconv.Itoa(i+1))
	}
	return strings.Join(parts, ",")
}

// often applies a schema a million times to the same value.
func often(schema string) string {
	level := `"@i":{"allOf":[` + strings.Repeat(`{"$ref":"#/$defs/@j"},`, 100) + `true]}`
	return `{"$ref":"#/$defs/0","$defs":{` + repeated(3, level) + `,"3":` + schema + `}}`
}

type workload struct{ name, schema, payload string }

// workloads are within the limits of package ep, and each exhausts the budget.
func workloads() []workload {
	long := strings.Repeat("a", 500_000)
	numbers := `[` + repeated(2000, `@i`) + `]`
	members := `{` + repeated(2000, `"@i":1`) + `}`
	return []workload{
		{"a long string", often(`{"minLength":1}`), `"` + long + `"`},
		{"a large enum", often(`{"enum":` + numbers + `}`), `1999`},
		{"a large const", often(`{"const":[` + members + `]}`), `[` + members + `]`},
		{"many unique items", often(`{"uniqueItems":true}`), numbers},
		{"many members", often(`{"items":{"minProperties":1}}`), `[` + members + `]`},
		{"many patterns", often(`{"patternProperties":{` + repeated(300, `"x@i":true`) + `}}`), members},
		{"many choices of another type", often(`{"anyOf":[` + repeated(3000, `{"type":"null"}`) + `,true]}`), members},
		{"many choices that evaluate nothing", often(`{"unevaluatedItems":true,"anyOf":[` + repeated(3000, `true`) + `]}`), numbers},
		{"many items that do not fit", often(`{"contains":false,"minContains":0}`), numbers},
		{"a long name in unique items", often(`{"uniqueItems":true}`), `[{"` + long + `":1},1]`},
		{"long names that begin alike", often(`{"items":{"minProperties":1}}`), `[{` + repeated(9, `"`+long[:100_000]+`@i":1`) + `}]`},
		{"a repeated dependency", often(`{"dependencies":{"a":[` + repeated(50_000, `"a"`) + `]}}`), `{"a":1}`},
		{"a tiny divisor", often(`{"multipleOf":5e-324}`), `1e308`},
	}
}

// measure returns the time and the allocated bytes of a validation that runs out of steps.
func (w workload) measure(t *testing.T, steps int) (time.Duration, uint64) {
	s, err := compileTexts(w.schema)
	if err != nil {
		t.Fatalf("%s: %v", w.name, err)
	}
	value := decode(w.payload)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	began := time.Now()
	err = s.Validate(value, steps)
	took := time.Since(began)
	runtime.ReadMemStats(&after)
	if err != ErrBudget {
		t.Fatalf("%s: got %v, want %v", w.name, err, ErrBudget)
	}
	return took, after.TotalAlloc - before.TotalAlloc
}

func TestStepsBoundTimeAndMemory(t *testing.T) {
	const steps, maxBytes = budget / 20, budget / 20 * 2048
	for _, w := range workloads() {
		// The time is relative to that of plain steps, and the best of several runs, so that a slow or busy machine passes.
		const maxRatio = 100
		ratio := math.Inf(1)
		for run := 0; run < 5 && ratio > maxRatio; run++ {
			plain, _ := workload{"plain steps", often(`{"minimum":0}`), `1`}.measure(t, steps)
			took, bytes := w.measure(t, steps)
			ratio = float64(took) / float64(max(plain, time.Millisecond))
			t.Logf("%s: %v, %.1f times as long as plain steps, %d bytes", w.name, took, ratio, bytes)
			if bytes > maxBytes {
				t.Fatalf("%s: got %d bytes, want at most %d", w.name, bytes, maxBytes)
			}
		}
		if ratio > maxRatio {
			t.Errorf("%s: got %.0f times the time of plain steps, want at most %d", w.name, ratio, maxRatio)
		}
	}
}

// A keyword that tolerates a fault must not take the end of the budget for one.
func TestTooFewStepsGiveNoVerdict(t *testing.T) {
	const part = `{"uniqueItems":true,"items":{"pattern":"a"}}`
	for _, schema := range []string{`{"not":@S}`, `{"if":@S,"then":false}`, `{"oneOf":[true,@S]}`, `{"contains":@S,"minContains":0,"maxContains":0}`} {
		s, err := compileTexts(strings.Replace(schema, "@S", part, 1))
		if err != nil {
			t.Fatal(err)
		}
		for steps := range 30 {
			if s.Validate(decode(`[["a"],"a"]`), steps) == nil {
				t.Errorf("%s accepts the payload with %d steps", schema, steps)
			}
		}
	}
}
