package trust

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// RotateOperator replaces the key of the operator, and signs the system account and every account with the new one. Accounts keep their
// identity, so that streams and credentials stay good. A server trusts the new operator once it is started on a configuration that names it.
//
// The old operator first names the new key as one that may sign for it, then every account is signed with that, then server.conf brings
// these accounts along, then the new operator takes the place of the old one. Both operators accept what the new key signed. So a run that
// is killed leaves a directory that is whole and on which a server can start, and the next goes on from there.
func (d *Dir) RotateOperator(now time.Time, rand io.Reader) error {
	if !d.held.Load() {
		return ErrNotLocked
	}
	key, public, err := d.nextOperator(now, rand)
	if err != nil {
		return err
	}
	defer key.Wipe()
	if err := d.signAll(key, now); err != nil {
		return err
	}
	if d.CopiedFrom() == "" { // else server.conf names another operator, and it alone says where the contracts were
		if _, _, err := d.WriteServerConfig(d.ConfigOptions()); err != nil {
			return err
		}
	}
	c := jwt.NewOperatorClaims(public)
	c.Name, c.SystemAccount = d.operator.Name, d.operator.SystemAccount
	c.Type, c.Version = jwt.OperatorClaim, claimsVersion
	if err := d.sign(operatorFile, c, key, later(now, d.operator.IssuedAt)); err != nil {
		return err
	}
	return errors.Join(d.load(), d.dropOperators(public))
}

// dropOperators removes the seeds of every operator but the one in force, also those that a killed run left.
func (d *Dir) dropOperators(public string) error {
	seeds, err := filepath.Glob(d.join(filepath.Join("keys", "keys", "O", "*", "*"+keySuffix)))
	if err != nil {
		return err
	}
	for _, path := range seeds {
		if filepath.Base(path) == public+keySuffix {
			continue
		}
		rel, err := filepath.Rel(d.path, path)
		if err == nil {
			err = d.removeFile(rel)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// nextOperator is the key that takes over: the one of a run that was killed, else a new one, which the operator then names.
func (d *Dir) nextOperator(now time.Time, rand io.Reader) (nkeys.KeyPair, string, error) {
	for _, public := range d.operator.SigningKeys {
		key, err := d.key(public)
		if err == nil || !errors.Is(err, ErrNotFound) {
			return key, public, err
		}
	}
	old, err := d.OperatorSigner()
	if err != nil {
		return nil, "", err
	}
	defer old.Wipe()
	key, public, err := newKey(nkeys.PrefixByteOperator, rand)
	if err != nil {
		return nil, "", err
	}
	if err := d.keepKey(key, public); err != nil {
		return nil, "", err
	}
	c := *d.operator
	c.SigningKeys = jwt.StringList{public}
	return key, public, d.sign(operatorFile, &c, old, later(now, c.IssuedAt))
}

// signAll signs the system account and the accounts of every space with a key of the operator.
func (d *Dir) signAll(key nkeys.KeyPair, now time.Time) error {
	accounts, err := d.Accounts()
	if err != nil {
		return err
	}
	if err := d.sign(systemFile, d.system, key, later(now, d.system.IssuedAt)); err != nil {
		return fmt.Errorf("%s: %w", systemFile, err)
	}
	for _, a := range accounts {
		rel := accountRel(a.Space, a.Account)
		err := d.writeMerged(a, a.follow(nil)) // servers still hold the JWT that is replaced
		if err == nil {
			err = d.sign(rel, a.Claims, key, later(now, a.Claims.IssuedAt))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", filepath.ToSlash(rel), err)
		}
	}
	return nil
}
