package minting

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// recordIfStillAllowed calls write to record the credentials, unless a concurrent command has withdrawn what they grant. Only two kinds of
// credential can undo such a command, so other kinds never wait for the lock. First, a reused key would get a JWT that is newer than the key's
// revocation. Second, apply revokes an unscoped credential only if the credential is on record when apply makes its plan.
func (m *run) recordIfStillAllowed(all []*Minted, write func() error) error {
	reused := slices.ContainsFunc(all, func(one *Minted) bool { return one.record.KeyReused })
	managedByApply := m.policyDigest != "" // the digest is taken only of a policy that apply has deployed
	unscoped := managedByApply && slices.ContainsFunc(all, func(one *Minted) bool { return !one.claims.HasEmptyPermissions() })
	if !reused && !unscoped {
		return write()
	}
	release, err := space.LockForRecords(m.env, m.dir)
	if err != nil {
		return err
	}
	defer release()
	if unscoped && m.policyDigest != record.Digest(record.Choice{}, m.record) { // the policy as it is stored now
		return exit.Refused(fmt.Errorf("another version of policy %s was applied while this command ran; no credential was written", m.record.Space),
			"run it again")
	}
	if !reused {
		return write()
	}
	return space.WriterOf(m.env, m.dir, m.record.Space, m.Timeout).Update(m.env.Context, func(accounts.Locked) error {
		if err := m.checkNoneRevoked(all); err != nil {
			return err
		}
		return write()
	})
}

// checkNoneRevoked reads the space's accounts again, and fails if one of these accounts or the system account revokes a reused key.
func (m *run) checkNoneRevoked(all []*Minted) error {
	byKey, err := m.accountsByKey()
	if err != nil {
		return err
	}
	byKey[m.dir.SystemAccount()] = m.dir.System()
	for _, one := range all {
		for _, acc := range byKey {
			if err := one.from.checkNotRevoked(acc); err != nil { // one.from is the run that minted it, and has the user's key
				return err
			}
		}
	}
	return nil
}
