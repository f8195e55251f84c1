package transfer

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// notePlaneSteps prints what the administrator must do by hand, because the plane cannot fully repeat an operation from after the backup.
func (i *importer) notePlaneSteps() error {
	all, err := keydir.KVRevocations(i.space.Request.Dir, i.space.Name)
	var steps []string
	for _, revocation := range keydir.KVRevocationsSince(all, keydir.ByPlane, i.backup.Manifest.Began) {
		if revocation.Step != "" {
			steps = append(steps, revocation.Step)
		}
	}
	for _, step := range sorted.Set(steps) {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: warning: %s\n", textfmt.Printable(step))
	}
	return err
}

// repeatRevocations revokes the key-value entries again that were revoked after the backup. A plane repeats its own revocations when it starts.
func (i *importer) repeatRevocations() error {
	began := i.backup.Manifest.Began
	all, err := keydir.KVRevocations(i.space.Dir.Path(), i.space.Name)
	if err != nil {
		return err
	}
	entries := slice.Group(keydir.KVRevocationsSince(all, keydir.RevokedEntry, began), func(r keydir.KVRevocation) string { return r.Account })
	for _, account := range sorted.Keys(entries) {
		if err := i.revokeEntries(account, entries[account]); err != nil {
			return err
		}
	}
	byPlane := len(keydir.KVRevocationsSince(all, keydir.ByPlane, began))
	if byPlane == 0 {
		return nil
	}
	fmt.Fprintf(i.space.Env.Notes, "cotalctl: note: the plane repeats %s from after the backup when it starts\n", textfmt.Count(byPlane, "revocation"))
	// This marker tells the plane to which time the streams were reset.
	return keydir.AddKVRevocation(i.space.Dir.Path(), i.space.Name, keydir.KVRevocation{At: began, Kind: keydir.Restored})
}

// revokeEntries sets the field "state" of key-value entries as their revocations did. It skips the buckets that the backup lacks.
func (i *importer) revokeEntries(account string, entries []keydir.KVRevocation) error {
	a, err := i.space.Dir.Account(i.space.Name, account)
	if err != nil {
		return err
	}
	client, err := connectJetStream(i.space, a, access{subjects: snapshot.Editing()})
	if err != nil {
		return err
	}
	defer client.Conn.Close()
	for _, entry := range entries {
		if !slices.ContainsFunc(i.Streams[a.Name], func(s snapshot.Stream) bool { return s.Name == "KV_"+entry.Bucket }) {
			continue
		}
		mayCreate := !entry.Ledgered // only the plane may create an entry of its ledger
		changed, err := client.SetField(i.space.Env.Context, entry.Bucket, entry.Key, "state", cmp.Or(entry.State, "revoked"), mayCreate)
		if err != nil {
			return fmt.Errorf("revoke the entry %s of %s again: %w", entry.Key, entry.Bucket, err)
		}
		if changed && !entry.Ledgered {
			fmt.Fprintf(i.space.Env.Notes, "cotalctl: note: the entry %s of %s is revoked again, as it was after the backup\n", entry.Key, entry.Bucket)
		}
	}
	return nil
}

// revokeOrNoteUnrecorded revokes all credentials if the request says so. Otherwise it records the time since the backup as an unrecorded period:
// a time whose credentials the directory may not know. The directory that made the backup lacks no records, unless the space has a plane: the
// plane's ledger of issued credentials is in the restored streams.
func (i *importer) revokeOrNoteUnrecorded() error {
	s := i.space
	if !i.progress.EndCredentials {
		hasAllRecords := i.progress.Keep && !i.progress.Partial // the directory won over the backup, and misses no credential
		if hasAllRecords && !s.Info.Plane {
			return nil
		}
		return space.BeginUnrecordedPeriod(s, i.backup.Manifest.Began)
	}
	now := s.Env.Now()
	specs := slice.Map(s.Topology.Accounts, func(name string) space.Spec { // revoke "*", and keep the rest of each account
		return space.Spec{AccountSpec: keydir.AccountSpec{Space: s.Name, Account: keydir.AccountID(s.Topology.Accounts, name),
			Now: now, Keep: true, Claims: func(c *jwt.AccountClaims) { c.RevokeAt(jwt.All, now) }}}
	})
	if err := space.WriteAccounts(s, specs...); err != nil {
		return err
	}
	issued, err := s.Dir.Issued(s.Name, now)
	if err != nil {
		return err
	}
	for _, name := range minted.HolderNames(issued) {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: %s needs a new credential\n", name)
	}
	if len(s.Contract.Users) > 0 {
		fmt.Fprintln(s.Env.Notes, "cotalctl: note: a listed user gets one from cotalctl apply --renew NAME, "+
			"and all of a profile with --renew PROFILE --force")
	}
	if s.Info.Callout && !s.Info.Plane {
		fmt.Fprintln(s.Env.Notes, "cotalctl: note: the callout admits nobody until you run cotalctl callout provision, and restart it")
	}
	const secretsToo = true // also record that the secrets, with which users get credentials from the plane, are revoked
	return space.EndUnrecordedPeriod(s, secretsToo)
}
