package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Accounts returns the accounts in which a profile has rows of its own: its home account first, the rest sorted. It ignores the rows'
// conditions.
func Accounts(c *contract.Contract, t *contract.Topology, p *contract.Profile) []string {
	return accounts(c, t, p, func(*contract.Row) bool { return true })
}

// accounts is like Accounts, but considers only the rows for which some returns true.
func accounts(c *contract.Contract, t *contract.Topology, p *contract.Profile, some func(*contract.Row) bool) []string {
	home := t.Account(p.Name, p.Home)
	var rest []string
	for row := range granting(c, t, p) {
		if slices.Equal(row.Profiles, []string{"*"}) || !some(row) {
			continue
		}
		for _, a := range rowAccounts(c, t, p, row) {
			if a != home && !slices.Contains(rest, a) {
				rest = append(rest, a)
			}
		}
	}
	slices.Sort(rest)
	return append([]string{home}, rest...)
}

// rowAccounts returns the accounts that a row can apply in: usually one, or several if it iterates over resources.
func rowAccounts(c *contract.Contract, t *contract.Topology, p *contract.Profile, row *contract.Row) []string {
	if row.Account != "" {
		return []string{t.Account(row.ID, row.Account)}
	}
	if id := resourceOf(c, &row.Op); id != "" {
		return []string{t.Account(id, c.Resources[id].Home)}
	}
	for _, part := range subjectParts(&row.Op) {
		if ids := resourcesNamed(c, row, part); len(ids) > 0 {
			out := make([]string, len(ids))
			for i, id := range ids {
				out[i] = t.Account(id, c.Resources[id].Home)
			}
			return out
		}
	}
	return []string{t.Account(p.Name, p.Home)}
}

// resourceOf returns the id of the resource that an operation names, or "".
func resourceOf(c *contract.Contract, op *contract.Op) string {
	if op.Consumer != "" {
		return c.Consumers[op.Consumer].Resource
	}
	return op.Resource
}

// subjectParts returns the parts of a subject that may name a resource. Only API requests and publishes below a "$" prefix can.
func subjectParts(op *contract.Op) []contract.Part {
	if op.Kind == contract.OpAPI || op.Kind == contract.OpPublish && strings.HasPrefix(op.Subject.Source, "$") {
		return op.Subject.Parts
	}
	return nil
}

// resourcesNamed returns the ids of the resources that a placeholder of the row can refer to.
func resourcesNamed(c *contract.Contract, row *contract.Row, part contract.Part) []string {
	if part.Path == nil {
		return nil
	}
	name := part.Path[0]
	for _, e := range row.Each {
		if e.As != name {
			continue
		}
		var ids []string
		for _, l := range e.Literals {
			if l.Resource != "" {
				ids = append(ids, l.Resource)
			}
		}
		return ids
	}
	if _, ok := c.Resources[name]; ok {
		return []string{name}
	}
	return nil
}

// rowAccount returns the account of the current row for the values in s: the account that the row states, else its resource's, else its
// profile's.
func (r *resolver) rowAccount(s *Scope) string {
	if r.row.Account != "" {
		return s.topology.Account(r.row.ID, r.row.Account)
	}
	if id := resourceOf(s.c, &r.row.Op); id != "" {
		return s.Account(id)
	}
	for _, part := range subjectParts(&r.row.Op) {
		if part.Path == nil {
			continue
		}
		if v, err := s.lookup(part.Path[0]); err == nil && v != nil && v.resource != nil {
			return s.Account(v.resource.ID)
		}
	}
	if r.row.Builtin || slices.Contains(r.row.Profiles, "*") {
		return r.account // builtin rows and rows for "*" apply in every account of the profile
	}
	return s.topology.Account(s.profile.Name, s.profile.Home)
}

// accountFor validates an account name, and returns the profile's own account for "".
func accountFor(t *contract.Topology, p *contract.Profile, account string) (string, error) {
	home := t.Account(p.Name, p.Home)
	switch {
	case account == "":
		account = home
	case account != home && account != contract.SystemAccount && !slices.Contains(t.Accounts, account):
		return "", fmt.Errorf("account %s is not in topology %s; use one of %s", quote(account), t.Name, strings.Join(t.Accounts, ", "))
	}
	return account, nil
}
