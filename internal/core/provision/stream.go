package provision

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

func (p *planner) streams(ctx context.Context) error {
	if p.space.Contract.Policy {
		return p.policyResources(ctx)
	}
	for _, r := range p.resources {
		if err := p.resource(ctx, r); err != nil {
			return fmt.Errorf("%s: resource %s: %w", r.Pos, r.ID, err)
		}
	}
	if err := p.listOthers(ctx); err != nil {
		return err
	}
	p.indexStores()
	p.handOverSubjects()
	return nil
}

// listOthers adds the streams that a contract does not declare, if a change may concern them.
func (p *planner) listOthers(ctx context.Context) error {
	changes := slices.ContainsFunc(p.actions, func(a Action) bool { return a.Action != None })
	if p.listed || p.space.Observe == nil || !changes && p.space.Earlier == nil {
		return nil
	}
	c, err := p.session.observer(ctx, p.account)
	if err != nil {
		return err
	}
	existing, err := c.streams(ctx)
	for _, a := range p.actions {
		delete(existing, a.Name)
	}
	for _, name := range sorted.Keys(existing) {
		p.leave(name, jsplan.Undeclared, existing[name])
	}
	p.listed = true
	return err
}

func (p *planner) resource(ctx context.Context, r *contract.Resource) error {
	declared, err := resources.StreamConfig(p.scope, r, p.space.Replicas)
	if err != nil {
		return err
	}
	var actual *streamInfo
	if err := p.turnTo(ctx, declared["name"].(string)); err != nil {
		return err
	} else if p.conn != nil {
		if actual, err = p.conn.stream(ctx, declared["name"].(string)); err != nil {
			return err
		}
	}
	if actual != nil {
		declared = resources.Keeping(r, declared, actual.Config)
		if err := p.replicateDurables(ctx, r, declared); err != nil {
			return err
		}
	}
	p.actions = append(p.actions, p.streamAction(r, declared, actual))
	return nil
}

// streamAction brings a stream to its declared configuration. actual is nil if it does not exist.
func (p *planner) streamAction(r *contract.Resource, declared resources.Config, actual *streamInfo) Action {
	name := declared["name"].(string)
	a := Action{Kind: KindStream, Name: name, Account: p.account, Action: Create, Diff: []string{}}
	a.onDisk = declared["storage"] != "memory"
	if r.Bucket {
		a.Kind = KindKV
	}
	write := func(ctx context.Context) error { return p.write(ctx, "CREATE", name, declared) }
	if actual != nil {
		changes := resources.Diff(actual.Config, declared)
		a.Changes = changes
		decide(&a, changes, rules{updatable: r.Update, protect: r.Protect, formerly: r.Formerly,
			grows: p.space.Contract.Roles[contract.RoleReplicas] != ""})
		write = func(ctx context.Context) error { return p.write(ctx, "UPDATE", name, declared) }
		if actual.Config["retention"] == "limits" && declared["retention"] == "interest" {
			update := write
			write = func(ctx context.Context) error {
				if err := p.inheritReplicas(ctx, name, declared); err != nil {
					return err
				}
				return update(ctx)
			}
		}
		if !r.Update {
			write = func(ctx context.Context) error { return p.raise(ctx, name, declared) }
		}
		if p.follow(&a, actual, changes, declared) {
			write = func(context.Context) error { return nil } // an earlier run sent the update; only the wait remains
		}
	}
	a.apply = write
	a.Store = storeOf(actual, jsplan.Owned)
	a.Store.Declared = declared
	a.Store.Missing = actual == nil && p.conn != nil
	a.Store.Changes = a.Changes
	if why := p.whyRefused(a.Store); why != "" && a.Action != None {
		a.refuse(why)
	}
	return a
}

// rules say what provisioning may change of an existing stream.
type rules struct {
	updatable bool
	protect   []string       // settings that no update may weaken
	formerly  map[string]any // settings that an update may replace although they are protected
	grows     bool           // a stream that is not updatable may still get more replicas
}

// replicas is the only setting that may change on a stream that the contract forbids to update. It may only increase.
const replicas = "num_replicas"

// decide sets a's action from a stream's differences: none, an update, or a refusal. It refuses if the contract forbids updates of the
// stream, or if the update would weaken a protected setting.
func decide(a *Action, changes []resources.Change, r rules) {
	a.Action = None
	for _, c := range changes {
		a.Action = Update
		a.Diff = append(a.Diff, c.String())
	}
	if len(changes) == 0 {
		return
	}
	for _, c := range changes {
		if slices.Contains(r.protect, c.Field) && resources.Weakens(c) && !resources.Outdated(r.formerly, c) {
			a.Action, a.Reason = Refuse, "the update could weaken the protected setting "+c.Field+
				": if the contract is wrong, correct it; if the stream is wrong, correct it by hand"
			return
		}
		if resources.Irreversible(c) {
			a.Action, a.Reason = Refuse, "the broker cannot change "+c.Field+" of an existing stream: change the contract, or recreate the stream"
			return
		}
	}
	if !r.updatable {
		a.Reason = r.refusal(changes)
	}
	if a.Reason != "" {
		a.Action = Refuse
	}
}

