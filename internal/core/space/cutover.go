package space

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// Is reports whether the space uses the named contract.
func (r Record) Is(name string) bool { return r.named() == name }

// cutAt checks a change of contract, and returns the time of the space's cutover in Unix seconds, or 0.
func (s *Space) cutAt(old Record) (int64, error) {
	from, cut := s.req.CutFrom, s.contract.Cutover
	switch {
	case from == "":
		return old.CutAt, s.sameContract(old)
	case cut == nil || cut.From != from:
		return 0, exit.Refused(fmt.Errorf("contract %s declares no cutover from %s", s.contract.Name, from),
			"name the new contract with --contract")
	case old.CutAt != 0 && !old.Is(from): // the cutover was already made
		return old.CutAt, s.sameContract(old)
	case !old.Is(from):
		return 0, exit.Refused(fmt.Errorf("there is no space %s of contract %s", s.name, from), "check the name, or leave --cut-from out")
	case len(old.Scoped) > 0:
		return 0, exit.Refused(fmt.Errorf("scoped key %s of space %s has the permissions of %s", old.Scoped[0].Name, s.name, from),
			"remove it first with cotalctl deprovision scoped, which disconnects its users")
	}
	return s.env.Now().Unix(), nil
}

// InTheWay is the reason given for refusing a cutover while an old durable exists.
const InTheWay = "of the old contract: run cotalctl cutover delete first"

// cutRefusals returns a refusal for each old durable that blocks an in-place cutover.
func (s *Space) cutRefusals() ([]provision.Action, error) {
	if s.req.CutFrom == "" {
		return nil, nil
	}
	actions, err := s.oldDurables(s.contract.Cutover)
	for i := range actions {
		actions[i].Action, actions[i].Reason = provision.Refuse, InTheWay
	}
	return actions, err
}

// DeleteOld deletes the durables that block the switch to a new contract. Open the space with the contract that it is leaving.
func (s *Space) DeleteOld(cut *contract.Cutover) (*Change, error) {
	if err := s.checkStreamsAreLocal(); err != nil {
		return nil, err
	}
	actions, err := s.oldDurables(cut)
	plan := newPlan(s.name, actions...)
	return s.newChange(plan, func() error { return s.applyPlan(plan) }), err
}

// oldDurables plans to delete the old contract's durables. It matches name and filter, because a new durable may have the same name.
func (s *Space) oldDurables(cut *contract.Cutover) ([]provision.Action, error) {
	old, topology, err := Choice{Contract: cut.From, Topology: s.topology.Name}.Load(Record{})
	if err != nil {
		return nil, err
	}
	declared, err := resources.Declare(old, topology, s.name, 1)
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
		configs, err := s.session.Consumers(s.env.Context, stream.Account, stream.Name)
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

// Enforced is the JWT that each server applies to an account.
type Enforced struct {
	accounts.Census                   // Census.Silent also lists the URLs that did not answer
	JWTs            map[string]string // keyed by server id
	Unasked         []string          // recorded servers that are running but were not reached
}

// Enforced asks the named servers and their cluster peers for an account's JWT. The result is empty if no server runs.
func (s *Space) Enforced(account string) (*Enforced, error) {
	e := &Enforced{Census: accounts.Census{Names: map[string]string{}}, JWTs: map[string]string{}}
	if s.broker != nil {
		return e, s.checkStreamsAreLocal()
	}
	err := s.connectSystem()
	if err != nil {
		return nil, err
	}
	for url := range strings.SplitSeq(s.dialer.url, ",") {
		if err := s.askEnforced(e, url, account); err != nil {
			fmt.Fprintf(s.env.Notes, "cotalctl: warning: %s\n", err)
			e.Silent = append(e.Silent, connect.Redacted(url))
		}
	}
	for _, id := range sorted.Keys(e.Names) {
		s.servers = append(s.servers, doctor.ReportServer{ID: id, Name: e.Names[id]})
	}
	running, err := s.greetRecorded()
	e.Unasked = slice.Filter(sorted.Keys(running), func(at string) bool { return e.Names[running[at]] == "" })
	return e, err
}

func (s *Space) askEnforced(e *Enforced, url, account string) error {
	one := *s.dialer
	one.url = url
	nc, err := one.system(contract.RoleDoctor)
	if err != nil {
		return err
	}
	defer nc.Close()
	if _, asked := e.JWTs[nc.ConnectedServerId()]; asked {
		return nil
	}
	census, err := accounts.Count(s.env.Context, nc, one.timeout)
	if err != nil {
		return err
	}
	maps.Copy(e.Names, census.Names)
	e.Silent, e.Expected = append(e.Silent, census.Silent...), e.Expected+census.Expected
	held, err := (&accounts.Link{Doctor: nc, Servers: census.Names}).Enforced(s.env.Context, account)
	maps.Copy(e.JWTs, held)
	return err
}
