package provision

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// lifecycle provisions or removes the durables and KV entries that belong to one user of a profile (the holder).
type lifecycle struct {
	session *Session
	decl    *contract.Lifecycle
	scope   *compile.Scope
	profile string           // the profile that does the work
	input   compile.Input    // parameters of that profile
	conns   map[string]*Conn // keyed by account; each credential works only for this holder
}

// PlanLifecycle plans the KV entries and durables of one user. The entries come first, because they store the stream sequences (frontiers)
// at which the durables start. If the run is killed in between, the next one uses the same sequences.
func (s *Session) PlanLifecycle(ctx context.Context, name string, in compile.Input) (*Plan, error) {
	l, err := s.lifecycle(name, in)
	if err != nil {
		return nil, err
	}
	plan := &Plan{Schema: PlanSchema, Space: s.space.Name, Actions: []Action{}}
	frontiers, err := l.frontiers(ctx)
	if err != nil {
		return nil, err
	}
	for i := range l.decl.Records {
		a, err := l.record(ctx, &l.decl.Records[i], frontiers)
		if err != nil {
			return nil, err
		}
		plan.Actions = append(plan.Actions, a)
	}
	known := slices.ContainsFunc(plan.Actions, func(a Action) bool { return a.Action != Create })
	err = l.durables(func(d *contract.LifecycleDurable, c *contract.Consumer, scope *compile.Scope) error {
		p := &planner{space: s.space, scope: scope, account: scope.Account(c.Resource)}
		if p.conn, err = l.conn(ctx, p.account); err != nil {
			return err
		}
		p.lazy = func(ctx context.Context, _ string) (*Conn, error) { return l.conn(ctx, p.account) }
		if err := p.durable(ctx, c, scope, frontiers[c.Resource]); err != nil {
			return err
		}
		if a := &p.actions[0]; known && a.Action == Create && p.conn.holdsAfter(a.Name, frontiers[c.Resource]) {
			a.Diff = append(a.Diff, "begins where its holder began, so messages that an earlier consumer has processed come again")
		}
		plan.Actions = append(plan.Actions, p.actions...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return plan, l.refuseFull(ctx, plan.Actions)
}

// holdsAfter reports whether the stream of a STREAM/NAME was read for its frontier, and keeps processed messages after that.
func (c *Conn) holdsAfter(consumer string, frontier uint64) bool {
	stream, _, _ := strings.Cut(consumer, "/")
	info := c.streamsRead[stream]
	return info != nil && info.Config["retention"] == "limits" && info.State.Last > frontier
}

// durables calls do for each of the holder's durables, in declaration order, with its filter set. It rejects duplicate names, because the
// second durable would replace the first.
func (l *lifecycle) durables(do func(*contract.LifecycleDurable, *contract.Consumer, *compile.Scope) error) error {
	taken := map[string]bool{}
	for i := range l.decl.Durables {
		d := &l.decl.Durables[i]
		c := *l.session.space.Contract.Consumers[d.Consumer]
		if c.Filter == nil {
			c.Filter = d.Filter
		}
		err := l.scope.Each(d.Each, d.When, func(scope *compile.Scope) error {
			stream, name, err := durableName(scope, &c)
			if err != nil {
				return err
			}
			if taken[stream+"/"+name] {
				return fmt.Errorf("two durables are named %s/%s; give each its own name", stream, name)
			}
			taken[stream+"/"+name] = true
			return do(d, &c, scope)
		})
		if err != nil {
			return err
		}
	}
	return l.scope.Unused()
}

// DurableNames returns the names of the durables of a lifecycle's holder: its own, and those that are kept when it is removed. It asks no server.
func DurableNames(sp *Space, lifecycle string, in compile.Input) (own, kept []string, err error) {
	l, err := (&Session{space: sp}).lifecycle(lifecycle, in)
	if err != nil {
		return nil, nil, err
	}
	err = l.durables(func(d *contract.LifecycleDurable, c *contract.Consumer, scope *compile.Scope) error {
		name, err := scope.Text(c.Name)
		if d.Keep {
			kept = append(kept, name)
		} else {
			own = append(own, name)
		}
		return err
	})
	return own, kept, err
}

// durableName returns a durable's stream and name.
func durableName(s *compile.Scope, c *contract.Consumer) (stream, name string, err error) {
	if stream, err = s.StreamName(c.Resource); err != nil {
		return "", "", err
	}
	name, err = s.Text(c.Name)
	return stream, name, err
}

// lifecycle prepares a declared lifecycle for one user. The profile that does the provisioning gets only the parameters that it declares.
func (s *Session) lifecycle(name string, in compile.Input) (*lifecycle, error) {
	decl, ok := s.space.Contract.Lifecycles[name]
	if !ok {
		return nil, fmt.Errorf("contract %s declares no lifecycle %q", s.space.Contract.Name, name)
	}
	scope, err := compile.NewScope(s.space.Contract, s.space.Topology, s.space.Contract.Profiles[decl.Profile], in)
	if err != nil {
		return nil, err
	}
	return &lifecycle{session: s, decl: decl, scope: scope, profile: decl.By, conns: map[string]*Conn{},
		input: s.space.narrow(decl.By, in)}, nil
}

// narrow returns in without the parameters that the profile does not declare.
func (sp *Space) narrow(profile string, in compile.Input) compile.Input {
	out := compile.Input{Values: map[string]any{compile.SpaceParam: sp.Name}, Pos: in.Pos}
	for _, p := range sp.Contract.Profiles[profile].Params {
		if v, ok := in.Values[p.Name]; ok && p.Default != contract.DefaultUserKey {
			out.Values[p.Name] = v
		}
	}
	return out
}

func (l *lifecycle) conn(ctx context.Context, account string) (*Conn, error) {
	if c, ok := l.conns[account]; ok {
		return c, nil
	}
	c, err := l.sharedConn(ctx, account)
	if c == nil && err == nil {
		if c, err = l.session.space.Connect(ctx, account, l.profile, l.input); err == nil {
			l.session.pinned = append(l.session.pinned, c)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("connect to account %s as %s: %w", account, l.profile, err)
	}
	c.streamsRead = map[string]*streamInfo{}
	l.conns[account] = c
	return c, nil
}

func (l *lifecycle) locate(ctx context.Context, r *contract.LifecycleRecord) (bucket, key string, conn *Conn, err error) {
	if bucket, err = l.scope.BucketName(r.Bucket); err != nil {
		return
	}
	if key, err = l.scope.Text(r.Key); err != nil {
		return
	}
	conn, err = l.conn(ctx, l.scope.Account(r.Bucket))
	return
}

func (l *lifecycle) record(ctx context.Context, r *contract.LifecycleRecord, frontiers map[string]uint64) (Action, error) {
	bucket, key, conn, err := l.locate(ctx, r)
	if err != nil {
		return Action{}, err
	}
	data, err := l.recordValue(r, frontiers)
	if err != nil {
		return Action{}, err
	}
	a := Action{Kind: KindRecord, Name: bucket + "/" + key, Account: l.scope.Account(r.Bucket), Action: Create, Diff: []string{}}
	existing, err := conn.get(ctx, bucket, key)
	if err != nil {
		return Action{}, err
	}
	if l.decl.Once && existing != nil && existing.deleted {
		// A successor must use a new identity, so that the retired holder's credentials and durables do not apply to it.
		a.Action, a.Reason = Refuse, "this lifecycle was retired and cannot be reused: use a new identity"
		return a, nil
	}
	if existing.exists() {
		if a.Diff, err = recordDiff(r, existing.value, data); err != nil {
			return Action{}, err
		}
		if a.Action = None; len(a.Diff) > 0 {
			a.Action = Update
		}
	}
	a.apply = func(ctx context.Context) error { return conn.put(ctx, bucket, key, data, existing) }
	return a, nil
}

// recordValue encodes the entry. It always writes the lists in r.Added, even if empty, so only older entries lack them.
func (l *lifecycle) recordValue(r *contract.LifecycleRecord, frontiers map[string]uint64) ([]byte, error) {
	v, err := l.scope.WithNumbers(frontierName, frontiers).Node(r.Value)
	if err != nil {
		return nil, err
	}
	if row, ok := v.(map[string]any); ok {
		for _, key := range r.Added {
			if row[key] == nil {
				row[key] = []any{}
			}
		}
	}
	return json.Marshal(v)
}

// recordDiff lists what a write would change. It returns nothing if the stored entry only lacks the lists in r.Added.
func recordDiff(r *contract.LifecycleRecord, stored, data []byte) ([]string, error) {
	var old, want resources.Config
	if err := resources.Unmarshal(stored, &old); err != nil {
		return nil, err
	}
	if err := resources.Unmarshal(data, &want); err != nil {
		return nil, err
	}
	diff, changed := []string{}, false
	for _, c := range resources.Diff(old, want) {
		_, has := old[c.Field]
		changed = changed || has || !slices.Contains(r.Added, c.Field)
		diff = append(diff, c.String())
	}
	if !changed {
		return []string{}, nil
	}
	return diff, nil
}
