package keydir

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/files"
)

// EnsureAccount creates an account or updates its JWT to match the spec, keeping other writers' changes. A matching JWT is left alone. If
// another writer changed the same claims, it writes nothing and returns a *ConflictError.
func (d *Dir) EnsureAccount(s AccountSpec) (*Account, Change, error) {
	old, err := d.Account(s.Space, s.Account)
	if errors.Is(err, ErrNotFound) {
		return d.makeAccount(s)
	}
	if err != nil {
		return nil, "", err
	}
	if s.Rotation != nil {
		if kept, err := d.HasSeed(s.Rotation.New); err != nil || !kept {
			return nil, "", errors.Join(err, lostSeed(old, s.Rotation.New))
		}
	}
	next, err := d.draft(s, old)
	if err != nil {
		return nil, "", err
	}
	if next.text == "" { // the JWT stays as it is, so the caller may lack the lock; only note which signing keys must stay removed
		return old, None, errors.Join(d.recordUntrusted(s, old), d.removeIfLocked(pendingRel(s)))
	}
	// Write two records before the JWT, which is the commit point: the revocations that leave the JWT because "*" covers them, and which
	// entries came from other writers.
	if err := d.writeCovered(old, next.covered, next.expired); err != nil {
		return nil, "", err
	}
	if err := d.writeMerged(old, next.state); err != nil {
		return nil, "", err
	}
	if err := d.writeAccount(s, next); err != nil {
		return nil, "", err
	}
	a, err := d.Account(s.Space, s.Account)
	return a, next.Change, err
}

// makeAccount makes an account that the directory does not have.
func (d *Dir) makeAccount(s AccountSpec) (*Account, Change, error) {
	paths := cmp.Or(d.listed, new(files.Paths))
	if err := claimAccountPaths(paths, d.path, s.Space, s.Account); err != nil { // check for case collisions again, now under the lock
		return nil, "", err
	}
	keys, fresh, err := d.generateAccountKeys(s)
	defer func() {
		for _, key := range fresh {
			key.Wipe()
		}
	}()
	if err != nil {
		return nil, "", err
	}
	next, err := s.firstDraft(keys, d.SignerKey())
	if err != nil {
		return nil, "", err
	}
	if err = d.keepAccountKeys(s, keys, fresh); err == nil {
		state := mergeState{Seen: []seenJWT{}, Removed: s.withUntrusted(nil)}
		err = d.writeJSON(mergedRel(s.Space, s.Account), mergeRecord{mergeState: state}) // also replaces the state of a lost account
	}
	if err == nil {
		err = d.writeAccount(s, next)
	}
	if err != nil {
		return nil, "", err
	}
	a, err := d.Account(s.Space, s.Account)
	return a, Create, err
}

// firstDraft drafts the first JWT of a new account.
func (s AccountSpec) firstDraft(keys accountKeys, operator string) (*accountDraft, error) {
	c, err := s.compose(nil, keys, nil) // no earlier account, and no earlier imports
	if err != nil {
		return nil, err
	}
	all, err := claimsEntries(c)
	if err != nil {
		return nil, err
	}
	text, err := all.unsigned(operator, Date{Time: s.Now})
	if err != nil {
		return nil, err
	}
	const revokedSoFar = 0
	return &accountDraft{text: text}, s.fits(text, revokedSoFar)
}

// writeAccount signs a draft, flags the space as not pushed, writes the account's file, and removes the marker of an unfinished creation.
func (d *Dir) writeAccount(s AccountSpec, next *accountDraft) (err error) {
	token := next.text
	if !next.Adopt { // an adopted JWT comes from the servers, and is signed already
		NotPushedFlag.Set(d, s.Space, true)
		if token, err = d.sealAsOperator(token); err != nil {
			return err
		}
	}
	if _, err := d.write(accountRel(s.Space, s.Account), []byte(token)); err != nil {
		return err
	}
	return d.remove(pendingRel(s))
}

