package keydir

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// ScopesByRole returns the scoped signing keys of an account whose role starts with prefix.
func ScopesByRole(c *jwt.AccountClaims, prefix string) map[string]*jwt.UserScope {
	out := map[string]*jwt.UserScope{}
	for _, scope := range c.SigningKeys {
		if us, ok := scope.(*jwt.UserScope); ok && strings.HasPrefix(us.Role, prefix) {
			out[us.Role] = us
		}
	}
	return out
}

// SystemClaims returns a copy of the system account's claims, in which signing keys and revocations may be added and removed.
func (d *Dir) SystemClaims() *jwt.AccountClaims {
	c := *d.system
	c.SigningKeys, c.Revocations = maps.Clone(c.SigningKeys), maps.Clone(c.Revocations)
	return &c
}

// MergedSystem is [Dir.SystemClaims] with the revocations of the servers' JWTs. It starts from the newest of those instead, if another copy
// of the directory has only revoked users or renewed its credentials.
func (d *Dir) MergedSystem(held []string) (*jwt.AccountClaims, error) {
	newest, _, err := d.newestSystem(held)
	if err != nil {
		return nil, err
	}
	own := d.SystemClaims()
	own.Revocations = newest.Revocations
	if onlyRenewed(own, newest) {
		return newest, nil
	}
	return own, nil
}

// ReloadSystem reads the system account again: another command may have changed it before this one got the lock.
func (d *Dir) ReloadSystem() error { return d.load() }

// WriteSystem signs the claims as the next JWT of the system account, and removes the seeds of the scoped keys that it loses.
func (d *Dir) WriteSystem(c *jwt.AccountClaims, now time.Time) error {
	operator, err := d.OperatorSigner()
	if err != nil {
		return err
	}
	defer operator.Wipe()
	if err := d.sign(systemFile, c, operator, later(now, max(d.system.IssuedAt, c.IssuedAt))); err != nil {
		return err
	}
	for _, scope := range ScopesByRole(d.system, "") {
		if !c.SigningKeys.Contains(scope.Key) {
			if err := d.DropSigningKey(scope.Key); err != nil {
				return err
			}
		}
	}
	return d.load()
}

// SystemSigner is [Dir.ScopedSigner] for the system account, whose scoped keys are found by their role.
func (d *Dir) SystemSigner(role string) (nkeys.KeyPair, *Account, *jwt.UserScope, error) {
	scope := ScopesByRole(d.system, role)[role]
	if scope == nil {
		return nil, nil, nil, fmt.Errorf("system account: scoped key %s: %w", role, ErrNotFound)
	}
	key, err := d.key(scope.Key)
	if err != nil {
		return nil, nil, nil, fmt.Errorf("system account: scoped key %s: %w", role, err)
	}
	return key, &Account{Name: d.system.Name, Public: d.system.Subject, Claims: d.SystemClaims()}, scope, nil
}

// SystemJWT is the JWT of the system account.
func (d *Dir) SystemJWT() (string, error) {
	text, err := d.readFile(systemFile)
	return string(text), err
}

// SystemSigners are the public keys that may sign users of the system account, sorted.
func (d *Dir) SystemSigners() []string { return plainSigners(d.system) }

// newSystem returns the claims of a system account with these signing keys.
func newSystem(public string, signers ...string) *jwt.AccountClaims {
	c := jwt.NewAccountClaims(public)
	c.Name = "SYS"
	c.SigningKeys.Add(signers...)
	harden(c)
	c.Type, c.Version = jwt.AccountClaim, claimsVersion
	return c
}
