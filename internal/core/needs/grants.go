package needs

import (
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Grants returns a user's grants by account, or none if there is no such profile. It leaves out the parameters that the profile lacks.
func Grants(c *contract.Contract, t *contract.Topology, profile string, in compile.Input) (map[string][]compile.Grant, error) {
	p := c.Profiles[profile]
	if p == nil {
		return nil, nil
	}
	in.Values = maps.Clone(in.Values)
	maps.DeleteFunc(in.Values, func(name string, _ any) bool {
		implied := name == compile.SpaceParam || p.Family != nil && name == p.Family.Param
		return !implied && !slices.ContainsFunc(p.Params, func(has *contract.Param) bool { return has.Name == name })
	})
	scope, err := compile.NewScope(c, t, p, in)
	if err != nil {
		return nil, err
	}
	grants := map[string][]compile.Grant{}
	for _, account := range compile.Accounts(c, t, p) {
		if grants[account], err = compile.Resolve(scope, account); err != nil {
			return nil, err
		}
	}
	return grants, nil
}

// touching returns the entries that apply to some use of g.
func touching(entries []compile.Grant, g compile.Grant) []compile.Grant {
	return slice.Filter(entries, func(e compile.Grant) bool {
		inQueue := e.Entry.Queue == "" || g.Entry.Queue != "" && subject.Covers(subject.Pattern(e.Entry.Queue), subject.Pattern(g.Entry.Queue))
		return e.Dir == g.Dir && inQueue && subject.Overlaps(e.Entry.Pattern, g.Entry.Pattern)
	})
}

func coveredBy(p subject.Pattern, entries []compile.Grant) bool {
	return subject.CoveredBy(p, slice.Map(entries, func(e compile.Grant) subject.Pattern { return e.Entry.Pattern }))
}

// Possible returns the allows that a profile has with some parameters, apart from those that every user is denied.
func Possible(e *compile.Evaluator, p *contract.Profile, space string) []compile.Grant {
	set, err := e.Open(p, space, nil)
	if err != nil {
		return nil
	}
	denies := set.Denies()
	return slices.DeleteFunc(set.Allows(), func(g compile.Grant) bool { return coveredBy(g.Entry.Pattern, touching(denies, g)) })
}
