package space

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

// Resident is a space opened by a long-running service. It locks the directory only for edits, rereads the signing key for each credential,
// and is safe for concurrent use.
type Resident struct {
	Name     string
	Dir      *keydir.Dir
	Contract *contract.Contract
	Topology *contract.Topology

	env     Env
	req     Request
	record  Record
	version string // of the contract, if the space stores it
}

// Reside opens a provisioned space, or returns [ErrAway] if it is away. The request must name its servers.
func Reside(env *Env, req Request) (r *Resident, err error) {
	r = &Resident{env: *env, req: req}
	r.env.Applied, r.env.judge = nil, &credential.Judge{}
	if r.Dir, r.record, err = OpenRecorded(req.Dir, req.Name); err != nil {
		return nil, err
	}
	if err := r.record.Here(); err != nil && !req.Away {
		return nil, err
	}
	r.Name, r.req.Name = r.record.Space, r.record.Space
	r.Contract, r.Topology, r.version, err = env.loadProvisioned(req.Choice, r.record)
	env.warnChanged(r.record, r.version)
	return r, err
}

func (r *Resident) within(ctx context.Context) *Env {
	env := r.env
	env.Context = ctx
	return &env
}

func (r *Resident) dialer(ctx context.Context) *dialer {
	return &dialer{env: r.within(ctx), dir: r.Dir, contract: r.Contract, topology: r.Topology, space: r.Name, url: r.req.Server,
		opts: r.req.Options, timeout: r.req.Timeout}
}

func (r *Resident) input(values map[string]any) compile.Input {
	in := compile.Input{Values: map[string]any{}, Pos: map[string]problem.Pos{}}
	maps.Copy(in.Values, values)
	in.Values[compile.SpaceParam] = r.Name
	return in
}

// Duty describes a credential that a long-running service mints.
type Duty struct {
	Profile  string
	Account  string // "" means the profile's own account
	Values   map[string]any
	TTL      time.Duration // 0 means the profile's default
	KeyParam string        // if set, the parameter that gets the user's public key
	Fetched  bool          // see [keydir.Issued]
	Marks    []string      // further tags
}

// PlaneMark is the tag of a credential that a plane signs for itself, with a profile that people can have too.
const PlaneMark = "cotalctl.plane:yes"

func (r *Resident) sign(ctx context.Context, d Duty, key string) (*mint.Credential, *mint.Issuer, error) {
	p, err := FindProfile(r.Contract, d.Profile)
	if err != nil {
		return nil, nil, err
	}
	account, err := AccountOf(r.Contract, r.Topology, p, d.Account)
	if err != nil {
		return nil, nil, err
	}
	o := credential.Order{Contract: r.Contract, Topology: r.Topology, Profile: p, Input: r.input(d.Values), TTL: d.TTL, Key: key, Marks: d.Marks}
	if key == "" {
		if o.Seed, o.Key, err = r.env.Minter().NewUserKey(); err != nil {
			return nil, nil, err
		}
	}
	if d.KeyParam != "" {
		o.Input.Values[d.KeyParam] = o.Key
	}
	return r.within(ctx).IssueIn(r.Dir, r.Name, account, o)
}

// Sign mints a credential without recording it.
func (r *Resident) Sign(ctx context.Context, d Duty) (*mint.Credential, error) {
	cred, _, err := r.sign(ctx, d, "")
	return cred, err
}

// Mint mints a credential for a user and records it in the directory.
func (r *Resident) Mint(ctx context.Context, d Duty) (*Minted, error) {
	cred, issuer, err := r.sign(ctx, d, "")
	if err != nil {
		return nil, err
	}
	m := &minting{env: r.within(ctx), dir: r.Dir, record: r.record, contract: r.Contract, topology: r.Topology,
		profile: r.Contract.Profiles[d.Profile], fetched: d.Fetched, version: r.version}
	in := r.input(d.Values)
	if d.KeyParam != "" {
		in.Values[d.KeyParam] = cred.PublicKey
	}
	out, err := m.finish(cred, issuer, nil, in, nil)
	if err == nil && d.Account == "" {
		out.Others = compile.Accounts(r.Contract, r.Topology, m.profile)[1:]
	}
	return out, err
}

