package space

import (
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// IssueIn mints a credential with the signing key of one of the space's accounts.
func (e *Env) IssueIn(d *keydir.Dir, space, account string, o credential.Order) (*mint.Credential, *mint.Issuer, error) {
	key, err := e.signingKey(d, space, keydir.AccountID(o.Topology.Accounts, account))
	if err != nil {
		return nil, nil, err
	}
	issuer, acc := key.issuer, key.account
	if err := checkLogins(o.Profile, acc); err != nil {
		return nil, nil, err
	}
	o.Account, o.After, o.Judge = account, acc.Claims.Revocations[jwt.All], e.judge
	cred, err := e.Minter().Issue(o, issuer)
	return cred, issuer, err
}

// signingKey is an account with the key that signs its users.
type signingKey struct {
	issuer  *mint.Issuer
	account *keydir.Account
	read    time.Time
}

// keyTime is how long a batch caches a signing key. It is short because another command may rotate the key or revoke all users.
const keyTime = 250 * time.Millisecond

func (e *Env) signingKey(d *keydir.Dir, space, account string) (signingKey, error) {
	if key, ok := e.keys[account]; ok && time.Since(key.read) < keyTime {
		return key, nil
	}
	kp, acc, err := d.SigningKey(space, account)
	if err != nil {
		return signingKey{}, err
	}
	defer kp.Wipe()
	issuer, err := credential.IssuerFrom(kp, acc.Public)
	key := signingKey{issuer, acc, time.Now()}
	if err == nil && e.keys != nil {
		e.keys[account] = key
	}
	return key, err
}

// Issue mints a credential in the profile's own account, without recording it.
func (s *Space) Issue(profile string, in compile.Input) (*mint.Credential, error) {
	p, err := FindProfile(s.contract, profile)
	if err != nil {
		return nil, err
	}
	cred, _, err := s.env.IssueIn(s.dir, s.name, s.topology.Account(p.Name, p.Home), credential.Order{Contract: s.contract, Topology: s.topology, Profile: p, Input: in})
	return cred, err
}

// Minter returns a credential.Minter that uses e's context, clock and randomness.
func (e *Env) Minter() credential.Minter {
	return credential.Minter{Context: e.Context, Now: e.Now, Rand: e.Rand}
}
