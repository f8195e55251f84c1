package diff

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// profile is a profile in one account of one topology. nil means that this version lacks the profile.
type profile struct {
	*contract.Profile
	in             *grantee.Contract
	account, label string
	consumers      consumerIndex
	stores         map[string]*deputy.Store // by id
}

type compiled struct {
	of     *profile
	sets   []*subject.Permissions
	grants []compile.Grant
}

func (p *profile) compile(values map[string]any) (out compiled, err error) {
	if p == nil {
		return out, nil
	}
	scope, err := compile.NewScope(p.in.Contract, p.in.Placed, p.Profile, compile.Input{Values: values})
	if err != nil {
		return out, err
	}
	set, err := compile.Compile(scope, p.account)
	if err != nil {
		return out, err
	}
	out.of = p
	out.sets = []*subject.Permissions{&inventory.Compiled(set).May.Permissions}
	out.grants, err = compile.Resolve(scope, p.account)
	return out, err
}

// profiles compares two versions of a profile by compiling both with the same sample parameters.
func (r *Report) profiles(a, b *profile) {
	label, before, names := cmp.Or(b, a).label, len(r.Gained), newStandIns(a, b)
	if a != nil && b != nil {
		r.add(label, widerParams(a, b, !a.in.Policy && !b.in.Policy), widerParams(b, a, false))
	}
	compared, all, failure := false, true, error(nil)
	for _, values := range names.holders(a, b) {
		was, errA := a.compile(values[0])
		is, errB := b.compile(values[1])
		if err := cmp.Or(errA, errB); err != nil {
			all, failure = false, err
			continue
		}
		compared = true
		gained, lost := r.subjects(label, was.sets, is.sets)
		gained = withoutFreed(gained, was, is)
		r.add(label, names.restore(append(gained, names.liftedDenies(was, is)...)), names.restore(lost))
	}
	if !compared && failure != nil {
		r.Unknown = append(r.Unknown, label+": no sample parameters compile in both versions: "+failure.Error())
	}
	if a != nil && b != nil && len(r.Gained) == before {
		all = all && !names.incomplete
		r.add(label, append(unprovenRows(b, a, false, all), unprovenRows(a, b, true, all)...), nil)
	}
}

// unprovenRows lists the allow or deny rows that only p has and whose effect the samples may miss. These are the rows with conditions or
// loops, or all rows if a sample could not be compiled.
func unprovenRows(p, other *profile, deny, allTried bool) (out []Change) {
	key := func(row *contract.Row) string {
		return fingerprint(row.Deny, row.Account, row.Each, row.When, row.Op, row.Unbound)
	}
	known := map[string]bool{}
	for _, row := range other.rows() {
		known[key(row)] = true
	}
	for _, row := range p.rows() {
		varies := row.Short == "" && row.Duty == "" && len(row.When)+len(row.Each) > 0
		if row.Deny == deny && (!allTried || varies) && !known[key(row)] {
			out = append(out, Change{Kind: "row", What: "the row " + row.ID + " changed, which may give access for some parameters"})
		}
	}
	return out
}

func (p *profile) rows() []*contract.Row {
	return slices.DeleteFunc(slices.Collect(p.in.RowsOf(p.Name)), func(row *contract.Row) bool { return !row.In(p.in.Placed.Name) })
}

// liftedDenies finds removed denies that applied only to some parameter values, such as a.admin beside an allow of a.{user}.
func (n *standIns) liftedDenies(was, is compiled) (out []Change) {
	for _, deny := range was.grants {
		if !deny.Deny || slices.ContainsFunc(is.grants, func(g compile.Grant) bool {
			return g.Deny && g.Dir == deny.Dir && (g.Entry.Queue == "" || g.Entry.Queue == deny.Entry.Queue) &&
				subject.Covers(g.Entry.Pattern, deny.Entry.Pattern)
		}) {
			continue
		}
		for _, g := range is.grants {
			both, ok := subject.Intersect(n.anyValue(g.Entry.Pattern), n.anyValue(deny.Entry.Pattern))
			if ok && !g.Deny && g.Dir == deny.Dir && !subject.Overlaps(g.Entry.Pattern, deny.Entry.Pattern) {
				out = append(out, Change{Kind: "deny", Pattern: deny.Entry.Pattern, Witness: both.Witness(),
					What: "no longer denies " + deny.Entry.String() + ", which some parameters reach"})
			}
		}
	}
	return out
}