// signSealed signs a JWT that never expires. Only Dial may call it, because there the user's key never leaves memory.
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
	sets, err := credential.Order{Contract: r.Contract, Topology: r.Topology, Profile: p, Judge: r.env.judge}.Granted(scope, []string{name})
	if err != nil {
		return "", err
	}
	request := mint.Request{Set: sets[0], Profile: p, Name: p.Name, UserPublic: user}
	if request.Now, err = r.within(ctx).Minter().IssueTime(account.Claims.Revocations[jwt.All]); err != nil {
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

// SelfRenewing ends the name of a connection whose process mints its own credential. A key rotation does not wait for those.
const SelfRenewing = " (self-renewing)"

// DutyName is the name of a connection that [Resident.Dial] opens with a profile.
func DutyName(profile string) string { return clientName + " " + profile + SelfRenewing }

// Dial connects with the credential that d describes. Each reconnect uses a new JWT for the same key, so an expiry only causes a reconnect.
func (r *Resident) Dial(ctx context.Context, d Duty, more ...nats.Option) (*nats.Conn, error) {
	key, err := nkeys.CreatePairWithRand(nkeys.PrefixByteUser, r.env.Rand)
	if err != nil {
		return nil, err
	}
	public, err := key.PublicKey()
	if err != nil {
		return nil, err
	}
	p, inbox := r.Contract.Profiles[d.Profile], connect.OwnInbox(public)
	if p != nil && !p.Inbox.IsZero() {
		if inbox, err = statedInbox(r.Contract, r.Topology, p, r.input(d.Values), public); err != nil {
			return nil, err
		}
	}
	fresh := func() (string, error) {
		if p != nil && p.Trust == contract.TrustSealed {
			return r.signSealed(context.WithoutCancel(ctx), p, public)
		}
		cred, _, err := r.sign(context.WithoutCancel(ctx), d, public)
		if err != nil {
			return "", err
		}
		return cred.JWT, nil
	}
	options := slices.Concat([]nats.Option{nats.UserJWT(firstTwice(fresh), key.Sign), nats.CustomInboxPrefix(inbox),
		nats.Name(DutyName(d.Profile)), nats.Timeout(r.req.Timeout), connect.Quiet()}, r.req.Options, more)
	nc, err := connect.To(ctx, r.req.Server, lasting.Options(options...)...)
	if err != nil {
		return nil, connect.Explained("server "+connect.Redacted(r.req.Server), err)
	}
	return nc, nil
}

// firstTwice returns the first result of sign twice. nats.go calls the callback once to test it, and immediately again to connect.
func firstTwice(sign func() (string, error)) func() (string, error) {
	var calls atomic.Int64
	first := sync.OnceValues(sign)
	return func() (string, error) {
		if calls.Add(1) <= 2 {
			return first()
		}
		return sign()
	}
}

// Holders returns the means to provision and remove the users of a lifecycle.
func (r *Resident) Holders(lifecycle string) provision.Holders {
	s := newSpace(&r.env, Request{}, ToEdit).borrow(r.Name, r.record.SpaceInfo, r.Contract, r.Topology)
	on := s.space()
	on.Connect = func(ctx context.Context, account, profile string, in compile.Input) (*provision.Conn, error) {
		return r.dialer(ctx).connect(ctx, account, profile, in)
	}
	return provision.Holders{Space: on, Lifecycle: lifecycle, Mintable: func(in compile.Input) error { return s.mintable(lifecycle, in) }}
}

// Revoke revokes users in their accounts, and fails unless every server has the revocation.
func (r *Resident) Revoke(ctx context.Context, records []keydir.Issued) error {
	req := r.req
	req.stated = census.Stated{} // what was said at the start of a service excuses no server later
	req.Fit = nil
	s, err := Open(r.within(ctx), req, ToRevoke)
	if err != nil {
		return err
	}
	defer s.Close()
	t := revokeTarget{users: usersOf(records), given: records}
	denial := func() (keydir.Denial, error) { return s.denialOf(t, nil, s.topology.Accounts, false) }
	planned, err := denial()
	if err == nil {
		_, err = s.planDenial(planned) // it refuses an account that would be too large
	}
	if err != nil {
		return err
	}
	if err := s.deny(denial, &records); err != nil {
		return err
	}
	if err := s.Unproven(); err != nil {
		return fmt.Errorf("only these servers refuse the credentials so far: %s; %w", strings.Join(s.servers.told(), ", "), err)
	}
	return nil
}

// Edit calls change on the space's record with the directory locked, and stores the result.
func (r *Resident) Edit(ctx context.Context, change func(*keydir.SpaceInfo) error) error {
	return Edit(r.within(ctx), r.Dir.Path(), r.req.Timeout, func(d *keydir.Dir) error {
		info, err := d.Space(r.Name)
		if err != nil {
			return err
		}
		if err := change(&info); err != nil {
			return err
		}
		_, err = d.WriteSpace(r.Name, info)
		return err
	})
}

// Unledgered returns the valid credentials that were minted before the space had a plane, and that only the plane may issue now.
func (r *Resident) Unledgered() ([]keydir.Issued, error) {
	return r.valid(func(i keydir.Issued) bool {
		p := r.Contract.Profiles[i.Profile]
		return p != nil && Ledgered(p) && !byPlane(i)
	})
}

// valid returns the recorded credentials that keep accepts, unless they are expired or revoked.
func (r *Resident) valid(keep func(keydir.Issued) bool) (found []keydir.Issued, err error) {
	issued, err := r.Dir.Issued(r.Name, r.env.Now())
	issued = slice.Filter(issued, keep)
	if err != nil || len(issued) == 0 {
		return nil, err
	}
	for _, name := range r.Topology.Accounts {
		account, err := r.Dir.Account(r.Name, keydir.AccountID(r.Topology.Accounts, name))
		if err != nil {
			return nil, err
		}
		for _, i := range issued {
			if account.Claims.SigningKeys.Contains(i.Issuer) && !jwtplan.IsRevoked(account.Claims.Revocations, i) {
				found = append(found, i)
			}
		}
	}
	return found, nil
}

// Outdated reports whether the space has been provisioned with another contract since it was opened.
func (r *Resident) Outdated() bool {
	stored, err := keydir.ContractsOf(r.record.Dir, r.Name)
	if err != nil || stored.Current == "" || stored.Current == versionOr(r.version, r.record.Contract) {
		return false
	}
	rec, err := recordIn(r.Dir, r.record.Dir, r.Name) // it is written last
	if err != nil {
		return false
	}
	version, err := rec.version()
	return err == nil && versionOr(version, rec.Contract) != versionOr(r.version, r.record.Contract)
}
