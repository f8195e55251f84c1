package space

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// noteLockouts prints the steps that are left to the operator, because the plane cannot repeat an operation as it was.
func (i *importer) noteLockouts() error {
	all, err := keydir.Lockouts(i.req.Dir, i.name)
	var steps []string
	for _, l := range keydir.LockoutsSince(all, keydir.ByPlane, i.backup.Manifest.Began) {
		if l.Step != "" {
			steps = append(steps, l.Step)
		}
	}
	for _, step := range sorted.Set(steps) {
		fmt.Fprintf(i.env.Notes, "cotalctl: warning: %s\n", textfmt.Printable(step))
	}
	return err
}

// repeatLockouts revokes the logins again that were revoked after the backup. A plane does the rest of its operations at its next start.
func (i *importer) repeatLockouts() error {
	began := i.backup.Manifest.Began
	all, err := keydir.Lockouts(i.dir.Path(), i.name)
	if err != nil {
		return err
	}
	entries := slice.Group(keydir.LockoutsSince(all, keydir.RevokedEntry, began), func(l keydir.Lockout) string { return l.Account })
	for _, account := range sorted.Keys(entries) {
		if err := i.revokeEntries(account, entries[account]); err != nil {
			return err
		}
	}
	n := len(keydir.LockoutsSince(all, keydir.ByPlane, began))
	if n == 0 {
		return nil
	}
	fmt.Fprintf(i.env.Notes, "cotalctl: note: the plane repeats %s from after the backup when it starts\n", textfmt.Count(n, "revocation"))
	return keydir.AddLockout(i.dir.Path(), i.name, keydir.Lockout{At: began, Kind: keydir.Restored})
}

func (i *importer) revokeEntries(account string, entries []keydir.Lockout) error {
	a, err := i.dir.Account(i.name, account)
	if err != nil {
		return err
	}
	c, err := i.streamsOf(a, snapshot.Editing(), nil)
	if err != nil {
		return err
	}
	defer c.Conn.Close()
	for _, l := range entries {
		if !slices.ContainsFunc(i.Streams[a.Name], func(s snapshot.Stream) bool { return s.Name == "KV_"+l.Bucket }) {
			continue
		}
		changed, err := c.SetField(i.env.Context, l.Bucket, l.Key, "state", cmp.Or(l.State, "revoked"), !l.Ledgered)
		if err != nil {
			return fmt.Errorf("revoke the entry %s of %s again: %w", l.Key, l.Bucket, err)
		}
		if changed && !l.Ledgered {
			fmt.Fprintf(i.env.Notes, "cotalctl: note: the entry %s of %s is revoked again, as it was after the backup\n", l.Key, l.Bucket)
		}
	}
	return nil
}
