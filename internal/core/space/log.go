package space

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Logger describes the changes of a space for its log.
type Logger struct{ *Space }

// Around calls do, which carries out a plan, and logs the change. A denial logs itself.
func (s Logger) Around(plan *provision.Plan, do func() error) error {
	isNew := s.Recorded.Contract == ""
	var before []keydir.Issued
	if !isNew && s.Dir != nil && slices.ContainsFunc(plan.Actions, endsLogins) {
		before = s.Valid()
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
		e.Ended = s.LoginsOf(slice.Filter(before, func(i keydir.Issued) bool { return left[minted.ID(i)] == nil }))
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
		e.Barred = s.barred()
	} else if !record.ManagedByApply(rec) {
		e.Contract = record.ContractID(rec)
		e.First = isNew && len(s.Valid()) == 0 // a restore brings credentials
	}
	changelog.Warn(s.Env.Notes, changelog.Append(record.Folder(s.Dir, s.Name), s.Env.Now(), e))
	return err
}

func endsLogins(a provision.Action) bool {
	return a.Action != provision.None && slices.Contains([]string{provision.KindAccount, provision.KindKey, provision.KindCredential}, a.Kind)
}

// Valid returns the space's credentials that work, as far as the records can be read.
func (s Logger) Valid() []keydir.Issued {
	records, _ := s.Dir.Issued(s.Name, s.Env.Now())
	records, _ = minted.StillValid(s.Dir, s.Name, records)
	return records
}

func (s Logger) members() map[string]*keydir.Member {
	roster, _ := s.Dir.Roster(s.Name) // the log must not fail a change
	return cmp.Or(roster, &keydir.Roster{}).Users
}

func (s Logger) barred() []string {
	members := s.members()
	return slice.Filter(sorted.Keys(members), func(name string) bool { return members[name].Revoked })
}

func (s Logger) LoginsOf(records []keydir.Issued) []apply.Login {
	members := s.members()
	return slice.Map(records, func(i keydir.Issued) apply.Login {
		login := minted.NamedLogin(s.Contract, i)
		login.Listed = members[i.Name] != nil && minted.ID(members[i.Name].Newest()) == minted.ID(i)
		return login
	})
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
