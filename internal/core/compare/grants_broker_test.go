package compare_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// drawer draws lists of grants, in the form that [grantOf] reads.
type drawer struct{ *rand.Rand }

func (d drawer) one(from ...string) string { return from[d.IntN(len(from))] }

func (d drawer) pattern() string {
	return d.one("a.", "a.", "b.", "*.", "") + d.one("a.", "b.", "*.", "", "", "", "") + d.one("a", "b", "*", ">", ">")
}

func (d drawer) queue() string { return d.one(" q", " q", " v.*", " >") }

func (d drawer) grant() string {
	text := d.one("", "", "deny ") + d.one("pub ", "sub ", "sub ") + d.pattern()
	if strings.Contains(text, "sub ") && d.IntN(3) == 0 {
		text += d.queue()
	}
	return text
}

func (d drawer) list() (list []string) {
	for range 1 + d.IntN(7) {
		list = append(list, d.grant())
	}
	return list
}

var edits = []string{"another list", "added grant", "removed grant", "idle deny", "split", "added queue entry", "removed deny"}

// edit returns a changed copy of a list, and false if the list has no grant that suits the edit.
func (d drawer) edit(name string, list []string) ([]string, bool) {
	at := d.IntN(len(list))
	g := grantOf(list[at])
	rest := without(list, at)
	switch name {
	case "added grant":
		return append(slices.Clone(list), d.grant()), true
	case "removed grant":
		return rest, true
	case "idle deny":
		deny := "deny " + d.one("pub ", "sub ") + d.pattern()
		return append(slices.Clone(list), deny), !slices.ContainsFunc(list, func(text string) bool { return overlaps(text, deny) })
	case "split":
		if g.Entry.Pattern.NumTokens() > 2 || !strings.HasSuffix(string(g.Entry.Pattern), ">") { // the universe has no room for longer ones
			return nil, false
		}
		return append(rest, strings.Replace(list[at], ">", "*", 1), strings.Replace(list[at], ">", "*.>", 1)), true
	case "added queue entry":
		return append(slices.Clone(list), "sub "+d.one(string(g.Entry.Pattern), d.pattern())+d.queue()), g.Dir == compile.Sub
	case "removed deny":
		return rest, g.Deny && slices.ContainsFunc(rest, func(text string) bool { return isAllow(text) && overlaps(text, list[at]) })
	}
	return d.list(), true
}

// pair draws two lists that differ by an edit, and that the compiler accepts.
func (d drawer) pair(edit string, count map[string]int) (a, b []string) {
	for {
		a = d.list()
		b, suits := d.edit(edit, a)
		if !suits {
			continue
		}
		if closes(a) && closes(b) {
			return a, b
		}
		count["refused by Close"]++
	}
}

func without(list []string, at int) []string { return slices.Concat(list[:at], list[at+1:]) }

func isAllow(text string) bool { return !strings.HasPrefix(text, "deny ") }

func overlaps(one, other string) bool {
	g := grantOf(one)
	h := grantOf(other)
	_, ok := subject.Intersect(g.Entry.Pattern, h.Entry.Pattern)
	return ok && g.Dir == h.Dir
}

func closes(list []string) bool {
	_, err := compile.Close(slice.Map(list, grantOf))
	return err == nil
}

// naming returns the ids of the allows or denies that match an access.
func naming(grants []compile.Grant, deny bool, x access) (ids []string) {
	for _, g := range grants {
		inQueue := g.Entry.Queue == "" || x.queue != "" && subject.Pattern(g.Entry.Queue).Matches(x.queue)
		if g.Deny == deny && (g.Dir == compile.Pub) == (x.dir == "pub") && inQueue && g.Entry.Pattern.Matches(x.subject) {
			ids = append(ids, g.Row.ID)
		}
	}
	return ids
}

// judge checks the comparer with what a broker does.
type judge struct {
	t      *testing.T
	server *natstest.Server
	peer   *natstest.Raw
	seen   map[string]map[access]bool // by permissions
}

// can compiles a list, logs in with it and returns what the broker delivered.
func (j *judge) can(list []string) map[access]bool {
	var set compile.PermissionSet
	set.Pub, set.Sub = compile.Minimize(must.Get(compile.Close(slice.Map(list, grantOf))))
	key := fmt.Sprintf("%q %q", set.JWT().Pub, set.JWT().Sub)
	if j.seen[key] == nil {
		j.seen[key] = observe(j.t, j.server, j.peer, set.JWT(), universe)
	}
	return j.seen[key]
}

