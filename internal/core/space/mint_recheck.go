package space

import (
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
)

// recheckWait is how long a mint waits for the directory's lock, unless the user gives --timeout. It outlasts the apply of a large policy.
const recheckWait = time.Minute

// rechecked calls record, unless a command that ran during the mint has withdrawn what the credentials grant. Only two kinds can undo
// such a command, so the others never wait for the lock. A reused key gets a JWT that is newer than its revocation. And apply revokes
// only those full credentials that are on record when it plans.
func (m *minting) rechecked(all []*Minted, record func() error) error {
	reused := slices.ContainsFunc(all, func(one *Minted) bool { return one.record.KeyReused })
	full := m.policyDigest != "" && slices.ContainsFunc(all, func(one *Minted) bool { return !one.claims.HasEmptyPermissions() })
	if !reused && !full {
		return record()
	}
	if b := m.env.batch; b != nil {
		b.editing.Lock()
		defer b.editing.Unlock()
	}
	if !m.env.batch.holds() {
		release, err := m.env.lock(m.dir, hold{wait: retry.Given(m.env.Context, recheckWait), pause: true})
		if err != nil {
			return err
		}
		defer release()
	}
	if full && m.policyDigest != (Choice{}).digest(m.record) {
		return exit.Refused(fmt.Errorf("another version of policy %s was applied while this command ran; no credential was written", m.record.Space),
			"run it again")
	}
	if !reused {
		return record()
	}
	return m.env.writerOf(m.dir, m.record.Space, m.Timeout).Update(m.env.Context, func(accounts.Record) error {
		if err := m.noneRevoked(all); err != nil {
			return err
		}
		return record()
	})
}

// noneRevoked reads the space's accounts again, and fails if one of them or the system account revokes a reused key.
func (m *minting) noneRevoked(all []*Minted) error {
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
