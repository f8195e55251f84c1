package space

import (
	"fmt"
	"io"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/record"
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
	o.Account = account
	o.After = acc.Claims.Revocations[jwt.All] // the credential must be dated after the last revocation of all users
	o.Judge = e.judge
	cred, err := e.Minter().Issue(o, issuer)
	return cred, issuer, err
}

// signingKey is an account with the key that signs its users.
type signingKey struct {
	issuer  *mint.Issuer
	account *keydir.Account
	readAt  time.Time
}

// keyCacheTime is how long a batch caches a signing key. It is short because another command may rotate the key or revoke all users.
const keyCacheTime = 250 * time.Millisecond

func (e *Env) signingKey(d *keydir.Dir, space, account string) (signingKey, error) {
	if key, ok := e.keys[account]; ok && time.Since(key.readAt) < keyCacheTime {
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
func Issue(s *Space, profile string, in compile.Input) (*mint.Credential, error) {
	p, err := record.FindProfile(s.Contract, profile)
	if err != nil {
		return nil, err
	}
	order := credential.Order{Contract: s.Contract, Topology: s.Topology, Profile: p, Input: in}
	cred, _, err := s.Env.IssueIn(s.Dir, s.Name, s.Topology.Account(p.Name, p.Home), order)
	return cred, err
}

// Minter returns a credential.Minter that uses e's context, clock and randomness.
func (e *Env) Minter() credential.Minter {
	return credential.Minter{Context: e.Context, Now: e.Now, Rand: e.Rand}
}

// probe is the profile of a user that tests whether a server trusts a key. It lasts a minute and has no permissions.
var probe = contract.Profile{Name: "signing-key-probe", Trust: contract.TrustSinglePurpose,
	Lifetime: contract.Lifetime{Class: contract.LifetimeOneShot, Default: time.Minute}}

// MintProbe calls [MintNone] with a new user key. It dates the credential after the last revocation of all the account's users.
func MintProbe(e *Env, issuer *mint.Issuer, account *keydir.Account) (*mint.Credential, error) {
	now, err := e.Minter().IssueTime(account.Claims.Revocations[jwt.All])
	if err != nil {
		return nil, err
	}
	seed := make([]byte, 32)
	if _, err := io.ReadFull(e.Rand, seed); err != nil {
		return nil, fmt.Errorf("user key: %w", err)
	}
	return MintNone(issuer, seed, now)
}

// MintNone mints a one-minute user without permissions, to test whether a server trusts a key.
func MintNone(issuer *mint.Issuer, seed []byte, now time.Time) (*mint.Credential, error) {
	none := compile.List{Mode: compile.ModeNone}
	set := &compile.PermissionSet{Profile: probe.Name, Pub: none, Sub: none}
	return issuer.Mint(mint.Request{Set: set, Profile: &probe, Name: probe.Name, UserSeed: seed, Now: now})
}
