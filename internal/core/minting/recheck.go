package minting

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// rechecked calls record, unless a command that ran during the mint has withdrawn what the credentials grant. Only two kinds can undo
// such a command, so the others never wait for the lock. A reused key gets a JWT that is newer than its revocation. And apply revokes
// only those full credentials that are on record when it plans.
func (m *run) rechecked(all []*Minted, rec func() error) error {
	reused := slices.ContainsFunc(all, func(one *Minted) bool { return one.record.KeyReused })
	full := m.policyDigest != "" && slices.ContainsFunc(all, func(one *Minted) bool { return !one.claims.HasEmptyPermissions() })
	if !reused && !full {
		return rec()
	}
	release, err := space.Pause(m.env, m.dir)
	if err != nil {
		return err
	}
	defer release()
	if full && m.policyDigest != record.Digest((record.Choice{}), m.record) {
		return exit.Refused(fmt.Errorf("another version of policy %s was applied while this command ran; no credential was written", m.record.Space),
			"run it again")
	}
	if !reused {
		return rec()
	}
	return space.WriterOf(m.env, m.dir, m.record.Space, m.Timeout).Update(m.env.Context, func(accounts.Locked) error {
		if err := m.noneRevoked(all); err != nil {
			return err
		}
		return rec()
	})
}

// noneRevoked reads the space's accounts again, and fails if one of them or the system account revokes a reused key.
func (m *run) noneRevoked(all []*Minted) error {
	byKey, err := m.accountsByKey()
	if err != nil {
		return err
	}
	byKey[m.dir.SystemAccount()] = m.dir.System()
	for _, one := range all {
		for _, acc := range byKey {
			if err := one.from.notRevoked(acc); err != nil {
				return err
			}
		}
	}
	return nil
}
