package rollout

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/matrix"
)

// removeLeavers applies the policy in force without the users and profiles that a refused plan removes. That is a run of its own, so every
// target does it in its usual order, and no later run from the stored policy lets them back in. It returns the refusal.
func (p *Policy) removeLeavers(req target.Request, refused *apply.Plan) error {
	state := target.State{Home: p.Target.Home(), Policy: req.Policy.Name}
	harms := slice.Filter(refused.Items, func(i apply.Item) bool { return !p.flags(req, nil).Covers(i) })
	interim, names, err := withoutLeavers(req, state, harms)
	var plan *apply.Plan
	run := *p
	run.Yes = true
	run.Detail = nil
	if err == nil && len(names) > 0 {
		p.Print("", "That is refused, but those who leave need not wait for it.")
		interim.KeptText = p.inForce
		interim.ForceOnly = apply.Words(slice.Filter(refused.Items, func(i apply.Item) bool { return i.Phase() == apply.RevokePhase }))
		plan, err = run.attempt(interim, nil)
	}
	if plan == nil || run.Verdict.Through < apply.GrantPhase {
		if err != nil {
			fmt.Fprintf(req.Notes, "cotalctl: warning: the users cannot be removed apart from the rest: %s\n", textfmt.Printable(err.Error()))
		}
		return p.Verdict.Err(apply.NothingChanged)
	}
	if !plan.Applied {
		return fmt.Errorf("the change was refused, and the removal of %s has failed: %w", apply.Names(names), err)
	}
	rest := *refused
	renames := refused.Logins.Renamed
	gone := slice.Group(names, renames.Of)
	rest.Items = slice.Filter(rest.Items, func(i apply.Item) bool { return gone[i.Name] == nil && !slices.Contains(names, i.Name) })
	p.Revokes = rest.Revokes()
	refused.Removed = names
	refused.Written = plan.Written
	done := "only the removal of " + apply.Names(names) + " was applied"
	if err != nil {
		done += ", which ended with: " + err.Error()
	}
	return p.Verdict.Err(done)
}

// withoutLeavers returns the request for that run, and who leaves. A profile whose backlog is among the harms stays, with its users. So
// does a user who comes back in another profile, and would be left without a login.
func withoutLeavers(req target.Request, state target.State, harms []apply.Item) (_ target.Request, names []string, err error) {
	old, err := state.Applied()
	if old == nil {
		return req, nil, err
	}
	gone := leaversOf(old, req.Policy, harms)
	files, err := gone.removeFrom(old, req.Policy)
	if err != nil {
		return req, nil, err
	}
	if req.Policy, err = matrix.LoadPolicy(files); err != nil {
		return req, nil, err
	}
	names = sorted.Set(gone.profiles, slice.Map(gone.users, func(u contract.User) string { return u.Name }))
	if len(apply.UserDiff(old, req.Policy)) != len(gone.users) {
		return req, nil, yamledit.ErrLayout
	}
	req.Kept, _ = state.Current()
	req.Text = policyfiles.Text(files)
	req.Interim = true
	req.Force = false
	req.Renew = nil
	req.Delete = nil
	req.DeleteConsumers = false
	err = Check(&req, nil)
	return req, names, err
}

// leavers are what a change removes, by their names before it.
type leavers struct {
	profiles []string
	users    []contract.User
}

func leaversOf(old, next *contract.Contract, harms []apply.Item) (gone leavers) {
	renames := contract.RenamesOf(old, next)
	removed := func(profile string) bool { return next.Profiles[renames.Of(profile)] == nil }
	waits := func(profile string) bool {
		harmed := func(i apply.Item) bool { return slices.Contains(strings.Split(i.Readers, ","), profile) }
		return removed(profile) && slices.ContainsFunc(harms, harmed) || contract.FoundProfile(next, profile) != nil
	}
	needed := handingOver(old, next)
	listed := slice.Group(next.Users, func(u contract.User) string { return u.Name })
	known := slice.Group(old.Users, func(u contract.User) string { return renames.Of(u.Name) })
	arriving := slice.Group(slice.Filter(next.Users, func(u contract.User) bool { return known[u.Name] == nil }), shortName)
	for _, u := range old.Users {
		switch unlisted := removed(u.Profile) || next.Users != nil && listed[renames.Of(u.Name)] == nil; {
		case !unlisted || waits(u.Profile):
		case arriving[shortName(u)] != nil:
			needed[u.Profile] = true
		default:
			gone.users = append(gone.users, u)
		}
	}
	gone.profiles = slice.Filter(contract.DeclaredProfiles(old), func(name string) bool { return removed(name) && !waits(name) && !needed[name] })
	return gone
}

func shortName(u contract.User) string { return strings.TrimPrefix(u.Name, u.Profile+".") }

// handingOver returns the profiles that read a stream on which next has new lines. Their removal may do harm without those.
func handingOver(old, next *contract.Contract) map[string]bool {
	key := func(c apply.Consumer) string { return fmt.Sprint(c) }
	known := slice.Group(apply.Consumers(old), key)
	gains := map[string]bool{}
	for _, line := range apply.Consumers(next) {
		gains[line.Resource] = gains[line.Resource] || known[key(line)] == nil
	}
	profiles := map[string]bool{}
	for _, line := range apply.Consumers(old) {
		profiles[line.Profile] = profiles[line.Profile] || line.Name != "" && gains[line.Resource]
	}
	return profiles
}

// removeFrom returns the text of old without the leavers, and without the tests of their profiles that next has dropped.
func (gone leavers) removeFrom(old, next *contract.Contract) (files *policyfiles.Files, err error) {
	files = policyfiles.Of(old)
	remove := func(section, name string) {
		if err == nil {
			files, err = policyfiles.Remove(files, section, name)
		}
	}
	byProfile := slice.Group(gone.users, func(u contract.User) string { return u.Profile })
	for _, profile := range sorted.Keys(byProfile) {
		for _, u := range byProfile[profile] {
			if err == nil && !slices.Contains(gone.profiles, profile) {
				files, err = policyfiles.RemoveUser(files, profile, shortName(u))
			}
		}
	}
	for _, profile := range gone.profiles {
		remove("users", profile)
		remove("profiles", profile)
	}
	kept := slice.Group(next.Tests, func(t contract.Test) string { return t.User })
	for _, t := range old.Tests {
		if kept[t.User] == nil && (byProfile[t.Profile] != nil || slices.Contains(gone.profiles, t.Profile)) {
			remove("tests", t.User)
		}
	}
	return files, err
}
