package keydir

import (
	"errors"
	"fmt"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// rotatingSuffix names the file that exists for the whole duration of a signing key rotation.
const rotatingSuffix = ".rotating"

// Rotation is a signing key rotation in progress. While the account's JWT has both keys, both are valid, and this package signs with the
// new one.
type Rotation struct {
	Old string `json:"old"`
	New string `json:"new"`
}

func rotationRel(space, account string) string { return accountRel(space, account) + rotatingSuffix }

// Rotation returns an account's rotation in progress, or nil.
func (d *Dir) Rotation(space, account string) (*Rotation, error) {
	if err := checkAccount(space, account); err != nil {
		return nil, err
	}
	var r Rotation
	if there, err := d.readJSON(rotationRel(space, account), &r); !there || err != nil {
		return nil, err
	}
	for _, key := range []string{r.Old, r.New} {
		if !nkeys.IsValidPublicAccountKey(key) {
			return nil, fmt.Errorf("%s: %q is not a public account key", d.join(rotationRel(space, account)), key)
		}
	}
	return &r, nil
}

// BeginRotation generates an account's next signing key, or resumes a rotation in progress. It stores the seed before the account names the
// key. Pass the result to EnsureAccount to add the key.
func (d *Dir) BeginRotation(s AccountSpec) (*Rotation, error) {
	a, err := d.Account(s.Space, s.Account)
	if err != nil {
		return nil, err
	}
	r, err := d.Rotation(s.Space, s.Account)
	if err != nil {
		return nil, err
	}
	if r != nil {
		kept, err := d.HasSeed(r.New)
		switch {
		case err != nil:
			return nil, err
		case kept: // resume the rotation
			return r, nil
		case a.Claims.SigningKeys.Contains(r.New): // the account lists the new key, but its seed is gone
			return nil, lostSeed(a, r.New)
		}
		// A run was killed after it recorded the rotation and before it stored the seed. Nothing refers to that key.
	}
	if keys := a.plainSigners(); len(keys) != 1 {
		return nil, fmt.Errorf("account %s must have one signing key without a scope, not %d", a.Name, len(keys))
	}
	key, public, err := d.generateKey(ForSigning, SigningPurpose(a.Name), s.Rand)
	if err != nil {
		return nil, err
	}
	defer key.Wipe()
	r = &Rotation{Old: a.Signing, New: public}
	if err := d.writeJSON(rotationRel(s.Space, s.Account), r); err != nil {
		return nil, err
	}
	return r, d.keepKey(key, public)
}

func lostSeed(a *Account, public string) error {
	return exit.WithHint(fmt.Errorf("account %s: the seed of its signing key %s is missing", a.Name, public), "restore it from a backup of keys/")
}

// Key returns a signing key that the account's JWT or its rotation names. The caller wipes it.
func (d *Dir) Key(a *Account, public string) (nkeys.KeyPair, error) {
	r, err := d.Rotation(a.Space, a.Account)
	if err != nil {
		return nil, err
	}
	inRotation := r != nil && (public == r.Old || public == r.New)
	if !a.Claims.SigningKeys.Contains(public) && !inRotation {
		return nil, fmt.Errorf("account %s: %s is not one of its signing keys", a.Name, public)
	}
	return d.key(public)
}

// EndRotation deletes the old key's seed and the rotation's file. EnsureAccount must already have dropped the old key, and the caller must
// have checked that every server has that JWT.
func (d *Dir) EndRotation(space, account string) error {
	a, err := d.Account(space, account)
	if err != nil {
		return err
	}
	r, err := d.Rotation(space, account)
	if err != nil || r == nil {
		return err
	}
	if err := d.checkOldKeyDropped(a.Claims, r); err != nil {
		return fmt.Errorf("account %s: %w", a.Name, err)
	}
	if !d.writable() {
		return ErrNotLocked
	}
	for _, rel := range []string{keyPath(r.Old), rotationRel(space, account)} {
		if err := d.removeFile(rel); err != nil {
			return err
		}
	}
	return nil
}

// checkOldKeyDropped fails unless the account has dropped the old key and can sign with the new key.
func (d *Dir) checkOldKeyDropped(c *jwt.AccountClaims, r *Rotation) error {
	switch {
	case c.SigningKeys.Contains(r.Old):
		return fmt.Errorf("it still names the old signing key %s", r.Old)
	case !c.SigningKeys.Contains(r.New):
		return fmt.Errorf("it does not name the new signing key %s", r.New)
	}
	kept, err := d.HasSeed(r.New)
	if err == nil && !kept {
		err = errors.New("the seed of the new signing key is missing")
	}
	return err
}

// rotate adds the rotation's new key to the claims or, with DropOld, removes the old key.
func (s AccountSpec) rotate(c *jwt.AccountClaims) error {
	r := s.Rotation
	if r == nil {
		return nil
	}
	if scope, ok := c.SigningKeys.GetScope(r.Old); ok && scope != nil {
		return fmt.Errorf("account %s: signing key %s has a scope", c.Name, r.Old)
	}
	if s.DropOld {
		if !c.SigningKeys.Contains(r.New) {
			return fmt.Errorf("account %s: the new signing key %s must be added before the old one is dropped", c.Name, r.New)
		}
		delete(c.SigningKeys, r.Old)
		return nil
	}
	c.SigningKeys.Add(r.New)
	return nil
}

// PlainSigners returns how many unscoped signing keys this directory has added to the account.
func (a *Account) PlainSigners() int { return len(a.plainSigners()) }
