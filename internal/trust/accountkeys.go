package trust

import (
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

const (
	accountFile   = "account.jwt"
	accountPrefix = "account-"
	jwtSuffix     = ".jwt"
	credsSuffix   = ".creds"
	pendingSuffix = ".making"
)

// accountKeys are the public keys of an account that is being made.
type accountKeys struct {
	Identity string `json:"identity"`
	Signing  string `json:"signing"`
}

func pendingRel(s AccountSpec) string { return accountRel(s.Space, s.Account) + pendingSuffix }

// drawAccountKeys draws the two keys of a new account, but for those that a killed run kept. Nothing is written; the caller wipes
// the fresh ones.
func (d *Dir) drawAccountKeys(s AccountSpec) (keys accountKeys, fresh []nkeys.KeyPair, err error) {
	if err := checkAccount(s.Space, s.Account); err != nil {
		return keys, nil, err
	}
	if s.Rand == nil {
		return keys, nil, fmt.Errorf("account %s: got no source of keys, want one", accountName(s.Space, s.Account))
	}
	if keys, err = d.pendingKeys(s); err != nil {
		return keys, nil, err
	}
	for _, public := range []*string{&keys.Identity, &keys.Signing} {
		if *public != "" {
			continue
		}
		key, name, err := newKey(nkeys.PrefixByteAccount, s.Rand)
		if err != nil {
			return keys, fresh, err
		}
		*public, fresh = name, append(fresh, key)
	}
	return keys, fresh, nil
}

// keepAccountKeys writes the fresh keys of a new account. The public halves are noted before a seed is kept, so that a run after a
// kill finishes with the same keys and leaves no seed that nothing refers to.
func (d *Dir) keepAccountKeys(s AccountSpec, keys accountKeys, fresh []nkeys.KeyPair) error {
	if err := d.writeNote(pendingRel(s), keys); err != nil {
		return err
	}
	for _, key := range fresh {
		if err := d.KeepSigningKey(key); err != nil {
			return err
		}
	}
	return nil
}

// pendingKeys are the noted keys of a killed run whose seeds were kept; the others are "".
func (d *Dir) pendingKeys(s AccountSpec) (accountKeys, error) {
	var noted accountKeys
	if there, err := d.readNote(pendingRel(s), &noted); !there {
		return noted, err
	}
	for _, public := range []*string{&noted.Identity, &noted.Signing} {
		if kept, err := d.HasSeed(*public); err != nil {
			return noted, err
		} else if !kept {
			*public = ""
		}
	}
	return noted, nil
}

// removeLocked removes leftovers where this process may edit, and leaves them to the next edit where it may not.
func (d *Dir) removeLocked(rel string) error {
	if !d.held.Load() {
		return nil
	}
	return d.remove(rel)
}

// Activation is a token of the exporting account that lets another account import one subject of a private export. It is
// signed by the exporter's signing key.
func (d *Dir) Activation(space, account, importer string, subject jwt.Subject, kind jwt.ExportType, now time.Time) (string, error) {
	key, exporter, err := d.SigningKey(space, account)
	if err != nil {
		return "", err
	}
	defer key.Wipe()
	return SignActivation(key, exporter.Public, importer, subject, kind, now)
}

// SignActivation lets an account import a private export. key is one of the exporter's.
func SignActivation(key nkeys.KeyPair, exporter, importer string, subject jwt.Subject, kind jwt.ExportType, now time.Time) (string, error) {
	c := jwt.NewActivationClaims(importer)
	c.Name, c.ImportSubject, c.ImportType, c.IssuerAccount = string(subject), subject, kind, exporter
	c.Type, c.Version = jwt.ActivationClaim, claimsVersion
	vr := jwt.CreateValidationResults()
	c.Validate(vr)
	if err := errors.Join(vr.Errors()...); err != nil {
		return "", fmt.Errorf("activation of %s for %s: %w", subject, importer, err)
	}
	return encode(c, &c.ClaimsData, key, now)
}

// keepTokens puts back the activation tokens that an account already imports with, where the new ones say the same: a token
// signed again differs in its time only and would make every run a change.
func keepTokens(next, had jwt.Imports) {
	for _, in := range next {
		for _, old := range had {
			if in.Account == old.Account && in.Subject == old.Subject && in.Type == old.Type && sameToken(in.Token, old.Token) {
				in.Token = old.Token
			}
		}
	}
}

func sameToken(a, b string) bool {
	if a == "" || b == "" {
		return false
	}
	x, errX := jwt.DecodeActivationClaims(a)
	y, errY := jwt.DecodeActivationClaims(b)
	if errX != nil || errY != nil {
		return false
	}
	for _, c := range []*jwt.ActivationClaims{x, y} {
		c.IssuedAt, c.ID = 0, ""
	}
	return x.String() == y.String()
}
