package space

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/census/servermemory"
)

// cutAt returns the time in Unix seconds of the space's cutover: now if --cut-from asks for a new one, and otherwise the recorded time or 0.
// It refuses a cutover that is not possible. Without a new cutover, it refuses a change of contract that [wantedSpace.sameContract] forbids.
func (s wantedSpace) cutAt(old record.Record) (int64, error) {
	from, cut := s.Request.CutFrom, s.Contract.Cutover
	switch {
	case from == "": // no cutover is requested
		return old.CutAt, s.sameContract(old)
	case cut == nil || cut.From != from:
		return 0, exit.Refused(fmt.Errorf("contract %s declares no cutover from %s", s.Contract.Name, from),
			"name the new contract with --contract")
	case old.CutAt != 0 && !old.Is(from): // the cutover was already made
		return old.CutAt, s.sameContract(old)
	case !old.Is(from): // the space has another contract than --cut-from names
		return 0, exit.Refused(fmt.Errorf("there is no space %s of contract %s", s.Name, from), "check the name, or leave --cut-from out")
	case len(old.Scoped) > 0:
		return 0, exit.Refused(fmt.Errorf("scoped key %s of space %s has the permissions of %s", old.Scoped[0].Name, s.Name, from),
			"remove it first with cotalctl deprovision scoped, which disconnects its users")
	}
	return s.Env.Now().Unix(), nil
}

// InTheWay is the reason given for refusing a cutover while an old durable exists.
const InTheWay = "of the old contract: run cotalctl cutover delete first"

// cutoverRefusals returns a refusal for each old durable that blocks an in-place cutover.
func cutoverRefusals(s *Space) ([]provision.Action, error) {
	if s.Request.CutFrom == "" {
		return nil, nil
	}
	actions, err := oldDurables(s, s.Contract.Cutover)
	for i := range actions {
		actions[i].Action, actions[i].Reason = provision.Refuse, InTheWay
	}
	return actions, err
}

// DeleteOld deletes the durables that block the switch to a new contract. Open the space with the contract that it is leaving.
func DeleteOld(s *Space, cut *contract.Cutover) (*Change, error) {
	actions, err := oldDurables(s, cut)
	plan := NewPlan(s.Name, actions...)
	return s.NewChange(plan, func() error { return s.applyPlan(plan) }), err
}

// oldDurables plans to delete the old contract's durables. It matches name and filter, because a new durable may have the same name.
func oldDurables(s *Space, cut *contract.Cutover) ([]provision.Action, error) {
	old, topology, err := record.Choice{Contract: cut.From, Topology: s.Topology.Name}.Load(record.Record{})
	if err != nil {
		return nil, err
	}
	const replicas = 1 // only names and filters are compared
	declared, err := resources.Declare(old, topology, s.Name, replicas)
	if err != nil {
		return nil, err
	}
	actions := []provision.Action{}
	for _, id := range cut.Delete {
		d := old.Consumers[id]
		if d == nil {
			return nil, &problem.Problem{Pos: cut.Pos, What: fmt.Sprintf("consumer %q is not declared by %s", id, old.Name)}
		}
		stream := declared.Streams[slices.IndexFunc(declared.Streams, func(st resources.Stream) bool { return st.ID == d.Resource })]
		configs, err := s.session.Consumers(s.Env.Context, stream.Account, stream.Name)
		if err != nil {
			return nil, fmt.Errorf("list the durables of %s: %w", stream.Name, err)
		}
		for _, config := range configs {
			name, _ := config["durable_name"].(string)
			filter, _ := config["filter_subject"].(string)
			isOld := func(c resources.Consumer) bool { return c.ID == id && slices.Contains(c.Filters, filter) }
			if slices.ContainsFunc(declared.Recognize(stream.Account, stream.Name, name), isOld) {
				actions = append(actions, s.session.DeleteConsumer(stream.Account, stream.Name, name))
			}
		}
	}
	return actions, nil
}

// Enforced lists the JWT that each server enforces for one account. A cutover uses it to verify that the old credentials are revoked everywhere.
type Enforced struct {
	Names    map[string]string // names of the servers that have answered, by id
	JWTs     map[string]string // by server id
	Expected int               // how many servers are known
	Silent   []string          // names or URLs of the servers that have not answered
	Unasked  []string          // names or addresses of running servers that were not reached
	Missed   error             // why the list may be incomplete
}

// ReadEnforced asks all servers of the directory for an account's JWT. The result is empty if no server runs.
func ReadEnforced(s *Space, account string) (*Enforced, error) {
	v := &s.Servers
	if v.Broker != nil {
		return &Enforced{}, nil
	}
	if err := target.InTurn(v.connectDoctor, v.LinkAll); err != nil {
		return nil, err
	}
	expected := v.Set.Roll() // all that is known of the servers; its Call says which are missing
	e := &Enforced{Names: v.Set.Names(), JWTs: map[string]string{}, Missed: expected.Call().Err(), Unasked: sorted.Keys(expected.Failed)}
	for _, l := range v.Set.Links() {
		serverJWTs, err := l.Enforced(s.Env.Context, account)
		if err != nil {
			return nil, connect.Explained("server "+connect.Redacted(l.URL), err)
		}
		maps.Copy(e.JWTs, serverJWTs)
		e.Silent = sorted.Set(e.Silent, slice.Map(l.Census.Absent(), func(a census.Absentee) string { return a.Name }))
	}
	e.Expected = len(e.Names) + len(e.Silent)
	for url := range strings.SplitSeq(connect.Redacted(v.url), ",") {
		if v.Set != nil && !v.Set.Greets(servermemory.Address(url)) {
			e.Silent = append(e.Silent, url)
		}
	}
	return e, nil
}
