package jwtplan

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// PlanProfiles decides which scoped keys the policy keeps, gets and loses, and which credentials stop working.
func (r *Planner) PlanProfiles() error {
	if r.Old != nil && len(r.Diff) == 0 { // the servers need no new JWT for the policy's sake
		r.MaxJWT = 0
	}
	warnings, err := CheckSize(r.Req.Policy, r.MaxJWT)
	if err != nil {
		return err
	}
	for _, text := range warnings {
		r.Plan.Warn(apply.Note, apply.KindPolicy, r.Req.Policy.Name, text)
	}
	r.renameKeys()
	r.Issued = slice.Map(r.Issued, r.Rename)
	byProfile := slice.Group(r.Issued, func(i keydir.Issued) string { return i.Profile })
	items := slices.DeleteFunc(slices.Clone(r.Diff), apply.Item.AboutStore)
	for i, item := range items {
		if item.Kind == apply.KindProfile && item.Mark == apply.Remove && item.Text == "" {
			n := len(byProfile[item.Name])
			items[i].Text, items[i].Ends = "profile removed: "+textfmt.Count(n, "credential")+" will be refused permanently", true
		}
	}
	r.Plan.Add(items...)
	r.planFull()
	byIssuer := slice.Group(r.Issued, func(i keydir.Issued) string { return i.Issuer })
	for _, k := range r.Keys() {
		if err := r.reviewKey(k, byIssuer[k.Key]); err != nil {
			return err
		}
	}
	for _, p := range apply.Profiles(r.Req.Policy) {
		if err := r.ensureKey(p); err != nil {
			return err
		}
	}
	return nil
}

// Credentials returns the entries of Issued that match.
func (r *Planner) Credentials(match func(keydir.Issued) bool) []keydir.Issued {
	return slices.DeleteFunc(slices.Clone(r.Issued), func(i keydir.Issued) bool { return !match(i) })
}

// Reissue notes in the plan that creds must be replaced. It does nothing if creds is empty or their profile was removed.
func (r *Planner) Reissue(creds []keydir.Issued, ended bool, reason string) {
	if len(creds) > 0 && r.Req.Policy.Profiles[creds[0].Profile] != nil {
		r.Plan.Reissue = append(r.Plan.Reissue, apply.Reissue{Profile: creds[0].Profile, Credentials: len(creds), Ended: ended, Reason: reason})
	}
}

// planFull revokes the credentials that carry their own permissions and allow too much. Pushing the account cannot change those.
func (r *Planner) planFull() {
	full := r.Credentials(func(i keydir.Issued) bool { return !r.Recorded(i.Issuer) && i.Account != r.System })
	byProfile := slice.Group(full, func(i keydir.Issued) string { return i.Profile })
	for _, name := range sorted.Keys(byProfile) {
		switch creds := byProfile[name]; {
		case r.Old != nil && len(r.Diff) == 0:
		case contract.IsReturned(r.Req.Policy.Profiles[name]): // going back revokes nothing
			r.Reissue(creds, false, "a full credential does not get back what was found")
		case !apply.Within(r.Old, r.Req.Policy, name):
			r.Revoke = append(r.Revoke, creds...)
			r.Reissue(creds, true, "a full credential would keep the old grants")
		case !apply.Within(r.Req.Policy, r.Old, name):
			r.Reissue(creds, false, "a full credential does not get the new grants")
		}
	}
}

// reviewKey decides whether a recorded scoped key stays. If the key is dropped, the users that it signed stop working.
func (r *Planner) reviewKey(k keydir.ScopedKey, users []keydir.Issued) error {
	if k.Name != k.Profile && r.Req.Policy.Profiles[k.Name] != nil { // a profile's own key has its name
		return exit.Refused(fmt.Errorf("profile %s has the name of a scoped key of profile %s; nothing was changed", k.Name, k.Profile),
			"give the profile another name, or first run cotalctl deprovision scoped "+k.Name)
	}
	hasSeed, err := r.Usable(k)
	if err != nil {
		return err
	}
	was := r.OldTemplate(k)
	if !slices.Contains(r.Topology.Accounts, k.Account) && k.Account != contract.SystemAccount { // the first account was renamed
		k.Account = r.Topology.Accounts[0]
	}
	is, reason := r.nextTemplate(k, was)
	if reason == "" && !hasSeed {
		reason = "the seed of the profile's signing key is lost"
	}
	if reason == "" {
		reason = r.Revived(k.Profile, users)
	}
	if reason != "" {
		delete(r.keys, k.Name)
		delete(r.recorded, k.Key)
		r.Dropped = append(r.Dropped, k.Key)
		r.Reissue(users, true, reason)
		return nil
	}
	r.AddKeys(k)
	r.kept[k.Key] = true
	if added := apply.NewParams(r.Old, r.Req.Policy, k.Profile); added != "" {
		r.Reissue(users, false, "the profile has the new parameter "+added)
	} else if !slices.EqualFunc(was.Tags, is.Tags, func(a, b *compile.Tag) bool { return a.Name == b.Name }) {
		r.Reissue(users, false, "the profile uses other parameters")
	}
	return nil
}

