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
//
// The side that alone has changed the accounts or the policy wins, and resolveConflict decides if both have. If neither has, the backup wins only
// if it has more records, or if another directory has made it with another policy. withWinner warns of credentials that the choice affects.
func (i *importer) withWinner(progress keydir.Restoring) (*keydir.Restoring, error) {
	now := i.space.Env.Now()
	lineage, err := keydir.Compare(i.space.Dir, i.space.Name, i.Bundle, now)
	if err != nil {
		return nil, err
	}
	samePolicy := lineage.Own.SameText(i.Bundle)                       // lineage.Own is the directory's version of the space
	log, _ := changelog.Read(record.Folder(i.space.Dir, i.space.Name)) // after an error, log has the entries that could be read
	i.warnOfMissedKeys(log, lineage.Own)
	newerPolicy := !samePolicy && i.editedSinceBackup(log)
	directoryHasChanges := lineage.Ahead || newerPolicy
	backupHasChanges := lineage.Behind
	backupHasMoreRecords := lineage.Lacks // of credentials or revocations
	switch {
	case directoryHasChanges && backupHasChanges:
		progress.Keep, err = i.resolveConflict(lineage.Own, newerPolicy)
	case directoryHasChanges:
		progress.Keep = true
	case backupHasChanges || backupHasMoreRecords:
		progress.Keep = false
	default: // neither side has changes; lineage.Copy says that another directory has made the backup
		progress.Keep = samePolicy || !lineage.Copy
	}
	switch {
	case err != nil: // the conflict has no winner, so there is nothing to warn of
	case !progress.Keep: // the backup wins
		i.warnOfLostSigningKeys("backup", i.Bundle, lineage.Own)
	case backupHasChanges || backupHasMoreRecords: // the directory wins, although it lacks something of the backup
		i.warnOfLostSigningKeys("directory", lineage.Own, i.Bundle)
	}
	mayBeCopy := i.mayBeMadeElsewhere(lineage)
	progress.Partial = progress.Partial || backupHasChanges || backupHasMoreRecords || mayBeCopy
	return &progress, cmp.Or(err, lineage.Own.CheckJoin(i.Bundle, now)) // CheckJoin fails if the records of the two sides cannot be merged
}

// mayBeMadeElsewhere reports whether another directory, or a shared state that this run does not use, may have made the backup. A shared
// state is a team's directory, kept encrypted in git, S3 or Kubernetes. If the backup does not say where it was made, only a directory that is
// known to be a copy assumes so. Any other directory gets a warning.
func (i *importer) mayBeMadeElsewhere(lineage keydir.Lineage) bool {
	originUnknown := lineage.Unstamped && !i.space.Request.Shared
	madeElsewhere := lineage.Copy || (lineage.OfShared && !i.space.Request.Shared)
	if madeElsewhere || (originUnknown && i.space.Dir.CopiedFrom() != "") {
		return true
	}
	if originUnknown {
		fmt.Fprintln(i.space.Env.Notes, "cotalctl: warning: this backup does not say which directory has made it; if that was another one, "+
			"its later credentials are not on record here, and revoke NAME misses them")
	}
	return false
}

