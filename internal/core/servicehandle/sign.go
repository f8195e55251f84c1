package servicehandle

import (
	"context"
	"encoding/json"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Duty describes a credential that a long-running service mints.
type Duty struct {
	Profile  string
	Account  string // "" means the profile's own account
	Values   map[string]any
	TTL      time.Duration // 0 means the profile's default
	KeyParam string        // if set, the parameter that gets the user's public key
	Fetched  bool          // the user fetches a new credential when needed; see [keydir.Issued]
	Marks    []string      // additional tags for the JWT
}

// PlaneMark tags a credential that the plane signs for its own use, if people can have credentials of the same profile.
const PlaneMark = "cotalctl.plane:yes"

const newUser = "" // as the key of [Resident.sign]: generate a user

// sign signs the credential that d describes, for the user with the given public key.
func (r *Resident) sign(ctx context.Context, d Duty, key string) (*mint.Credential, *mint.Issuer, error) {
	p, err := record.FindProfile(r.Contract, d.Profile)
	if err != nil {
		return nil, nil, err
	}
	account, err := record.AccountOf(r.Contract, r.Topology, p, d.Account)
	if err != nil {
		return nil, nil, err
	}
	o := credential.Order{Contract: r.Contract, Topology: r.Topology, Profile: p, Input: r.input(d.Values), TTL: d.TTL, Key: key, Marks: d.Marks}
	if key == newUser {
		if o.Seed, o.Key, err = r.env.Minter().NewUserKey(); err != nil {
			return nil, nil, err
		}
	}
	if d.KeyParam != "" {
		o.Input.Values[d.KeyParam] = o.Key
	}
	return r.envWith(ctx).IssueIn(r.Dir, r.Name, account, o)
}

// Sign mints a credential without recording it.
func (r *Resident) Sign(ctx context.Context, d Duty) (*mint.Credential, error) {
	cred, _, err := r.sign(ctx, d, newUser)
	return cred, err
}

// Mint mints a credential for a user and records it in the directory.
func (r *Resident) Mint(ctx context.Context, d Duty) (*minting.Minted, error) {
	cred, issuer, err := r.sign(ctx, d, newUser)
	if err != nil {
		return nil, err
	}
	profile := r.Contract.Profiles[d.Profile]
	in := r.input(d.Values)
	if d.KeyParam != "" {
		in.Values[d.KeyParam] = cred.PublicKey
	}
	signed := minting.Signed{Credential: cred, Issuer: issuer, Profile: profile, Input: in, Fetched: d.Fetched}
	out, err := minting.Record(r.envWith(ctx), r.loaded(), signed)
	if err == nil && d.Account == "" {
		out.Others = compile.Accounts(r.Contract, r.Topology, profile)[1:] // the first is the profile's own account
	}
	return out, err
}

// signSealed signs a JWT that never expires, for a sealed profile: one whose credential must not be written to a file. Only [Resident.Dial] may
// call it, because Dial keeps the user's key only in memory.
func (r *Resident) signSealed(ctx context.Context, p *contract.Profile, user string) (string, error) {
	name := r.Topology.Account(p.Name, p.Home)
	key, account, err := r.Dir.SigningKey(r.Name, keydir.AccountID(r.Topology.Accounts, name))
	if err != nil {
		return "", err
	}
	defer key.Wipe()
	in := r.input(nil)
	in.UserKey = user
	scope, err := credential.NewScope(r.Contract, r.Topology, p, in)
	if err != nil {
		return "", err
	}
	order := credential.Order{Contract: r.Contract, Topology: r.Topology, Profile: p, Judge: space.JudgeOf(&r.env)}
	sets, err := order.Granted(scope, []string{name}) // the permissions, as one set for each account
	if err != nil {
		return "", err
	}
	request := mint.Request{Set: sets[0], Profile: p, Name: p.Name, UserPublic: user}
	if request.Now, err = r.envWith(ctx).Minter().IssueTime(account.Claims.Revocations[jwt.All]); err != nil { // after a revocation of "*"
		return "", err
	}
	if request.Tags, err = scope.Tags(); err != nil {
		return "", err
	}
	return signClaims(key, account.Public, request)
}

func signClaims(key nkeys.KeyPair, account string, request mint.Request) (string, error) {
	issuer, err := credential.IssuerFrom(key, account)
	if err != nil {
		return "", err
	}
	unsigned, err := issuer.Claims(request)
	if err != nil {
		return "", err
	}
	var claims jwt.UserClaims
	if err := json.Unmarshal(unsigned.Payload, &claims); err != nil {
		return "", err
	}
	return keydir.SignUser(&claims, key, request.Now)
}