// expect returns the gains that the broker supports, each with an access that shows it, and those of them that must be reported.
//
// A deny is a cause if it matches an access that only b has, even if a also lacks an allow. A gain without a deny is true if a would lack
// the access without its denies too. It may be left out only if a has both an allow and a deny that match the access.
func (j *judge) expect(a, b []string) (may, needed map[gain]access) {
	may = map[gain]access{}
	needed = map[gain]access{}
	ofA := slice.Map(a, grantOf)
	ofB := slice.Map(b, grantOf)
	was := j.can(a)
	undenied := j.can(slice.Filter(a, isAllow))
	for x := range j.can(b) {
		if was[x] {
			continue
		}
		allows := naming(ofB, false, x)
		denies := naming(ofA, true, x)
		if len(denies) == 0 && undenied[x] {
			denies = j.refusing(a, x)
		}
		if len(allows) == 0 {
			needed[gain{Allow: "no allow"}] = x
		}
		for _, allow := range allows {
			for _, deny := range denies {
				may[gain{allow, deny}] = x
				needed[gain{allow, deny}] = x
			}
			if !undenied[x] {
				may[gain{Allow: allow}] = x
			}
			if len(denies) == 0 || len(naming(ofA, false, x)) == 0 {
				needed[gain{Allow: allow}] = x
			}
		}
	}
	return may, needed
}

// refusing returns the denies that withhold an access without matching it, as they refuse the only subscription that would receive it.
func (j *judge) refusing(list []string, x access) (denies []string) {
	for at, text := range list {
		if !isAllow(text) && (j.can(without(list, at))[x] || !j.can(append(slice.Filter(list, isAllow), text))[x]) {
			denies = append(denies, text)
		}
	}
	return denies
}

// faults returns where the comparer and the broker disagree.
func (j *judge) faults(a, b []string) (faults []string) {
	got := gainsOf(a, b)
	may, needed := j.expect(a, b)
	for _, g := range got {
		_, supported := may[g]
		if !supported {
			faults = append(faults, fmt.Sprintf("the broker does not show the gain %q", g))
		}
	}
	for g, x := range needed {
		if !slices.Contains(got, g) {
			faults = append(faults, fmt.Sprintf("the gain %q is missing, although only b has %v", g, x))
		}
	}
	return sorted.Set(faults)
}

// shrink drops grants from a failing pair for as long as it fails.
func (j *judge) shrink(a, b []string) ([]string, []string) {
	for at := range a {
		if closes(without(a, at)) && len(j.faults(without(a, at), b)) > 0 {
			return j.shrink(without(a, at), b)
		}
	}
	for at := range b {
		if closes(without(b, at)) && len(j.faults(a, without(b, at))) > 0 {
			return j.shrink(a, without(b, at))
		}
	}
	return a, b
}

// check compares in one direction, and reports the first few failures in their smallest form.
func (j *judge) check(edit string, a, b []string, count map[string]int) {
	gains := gainsOf(a, b)
	count[fmt.Sprintf("%s: gains=%v", edit, len(gains) > 0)]++
	for _, g := range gains {
		allow := grantOf(g.Allow)
		count[fmt.Sprintf("gain: %.3s queue=%v deny=%v", g.Allow, allow.Entry.Queue != "", g.Deny != "")]++
	}
	if len(j.faults(a, b)) == 0 {
		return
	}
	count["failed"]++
	if count["failed"] <= 5 {
		a, b = j.shrink(a, b)
		j.t.Errorf("a is %q and b is %q:\n%s", a, b, strings.Join(j.faults(a, b), "\n"))
	}
}

// TestGrantsAgainstBroker compares drawn pairs of lists in both directions. There must be gains exactly if the broker lets b do something
// that a cannot, and they must name the allows and denies that are involved.
func TestGrantsAgainstBroker(t *testing.T) {
	t.Parallel()
	rounds := 35
	if tier.Long {
		rounds = 300
	}
	d := drawer{rand.New(rand.NewPCG(tier.Seed(), 3))}
	j := &judge{t: t}
	j.server, j.peer = startBroker(t)
	count := map[string]int{}
	for range rounds {
		j.seen = map[string]map[access]bool{}
		for _, edit := range edits {
			a, b := d.pair(edit, count)
			j.check(edit, a, b, count)
			j.check(edit, b, a, count)
		}
	}
	for _, outcome := range sorted.Keys(count) {
		t.Log(outcome, count[outcome])
	}
	want := []string{"refused by Close"}
	for _, edit := range edits {
		want = append(want, edit+": gains=false")
		if edit != "idle deny" && edit != "split" {
			want = append(want, edit+": gains=true")
		}
	}
	for _, kind := range []string{"pub queue=false", "sub queue=false", "sub queue=true"} {
		want = append(want, "gain: "+kind+" deny=false", "gain: "+kind+" deny=true")
	}
	for _, outcome := range want {
		if count[outcome] == 0 {
			t.Errorf("no case of %q", outcome)
		}
	}
}

// TestDenyOfTheOnlySubscription keeps a drawn pair. In a group other than q, the allows admit only the subscription to ">", which the deny
// refuses. So the deny withholds subjects that it does not match.
func TestDenyOfTheOnlySubscription(t *testing.T) {
	t.Parallel()
	j := &judge{t: t, seen: map[string]map[access]bool{}}
	j.server, j.peer = startBroker(t)
	for _, fault := range j.faults([]string{"sub >", "sub *.> q", "deny sub *"}, []string{"sub *.>"}) {
		t.Error(fault)
	}
}
