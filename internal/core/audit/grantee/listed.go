package grantee

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

type listedUser struct {
	name string
	*Grantee
}

// Listed returns the user of a policy whose compiled permissions equal those of a user of a configuration, or nil. For apply's own login it
// returns the profile that provisions. The contract may be nil.
func (c *Contract) Listed(u *inventory.User) *Grantee {
	if !c.IsPolicy() || u.JWT != nil || u.Set != nil || u.May == nil || u.May.System && u.Applied != nil && u.Applied.Own {
		return nil
	}
	if u.Applied != nil && u.Applied.Own && !u.May.Responses {
		return c.ownLogin(u)
	}
	if c.listed == nil {
		c.listed = map[string][]listedUser{}
		for _, listed := range c.Users {
			p := c.Profiles[listed.Profile]
			for _, h := range c.compiled(p, listed.Values, "") {
				key := fmt.Sprint(p.Home == contract.SystemAccount, h.Responses, permissionsKey(&h.Permissions))
				c.listed[key] = append(c.listed[key], listedUser{listed.Name, h})
			}
		}
	}
	equal := c.listed[fmt.Sprint(u.May.System, u.May.Responses, permissionsKey(&u.May.Permissions))]
	if len(equal) == 0 {
		return nil
	}
	return equal[max(0, slices.IndexFunc(equal, func(l listedUser) bool { return u.Applied != nil && l.name == u.Applied.Name }))].Grantee
}

// ownLogin returns the profile that provisions, if u may do no more than that profile and the lookups of apply.
func (c *Contract) ownLogin(u *inventory.User) *Grantee {
	return slice.Find(c.compiled(c.Profiles[c.Roles[contract.RoleProvision]], nil, u.Label), func(h *Grantee) bool {
		for g := range u.May.Allows(subject.Dirs[:]...) {
			text := string(g.Pattern)
			known := slices.Contains(inventory.OwnLookups, text) || text == inventory.OwnConnections || text == inventory.OwnDeletes ||
				g.Pattern.IsLiteral() && strings.HasPrefix(text, inventory.ProofPrefix) || c.ofOneStep(g.Pattern)
			if !known && !slices.Contains(h.List(g.Dir).Allow, g.Entry) && !c.setsDeclaredFilter(g.Pattern) {
				return false
			}
		}
		return true
	})
}

// ofOneStep reports whether p is a request that apply gets for one step: to delete or rewind one consumer, or to finish the removal of a
// stream that is not declared.
func (c *Contract) ofOneStep(p subject.Pattern) bool {
	stream := p.Tokens()[p.NumTokens()-1]
	ofStream := p == jsmodel.UpdateStream.On(stream) || p == jsmodel.DeleteStream.On(stream)
	if ofStream {
		ofStream = !cmp.Or(c.Space(c.Name).Stores, &deputy.Stores{}).Declares(stream)
	}
	ofConsumer := subject.CoveredBy(p, []subject.Pattern{jsmodel.DeleteConsumer.On(), jsmodel.PauseConsumer.On(), jsmodel.ResetConsumer.On()})
	return p.IsLiteral() && (ofStream || ofConsumer)
}

// setsDeclaredFilter reports whether p gives the consumer of a line that line's filter. apply does so when it returns one to its client.
func (c *Contract) setsDeclaredFilter(p subject.Pattern) bool {
	return slices.ContainsFunc(c.Rows, func(row *contract.Row) bool {
		op := row.Op
		store := c.Resources[op.Resource]
		if row.Short != "consume" || op.Filter == nil || store == nil {
			return false
		}
		return p == jsmodel.CreateFiltered.On(store.Name.Source, op.Name.Source, op.Filter.Source)
	})
}

// compiled compiles a profile in each of its accounts. It returns nothing if the values do not fit, which apply reports.
func (c *Contract) compiled(p *contract.Profile, written map[string]string, key string) (all []*Grantee) {
	values, err := compile.ParseSet(p, slice.Map(sorted.Keys(written), func(name string) string { return name + "=" + written[name] }))
	if err != nil {
		return nil
	}
	values[compile.SpaceParam] = c.Name
	scope, err := compile.NewScope(c.Contract, c.Placed, p, compile.Input{Values: values, UserKey: key})
	if err != nil {
		return nil
	}
	for _, account := range c.AccountsOf(p) {
		if set, err := compile.Compile(scope, account); err == nil {
			all = append(all, c.OfScope(Compiled, inventory.Compiled(set), scope, IdentityOf(scope, p)))
		}
	}
	return all
}

// permissionsKey is equal for permissions that have the same entries, in any order.
func permissionsKey(may *subject.Permissions) string {
	entries := map[string]bool{}
	for g := range may.Written() {
		entries[fmt.Sprintf("%s %t %s", g.Dir, g.Deny, g.Entry)] = true
	}
	return strings.Join(sorted.Keys(entries), "\n")
}
