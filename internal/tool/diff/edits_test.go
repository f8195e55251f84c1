package diff

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// TestEdits judges generated edits. Removals and narrowings must pass, unless one of [gainRules] applies. Gains must be stopped, and each
// has a witness. For other edits, the test only logs how many are refused.
func TestEdits(t *testing.T) {
	n := 120
	if tier.Long {
		n = 1000
	}
	t.Run("rules", func(t *testing.T) {
		for _, rule := range gainRules {
			t.Run(rule.name, rule.confirm)
		}
	})
	t.Run("fixed", fixedNarrowingsPass)
	t.Run("narrowings", func(t *testing.T) { narrowingsPass(t, n/2) })
	t.Run("gains", func(t *testing.T) { gainsAreStopped(t, n*3/10) })
	t.Run("others", func(t *testing.T) { logRefusals(t, n/5) })
}

// fixedNarrowingsPass keeps the smallest cases that the generator has found.
func fixedNarrowingsPass(t *testing.T) {
	const stores = "policy: p\nstreams: {S: {subjects: s.>}}\nbuckets: {b: {}}\n"
	for _, tt := range []struct{ name, before, after string }{
		{"a reader gets a filter", "a: {read: S}", "a: {read: {stream: S, filter: s.a}}"},
		{"apply creates the consumer", "a: {consume: S}", "a: {consume: {stream: S, create: false}}"},
		{"a consumer gets two filters", "a: {consume: S}", "a: {consume: {stream: S, filter: [s.a, s.b]}}"},
		{"the last writer goes", "a: {kv: b}, w: {kv: {bucket: b, keys: k, do: write}}", "a: {kv: b}"},
		{"a reader loses its own consumer", "a: {read: {stream: S, filter: s.a}, consume: {stream: S, create: false}}",
			"a: {read: {stream: S, filter: s.a}}"},
	} {
		before := policySide(t, stores+"profiles: {"+tt.before+"}")
		after := policySide(t, stores+"profiles: {"+tt.after+"}")
		wantVerdicts(t, tt.name, before, after, narrows)
	}
}

func newDrawer(stream uint64) drawer { return drawer{rand.New(rand.NewPCG(tier.Seed(), stream))} }

// revision draws a design and an edit, until both versions are valid and differ.
func (r drawer) revision(t *testing.T, kind editKind) revision {
	for range 1000 {
		before := r.design(r.IntN(3) > 0)
		places := before.all(kind.ops)
		if len(places) == 0 {
			continue
		}
		after := kind.apply(r, before, places[r.IntN(len(places))])
		made, ok := revise(t, before, after)
		if ok {
			return made
		}
	}
	t.Fatalf("cannot %s", kind.name)
	return revision{}
}

func revise(t *testing.T, before, after design) (r revision, ok bool) {
	if maps.Equal(before.files(), after.files()) {
		return r, false
	}
	r.after = deploy(t, after)
	if r.after != nil {
		r.before = deploy(t, before)
	}
	return r, r.before != nil
}

// shrink removes clauses from both versions while a condition holds.
func (r revision) shrink(t *testing.T, holds func(revision) bool) revision {
	for _, c := range slices.Concat(r.before.all("profile stream bucket"), r.before.clauses, r.before.all("stream bucket")) {
		if !slices.Contains(r.before.clauses, c) || c.subject != "" && !slices.Contains(r.after.clauses, c) {
			continue
		}
		smaller, ok := revise(t, r.before.minus(c), r.after.minus(c))
		if ok && holds(smaller) {
			r = smaller
		}
	}
	return r
}

func (r revision) String() string {
	report := Compare(r.before.side, r.after.side)
	gains := slice.Map(report.Gained, func(c Change) string { return fmt.Sprintf("%s: %s %s %s", c.User, c.Dir, c.Pattern, c.What) })
	return fmt.Sprintf("\nbefore:%s\nafter:%s\ngained: %q %q", r.before, r.after, gains, report.Unknown)
}

// drawnNames matches from the first name that a design has drawn.
var drawnNames = regexp.MustCompile(`(?i)(orders|billing|archive|sessions|web|worker|reports|mailer).*`)

