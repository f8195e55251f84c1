package compile

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Close adds a closing deny for each subscribe allow that ends in "*". The server lets such an allow admit every deeper subject too
// (broker-facts P1). The closing deny of foo.* is foo.*.>, with the same queue. First, [fold] merges a.* and a.*.>, and allows that
// another plain allow covers are dropped.
//
// A closing deny must remove nothing else. It applies to every SUB of the credential and, once the server has loaded it, to the stored
// subjects of messages pulled from JetStream. So it must overlap no other subscribe allow (reading a final "*" as ">"), and no stored
// subject that a grant pulls into the inbox. Otherwise Close fails and names both rows.
func Close(grants []Grant) ([]Grant, error) { return closeInPlace(slices.Clone(grants)) }

// closeInPlace is [Close] for a caller that no longer needs grants.
func closeInPlace(grants []Grant) ([]Grant, error) {
	return addClosing(dropCovered(fold(grants)), soundClosing)
}

// addClosing appends the closing denies. check returns the problem that forbids the closing deny d of grant i, or nil.
func addClosing(kept []Grant, check func(grants []Grant, i int, d subject.Pattern) *problem.Problem) ([]Grant, error) {
	var probs problem.Problems
	out := kept // appending does not change kept
	for i := range kept {
		g := &kept[i]
		if g.Dir != Sub || g.Deny {
			continue
		}
		closing, open := subject.Closing(g.Entry)
		if !open {
			continue
		}
		if p := check(kept, i, closing.Pattern); p != nil {
			probs = append(probs, p)
			continue
		}
		out = append(out, Grant{Row: g.Row, Rows: g.Rows, Deny: true, Dir: Sub, Entry: closing})
	}
	return out, probs.Err()
}

// dropCovered removes, in place, each subscribe allow without a queue that ends in "*" and is covered by another, which inherits its
// rows. The set admits the same subjects: the covering allow either ends in ">" or gets a closing deny of its own. Queue entries restrict,
// so they are never dropped (broker-facts P8).
func dropCovered(kept []Grant) []Grant {
	dropped := make([]bool, len(kept))
	for i := range kept {
		g := &kept[i]
		if g.Dir != Sub || g.Deny || g.Entry.Queue != "" || subject.Widen(g.Entry.Pattern) == g.Entry.Pattern {
			continue
		}
		for j := range kept {
			e := &kept[j]
			if !dropped[j] && e.Dir == Sub && !e.Deny && e.Entry.Queue == "" && e.Entry != g.Entry && subject.Covers(e.Entry.Pattern, g.Entry.Pattern) {
				e.Rows, dropped[i] = slices.Concat(e.Rows, g.Rows), true
				break
			}
		}
	}
	out := kept[:0]
	for i := range kept {
		if !dropped[i] {
			out = append(out, kept[i])
		}
	}
	return out
}

// soundClosing returns a problem if d, the closing deny of grant i, would also block something that is granted. Otherwise it returns nil.
func soundClosing(grants []Grant, i int, d subject.Pattern) *problem.Problem {
	g := &grants[i]
	for j := range grants {
		e := &grants[j]
		if j != i && e.Dir == Sub && !e.Deny && e.Entry.Pattern != g.Entry.Pattern { // the same subject in another queue group is closed too
			if hit, ok := subject.Intersect(subject.Widen(e.Entry.Pattern), d); ok {
				return closingProblem(g, e, "would also take "+quote(hit.Witness())+" from the subscription")
			}
		}
		for _, f := range e.Stored {
			if hit, ok := subject.Intersect(f, d); ok {
				return closingProblem(g, e, "would withhold the stored message "+quote(hit.Witness())+" read")
			}
		}
	}
	return nil
}

func closingProblem(g, other *Grant, why string) *problem.Problem {
	return &problem.Problem{Pos: g.Row.Pos, Row: g.Row.ID,
		What: "subscribe " + quote(g.Entry.String()) + " ends in *, and its closing deny " + why + " of row " + other.Row.ID + " (" +
			other.Row.Pos.String() + ")",
		Hint: "list literal last tokens, use > where the whole subtree is meant, or split the credential: " +
			strings.TrimSuffix(string(g.Entry.Pattern), "*") + "…"}
}

// fold rewrites a.*.> to a.> if a grant without a queue in the same list covers a.*. The two together match exactly a.>; no other union of
// patterns is itself a pattern. [Close] folds first, because the closing deny of a.* would remove a.*.>.
//
// The folded grant lists the rows of both grants in Rows. It keeps its own Row, which supplies the position for error messages.
func fold(grants []Grant) []Grant {
	var out []Grant // copied on the first change
	covers := mayCover(grants)
	for i := 0; i < len(grants); i++ {
		short, ok := strings.CutSuffix(string(grants[i].Entry.Pattern), "*.>")
		if !ok || short != "" && !strings.HasSuffix(short, ".") || grants[i].Entry.Queue != "" || !covers(short) {
			continue
		}
		other := slices.IndexFunc(grants, func(h Grant) bool {
			return h.Dir == grants[i].Dir && h.Deny == grants[i].Deny && h.Entry.Queue == "" && subject.Covers(h.Entry.Pattern, subject.Pattern(short+"*"))
		})
		if other < 0 {
			continue
		}
		if out == nil {
			out = slices.Clone(grants)
			grants = out
		}
		g := &grants[i]
		g.Entry.Pattern = subject.Pattern(short + ">")
		g.Rows = slices.Concat(g.Rows, grants[other].Rows)
		i, covers = -1, mayCover(grants) // start over: the new pattern may allow further folds
	}
	return grants
}

// mayCover returns a quick test that is false if no grant covers prefix + "*".
func mayCover(grants []Grant) func(prefix string) bool {
	if len(grants) <= shortList {
		return func(string) bool { return true }
	}
	var index subject.Index
	for i := range grants {
		index.Add(grants[i].Entry.Pattern, i)
	}
	return func(prefix string) bool { return index.Covering(subject.Pattern(prefix+"*")) != nil }
}
