package invariants

import (
	"cmp"

	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var disjoint = &Kind{
	Fix:   "give the two permissions to different profiles",
	title: func(*contract.Invariant) string { return "no credential has permissions from both of two sets" },
	resolve: func(space *grantee.Space, r *Rule) (err error) {
		for n, side := range r.Between {
			pub, badPub := space.Patterns(side.Publish)
			sub, badSub := space.Patterns(side.Subscribe)
			r.add(Family{Dir: subject.Pub, side: n}, pub...)
			r.add(Family{Dir: subject.Sub, side: n}, sub...)
			err = cmp.Or(err, badPub, badSub, r.addVerbs(space, n, side.Verbs, side.On))
		}
		return err
	},
	entry: func(j *run, r *Rule, g subject.Grant, f *Family) (string, string) { // only records the entry; set decides
		if sides := j.sides[r]; sides[f.side].Witness == "" {
			sides[f.side].Grant = g
			sides[f.side].Witness, _ = j.Reaches(g, f.Pattern)
			j.sides[r] = sides
		}
		return "", ""
	},
	set: func(j *run, r *Rule) []checks.Hit {
		first, second := j.sides[r][0], j.sides[r][1]
		if first.Witness == "" || second.Witness == "" {
			return nil
		}
		second.Says = "has this entry together with " + first.Grant.String() + ", such as " + first.Witness + ": no credential may have both"
		return []checks.Hit{second}
	},
}
