package space

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Logged calls do, which carries out a plan, and adds the change to the log of the space, even if do fails. It compares the valid credentials
// and the applied policy before and after, to log what the change did to them. A revocation writes its own entry.
func Logged(s *Space, plan *provision.Plan, do func() error) error {
	isNew := s.Recorded.Contract == ""
	var validBefore []keydir.Issued
	hasCredentials := !isNew && s.Dir != nil
	if hasCredentials && slices.ContainsFunc(plan.Actions, mayRevokeLogins) {
		validBefore = minted.Valid(s.Loaded, s.Env.Now())
	}
	state := target.State{Home: record.Home(s.Request.Dir), Policy: s.Name}
	oldPolicy, _ := state.AppliedText() // the log must not fail a change
	err := do()
	if plan.Pending() == 0 || s.Dir == nil {
		return err
	}
	entry := changeEntry(s.Env, plan, err)
	entry.Reached = s.Servers.Reached()
	if validAfter, readErr := minted.StillValid(s.Dir, s.Name, validBefore); readErr == nil && len(validAfter) < len(validBefore) {
		stillValid := slice.Group(validAfter, minted.ID)
		entry.Ended = minted.Logins(s.Loaded, slice.Filter(validBefore, func(i keydir.Issued) bool { return stillValid[minted.ID(i)] == nil }))
	}
	if plan.Space == "" { // the plan changes the operator or the system account
		logEverywhere(s.Env, s.Dir, entry)
		return err
	}
	rec, readErr := record.Read(s.Dir.Path(), s.Name)
	if readErr != nil || rec.Contract == "" { // the change has not created the space
		return err
	}
	newPolicy, _ := state.AppliedText()
	switch {
	case !record.ManagedByApply(rec):
		entry.Contract = record.ContractID(rec)
		// First says that no credential is older than this entry. A restored space is new too, but has credentials.
		entry.First = isNew && len(minted.Valid(s.Loaded, s.Env.Now())) == 0
	case isNew || !bytes.Equal(newPolicy, oldPolicy): // apply logs its own changes, so this policy has come from a backup
		entry.Policy = changelog.Text(newPolicy)
		entry.Barred = minted.RevokedListedUsers(s.Loaded) // the listed users who were revoked by hand
	}
	changelog.Warn(s.Env.Notes, changelog.Append(record.Folder(s.Dir, s.Name), s.Env.Now(), entry))
	return err
}

func mayRevokeLogins(a provision.Action) bool {
	return a.Action != provision.None && slices.Contains([]string{provision.KindAccount, provision.KindKey, provision.KindCredential}, a.Kind)
}

// changeEntry returns the log entry of a plan, with one item for each created or deleted object, and one for each line of an update.
func changeEntry(env *Env, plan *provision.Plan, failure error) changelog.Entry {
	entry := changelog.Entry{Origin: changelog.OriginOf(env.Context, "provision"), Event: changelog.Change}
	entry.Failed(failure)
	marks := map[string]string{provision.Create: apply.Add, provision.Delete: apply.Remove, provision.Update: apply.Look} // Look is "!"
	for _, a := range plan.Actions {
		item := apply.Item{Mark: marks[a.Action], Kind: a.Kind, Name: a.Name, Effect: apply.Change}
		if a.Kind == provision.KindKV || a.Kind == provision.KindStream {
			item.Kind, item.Name = apply.StoreName(a.Name)
		}
		if item.Mark == "" { // only creations, deletions and updates are logged
			continue
		}
		if a.Action != provision.Update || len(a.Diff) == 0 {
			entry.Items = append(entry.Items, item)
			continue
		}
		for _, line := range a.Diff {
			item.Text = line
			item.Key, _, _ = strings.Cut(line, ":")
			entry.Items = append(entry.Items, item)
		}
	}
	return entry
}

// logEverywhere adds a change of the operator or of the system account to the log of every space.
func logEverywhere(env *Env, d *keydir.Dir, entry changelog.Entry) {
	spaces, err := d.Spaces()
	for _, name := range spaces {
		err = cmp.Or(changelog.Append(record.Folder(d, name), env.Now(), entry), err)
	}
	changelog.Warn(env.Notes, err)
}