// reason returns the first gain without its names, so that equal refusals are reported once.
func (r revision) reason() string {
	gained := Compare(r.before.side, r.after.side).Gained
	if len(gained) == 0 {
		return r.verdict()
	}
	return r.before.form() + ": " + drawnNames.ReplaceAllString(gained[0].Kind+" "+gained[0].What+string(gained[0].Pattern), "")
}

// tally has the verdicts by kind of edit.
type tally map[string][]string

func (all tally) add(verdict string, kinds ...string) {
	for _, kind := range kinds {
		all[kind] = append(all[kind], verdict)
	}
}

func (all tally) log(t *testing.T) {
	for _, kind := range sorted.Keys(all) {
		refused := len(slice.Filter(all[kind], func(v string) bool { return v != "none" }))
		t.Logf("%3d of %3d refused (%3d %%): %s", refused, len(all[kind]), 100*refused/len(all[kind]), kind)
	}
	if all["ALL policy"] == nil || all["ALL configuration"] == nil {
		t.Error("want edits of both forms")
	}
}

func narrowingsPass(t *testing.T, n int) {
	random := newDrawer(1)
	count := tally{}
	refused := map[string][]revision{}
	for i := range n {
		kind := narrowings[i%len(narrowings)]
		r := random.revision(t, kind)
		verdict := r.verdict()
		witnesses := r.witnesses()
		if len(witnesses) > 0 {
			count.add(verdict, r.rulesFor(t, witnesses)...)
			r.wantStopped(t, verdict)
			continue
		}
		count.add(verdict, kind.name, "ALL "+r.before.form())
		if verdict != "none" {
			reason := r.reason()
			refused[reason] = append(refused[reason], r)
		}
	}
	count.log(t)
	for _, reason := range sorted.Keys(refused) {
		smallest := refused[reason][0].shrink(t, func(r revision) bool { return r.reason() == reason && len(r.witnesses()) == 0 })
		t.Errorf("%d refused as %q, such as:%s", len(refused[reason]), reason, smallest)
	}
}

// rulesFor names the rules that make a narrowing a gain. Each witness needs one.
func (r revision) rulesFor(t *testing.T, witnesses []ability) (names []string) {
	for _, a := range witnesses {
		i := slices.IndexFunc(gainRules, func(rule gainRule) bool { return rule.explains(r, a) })
		if i < 0 {
			t.Errorf("no rule explains %v:%s", a, r.shrink(t, func(r revision) bool { return slices.Contains(r.witnesses(), a) }))
			break
		}
		names = slice.AppendNew(names, "GAIN because "+gainRules[i].name)
	}
	return names
}

func (r revision) wantStopped(t *testing.T, verdict string) {
	if verdict != "gain" {
		smallest := r.shrink(t, func(r revision) bool { return r.verdict() != "gain" && len(r.witnesses()) > 0 })
		t.Errorf("the gain %v is not stopped:%s", smallest.witnesses()[0], smallest)
	}
}

// gainsAreStopped undoes narrowings. It skips those without a witness, such as a line that another covers.
func gainsAreStopped(t *testing.T, n int) {
	random := newDrawer(2)
	count := tally{}
	for i := 0; len(count["ALL"]) < n; i++ {
		if i > 10*n {
			t.Fatal("too few edits have a witness")
		}
		kind := narrowings[i%len(narrowings)]
		narrowing := random.revision(t, kind)
		r := revision{narrowing.after, narrowing.before}
		witnesses := r.witnesses()
		if len(witnesses) > 0 {
			verdict := r.verdict()
			count.add(verdict, "undo: "+kind.name, "ALL", "ALL "+r.before.form())
			r.wantStopped(t, verdict)
		}
	}
	count.log(t)
}

func logRefusals(t *testing.T, n int) {
	random := newDrawer(3)
	count := tally{}
	for i := range n {
		kind := otherEdits[i%len(otherEdits)]
		r := random.revision(t, kind)
		count.add(r.verdict(), kind.name, "ALL", "ALL "+r.before.form())
	}
	count.log(t)
}
