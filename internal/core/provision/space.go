package provision

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// Space is what provisioning works on: a contract bound to one space, and a way to reach its accounts.
type Space struct {
	Contract *contract.Contract
	Topology *contract.Topology
	Name     string
	Settings map[string]string // values of the contract's settings, such as a default for an initial record
	Replicas int               // applies to every stream; 0 means 1
	Adopt    []string          // policy only: existing streams, and consumers as STREAM/NAME, to take over
	Single   bool              // policy only: use one replica, whatever is declared
	Servers  int               // policy only: number of servers; 0 if unknown
	// MadeUnmarked reports whether a policy made the consumer STREAM/NAME before cotalctl marked its consumers. It may be nil.
	MadeUnmarked func(name string, actual resources.Config) bool
	// Standstill is how long to wait for new replicas without progress. 0 means a minute, or the connect timeout if that is longer.
	Standstill time.Duration
	// Connect opens a connection to an account with a credential of a profile, compiled and minted for this one use.
	// The caller of Connect closes it.
	Connect func(ctx context.Context, account, profile string, in compile.Input) (*Conn, error)
}

// scope returns the values for templates that depend only on the space, such as its resource names and settings.
func (sp *Space) scope() (*compile.Scope, error) {
	s, err := compile.NewScope(sp.Contract, sp.Topology, nil, compile.Input{Values: map[string]any{compile.SpaceParam: sp.Name}})
	if err != nil {
		return nil, err
	}
	for _, k := range sorted.Keys(sp.Settings) {
		s = s.WithText(k, sp.Settings[k])
	}
	return s, nil
}

// planner collects the actions for one account. conn is nil if the account does not exist yet, so that everything must be created.
type planner struct {
	space   *Space
	scope   *compile.Scope
	account string
	conn    *Conn
	lazy    func(context.Context) (*Conn, error) // connects when the plan is applied
	actions []Action
}

// Session holds the connections of its plans, opened when first needed.
type Session struct {
	space  *Space
	conns  map[string]*Conn          // keyed by role and account
	pinned []*Conn                   // each works for only one user's lifecycle
	shared map[[2]string]*sharedConn // keyed by profile and account; may be nil, see ShareConnections
}

// Open returns a session; Close it after the plan is applied.
func (sp *Space) Open() *Session { return &Session{space: sp, conns: map[string]*Conn{}} }

// Close closes what the session opened.
func (s *Session) Close() {
	for _, c := range s.conns {
		c.Close()
	}
	for _, c := range s.shared {
		c.conn.Close()
	}
	s.CloseHolders()
}

// CloseHolders closes the connections of the lifecycles that were planned so far. Their plans can no longer be applied.
func (s *Session) CloseHolders() {
	for _, c := range s.pinned {
		c.Close()
	}
	s.pinned = nil
}

// conn returns a connection to an account with the provisioning profile. It reconnects if the server closed the last one, as it does when
// the credential expires.
func (s *Session) conn(ctx context.Context, account string) (*Conn, error) {
	return s.connAs(ctx, account, contract.RoleProvision)
}

func (s *Session) connAs(ctx context.Context, account, role string) (*Conn, error) {
	key := role + "/" + account
	if c, ok := s.conns[key]; ok && !c.nc.IsClosed() {
		return c, nil
	}
	c, err := s.space.connect(ctx, account, role)
	if err != nil {
		return nil, err
	}
	s.conns[key] = c
	return c, nil
}

// connect connects to an account with the profile that the contract assigns to role.
func (sp *Space) connect(ctx context.Context, account, role string) (*Conn, error) {
	profile := sp.Contract.Roles[role]
	c, err := sp.Connect(ctx, account, profile, compile.Input{Values: map[string]any{compile.SpaceParam: sp.Name}})
	if err != nil {
		return nil, fmt.Errorf("connect to account %s as %s: %w", account, profile, err)
	}
	return c, nil
}

// Plan compares every declared stream, bucket, standing durable and initial record with the broker. fresh names accounts that do not exist
// yet; they are planned as empty.
func (s *Session) Plan(ctx context.Context, fresh []string) (*Plan, error) {
	scope, err := s.space.scope()
	if err != nil {
		return nil, err
	}
	plan := &Plan{Schema: PlanSchema, Space: s.space.Name, Actions: []Action{}}
	for _, account := range s.space.Topology.Accounts {
		p := &planner{space: s.space, scope: scope, account: account}
		if p.nothing() && !s.space.Contract.Policy {
			continue // nothing to provision, so no credential is needed
		}
		p.lazy = func(ctx context.Context) (*Conn, error) { return s.conn(ctx, account) }
		if !slices.Contains(fresh, account) {
			if p.conn, err = s.conn(ctx, account); err != nil {
				return nil, err
			}
		}
		if err := p.resources(ctx); err != nil {
			return nil, err
		}
		if err := p.consumers(ctx); err != nil {
			return nil, err
		}
		if err := p.records(ctx); err != nil {
			return nil, err
		}
		plan.Actions = append(plan.Actions, p.actions...)
	}
	return plan, nil
}

// nothing reports whether the account has no declared stream or bucket, and hence no durable or initial record.
func (p *planner) nothing() bool {
	for id := range p.space.Contract.Resources {
		if p.here(id) {
			return false
		}
	}
	return true
}

func (p *planner) here(id string) bool { return p.scope.Account(id) == p.account }

// records plans the initial entries of buckets. An entry that exists is left alone: from then on it belongs to its writers.
func (p *planner) records(ctx context.Context) error {
	for _, r := range sorted.Values(p.space.Contract.Resources) {
		if !p.here(r.ID) {
			continue
		}
		for i := range r.Initial {
			if err := p.record(ctx, r, &r.Initial[i]); err != nil {
				return fmt.Errorf("%s: resource %s: %w", r.Initial[i].Pos, r.ID, err)
			}
		}
	}
	return nil
}

func (p *planner) record(ctx context.Context, r *contract.Resource, initial *contract.Initial) error {
	bucket, err := p.scope.BucketName(r.ID)
	if err != nil {
		return err
	}
	key, err := p.scope.Text(initial.Key)
	if err != nil {
		return err
	}
	v, err := p.scope.Node(initial.Value)
	if err != nil {
		return err
	}
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	a := Action{Kind: KindRecord, Name: bucket + "/" + key, Account: p.account, Action: Create, Diff: []string{}}
	var existing *row
	if p.conn != nil {
		if existing, err = p.conn.get(ctx, bucket, key); err != nil && jsapi.CodeOf(err) != jsapi.CodeNoStream {
			return err
		}
		if existing.exists() {
			a.Action = None
		}
	}
	a.apply = func(ctx context.Context) error {
		c, err := p.lazy(ctx)
		if err != nil {
			return err
		}
		return c.put(ctx, bucket, key, data, existing)
	}
	p.actions = append(p.actions, a)
	return nil
}
