package space

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/connect"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/issue"
	"github.com/cotalctl/cotalctl/internal/mint"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// Resident is a space as a long-running service uses it. It locks the directory only while it edits it, reads the signing keys anew
// for each credential, and is safe for concurrent use.
type Resident struct {
	Name     string
	Dir      *trust.Dir
	Contract *contract.Contract
	Topology *contract.Topology

	env    Env
	req    Request
	record Record
}

// Reside opens a provisioned space. The request must name its servers.
func Reside(env *Env, req Request) (r *Resident, err error) {
	r = &Resident{env: *env, req: req}
	r.env.Applied = nil
	if r.Dir, r.record, err = OpenRecorded(req.Dir, req.Name); err != nil {
		return nil, err
	}
	r.Name, r.req.Name = r.record.Space, r.record.Space
	r.Contract, r.Topology, err = req.Load(r.record)
	return r, err
}

func (r *Resident) within(ctx context.Context) *Env {
	env := r.env
	env.Context = ctx
	return &env
}

func (r *Resident) input(values map[string]any) compile.Input {
	in := compile.Input{Values: map[string]any{}, Pos: map[string]contract.Pos{}}
	maps.Copy(in.Values, values)
	in.Values[compile.SpaceParam] = r.Name
	return in
}

// Duty names a credential that a service mints.
type Duty struct {
	Profile string
	Account string // of the topology; "" is the profile's own
	Values  map[string]any
	TTL     time.Duration // 0 is the profile's
	Marks   []string      // further tags
}

func (r *Resident) sign(ctx context.Context, d Duty, key string) (*mint.Credential, *mint.Issuer, error) {
	p, err := FindProfile(r.Contract, d.Profile)
	if err != nil {
		return nil, nil, err
	}
	account, err := AccountOf(r.Contract, r.Topology, p, d.Account)
	if err != nil {
		return nil, nil, err
	}
	return r.within(ctx).IssueIn(r.Dir, r.Name, account,
		issue.Order{Contract: r.Contract, Topology: r.Topology, Profile: p, Input: r.input(d.Values), TTL: d.TTL, Key: key, Marks: d.Marks})
}

// Sign mints a credential that is put on no record.
func (r *Resident) Sign(ctx context.Context, d Duty) (*mint.Credential, error) {
	cred, _, err := r.sign(ctx, d, "")
	return cred, err
}

// Mint mints a credential for a holder and puts it on the directory's record.
func (r *Resident) Mint(ctx context.Context, d Duty) (*Minted, error) {
	cred, issuer, err := r.sign(ctx, d, "")
	if err != nil {
		return nil, err
	}
	m := &minting{env: r.within(ctx), dir: r.Dir, record: r.record, contract: r.Contract, topology: r.Topology,
		profile: r.Contract.Profiles[d.Profile]}
	return m.finish(cred, issuer, nil, r.input(d.Values), nil)
}

// redialWait is the pause between two attempts to reconnect.
const redialWait = 100 * time.Millisecond

// Dial connects for a duty. Each reconnect presents a new JWT for the same key, so the connection outlives the expiry of one.
func (r *Resident) Dial(ctx context.Context, d Duty, more ...nats.Option) (*nats.Conn, error) {
	key, err := nkeys.CreatePairWithRand(nkeys.PrefixByteUser, r.env.Rand)
	if err != nil {
		return nil, err
	}
	public, err := key.PublicKey()
	if err != nil {
		return nil, err
	}
	fresh := func() (string, error) {
		cred, _, err := r.sign(context.WithoutCancel(ctx), d, public)
		if err != nil {
			return "", err
		}
		return cred.JWT, nil
	}
	options := slices.Concat([]nats.Option{nats.UserJWT(fresh, key.Sign), nats.CustomInboxPrefix(connect.OwnInbox(public)),
		nats.Name(clientName + " " + d.Profile), nats.Timeout(r.req.Timeout), connect.Reach(r.req.Timeout), connect.Quiet(),
		nats.MaxReconnects(-1), nats.IgnoreAuthErrorAbort(), nats.ReconnectWait(redialWait), nats.ReconnectJitter(redialWait, redialWait),
	}, r.req.Options, more)
	nc, err := connect.Interruptible(ctx, func() (*nats.Conn, error) { return nats.Connect(r.req.Server, options...) })
	if err != nil {
		return nil, connect.Explained("server "+connect.Redacted(r.req.Server), err)
	}
	return nc, nil
}

// Provision makes the durables and records of one holder of a lifecycle, or removes them.
func (r *Resident) Provision(ctx context.Context, lifecycle string, values map[string]any, remove bool) error {
	s := &Space{env: r.within(ctx), req: r.req, name: r.Name, dir: r.Dir, info: r.record.SpaceInfo, contract: r.Contract, topology: r.Topology}
	if err := s.start(); err != nil {
		return err
	}
	defer s.Close()
	makePlan := s.session.PlanLifecycle
	if remove {
		makePlan = s.session.PlanRemoval
	}
	plan, err := makePlan(ctx, lifecycle, r.input(values))
	if err != nil {
		return err
	}
	return plan.Apply(ctx, nil)
}

// Revoke revokes user keys in their accounts, and fails unless every server holds the revocation.
func (r *Resident) Revoke(ctx context.Context, users []string) error {
	s, err := OpenTrust(r.within(ctx), r.req, 0)
	if err != nil {
		return err
	}
	defer s.Close()
	records, err := s.dir.Issued(s.name, s.env.Now())
	if err != nil {
		return err
	}
	if s.edit.revoke, err = s.revocations(users, records, s.topology.Accounts); err != nil {
		return err
	}
	if err := s.inspectAccounts(); err != nil {
		return err
	}
	if err := s.dir.RecordRevoked(s.name, users, nil, s.env.Now()); err != nil {
		return err
	}
	return errors.Join(s.settle(), s.unproven)
}

// Edit runs change with the directory locked, and stores what it does to the space's record.
func (r *Resident) Edit(ctx context.Context, change func(*trust.SpaceInfo) error) error {
	ctx, cancel := context.WithTimeout(ctx, r.req.Timeout)
	defer cancel()
	unlock, err := r.Dir.Lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	info, err := r.Dir.Space(r.Name)
	if err != nil {
		return err
	}
	if err := change(&info); err != nil {
		return fmt.Errorf("space %s: %w", r.Name, err)
	}
	_, err = r.Dir.WriteSpace(r.Name, info)
	return err
}
