package grantee

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// untrustedGrants has what the untrusted profiles compile to in one space, so that a grant is compared only with those that may give it.
type untrustedGrants struct {
	sets  []*compile.OpenSet
	index subject.Index // positions in sets, by the literal start of each allow
	rows  map[subject.Grant][]string
}

// UntrustedRows lists the rows, of any untrusted profile, that can produce the grant g for some parameter values. Callers must not modify
// the result.
func (h *Grantee) UntrustedRows(g subject.Grant) []string {
	space := h.Contract.Space(cmp.Or(h.Space, h.Contract.SampleSpace))
	if space.untrusted == nil {
		space.untrusted = h.Contract.compileUntrusted(space.Name)
	}
	return space.untrusted.rowsOf(g)
}

func (c *Contract) compileUntrusted(space string) *untrustedGrants {
	u := &untrustedGrants{rows: map[subject.Grant][]string{}}
	for _, name := range c.Untrusted {
		set, err := c.Eval.Open(c.Profiles[name], space, nil)
		if err != nil {
			continue
		}
		for _, allow := range set.Allows() {
			u.index.Add(openEnded(allow.Entry.Pattern), len(u.sets))
		}
		u.sets = append(u.sets, set)
	}
	return u
}

// openEnded replaces all from the first "*" on by ">", because a "*" may stand for a parameter of several tokens.
func openEnded(p subject.Pattern) subject.Pattern {
	tokens := p.Tokens()
	if i := slices.Index(tokens, "*"); i >= 0 {
		tokens = append(tokens[:i], ">")
	}
	return subject.Pattern(strings.Join(tokens, "."))
}

func (u *untrustedGrants) rowsOf(g subject.Grant) []string {
	rows, known := u.rows[g]
	if known {
		return rows
	}
	for _, i := range sorted.Set(u.index.Covering(g.Pattern)) {
		rows = append(rows, u.sets[i].Rows(Dir(g.Dir), false, g.Entry)...)
	}
	u.rows[g] = sorted.Set(rows)
	return u.rows[g]
}
