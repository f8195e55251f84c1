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
	if !isNew && s.Dir != nil && slices.ContainsFunc(plan.Actions, endsLogins) {
		before = minted.Valid(s.Loaded, s.Env.Now())
	}
	records := target.State{Home: record.Home(s.Request.Dir), Policy: s.Name}
	was, _ := records.AppliedText() // the log must not fail a change
	err := do()
	if plan.Pending() == 0 || s.Dir == nil {
		return err
	}
	e := changeEntry(s.Env, plan, err)
	e.Reached = s.Servers.Reached()
	if after, unread := minted.StillValid(s.Dir, s.Name, before); unread == nil && len(after) < len(before) {
		left := slice.Group(after, minted.ID)
		e.Ended = minted.Logins(s.Loaded, slice.Filter(before, func(i keydir.Issued) bool { return left[minted.ID(i)] == nil }))
	}
	if plan.Space == "" {
		logEverywhere(s.Env, s.Dir, e)
		return err
	}
	rec, unread := record.Read(s.Dir.Path(), s.Name)
	if unread != nil || rec.Contract == "" { // no space has come of it
		return err
	}
	if text, _ := records.AppliedText(); record.ManagedByApply(rec) && (isNew || !bytes.Equal(text, was)) { // it was restored
		e.Policy = changelog.Text(text)
		e.Barred = minted.RevokedListedUsers(s.Loaded)
	} else if !record.ManagedByApply(rec) {
		e.Contract = record.ContractID(rec)
		e.First = isNew && len(minted.Valid(s.Loaded, s.Env.Now())) == 0 // a restore brings credentials
	}
	changelog.Warn(s.Env.Notes, changelog.Append(record.Folder(s.Dir, s.Name), s.Env.Now(), e))
	return err
}

func endsLogins(a provision.Action) bool {
	return a.Action != provision.None && slices.Contains([]string{provision.KindAccount, provision.KindKey, provision.KindCredential}, a.Kind)
}

func changeEntry(env *Env, plan *provision.Plan, failure error) changelog.Entry {
	e := changelog.Entry{Origin: changelog.OriginOf(env.Context, "provision"), Event: changelog.Change}
	e.Failed(failure)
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
			e.Items = append(e.Items, item)
			continue
		}
		for _, item.Text = range a.Diff {
			item.Key, _, _ = strings.Cut(item.Text, ":")
			e.Items = append(e.Items, item)
		}
	}
	return e
}

// logEverywhere logs a change of the operator or the system account in each space.
func logEverywhere(env *Env, d *keydir.Dir, e changelog.Entry) {
	spaces, err := d.Spaces()
	for _, name := range spaces {
		err = cmp.Or(changelog.Append(record.Folder(d, name), env.Now(), e), err)
	}
	changelog.Warn(env.Notes, err)
}