// PlanAccount reports what EnsureAccount would do. It writes nothing and needs no lock.
func (d *Dir) PlanAccount(s AccountSpec) (AccountPlan, error) {
	old, err := d.Account(s.Space, s.Account)
	if errors.Is(err, ErrNotFound) {
		return AccountPlan{Change: Create, Diff: []string{}, Kept: []string{}}, nil
	}
	if err != nil {
		return AccountPlan{}, err
	}
	next, err := d.draft(s, old)
	if err != nil {
		return AccountPlan{}, err
	}
	signsNothing := next.text == "" || next.Adopt
	// An ssh-agent signs only messages up to a certain size. CheckSigner refuses an account that leaves no room there for later revocations.
	// A spec with Keep changes nothing but revocations and keys, so it may use that room.
	if signsNothing || s.Keep {
		return next.AccountPlan, nil
	}
	var claims struct {
		Nats struct{ Revocations map[string]any }
	}
	if err := Payload(next.text+".", &claims); err != nil { // the draft has no signature yet
		return AccountPlan{}, err
	}
	return next.AccountPlan, d.CheckSigner(old.Name, len(next.text), len(claims.Nats.Revocations))
}

// accountKeys are the public keys of an account that is being created.
type accountKeys struct {
	Identity string `json:"identity"`
	Signing  string `json:"signing"`
}

// pendingRel is the marker of an account whose creation is unfinished. It contains the account's [accountKeys].
func pendingRel(s AccountSpec) string { return accountRel(s.Space, s.Account) + pendingSuffix }

// accountKey is one of the two keys of a new account.
type accountKey struct {
	public        *string
	kind, purpose string
}

// missing returns the keys that must still be generated or taken from the ssh-agent.
func (k *accountKeys) missing(s AccountSpec) []accountKey {
	name := accountName(s.Space, s.Account)
	both := []accountKey{{&k.Identity, ForAccounts, "the key of the new account " + name}, {&k.Signing, ForSigning, SigningPurpose(name)}}
	return slices.DeleteFunc(both, func(key accountKey) bool { return *key.public != "" })
}

// ReserveAccount fails unless the agent has the keys that a new account needs.
func (a *Agent) ReserveAccount(s AccountSpec) (err error) {
	var keys accountKeys
	if a.dir != nil {
		if keys, err = a.dir.pendingKeys(s); err != nil {
			return err
		}
	}
	for _, key := range keys.missing(s) {
		if _, err := a.Reserve(key.kind, key.purpose); err != nil {
			return err
		}
	}
	return nil
}

// generateAccountKeys returns a new account's two keys, and reuses keys that a killed run stored. It writes nothing. The caller wipes fresh.
func (d *Dir) generateAccountKeys(s AccountSpec) (keys accountKeys, fresh []nkeys.KeyPair, err error) {
	if err := checkAccount(s.Space, s.Account); err != nil {
		return keys, nil, err
	}
	if s.Rand == nil {
		return keys, nil, fmt.Errorf("account %s cannot be created without a source of keys", accountName(s.Space, s.Account))
	}
	if keys, err = d.pendingKeys(s); err != nil {
		return keys, nil, err
	}
	for _, missing := range keys.missing(s) {
		key, public, err := d.generateKey(missing.kind, missing.purpose, s.Rand)
		if err != nil {
			return keys, fresh, err
		}
		*missing.public, fresh = public, append(fresh, key)
	}
	return keys, fresh, nil
}

// keepAccountKeys stores a new account's keys. It records the public keys first, so a run after a kill reuses them and orphans no seed.
func (d *Dir) keepAccountKeys(s AccountSpec, keys accountKeys, fresh []nkeys.KeyPair) error {
	if err := d.writeJSON(pendingRel(s), keys); err != nil {
		return err
	}
	for _, key := range fresh {
		if err := d.KeepSigningKey(key); err != nil {
			return err
		}
	}
	return nil
}

// pendingKeys returns the keys that a killed run recorded. A key whose seed was not stored is "".
func (d *Dir) pendingKeys(s AccountSpec) (accountKeys, error) {
	var pending accountKeys
	if there, err := d.readJSON(pendingRel(s), &pending); !there {
		return pending, err
	}
	for _, public := range []*string{&pending.Identity, &pending.Signing} {
		if kept, err := d.HasSeed(*public); err != nil {
			return pending, err
		} else if !kept {
			*public = ""
		}
	}
	return pending, nil
}
