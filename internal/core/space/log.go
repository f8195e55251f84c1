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

// Logged calls do, which carries out a plan, and adds the change to the log of the space. A revocation writes its own entry.
func Logged(s *Space, plan *provision.Plan, do func() error) error {
	isNew := s.Recorded.Contract == ""
	var before []keydir.Issued
	if !isNew && s.Dir != nil && slices.ContainsFunc(plan.Actions, mayRevokeLogins) {
		before = minted.Valid(s.Loaded, s.Env.Now())
	}
	state := target.State{Home: record.Home(s.Request.Dir), Policy: s.Name}
	oldPolicy, _ := state.AppliedText() // the log must not fail a change
	err := do()
	if plan.Pending() == 0 || s.Dir == nil {
		return err
	}
	entry := changeEntry(s.Env, plan, err)
	entry.Reached = s.Servers.Reached()
	if after, readErr := minted.StillValid(s.Dir, s.Name, before); readErr == nil && len(after) < len(before) {
		left := slice.Group(after, minted.ID)
		entry.Ended = minted.Logins(s.Loaded, slice.Filter(before, func(i keydir.Issued) bool { return left[minted.ID(i)] == nil }))
	}
	if plan.Space == "" {
		logEverywhere(s.Env, s.Dir, entry)
		return err
	}
	rec, readErr := record.Read(s.Dir.Path(), s.Name)
	if readErr != nil || rec.Contract == "" { // the change has not created the space
		return err
	}
	text, _ := state.AppliedText()
	if record.ManagedByApply(rec) && (isNew || !bytes.Equal(text, oldPolicy)) { // a restore has brought the policy
		entry.Policy = changelog.Text(text)
		entry.Barred = minted.RevokedListedUsers(s.Loaded)
	} else if !record.ManagedByApply(rec) {
		entry.Contract = record.ContractID(rec)
		entry.First = isNew && len(minted.Valid(s.Loaded, s.Env.Now())) == 0 // a restore brings credentials
	}
	changelog.Warn(s.Env.Notes, changelog.Append(record.Folder(s.Dir, s.Name), s.Env.Now(), entry))
	return err
}

func mayRevokeLogins(a provision.Action) bool {
	return a.Action != provision.None && slices.Contains([]string{provision.KindAccount, provision.KindKey, provision.KindCredential}, a.Kind)
}

func changeEntry(env *Env, plan *provision.Plan, failure error) changelog.Entry {
	entry := changelog.Entry{Origin: changelog.OriginOf(env.Context, "provision"), Event: changelog.Change}
	entry.Failed(failure)
	marks := map[string]string{provision.Create: apply.Add, provision.Delete: apply.Remove, provision.Update: apply.Look}
	for _, a := range plan.Actions {
		item := apply.Item{Mark: marks[a.Action], Kind: a.Kind, Name: a.Name, Effect: apply.Change}
		if a.Kind == provision.KindKV || a.Kind == provision.KindStream {
			item.Kind, item.Name = apply.StoreName(a.Name)
		}
		if item.Mark == "" {
			continue
		}
		if a.Action != provision.Update || len(a.Diff) == 0 {
			entry.Items = append(entry.Items, item)
			continue
		}
		for _, item.Text = range a.Diff {
			item.Key, _, _ = strings.Cut(item.Text, ":")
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
