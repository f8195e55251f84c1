package diff

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// follow records what a user's permissions reach in other accounts.
func (s *Side) follow(p *party, u *inventory.User, may *inventory.Powers) {
	if u.Account == nil {
		return
	}
	for _, v := range s.flows.Views(u.Account.ID(), &may.Permissions) {
		if v.Account != u.Account.ID() && v.Stream == "" && !v.Entrance && !v.Passing {
			p.beyond[v.Account] = append(p.beyond[v.Account], v.May)
		}
	}
}

// beyond compares what two versions of a user reach in other accounts. names has the accounts' names by id.
func (r *Report) beyond(a, b *party, names map[string]string) {
	label := cmp.Or(b.label, a.label)
	for _, id := range keysOf(a.beyond, b.beyond) {
		gained, lost := r.subjects(label, a.beyond[id], b.beyond[id])
		for _, changes := range [][]Change{gained, lost} {
			for i := range changes {
				changes[i].oneLevel()
				changes[i].Kind, changes[i].Account = kindBeyond, cmp.Or(names[id], id)
				changes[i].What = changes[i].permission() + " in account " + changes[i].Account
			}
		}
		r.add(label, gained, lost)
	}
}

// oneLevel rewrites "a.> except a.*.>" as "a.*".
func (c *Change) oneLevel() {
	if prefix, deep := strings.CutSuffix(string(c.Pattern), ">"); deep {
		if i := slices.Index(c.Except, subject.Pattern(prefix+"*.>")); i >= 0 {
			c.Pattern, c.Except = subject.Pattern(prefix+"*"), slices.Delete(slices.Clone(c.Except), i, i+1)
		}
	}
}
