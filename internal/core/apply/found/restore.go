package found

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/matrix"
)

// Restore returns a policy in which some profiles are as found again, with what their at_most says.
func Restore(c *contract.Contract, profiles []string) (_ *contract.Contract, err error) {
	text := policyfiles.Of(c)
	for _, name := range sorted.Set(profiles) {
		p := c.Profiles[name]
		ceiling := contract.CeilingOf(p)
		users := slice.Filter(c.Users, func(u contract.User) bool { return u.Profile == name })
		switch {
		case contract.FoundProfile(c, name) != nil:
			continue
		case p == nil:
			return nil, exit.Usage(fmt.Errorf("the applied policy has no profile %q", name), source.Suggest(name, contract.DeclaredProfiles(c)))
		case ceiling == nil || len(users) == 0:
			return nil, exit.Refused(fmt.Errorf("profile %s has no at_most or no listed user, so nothing says what was found", name),
				"apply a policy that has it as found, such as the file that init wrote")
		}
		asFound := func(u contract.User) contract.Found {
			return contract.Found{User: u, Account: p.Home, Access: ceiling.Access}
		}
		if text, err = describe(c, text, slice.Map(users, asFound)); err != nil {
			return nil, exit.Failed(fmt.Errorf("profile %s: %w", name, err), "rename its at_most to as_found, remove its other lines, and apply that")
		}
	}
	return keepAnswers(c, text, profiles)
}

// keepAnswers gives a row to each service that could answer a restored profile only because of that profile's lines.
func keepAnswers(old *contract.Contract, text *policyfiles.Files, restored []string) (*contract.Contract, error) {
	next, err := matrix.LoadPolicy(text)
	if err != nil {
		return nil, err
	}
	publishes := func(c *contract.Contract, profile, inbox string) bool {
		return slices.ContainsFunc(slices.Collect(c.RowsOf(profile)), func(row *contract.Row) bool {
			return !row.Deny && row.Op.Kind == contract.OpPublish && row.Op.Subject.Source == inbox
		})
	}
	inboxes := slice.Map(restored, func(name string) string { return cmp.Or(old.Profiles[name], &contract.Profile{}).InboxFamily() })
	for _, service := range contract.DeclaredProfiles(next) {
		for _, inbox := range sorted.Set(inboxes) {
			if err == nil && publishes(old, service, inbox) && !publishes(next, service, inbox) {
				text, err = policyfiles.Apply(text, yamledit.Change{Path: []string{"profiles", service, "rows"},
					Value: "{publish: " + yamledit.Scalar(inbox) + "}", Comment: "answers a user as found"})
			}
		}
	}
	if err != nil {
		return nil, err
	}
	return matrix.LoadPolicy(text)
}

// describe replaces a profile, its users and its tests by users as found, who all have the same access.
func describe(c *contract.Contract, text *policyfiles.Files, users []contract.Found) (_ *policyfiles.Files, err error) {
	f := users[0]
	for _, t := range slice.Filter(c.Tests, func(t contract.Test) bool { return t.Profile == f.Profile }) {
		if text, err = policyfiles.Remove(text, "tests", t.User); err != nil {
			return nil, err
		}
	}
	entry := func(u contract.Found) string {
		login := ""
		if id := cmp.Or(u.Login, u.Key); id != "" {
			login = "login: " + yamledit.Scalar(id)
		}
		if u.Key != "" {
			login += ", key: " + u.Key
		}
		return yamledit.Scalar(strings.TrimPrefix(u.Name, f.Profile+".")) + ": {" + login + "}"
	}
	access := strings.Join(f.Fields(yamledit.Scalar), ", ")
	profile := fmt.Sprintf("{account: %s, as_found: {%s}}", yamledit.Scalar(f.Account), access)
	if text, err = policyfiles.Replace(text, "profiles", f.Profile, profile); err != nil {
		return nil, err
	}
	return policyfiles.Replace(text, "users", f.Profile, "{"+strings.Join(slice.Map(users, entry), ", ")+"}")
}

// Before returns the text of the policy that undoes a run which takes over logins, or nil if it takes over none. That is old, or next if
// there is none, with those logins as the target has them now. old alone would not do: a run that only compares users stores nothing.
func Before(old, next *contract.Contract, users []*User) (text *policyfiles.Files, err error) {
	base := old
	if old == nil {
		base = next
	}
	isOwn := func(f contract.Found) bool { return old != nil && old.Profiles[f.Profile] != nil }
	taken := slices.DeleteFunc(takenOver(next, users), isOwn)
	if len(taken) == 0 {
		return nil, nil
	}
	profileOf := func(f contract.Found) string { return f.Profile }
	was := slice.Group(contract.AsFound(base), profileOf)
	is := slice.Group(slices.DeleteFunc(append(taken, contract.AsFound(next)...), isOwn), profileOf)
	same := func(a, b contract.Found) bool {
		return a.Name == b.Name && a.Login == b.Login && a.Account == b.Account && Changes(a.Access, b.Access) == nil
	}
	text = policyfiles.Of(base)
	for _, name := range sorted.Keys(is) {
		if err == nil && !slices.EqualFunc(was[name], is[name], same) {
			text, err = describe(base, text, is[name])
		}
	}
	for _, name := range sorted.Keys(was) {
		gone := is[name] == nil && next.Profiles[name] == nil
		for _, section := range []string{"profiles", "users"} {
			if err == nil && gone {
				text, err = policyfiles.Remove(text, section, name)
			}
		}
	}
	return text, err
}

// takenOver describes the logins that listed users state and apply does not have yet. It leaves out a profile whose logins differ.
func takenOver(c *contract.Contract, users []*User) []contract.Found {
	logins := contract.LoginsOf(c)
	var all []contract.Found
	first, mixed := map[string]*User{}, map[string]bool{}
	for _, u := range users {
		listed := logins.User(u.Names...)
		if written := u.Managed || u.WrittenFor(c); written || listed == nil || listed.Login == "" || c.Profiles[listed.Profile] == nil {
			continue
		}
		name := listed.Profile
		first[name] = cmp.Or(first[name], u)
		mixed[name] = mixed[name] || Changes(first[name].Access, u.Access) != nil
		all = append(all, contract.Found{User: *listed, Account: c.Profiles[name].Home, Access: u.Access})
	}
	return slices.DeleteFunc(all, func(f contract.Found) bool { return mixed[f.Profile] })
}
