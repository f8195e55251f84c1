package conf

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/found"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// release is an adopted login that leaves the marks again.
type release struct {
	entry
	line string
}

// planReturns gives the users that are as found again what they had. An adopted login moves out of the marks with its secret. One that
// apply has made since stays between them.
func (r *planner) planReturns() error {
	byName, byID := map[string]*login{}, map[string]*login{}
	for _, l := range sorted.Values(r.rec.Logins) {
		if l.Kind != removed {
			byName[l.User] = l
			byID[l.ID] = l
		}
	}
	loginOf := func(f contract.Found) *login {
		if l := byName[f.Name]; l != nil && (l.Kind != adopted || f.Login == "") {
			return l
		}
		return byID[cmp.Or(f.Login, f.Key)]
	}
	takenOver := func(f contract.Found) bool { return loginOf(f) != nil }
	r.old = contract.WithReturned(r.old, takenOver)
	r.Policy = contract.WithReturned(r.Policy, func(f contract.Found) bool { return takenOver(f) || lists(r.old, f.Name) })
	for _, f := range contract.AsFound(r.Policy) {
		l := loginOf(f)
		if l != nil {
			r.plan.Returned = append(r.plan.Returned, f.Name)
		}
		if r.Policy.Profiles[f.Profile] == nil || l != nil && l.Kind != adopted && l.User == f.Name {
			continue
		}
		// WithReturned has copied the list.
		r.Policy.Users = slices.DeleteFunc(r.Policy.Users, func(u contract.User) bool { return u.Name == f.Name })
		if l == nil { // a killed run, or somebody else, has moved it
			continue
		}
		if r.Renews(f.User) {
			return target.NotRenewable(f.Name)
		}
		if err := r.release(l, r.Policy.Profiles[f.Profile]); err != nil {
			return err
		}
	}
	return nil
}

func (r *planner) release(l *login, p *contract.Profile) error {
	delete(r.rec.Logins, l.User)
	e, inside := r.inside[l.ID]
	if !inside { // the run that adopted it was killed
		return nil
	}
	if l.Protected && e.Get("password").Text() == "" {
		return refusal(e.At, "login "+l.ID+" has lost its password, and apply keeps no copy", "put it back")
	}
	perms, _, err := apply.Grants(r.Policy, p, p.Home, nil, "")
	if err != nil {
		return err
	}
	fields := []string{r.identityOf(e)}
	if len(p.ConnTypes) > 0 {
		fields = append(fields, "allowed_connection_types: "+quoted(p.ConnTypes))
	}
	defaults := inventory.NewPowers(r.permissionsOf(entry{place: e.place}))
	if found.Changes(found.AccessOf(defaults), found.AccessOf(inventory.NewPowers(perms))) != nil {
		fields = append(fields, "permissions: "+permissions(perms))
	}
	line := strings.TrimSpace("{" + strings.Join(fields, ", ") + "} " + r.keptComment(l))
	r.draft.releases = append(r.draft.releases, release{e, line})
	r.rec.Leaving = append(r.rec.Leaving, *l)
	r.say(apply.Add, apply.Change, l.User, "is as found again: the login "+l.ID+" leaves the marks, and keeps its secret")
	return nil
}

// frees reports whether the draft releases a login.
func (d draft) frees(id string) bool {
	return slices.ContainsFunc(d.releases, func(x release) bool { return x.id() == id })
}