// Revived returns why a profile needs a new key, or "". It needs one if a credential still has the tag of a parameter that was removed and
// is now added again: the new template would fill in that tag's old value.
func (r *Planner) Revived(profile string, users []keydir.Issued) string {
	p := r.Req.Policy.Profiles[profile]
	k := keydir.ScopedKey{Profile: profile, Account: r.Topology.Account(p.Name, p.Home)}
	was := r.OldTemplate(k)
	is, err := Template(r.Req.Policy, k)
	if was == nil || err != nil {
		return ""
	}
	names := strings.Split(apply.NewParams(r.Old, r.Req.Policy, profile), ", ")
	for _, name := range append(names, newTags(was, is)...) {
		has := func(tag string) bool { return strings.HasPrefix(strings.ToLower(tag), strings.ToLower(name)+":") }
		former := slices.Contains(r.FormerTags[r.keys[profile].Key], strings.ToLower(name))
		carried := slices.ContainsFunc(users, func(i keydir.Issued) bool { return slices.ContainsFunc(i.Tags, has) })
		if former && !carried && !r.Req.Force { // the new key ends only credentials that have such a value, or lack one and are refused anyway
			r.Plan.Warn(apply.Note, apply.KindProfile, profile,
				"credentials that are not in the store may carry an old value for "+name+": the profile gets a new key, which ends them")
			return "it may carry an old value for " + name
		}
		if former || carried {
			r.Plan.Warn(apply.Widens, apply.KindProfile, profile,
				"old credentials still carry a value for "+name+", which would fill the new lines: the profile gets a new key")
			return "it carries an old value for " + name
		}
	}
	return ""
}

// RememberTags returns FormerTags with those that this run takes out of use. A dropped key keeps its entry, since the run may be killed.
func (r *Planner) RememberTags() map[string][]string {
	all := map[string][]string{}
	for _, key := range r.Dropped {
		all[key] = r.FormerTags[key]
	}
	for _, k := range r.Keys() {
		all[k.Key] = r.FormerTags[k.Key]
		if !r.kept[k.Key] || !r.Edited(apply.KindProfile, k.Profile) {
			continue
		}
		is, _ := Template(r.Req.Policy, k) // it compiles, or the key would not have been kept
		lost := strings.Fields(strings.ReplaceAll(apply.NewParams(r.Req.Policy, r.Old, k.Profile), ",", ""))
		all[k.Key] = sorted.Set(all[k.Key], slice.Map(append(lost, newTags(is, r.OldTemplate(k))...), strings.ToLower))
	}
	maps.DeleteFunc(all, func(_ string, tags []string) bool { return len(tags) == 0 })
	return all
}

// newTags names the tags that only a later template has, apart from those of parameters.
func newTags(was, is *compile.Template) (names []string) {
	for _, tag := range is.Tags {
		if tag.Param == "" && !slices.ContainsFunc(was.Tags, func(t *compile.Tag) bool { return t.Name == tag.Name }) {
			names = append(names, tag.Name)
		}
	}
	return names
}

// OldTemplate returns the permission template of a scoped key under the last applied policy, or nil.
func (r *Planner) OldTemplate(k keydir.ScopedKey) *compile.Template {
	if r.Old == nil || r.Old.Profiles[k.Profile] == nil {
		return nil
	}
	topology, _ := r.Old.Topology("")
	if !slices.Contains(topology.Accounts, k.Account) && k.Account != contract.SystemAccount { // a killed run has already renamed the account
		k.Account = topology.Accounts[0]
	}
	t, err := Template(r.Old, k)
	if err != nil {
		return nil
	}
	return t
}

// nextTemplate returns the new template of a key, or the reason why the key's users need new credentials.
func (r *Planner) nextTemplate(k keydir.ScopedKey, was *compile.Template) (*compile.Template, string) {
	p := r.Req.Policy.Profiles[k.Profile]
	if p == nil || r.Topology.Account(p.Name, p.Home) != k.Account {
		return nil, "the profile left its account"
	}
	is, err := Template(r.Req.Policy, k)
	switch {
	case err != nil:
		return nil, "the profile can no longer be a template"
	case was == nil:
		return nil, "the signing key was not made by apply"
	}
	if name := apply.ChangedParam(r.Old.Profiles[p.Name], p); name != "" {
		return nil, "the parameter " + name + " takes other values"
	}
	for _, tag := range is.Tags {
		if slices.ContainsFunc(was.Tags, func(t *compile.Tag) bool { return t.Name == tag.Name && t.Text != tag.Text }) {
			return nil, "the tag " + tag.Name + " holds a part of a changed grant"
		}
	}
	return is, ""
}

// ensureKey generates a scoped key for a profile that has none, if the profile can be a template.
func (r *Planner) ensureKey(p *contract.Profile) error {
	k := keydir.ScopedKey{Name: p.Name, Profile: p.Name, Account: r.Topology.Account(p.Name, p.Home)}
	if _, has := r.keys[p.Name]; has || k.Account == contract.SystemAccount && r.OwnSystemKeys {
		return nil
	}
	var probs problem.Problems
	if _, err := Template(r.Req.Policy, k); errors.As(err, &probs) {
		if r.Edited(apply.KindProfile, p.Name) {
			r.Plan.Warn(apply.Note, apply.KindProfile, p.Name, "gets full credentials, to be handed out again after each change: "+
				probs[0].Pos.String()+" cannot be a template")
		}
		return nil
	} else if err != nil {
		return err
	}
	public, err := r.NewKey(p.Name)
	if err != nil {
		return err
	}
	k.Key = public
	r.AddKeys(k)
	if !r.Edited(apply.KindProfile, p.Name) {
		r.Plan.Warn(apply.Repair, apply.KindProfile, p.Name, "gets a new signing key")
	}
	return nil
}

// Edited reports whether the policy's lines for a profile or store have changed since the last apply.
func (r *Planner) Edited(kind, name string) bool { return r.edited[[2]string{kind, name}] }
