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

// withWinner decides whose accounts and policy apply after the restore, if the directory has the space already. It returns progress with
// Keep set if the directory wins over the backup, and with Partial set if the directory may lack records of credentials.
func (i *importer) withWinner(progress keydir.Restoring) (*keydir.Restoring, error) {
	now := i.space.Env.Now()
	l, err := keydir.Compare(i.space.Dir, i.space.Name, i.Bundle, now)
	if err != nil {
		return nil, err
	}
	sameText := l.Own.SameText(i.Bundle)
	log, _ := changelog.Read(record.Folder(i.space.Dir, i.space.Name)) // it has what could be read
	i.noteMissed(log, l.Own)
	laterText := !sameText && i.editedSinceBackup(log)
	ahead := l.Ahead || laterText
	switch {
	case ahead && l.Behind:
		progress.Keep, err = i.chooseOfTwo(l.Own, laterText)
	case ahead || l.Behind:
		progress.Keep = ahead
	default:
		progress.Keep = !l.Lacks && (sameText || !l.Copy)
	}
	switch {
	case err != nil:
	case !progress.Keep:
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
	progress.Partial = progress.Partial || l.Behind || l.Lacks || mayBeCopy
	return &progress, cmp.Or(err, l.Own.CheckJoin(i.Bundle, now))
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

// chooseOfTwo decides between a directory and a backup that each have changes which the other lacks. The side with the later policy wins,
// unless it lacks an account of the backup, or trusts a key that the other side has removed.
func (i *importer) chooseOfTwo(own *keydir.Bundle, laterText bool) (directoryWins bool, err error) {
	both := fmt.Sprintf("%s and the backup each have changes of space %s that the other lacks", show.Path(i.space.Request.Dir), i.space.Name)
	lacksAccount := slices.ContainsFunc(sorted.Keys(i.Bundle.Accounts), func(id string) bool { return own.Accounts[id] == "" })
	canWin := !lacksAccount && own.Revives(i.Bundle) == ""
	revived := i.Bundle.Revives(own)
	if !canWin && revived != "" {
		return false, exit.Refused(fmt.Errorf("%s, and the backup would bring back the signing key %s", both, revived),
			"restore into an unchanged copy or a new directory, and repeat your changes there")
	}
	directoryWins = canWin && (laterText || revived != "")
	whose := "backup"
	if directoryWins {
		whose = "directory"
	}
	fmt.Fprintf(i.space.Env.Notes, "cotalctl: warning: %s; the permissions of the %s come into force, so afterwards apply your current policy or contract\n",
		both, whose)
	return directoryWins, nil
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

// withOwnContract returns the space with the directory's policy or contract, which has won over the backup's. own is the directory's
// space.yaml. The returned streams have that contract's max_age where it is longer, because the server would delete messages by the
// backup's max_age before any other command could run.
func (i *importer) withOwnContract(own keydir.SpaceInfo) (record.Loaded, Inventory, error) {
	env := i.space.Env
	s := i.space.Loaded
	rec := record.Record{SpaceInfo: own, Dir: i.space.Request.Dir, Space: s.Name}
	lineage, err := keydir.Compare(s.Dir, s.Name, i.Bundle, env.Now())
	if err != nil || lineage.Own.SameText(i.Bundle) && own.Limits == i.Bundle.Info.Limits {
		return s, i.Streams, err
	}
	if s.Contract, s.Topology, _, err = space.LoadProvisioned(env, record.Choice{}, rec); err != nil {
		return s, nil, err
	}
	declared, err := resources.Declare(record.Limited(s.Contract, own), s.Topology, s.Name, 1)
	if err != nil {
		return s, nil, err
	}
	longer := Inventory{}
	for account, streams := range i.Streams {
		longer[account] = slices.Clone(streams)
	}
	claims := i.claims()
	for _, want := range declared.Streams {
		account := claims[keydir.AccountID(s.Topology.Accounts, want.Account)]
		if account == nil || !want.Update {
			continue
		}
		streams := longer[account.Name]
		if at := slices.IndexFunc(streams, func(stream snapshot.Stream) bool { return stream.Name == want.Name }); at >= 0 {
			err = cmp.Or(err, snapshot.KeepFor(&streams[at], time.Duration(resources.Number(want.Config["max_age"]))))
		}
	}
	command := "provision space " + s.Name
	if record.ManagedByApply(rec) {
		command = "apply " + s.Name + " --stored"
	}
	fmt.Fprintf(env.Notes, "cotalctl: warning: space %s has changed since the backup, so streams and consumers may be missing or have old settings; "+
		"afterwards, run cotalctl %s with your usual flags\n", s.Name, command)
	return s, longer, err
}

// noteExpired names the streams from which the servers will delete messages as soon as they are restored.
func (i *importer) noteExpired() {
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
}
