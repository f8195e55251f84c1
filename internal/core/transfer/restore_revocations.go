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

// notePlaneSteps prints the steps that are left to the operator, because the plane cannot repeat an operation as it was.
func (i *importer) notePlaneSteps() error {
	all, err := keydir.KVRevocations(i.space.Request.Dir, i.space.Name)
	var steps []string
	for _, l := range keydir.KVRevocationsSince(all, keydir.ByPlane, i.backup.Manifest.Began) {
		if l.Step != "" {
			steps = append(steps, l.Step)
		}
	}
	for _, step := range sorted.Set(steps) {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: warning: %s\n", textfmt.Printable(step))
	}
	return err
}

// repeatRevocations revokes the logins again that were revoked after the backup. A plane does the rest of its operations at its next start.
func (i *importer) repeatRevocations() error {
	began := i.backup.Manifest.Began
	all, err := keydir.KVRevocations(i.space.Dir.Path(), i.space.Name)
	if err != nil {
		return err
	}
	entries := slice.Group(keydir.KVRevocationsSince(all, keydir.RevokedEntry, began), func(l keydir.KVRevocation) string { return l.Account })
	for _, account := range sorted.Keys(entries) {
		if err := i.revokeEntries(account, entries[account]); err != nil {
			return err
		}
	}
	n := len(keydir.KVRevocationsSince(all, keydir.ByPlane, began))
	if n == 0 {
		return nil
	}
	fmt.Fprintf(i.space.Env.Notes, "cotalctl: note: the plane repeats %s from after the backup when it starts\n", textfmt.Count(n, "revocation"))
	return keydir.AddKVRevocation(i.space.Dir.Path(), i.space.Name, keydir.KVRevocation{At: began, Kind: keydir.Restored})
}

func (i *importer) revokeEntries(account string, entries []keydir.KVRevocation) error {
	a, err := i.space.Dir.Account(i.space.Name, account)
	if err != nil {
		return err
	}
	c, err := streamsOf(i.space, a, access{subjects: snapshot.Editing()})
	if err != nil {
		return err
	}
	defer c.Conn.Close()
	for _, l := range entries {
		if !slices.ContainsFunc(i.Streams[a.Name], func(s snapshot.Stream) bool { return s.Name == "KV_"+l.Bucket }) {
			continue
		}
		changed, err := c.SetField(i.space.Env.Context, l.Bucket, l.Key, "state", cmp.Or(l.State, "revoked"), !l.Ledgered)
		if err != nil {
			return fmt.Errorf("revoke the entry %s of %s again: %w", l.Key, l.Bucket, err)
		}
		if changed && !l.Ledgered {
			fmt.Fprintf(i.space.Env.Notes, "cotalctl: note: the entry %s of %s is revoked again, as it was after the backup\n", l.Key, l.Bucket)
		}
	}
	return nil
}

// settleCredentials ends all credentials if the request says so, and otherwise records the gap since the backup. The directory that has
// made the backup has no gap, unless the space has a plane: the plane's ledger is in the restored streams.
func (i *importer) settleCredentials() error {
	if !i.progress.EndCredentials {
		if i.progress.Keep && !i.progress.Partial && !i.space.Info.Plane {
			return nil
		}
		return space.BeginUnrecordedPeriod(i.space, i.backup.Manifest.Began)
	}
	now := i.space.Env.Now()
	specs := slice.Map(i.space.Topology.Accounts, func(name string) space.Spec {
		return space.Spec{AccountSpec: keydir.AccountSpec{Space: i.space.Name, Account: keydir.AccountID(i.space.Topology.Accounts, name),
			Now: now, Keep: true, Claims: func(c *jwt.AccountClaims) { c.RevokeAt(jwt.All, now) }}}
	})
	if err := space.WriteAccounts(i.space, specs...); err != nil {
		return err
	}
	issued, err := i.space.Dir.Issued(i.space.Name, now)
	if err != nil {
		return err
	}
	for _, name := range minted.HolderNames(issued) {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: note: %s needs a new credential\n", name)
	}
	if len(i.space.Contract.Users) > 0 {
		fmt.Fprintln(i.space.Env.Notes, "cotalctl: note: a listed user gets one from cotalctl apply --renew NAME, and all of a profile with --renew PROFILE --force")
	}
	if i.space.Info.Callout && !i.space.Info.Plane {
		fmt.Fprintln(i.space.Env.Notes, "cotalctl: note: the callout admits nobody until you run cotalctl callout provision, and restart it")
	}
	return space.EndUnrecordedPeriod(i.space, true)
}
