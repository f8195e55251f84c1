package transfer

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// chooseWinner decides whose accounts and policy come into force, if the directory has the space: its own, or those of the backup.
func (i *importer) chooseWinner() error {
	now := i.space.Env.Now()
	l, err := keydir.Compare(i.space.Dir, i.space.Name, i.Bundle, now)
	if err != nil {
		return err
	}
	sameText := l.Own.SameText(i.Bundle)
	log, _ := changelog.Read(record.Folder(i.space.Dir, i.space.Name)) // it has what could be read
	i.noteMissed(log, l.Own)
	laterText := !sameText && i.editedSinceBackup(log)
	ahead := l.Ahead || laterText
	switch {
	case ahead && l.Behind:
		err = i.chooseOfTwo(l.Own, laterText)
	case ahead || l.Behind:
		i.progress.Keep = ahead
	default:
		i.progress.Keep = !l.Lacks && (sameText || !l.Copy)
	}
	switch {
	case err != nil:
	case !i.progress.Keep:
		i.noteUnsigned("backup", i.Bundle, l.Own)
	case l.Behind || l.Lacks:
		i.noteUnsigned("directory", l.Own, i.Bundle)
	}
	unstamped := l.Unstamped && !i.space.Request.Shared
	mayBeCopy := l.Copy || l.OfShared && !i.space.Request.Shared || unstamped && i.space.Dir.CopiedFrom() != ""
	if unstamped && !mayBeCopy {
		fmt.Fprintln(i.space.Env.Notes, "cotalctl: warning: this backup does not say which directory has made it; if that was another one, "+
			"its later credentials are not on record here, and revoke NAME misses them")
	}
	i.progress.Partial = i.progress.Partial || l.Behind || l.Lacks || mayBeCopy
	return cmp.Or(err, l.Own.CheckJoin(i.Bundle, now))
}

// noteMissed names the users whom a copy has revoked without knowing all their keys. The log does not say whether a file or a name was meant.
func (i *importer) noteMissed(log *changelog.Log, own *keydir.Bundle) {
	revoked := map[string]bool{}
	for _, e := range log.Entries {
		for _, login := range e.Ended {
			revoked[login.Name] = e.At().After(i.backup.Manifest.Began)
		}
	}
	known := slice.Group(own.Credentials(i.space.Env.Now()), func(c keydir.Issued) string { return c.User })
	var names []string
	for _, c := range i.Bundle.Credentials(i.space.Env.Now()) {
		if name := minted.NamedLogin(i.space.Contract, c).Name; revoked[name] && known[c.User] == nil {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: warning: the backup has keys of %s that the directory did not know when it revoked others; "+
			"to end those too, revoke the names again afterwards\n", apply.Names(sorted.Set(names)))
	}
}

// editedSinceBackup reports whether the directory has got another policy or contract after the backup, other than by a restore.
func (i *importer) editedSinceBackup(log *changelog.Log) bool {
	version := ""
	for _, e := range log.Entries {
		newPolicy := e.Event == changelog.Apply && e.Replaces != changelog.Digest(e.Policy)
		newContract := version != "" && cmp.Or(e.Contract, version) != version && e.Command != "space restore"
		version = cmp.Or(e.Contract, version)
		if (newPolicy || newContract) && e.At().After(i.backup.Manifest.Began) {
			return true
		}
	}
	return false
}

// chooseOfTwo is for a copy that was changed although it was out of date. The later text leads, unless that side would lose an account of
// the backup, or trust a key that the other has removed.
func (i *importer) chooseOfTwo(own *keydir.Bundle, laterText bool) error {
	both := fmt.Sprintf("%s and the backup each have changes of space %s that the other lacks", show.Path(i.space.Request.Dir), i.space.Name)
	lacksAccount := slices.ContainsFunc(sorted.Keys(i.Bundle.Accounts), func(id string) bool { return own.Accounts[id] == "" })
	canLead := !lacksAccount && own.Revives(i.Bundle) == ""
	revived := i.Bundle.Revives(own)
	if !canLead && revived != "" {
		return exit.Refused(fmt.Errorf("%s, and the backup would bring back the signing key %s", both, revived),
			"restore into an unchanged copy or a new directory, and repeat your changes there")
	}
	i.progress.Keep = canLead && (laterText || revived != "")
	whose := "backup"
	if i.progress.Keep {
		whose = "directory"
	}
	fmt.Fprintf(i.space.Env.Notes, "cotalctl: warning: %s; the permissions of the %s come into force, so afterwards apply your current policy or contract\n",
		both, whose)
	return nil
}

// noteUnsigned names the holders whose credentials work only on the side that does not lead.
func (i *importer) noteUnsigned(whose string, leader, other *keydir.Bundle) {
	kept := leader.Signers()
	had := other.Signers()
	ended := slice.Filter(other.Credentials(i.space.Env.Now()), func(c keydir.Issued) bool { return had[c.Issuer] && !kept[c.Issuer] })
	if len(ended) > 0 {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: warning: credentials of %s stop working, because the %s lacks their signing keys\n",
			apply.Names(minted.HolderNames(ended)), whose)
	}
}

// followWinner goes on with the directory's policy or contract, if that leads and is another one. A stream gets its longer max_age at once,
// because the server would delete messages by the old one before any other command could run.
func (i *importer) followWinner() error {
	if !i.progress.Keep {
		return nil
	}
	l, err := keydir.Compare(i.space.Dir, i.space.Name, i.Bundle, i.space.Env.Now())
	own := record.Record{*i.progress.Before, i.space.Request.Dir, i.space.Name}
	if err != nil || l.Own.SameText(i.Bundle) && own.Limits == i.Bundle.Info.Limits {
		return err
	}
	if i.space.Contract, i.space.Topology, _, err = space.LoadProvisioned(i.space.Env, record.Choice{}, own); err != nil {
		return err
	}
	declared, err := resources.Declare(record.Limited(i.space.Contract, own.SpaceInfo), i.space.Topology, i.space.Name, 1)
	if err != nil {
		return err
	}
	claims := i.claims()
	for _, want := range declared.Streams {
		account := claims[keydir.AccountID(i.space.Topology.Accounts, want.Account)]
		if account == nil || !want.Update {
			continue
		}
		streams := i.Streams[account.Name]
		if at := slices.IndexFunc(streams, func(s snapshot.Stream) bool { return s.Name == want.Name }); at >= 0 {
			err = cmp.Or(err, snapshot.KeepFor(&streams[at], time.Duration(resources.Number(want.Config["max_age"]))))
		}
	}
	command := "provision space " + i.space.Name
	if record.ManagedByApply(own) {
		command = "apply " + i.space.Name + " --stored"
	}
	fmt.Fprintf(i.space.Env.Notes, "cotalctl: warning: space %s has changed since the backup, so streams and consumers may be missing or have old settings; "+
		"afterwards, run cotalctl %s with your usual flags\n", i.space.Name, command)
	return err
}

// noteExpired names the streams from which the servers will delete messages as soon as they are restored.
func (i *importer) noteExpired() error {
	var names []string
	for _, s := range slices.Concat(sorted.Values(i.Streams)...) {
		age := s.Settings().MaxAge
		if age > 0 && s.Settings().Storage != "memory" && s.State.Messages > 0 && i.space.Env.Now().Sub(s.State.FirstTime) > age {
			names = append(names, s.Name)
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: note: messages of %s have passed their max_age by now, and are not kept\n", apply.Names(names))
	}
	return nil
}
