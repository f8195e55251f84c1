package space

import (
	"bytes"
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

func logFolder(d *keydir.Dir, space string) string {
	return filepath.Join(Target{Dir: d.Path()}.Home(), space)
}

// logger describes the changes of a space for its log.
type logger struct{ *Space }

// around calls do, which carries out a plan, and logs the change. A denial logs itself.
func (s logger) around(plan *provision.Plan, do func() error) error {
	isNew := s.recorded.Contract == ""
	var before []keydir.Issued
	if !isNew && s.dir != nil && slices.ContainsFunc(plan.Actions, endsLogins) {
		before = s.valid()
	}
	records := target.State{Home: Target{Dir: s.req.Dir}.Home(), Policy: s.name}
	was, _ := records.AppliedText() // the log must not fail a change
	err := do()
	if plan.Pending() == 0 || s.dir == nil {
		return err
	}
	e := changeEntry(s.env, plan, err)
	e.Reached = s.servers.told()
	if after, unread := stillValid(s.dir, s.name, before); unread == nil && len(after) < len(before) {
		left := slice.Group(after, identify)
		e.Ended = s.loginsOf(slice.Filter(before, func(i keydir.Issued) bool { return left[identify(i)] == nil }))
	}
	if plan.Space == "" {
		logEverywhere(s.env, s.dir, e)
		return err
	}
	rec, unread := Recorded(s.dir.Path(), s.name)
	if unread != nil || rec.Contract == "" { // no space has come of it
		return err
	}
	if text, _ := records.AppliedText(); rec.applied() && (isNew || !bytes.Equal(text, was)) { // it was restored
		e.Policy = changelog.Text(text)
		e.Barred = s.barred()
	} else if !rec.applied() {
		e.Contract = contractOf(rec)
		e.First = isNew && len(s.valid()) == 0 // a restore brings credentials
	}
	changelog.Warn(s.env.Notes, changelog.Append(logFolder(s.dir, s.name), s.env.Now(), e))
	return err
}

func identify(i keydir.Issued) string { return fmt.Sprint(i.User, i.Issuer, i.IssuedAt) }

func endsLogins(a provision.Action) bool {
	return a.Action != provision.None && slices.Contains([]string{provision.KindAccount, provision.KindKey, provision.KindCredential}, a.Kind)
}

// contractOf identifies the contract that a space has now.
func contractOf(rec Record) string {
	stored, _ := keydir.ContractsOf(rec.Dir, rec.Space) // whoever loads the contract reports the error
	return cmp.Or(stored.Current, rec.Contract)
}

// valid returns the space's credentials that work, as far as the records can be read.
func (s logger) valid() []keydir.Issued {
	records, _ := s.dir.Issued(s.name, s.env.Now())
	records, _ = stillValid(s.dir, s.name, records)
	return records
}

func (s logger) members() map[string]*keydir.Member {
	roster, _ := s.dir.Roster(s.name) // the log must not fail a change
	return cmp.Or(roster, &keydir.Roster{}).Users
}

func (s logger) barred() []string {
	members := s.members()
	return slice.Filter(sorted.Keys(members), func(name string) bool { return members[name].Revoked })
}

func (s logger) loginsOf(records []keydir.Issued) []apply.Login {
	members := s.members()
	return slice.Map(records, func(i keydir.Issued) apply.Login {
		login := namedLogin(s.contract, i)
		login.Listed = members[i.Name] != nil && identify(members[i.Name].Newest()) == identify(i)
		return login
	})
}

func namedLogin(c *contract.Contract, i keydir.Issued) apply.Login {
	login := changelog.LoginOf(i)
	login.Name = cmp.Or(i.Name, printedName(c, i))
	return login
}

// mintedLogin adds the parameters. The record of an earlier release may have them only as tags.
func mintedLogin(c *contract.Contract, i keydir.Issued) apply.Login {
	login := namedLogin(c, i)
	login.Account = i.Placed
	if login.Values = i.Values; i.Values == nil {
		login.Values = map[string]any{}
		for _, param := range cmp.Or(c.Profiles[i.Profile], &contract.Profile{}).Params {
			if value := tagOf(i, param.Name); value != "" && param.Type.Kind != contract.TypeList {
				login.Values[param.Name] = value
			}
		}
	}
	return login
}

// MintedIn returns the credentials of a space that work, without those of listed users, and its contract as the log names it.
func MintedIn(dir, space string, c *contract.Contract, now time.Time) (_ []apply.Login, version string, err error) {
	d, rec, err := OpenRecorded(dir, space)
	if err != nil {
		return nil, "", err
	}
	records, err := d.Issued(space, now)
	if err != nil {
		return nil, "", err
	}
	roster, err := d.Roster(space)
	if err != nil {
		return nil, "", err
	}
	listed := slice.Group(roster.Records(), identify)
	records, err = stillValid(d, space, slice.Filter(records, func(i keydir.Issued) bool { return listed[identify(i)] == nil }))
	return slice.Map(records, func(i keydir.Issued) apply.Login { return mintedLogin(c, i) }), contractOf(rec), err
}

// denialEntry describes a denial. It does not compare the accounts, which an outdated copy leaves as they are.
func (s logger) denialEntry(d keydir.Denial, records []keydir.Issued) changelog.Entry {
	ended := slice.Filter(records, func(i keydir.Issued) bool {
		return jwtplan.IsRevoked(d.Users[i.Account], i) || slices.Contains(d.Signers[i.Account], i.Issuer)
	})
	e := changelog.Entry{Origin: changelog.OriginOf(s.env.Context, "revoke"), Event: changelog.Change, Ended: s.loginsOf(ended)}
	known := slice.Group(ended, func(i keydir.Issued) string { return i.User })
	for _, user := range sorted.Set(slice.Map(sorted.Values(d.Users), func(l jwt.RevocationList) []string { return sorted.Keys(l) })...) {
		if known[user] == nil {
			e.Ended = append(e.Ended, apply.Login{Key: user})
		}
	}
	for _, key := range sorted.Set(sorted.Values(d.Signers)...) {
		e.Items = append(e.Items, apply.Item{Mark: apply.Remove, Kind: provision.KindKey, Name: key, Effect: apply.Change})
	}
	return e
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
		err = cmp.Or(changelog.Append(logFolder(d, name), env.Now(), e), err)
	}
	changelog.Warn(env.Notes, err)
}

// log logs minted credentials. It leaves out those that programs fetch again and again, which the ledger of a plane has.
func (m *minting) log(records []keydir.Issued) error {
	e := changelog.Entry{Event: changelog.Mint}
	for _, i := range records {
		if !i.Fetched {
			e.Issued = append(e.Issued, mintedLogin(m.contract, i))
		}
	}
	if e.Issued == nil {
		return nil
	}
	e.Origin = changelog.OriginOf(m.env.Context, "mint")
	return changelog.Append(logFolder(m.dir, m.record.Space), m.env.Now(), e)
}
