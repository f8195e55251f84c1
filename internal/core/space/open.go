package space

import (
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Purpose is what a space is opened for.
type Purpose int

// The purposes. Those from toApply on have steps of their own, between which they plan.
const (
	ToEdit      Purpose = iota // a space that was provisioned before
	ToProvision                // it makes the directory if that is missing
	ToRevoke
	ToRotate
	ToMove // a broker must run, and all its servers must answer
	toInspect
	ToSetUpCallout
	ToApply
	ToRestore
	ToReplaceOperator
)

// traits are the ways in which the purposes differ.
type traits struct {
	noWait   bool // it waits for no other command and no slow server, and goes on without a contract that fails to load
	strict   bool // the servers must be counted, even with --skip-doctor, and their clocks must agree
	applying bool // the command has the flags of apply
	rekeys   bool // the directory's key is being replaced, so the servers need not trust it
}

var purposes = map[Purpose]traits{
	ToRevoke:          {noWait: true, strict: true},
	ToRotate:          {strict: true},
	ToMove:            {strict: true},
	toInspect:         {noWait: true},
	ToSetUpCallout:    {strict: true, applying: true},
	ToApply:           {applying: true},
	ToRestore:         {strict: true},
	ToReplaceOperator: {strict: true, rekeys: true},
}

// NewSpace is the only function that makes a Space.
func NewSpace(env *Env, req Request, p Purpose) *Space {
	req.Unread = req.Unread || purposes[p].noWait
	return &Space{Env: env, Request: req, Loaded: record.Loaded{Name: req.Name}, Servers: Servers{traits: purposes[p], began: time.Now()}}
}

// Open returns a space with its contract, its directory and its broker. The caller closes it.
func Open(env *Env, req Request, p Purpose) (*Space, error) {
	s := NewSpace(env, req, p)
	v := &s.Servers
	steps := []func() error{s.loadRecorded, s.Start}
	switch p {
	case ToProvision:
		steps = []func() error{s.prepare}
	case ToRevoke:
		steps = append(steps, v.CheckTrustReachesServers, v.CheckAccess, v.link)
	case ToRotate:
		steps = append(steps, v.CheckTrustReachesServers, v.CheckAccess, v.LinkAll)
	case ToMove:
		running := func() error { return CheckRunning(env, req) }
		steps = []func() error{running, s.loadRecorded, s.Start, v.CheckTrustReachesServers, v.CheckAccess, v.LinkAll, v.Missed, func() error { return CheckMovable(s) }}
	default:
		steps = append(steps, s.CheckFitness)
	}
	if err := target.InTurn(steps...); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Attach tells the servers of the space's directory and contract. It connects to nothing.
func (s *Space) Attach() {
	v := &s.Servers
	v.Req = s.Request
	v.writer = s.Writer()
	v.Dialer = NewDialer(s.Env, s.Loaded, s.Request)
	v.renews = &renewal{env: s.Env, req: s.Request, noWait: v.noWait}
}

// Start finds the broker, and opens a session with it.
func (s *Space) Start() error {
	s.Attach()
	v := &s.Servers
	if err := v.Start(); err != nil {
		return err
	}
	switch {
	case v.Broker != nil && !s.Env.batch.holds():
		s.Env.batch.keep(s)
	case v.noWait && v.Broker == nil && s.ReleaseLock != nil:
		s.ReleaseLock()
	}
	s.session = s.Stores().Open()
	return nil
}

// WithContract gives s a contract that its caller has loaded.
func (s *Space) WithContract(name string, info keydir.SpaceInfo, c *contract.Contract, t *contract.Topology) *Space {
	s.Name = name
	s.Info = info
	s.Contract = c
	s.Topology = t
	return s
}

func CheckRunning(env *Env, req Request) error {
	if req.Server != "" {
		return nil
	}
	d, err := keydir.OpenRecords(req.Dir)
	if err != nil {
		return err
	}
	if running, err := d.RunningBroker(env.Context); running != nil || err != nil {
		return err
	}
	return exit.Failed(fmt.Errorf("no broker runs on %s", show.Path(req.Dir)), "start it, or name its servers")
}

// CheckMovable keeps a stale directory from beginning a move, which it could not finish.
func CheckMovable(s *Space) error {
	if s.Info.Away != "" {
		return nil
	}
	return s.CheckCurrent()
}