// warnOfMissedKeys warns of users who were revoked after the backup, if the backup has keys of theirs that the directory did not know. It only
// warns, because the log does not say whether the revocation was for one file or for all keys of the name.
func (i *importer) warnOfMissedKeys(log *changelog.Log, directory *keydir.Bundle) {
	revoked := map[string]bool{}
	for _, e := range log.Entries {
		for _, login := range e.Ended { // the credentials that the entry revoked
			revoked[login.Name] = e.At().After(i.backup.Manifest.Began)
		}
	}
	known := slice.Group(directory.Credentials(i.space.Env.Now()), func(c keydir.Issued) string { return c.User })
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

// editedSinceBackup reports whether the directory got another policy or contract after the backup, other than by a restore.
func (i *importer) editedSinceBackup(log *changelog.Log) bool {
	version := "" // of the contract, as of the entries read so far
	for _, e := range log.Entries {
		newPolicy := e.Event == changelog.Apply && e.Replaces != changelog.Digest(e.Policy)
		otherVersion := version != "" && e.Contract != "" && e.Contract != version
		newContract := otherVersion && e.Command != "space restore"
		version = cmp.Or(e.Contract, version)
		if (newPolicy || newContract) && e.At().After(i.backup.Manifest.Began) {
			return true
		}
	}
	return false
}

// resolveConflict decides between a directory and a backup that each have changes which the other lacks. The side with the later policy wins,
// unless it lacks an account of the backup, or trusts a key that the other side has removed.
func (i *importer) resolveConflict(directory *keydir.Bundle, newerPolicy bool) (directoryWins bool, err error) {
	conflict := fmt.Sprintf("%s and the backup each have changes of space %s that the other lacks", show.Path(i.space.Request.Dir), i.space.Name)
	lacksAccount := slices.ContainsFunc(sorted.Keys(i.Bundle.Accounts), func(id string) bool { return directory.Accounts[id] == "" })
	// a.Revives(b) returns a signing key that a trusts although b has removed it.
	directoryCanWin := !lacksAccount && directory.Revives(i.Bundle) == ""
	revivedKey := i.Bundle.Revives(directory)
	if !directoryCanWin && revivedKey != "" {
		return false, exit.Refused(fmt.Errorf("%s, and the backup would bring back the signing key %s", conflict, revivedKey),
			"restore into an unchanged copy or a new directory, and repeat your changes there")
	}
	directoryWins = directoryCanWin && (newerPolicy || revivedKey != "")
	winner := "backup"
	if directoryWins {
		winner = "directory"
	}
	fmt.Fprintf(i.space.Env.Notes, "cotalctl: warning: %s; the permissions of the %s come into force, "+
		"so afterwards apply your current policy or contract\n", conflict, winner)
	return directoryWins, nil
}

// warnOfLostSigningKeys warns of the users whose credentials stop working, because only the losing side has their signing keys.
func (i *importer) warnOfLostSigningKeys(winnerName string, winner, loser *keydir.Bundle) {
	kept := winner.Signers()
	had := loser.Signers()
	invalidated := slice.Filter(loser.Credentials(i.space.Env.Now()), func(c keydir.Issued) bool { return had[c.Issuer] && !kept[c.Issuer] })
	if len(invalidated) > 0 {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: warning: credentials of %s stop working, because the %s lacks their signing keys\n",
			apply.Names(minted.HolderNames(invalidated)), winnerName)
	}
}

// withDirectoryContract returns the space with the directory's policy or contract, which has won over the backup's. info is the directory's
// space.yaml. The returned streams take that contract's max_age where it is longer than the backup's. Otherwise the server would delete messages
// before any other command could raise max_age. If the contracts differ, it prints how to bring the streams up to date.
func (i *importer) withDirectoryContract(info keydir.SpaceInfo) (record.Loaded, Inventory, error) {
	env := i.space.Env
	loaded := i.space.Loaded
	rec := record.Record{SpaceInfo: info, Dir: i.space.Request.Dir, Space: loaded.Name}
	lineage, err := keydir.Compare(loaded.Dir, loaded.Name, i.Bundle, env.Now())
	if err != nil {
		return loaded, i.Streams, err
	}
	if lineage.Own.SameText(i.Bundle) && info.Limits == i.Bundle.Info.Limits { // both have the same contract
		return loaded, i.Streams, nil
	}
	if loaded.Contract, loaded.Topology, _, err = space.LoadProvisioned(env, record.Choice{}, rec); err != nil {
		return loaded, nil, err
	}
	const replicas = 1 // any number will do: only max_age is read
	declared, err := resources.Declare(record.Limited(loaded.Contract, info), loaded.Topology, loaded.Name, replicas)
	if err != nil {
		return loaded, nil, err
	}
	adjusted := Inventory{}
	for account, streams := range i.Streams {
		adjusted[account] = slices.Clone(streams)
	}
	claims := i.claims()
	for _, want := range declared.Streams {
		account := claims[keydir.AccountID(loaded.Topology.Accounts, want.Account)]
		if account == nil || !want.Update {
			continue
		}
		streams := adjusted[account.Name]
		if at := slices.IndexFunc(streams, func(stream snapshot.Stream) bool { return stream.Name == want.Name }); at >= 0 {
			err = cmp.Or(err, snapshot.KeepFor(&streams[at], time.Duration(resources.Number(want.Config["max_age"]))))
		}
	}
	command := "provision space " + loaded.Name
	if record.ManagedByApply(rec) {
		command = "apply " + loaded.Name + " --stored"
	}
	fmt.Fprintf(env.Notes, "cotalctl: warning: space %s has changed since the backup, so streams and consumers may be missing or have old settings; "+
		"afterwards, run cotalctl %s with your usual flags\n", loaded.Name, command)
	return loaded, adjusted, err
}

// noteExpired names the streams from which the servers will delete messages as soon as they are restored.
func (i *importer) noteExpired() {
	var names []string
	for _, s := range slices.Concat(sorted.Values(i.Streams)...) {
		age := s.Settings().MaxAge
		hasMessagesOnDisk := s.Settings().Storage != "memory" && s.State.Messages > 0
		if hasMessagesOnDisk && age > 0 && i.space.Env.Now().Sub(s.State.FirstTime) > age {
			names = append(names, s.Name)
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: note: messages of %s have passed their max_age by now, and are not kept\n", apply.Names(names))
	}
}