// refusal returns why a stream that may not be updated cannot take these changes. It returns "" if they only add replicas.
func (r rules) refusal(changes []resources.Change) string {
	switch {
	case !onlyReplicas(changes):
		return "it is create-or-verify, so provisioning never changes it: edit it by hand to match the contract and the space's settings, or change those"
	case resources.Weakens(changes[0]):
		return fmt.Sprintf("it keeps its %d replicas: with fewer, losing a server could lose its messages. Provision the space with --replicas %[1]d",
			resources.Number(changes[0].Old))
	case !r.grows:
		return "the contract names no profile that may raise the replicas of a create-or-verify stream: name one under roles, as " + contract.RoleReplicas
	}
	return ""
}

func onlyReplicas(changes []resources.Change) bool {
	return len(changes) == 1 && changes[0].Field == replicas
}

// streamInfo is an answer to STREAM.INFO.
type streamInfo struct {
	Config  resources.Config `json:"config"`
	Cluster *peers           `json:"cluster"` // nil on a standalone server
	State   streamState      `json:"state"`
	Created time.Time        `json:"created"`
	Now     time.Time        `json:"ts"` // by the server's clock
	Sources []sourceState    `json:"sources"`
	Mirror  *sourceState     `json:"mirror"`
}

type sourceState struct {
	Name string `json:"name"`
	Lag  uint64 `json:"lag"`
}

func (s *streamInfo) name() string { return fmt.Sprint(s.Config["name"]) }

// stream reads a stream's configuration and state; a missing stream is (nil, nil).
func (c *Conn) stream(ctx context.Context, name string) (*streamInfo, error) {
	info, err := c.streamOnce(ctx, name)
	if jsapi.CodeOf(err) == jsapi.CodeNoStream {
		return nil, nil
	}
	return info, err
}

func (c *Conn) streamOnce(ctx context.Context, name string) (*streamInfo, error) {
	if info := c.streamsRead[name]; info != nil {
		return info, nil
	}
	info := &streamInfo{}
	err := c.api(ctx, "STREAM.INFO."+name, nil, info)
	if err == nil && c.streamsRead != nil {
		c.streamsRead[name] = info
	}
	return info, err
}

func (p *planner) write(ctx context.Context, verb, name string, declared resources.Config) error {
	c, err := p.lazy(ctx, name)
	if err != nil {
		return err
	}
	return writeStream(ctx, c, verb, name, declared)
}

// raise adds replicas to a stream that may not otherwise be updated. The update permission covers all settings, so raise uses a separate
// profile for this one request. It sends the stream's current configuration with only the replicas changed.
func (p *planner) raise(ctx context.Context, name string, declared resources.Config) error {
	c, err := p.lazy(ctx, name)
	if err != nil {
		return err
	}
	now, err := c.stream(ctx, name)
	if err != nil {
		return err
	}
	if now == nil {
		return fmt.Errorf("it was deleted after the plan was made")
	}
	switch changes := resources.Diff(now.Config, declared); {
	case len(changes) == 0: // another run was faster
		return nil
	case !onlyReplicas(changes) || resources.Weakens(changes[0]):
		return fmt.Errorf("it was changed after the plan was made: %v", changes)
	}
	scaler, err := p.space.connect(ctx, p.account, contract.RoleReplicas)
	if err != nil {
		return err
	}
	defer scaler.Close()
	next := maps.Clone(now.Config)
	next[replicas] = declared[replicas]
	return writeStream(ctx, scaler, "UPDATE", name, next)
}

// writeStream creates or updates a stream and verifies the configuration in the answer, because some settings silently change others
// (docs/broker-facts.md#headers).
func writeStream(ctx context.Context, c *Conn, verb, name string, declared resources.Config) error {
	var made struct {
		Config resources.Config `json:"config"`
	}
	body := maps.Clone(declared)
	maps.DeleteFunc(body, func(_ string, v any) bool { return v == false }) // an older server refuses a setting that it does not know
	if err := c.api(ctx, "STREAM."+verb+"."+name, body, &made); err != nil {
		return err
	}
	if left := resources.Diff(made.Config, declared); len(left) > 0 {
		return fmt.Errorf("the settings that the broker stored differ from those sent: %v", left)
	}
	return nil
}

// streamState is what a stream holds.
type streamState struct {
	Consumers int64     `json:"consumer_count"`
	Messages  uint64    `json:"messages"`
	Last      uint64    `json:"last_seq"`
	First     uint64    `json:"first_seq"`
	Bytes     uint64    `json:"bytes"`
	Subjects  uint64    `json:"num_subjects"`
	Gaps      uint64    `json:"num_deleted"` // between First and Last
	Oldest    time.Time `json:"first_ts"`
	Newest    time.Time `json:"last_ts"`
}
