package keydir

import (
	"errors"
	"fmt"
	"maps"
	"slices"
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

// MergedSystem is [Dir.SystemClaims] with the revocations of the servers' JWTs, and with the keys that other copies of the directory have
// added to renew their credentials.
func (d *Dir) MergedSystem(serverJWTs []string) (*jwt.AccountClaims, error) {
	c := d.SystemClaims()
	signed := d.Signed(d.system.Subject, serverJWTs)
	last := time.Unix(max(c.IssuedAt, lastIssued(signed...)), 0) // stands in for now, so that the result depends only on the JWTs
	for _, token := range signed {
		if other := d.renewedIn(token); other != nil {
			joinRenewals(c, other, last)
		}
	}
	KeepRevocations(c, Revocations(signed, last))
	return c, nil
}

// renewedIn returns the claims of a JWT that differs from the system account only by revocations and renewals, and otherwise nil.
func (d *Dir) renewedIn(token string) *jwt.AccountClaims {
	other, err := d.decodeAccount(token)
	if err != nil || token == d.loaded.system {
		return nil
	}
	if revisionOf(token) != revisionOf(d.loaded.system) || !onlyRenewed(d.system, other) {
		return nil
	}
	return other
}

// SystemAhead reports whether another copy of the directory, or another program, has changed more of the system account than revocations and
// renewals. Such changes are not merged. Under an external operator, the result is always true.
func (d *Dir) SystemAhead(serverJWTs []string) bool {
	if d.Guest() {
		return true
	}
	own := revisionOf(d.loaded.system)
	return slices.ContainsFunc(d.Signed(d.system.Subject, serverJWTs), func(token string) bool {
		switch tag := revisionOf(token); {
		case tag == own: // a program such as nsc keeps the revision when it changes the account
			return lastIssued(token) > d.system.IssuedAt && d.renewedIn(token) == nil
		case revisionNumber(tag) >= revisionNumber(own): // another copy wrote this revision
			return true
		}
		// A lower revision is ahead only if an earlier release has rotated the key. Such a JWT has no revision, a later date, and none of our keys.
		listsOurKey := slices.ContainsFunc(d.SystemSigners(), func(key string) bool { return ListsSigningKey(token, key) })
		return !listsOurKey && lastIssued(token) > d.system.IssuedAt
	})
}

// SystemWith returns an existing JWT of the system account that can be used unchanged: the directory's or a server's, if it has the latest date,
// the directory's revision and the claims of [Dir.MergedSystem]. Otherwise it returns "", and the caller must sign a new JWT.
func (d *Dir) SystemWith(serverJWTs []string) (string, error) {
	c, err := d.MergedSystem(serverJWTs)
	if err != nil {
		return "", err
	}
	want, err := claimsEntries(c)
	if err != nil {
		return "", err
	}
	delete(want, position{claim: tags, name: revisionOf(d.loaded.system)}) // tokenEntries leaves the revision out too
	all := append([]string{d.loaded.system}, d.Signed(c.Subject, serverJWTs)...)
	for _, token := range all {
		has, err := tokenEntries(token)
		if err != nil || lastIssued(token) < lastIssued(all...) || NeedsDate(d, token, serverJWTs) {
			continue
		}
		if revisionOf(token) == revisionOf(d.loaded.system) && len(has.diff(want)) == 0 {
			return token, nil
		}
	}
	return "", nil
}

// MergeSystem stores the claims of [Dir.MergedSystem], plus the revocations in more. taken lists the changes other than revocations.
func (d *Dir) MergeSystem(serverJWTs []string, more jwt.RevocationList, now time.Time) (taken []string, err error) {
	was := d.loaded.system
	c, err := d.MergedSystem(serverJWTs)
	if err != nil {
		return nil, err
	}
	token, err := d.SystemWith(serverJWTs)
	added := KeepRevocations(c, map[string]jwt.RevocationList{c.Subject: more})
	mustSign := token == "" || added > 0
	if err == nil && mustSign {
		token, err = d.signAfterServers(c, serverJWTs, now)
	}
	if err != nil {
		return nil, err
	}
	if _, err := d.write(systemFile, []byte(token)); err != nil {
		return nil, err
	}
	taken, err = systemDiff(was, token)
	return slices.DeleteFunc(taken, func(line string) bool { return strings.HasPrefix(line, revocations) }), errors.Join(err, d.load())
}

// signAfterServers signs c with a date after its own and after that of each server's JWT.
func (d *Dir) signAfterServers(c *jwt.AccountClaims, serverJWTs []string, now time.Time) (string, error) {
	return d.signAccount(c, d.nextDate(now, d.loaded.system, d.Signed(c.Subject, serverJWTs)))
}

// ReviseSystem calls edit on the claims of [Dir.MergedSystem], and writes them like [Dir.WriteSystem]. The result supersedes all serverJWTs.
func (d *Dir) ReviseSystem(serverJWTs []string, edit func(*jwt.AccountClaims), now time.Time) error {
	c, err := d.MergedSystem(serverJWTs)
	if err != nil {
		return err
	}
	edit(c)
	return d.writeSystem(c, d.Signed(c.Subject, serverJWTs), now)
}

// ReloadSystem reads the system account again: another command may have changed it before this one got the lock.
func (d *Dir) ReloadSystem() error { return d.load() }

// WriteSystem signs the claims as the next revision of the system account, and removes the seeds of the scoped keys that c no longer has.
func (d *Dir) WriteSystem(c *jwt.AccountClaims, now time.Time) error {
	return d.writeSystem(c, nil, now)
}

func (d *Dir) writeSystem(c *jwt.AccountClaims, serverJWTs []string, now time.Time) error {
	revision := AccountSpec{Held: serverJWTs, Now: now}.nextRevision(&Account{JWT: d.loaded.system}, slices.Sorted(maps.Keys(c.SigningKeys)))
	c.Tags = slices.DeleteFunc(slices.Clone(c.Tags), func(tag string) bool { return strings.HasPrefix(tag, revisionTag) })
	c.Tags.Add(revision)
	token, err := d.signAccount(c, d.nextDate(now, d.loaded.system, serverJWTs))
	if err != nil {
		return err
	}
	if _, err := d.write(systemFile, []byte(token)); err != nil {
		return err
	}
	for _, scope := range ScopesByRole(d.system, "") { // all roles
		if !c.SigningKeys.Contains(scope.Key) {
			if err := d.DropSigningKey(scope.Key); err != nil {
				return err
			}
		}
	}
	return d.load()
}

// System returns the system account, as it was when the directory was last read.
func (d *Dir) System() *Account {
	return &Account{Name: d.system.Name, Public: d.system.Subject, JWT: d.loaded.system, Claims: d.SystemClaims()}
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
	return key, d.System(), scope, nil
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
