package space

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/mint"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// Order asks for one credential.
type Order struct {
	Contract *contract.Contract
	Topology *contract.Topology
	Profile  *contract.Profile
	Account  string // "" is the profile's own
	Input    compile.Input
	TTL      time.Duration
	Gate     int               // bytes; 0 is the profile's own
	Template *compile.Template // the scope of the issuer's key; nil: the permissions stand in the credential
	After    int64             // Unix seconds: everything that was issued until then is revoked
	Name     string            // "" is made from the profile and its values
	Key      string            // the user's public key; "" draws a new one
	Seed     []byte            // of Key; nil if the holder keeps it
}

func (e *Env) newUserKey() (seed []byte, public string, err error) {
	seed = make([]byte, 32)
	if _, err := io.ReadFull(e.Rand, seed); err != nil {
		return nil, "", fmt.Errorf("user key: %w", err)
	}
	public, err = mint.UserPublic(seed)
	return seed, public, err
}

// Issue compiles and mints a credential. The issuer is made by the caller, who holds the account's keys.
func (e *Env) Issue(o Order, issuer *mint.Issuer) (_ *mint.Credential, err error) {
	if o.Key == "" {
		if o.Seed, o.Key, err = e.newUserKey(); err != nil {
			return nil, err
		}
	}
	o.Input.UserKey = o.Key
	scope, err := NewScope(o.Contract, o.Topology, o.Profile, o.Input)
	if err != nil {
		return nil, err
	}
	sets, err := Granted(o.Contract, o.Topology, scope, o.Profile, []string{o.Account})
	if err != nil {
		return nil, err
	}
	now, err := e.IssueTime(o.After)
	if err != nil {
		return nil, err
	}
	r := mint.Request{Set: sets[0], Profile: o.Profile, Name: cmp.Or(o.Name, o.userName()), UserSeed: o.Seed, Now: now, TTL: o.TTL,
		Gate: cmp.Or(o.Gate, o.Contract.GateOf(o.Profile)), Scoped: o.Template != nil}
	if o.Seed == nil {
		r.UserPublic = o.Key
	}
	if r.Tags, err = o.tags(scope); err != nil {
		return nil, err
	}
	cred, err := issuer.Mint(r)
	if err != nil {
		return nil, o.cheaper(err, issuer, r)
	}
	return cred, nil
}

// tags are those of the credential; with a template, which gives its user by them what the parameters compile to, neither more nor less.
func (o Order) tags(scope *compile.Scope) ([]string, error) {
	if o.Template == nil {
		return scope.Tags()
	}
	tags, err := o.Template.UserTags(scope)
	if err == nil {
		err = o.Template.Same(scope, tags, o.Input.UserKey)
	}
	if err != nil {
		return nil, unfitError{exit.Refused(err, "")}
	}
	return tags, nil
}

// longestWait is how far in the future a revocation may lie for minting to wait until it is past.
const longestWait = 3 * time.Second

// IssueTime is now, once that is after a revocation of every user: the broker refuses what was issued in its second. A credential
// of the future would be let in, and survive the next revocation, so minting waits instead.
func (e *Env) IssueTime(after int64) (time.Time, error) {
	now := e.Now()
	if now.Unix() > after {
		return now, nil
	}
	wait := time.Unix(after+1, 0).Sub(now)
	if wait <= longestWait {
		select {
		case <-e.Context.Done():
			return now, e.Context.Err()
		case <-time.After(wait):
		}
		if now = e.Now(); now.Unix() > after {
			return now, nil
		}
	}
	until, it := time.Unix(after, 0).UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339)
	return now, exit.Refused(fmt.Errorf("every user who is issued until %s is revoked, and it is %s", until, it),
		"mint after that time; where it is wrong, see to the clock that the revocation was made with")
}

// IssueIn is Issue with the signing key of a space's account.
func (e *Env) IssueIn(d *trust.Dir, space, account string, o Order) (*mint.Credential, *mint.Issuer, error) {
	kp, acc, err := d.SigningKey(space, trust.AccountID(o.Topology.Accounts, account))
	if err != nil {
		return nil, nil, err
	}
	defer kp.Wipe()
	if err := checkLogins(o.Profile, acc); err != nil {
		return nil, nil, err
	}
	issuer, err := IssuerFrom(kp, acc.Public)
	if err != nil {
		return nil, nil, err
	}
	o.Account, o.After = account, acc.Claims.Revocations[jwt.All]
	cred, err := e.Issue(o, issuer)
	return cred, issuer, err
}

// Issue signs a credential of a profile in its own account, which is put on no record.
func (s *Space) Issue(profile string, in compile.Input) (*mint.Credential, error) {
	p, err := FindProfile(s.contract, profile)
	if err != nil {
		return nil, err
	}
	cred, _, err := s.env.IssueIn(s.dir, s.name, s.topology.Account(p.Name, p.Home), Order{Contract: s.contract, Topology: s.topology, Profile: p, Input: in})
	return cred, err
}

// IssuerFrom is an issuer that signs with a key of an account.
func IssuerFrom(kp nkeys.KeyPair, account string) (*mint.Issuer, error) {
	seed, err := kp.Seed()
	if err != nil {
		return nil, err
	}
	return mint.NewIssuer(seed, account)
}

// MintSystem mints every profile of the contract that stands in the system account. It is called when a directory is made, and
// when its system account is rotated: afterwards that key is gone.
func (e *Env) MintSystem(c *contract.Contract, t *contract.Topology, space string) func(trust.SystemIssuer) (map[string][]byte, error) {
	return func(sys trust.SystemIssuer) (map[string][]byte, error) {
		issuer, err := IssuerFrom(sys.Key, sys.Account)
		if err != nil {
			return nil, err
		}
		out := map[string][]byte{}
		for _, p := range contract.Sorted(c.Profiles) {
			if !mintedWithDirectory(c, t, p) {
				continue
			}
			in := compile.Input{Values: map[string]any{compile.SpaceParam: space}}
			cred, err := e.Issue(Order{Contract: c, Topology: t, Profile: p, Input: in}, issuer)
			if err != nil {
				return nil, fmt.Errorf("profile %s: %w", p.Name, err)
			}
			text, err := cred.Creds()
			if err != nil {
				return nil, err
			}
			out[p.Name] = text
		}
		return out, nil
	}
}
