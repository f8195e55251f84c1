package diff

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// rows reports what rows do besides granting: they deny, have conditions, export, and are exempt from checks.
func (g *guards) rows() {
	old := byName(g.old.Rows, "ID")
	next := byName(g.next.Rows, "ID")
	withdrawn := slice.Filter(g.old.Rows, func(row *contract.Row) bool { return next[row.ID] == nil && !row.Deny })
	for _, id := range keysOf(old, next) {
		a, b := old[id], next[id]
		if a == nil { // it may only have a new id
			a = slice.Find(withdrawn, func(row *contract.Row) bool { return Canonical(row.Op) == Canonical(b.Op) })
		}
		d := declaration{"row", id, posOf(a), posOf(b)}
		switch {
		case cmp.Or(b, a).Builtin:
		case a != nil && a.Deny:
			if b == nil || exceeds(a, b) {
				g.add(d, weakening{what: "no longer denies as it did", listed: true}, b)
			}
		case b == nil || b.Deny:
		default:
			g.allow(d, a, b)
		}
	}
}

// allow compares two versions of an allow row. a is nil if the row is new.
func (g *guards) allow(d declaration, a, b *contract.Row) {
	if a != nil {
		g.fields(d, *a, *b)
	}
	if b.Duty != "" || a != nil && a.Exception == b.Exception && !exceeds(b, a) {
		return
	}
	if b.Op.Kind == contract.OpShare {
		g.add(d, weakening{what: "exports " + b.Op.Subject.Source + " from account " + b.Op.From, listed: true}, b)
	}
	if b.Exception != "" {
		g.add(d, weakening{what: "is new or changed, and has the exception " + b.Exception}, b)
	}
	if len(b.Waivers) > 0 && a != nil {
		g.add(d, weakening{what: "is changed under a waiver"}, b)
	}
	state := "is changed"
	if a == nil {
		state = "is new"
	}
	for _, r := range b.Residuals {
		if covers := g.next.Residuals[r].Covers; len(covers) > 0 {
			g.add(d, weakening{what: state + ", and accepts " + shown(covers) + " by the residual " + r, word: r}, b)
		}
	}
}

// WiderRows returns the allow rows of next that may grant what they did not in old, by id. It leaves out those that follow from other declarations.
func WiderRows(old, next *contract.Contract) map[string]*contract.Row {
	before := byName(old.Rows, "ID")
	return byName(slice.Filter(next.Rows, func(row *contract.Row) bool {
		written := !row.Deny && !row.Builtin && row.Duty == ""
		return written && (before[row.ID] == nil || exceeds(row, before[row.ID]))
	}), "ID")
}

// WiderDenies returns the written deny rows of next that may deny what no row of old did.
func WiderDenies(old, next *contract.Contract) []*contract.Row {
	return slice.Filter(next.Rows, func(row *contract.Row) bool {
		covers := func(before *contract.Row) bool { return before.Deny && !exceeds(row, before) }
		return row.Deny && !row.Builtin && !slices.ContainsFunc(old.Rows, covers)
	})
}

// exceeds reports whether a row may apply to a profile or subject to which the other does not.
func exceeds(row, other *contract.Row) bool {
	more := slices.Concat(missing(row.Profiles, other.Profiles), missing(other.Except, row.Except), missing(renderEach(other.When), renderEach(row.When)),
		missing(row.Op.Verbs, other.Op.Verbs))
	elsewhere := narrowed("")(row.Topologies, other.Topologies) != nil
	if len(more) > 0 || elsewhere || !slices.EqualFunc(row.Each, other.Each, loopWithin) || !subjectWithin(row.Op, other.Op) {
		return true
	}
	rest := func(r *contract.Row) string {
		op := r.Op
		op.Verbs = nil
		op.Subject = contract.Template{}
		return Canonical([]any{r.Deny, r.Account, op, r.Unbound})
	}
	return rest(row) != rest(other)
}

func loopWithin(loop, other contract.Each) bool {
	known := renderEach(other.Literals)
	isNew := func(item string) bool { return !slices.Contains(known, item) }
	return loop.As == other.As && slices.Equal(loop.Path, other.Path) && !slices.ContainsFunc(renderEach(loop.Literals), isNew)
}

// subjectWithin reports whether an operation has the subject of another, or has tokens in place of its final ">". A spread may have none.
func subjectWithin(op, other contract.Op) bool {
	prefix, tail := strings.CutSuffix(other.Subject.Source, ".>")
	tokens, below := strings.CutPrefix(op.Subject.Source, prefix+".")
	return op.Subject.Source == other.Subject.Source || tail && below && !strings.Contains(tokens, "...}")
}
