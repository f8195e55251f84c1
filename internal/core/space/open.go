package space

import (
	"time"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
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
	toSetUpCallout
	toApply
	toRestore
	toReplaceOperator
)

// traits are the ways in which the purposes differ.
type traits struct {
	urgent   bool // it waits for no other command and no slow server, and goes on without a contract that fails to load
	strict   bool // the servers must be counted, even with --skip-doctor, and their clocks must agree
	applying bool // the command has the flags of apply
	rekeys   bool // the directory's key is being replaced, so the servers need not trust it
}

var purposes = map[Purpose]traits{
	ToRevoke:          {urgent: true, strict: true},
	ToRotate:          {strict: true},
	ToMove:            {strict: true},
	toInspect:         {urgent: true},
	toSetUpCallout:    {strict: true, applying: true},
	toApply:           {applying: true},
	toRestore:         {strict: true},
	toReplaceOperator: {strict: true, rekeys: true},
}

// newSpace is the only function that makes a Space.
func newSpace(env *Env, req Request, p Purpose) *Space {
	req.Unread = req.Unread || purposes[p].urgent
	return &Space{env: env, req: req, name: req.Name, servers: servers{traits: purposes[p], began: time.Now()}}
}

// Open returns a space with its contract, its directory and its broker. The caller closes it.
func Open(env *Env, req Request, p Purpose) (*Space, error) {
	s := newSpace(env, req, p)
	v := &s.servers
	steps := []func() error{s.loadRecorded, s.start}
	switch p {
	case ToProvision:
		steps = []func() error{s.prepare}
	case ToRevoke:
		steps = append(steps, v.checkTrustReachesServers, v.checkAccess, v.link)
	case ToRotate:
		steps = append(steps, v.checkTrustReachesServers, v.checkAccess, v.linkAll)
	case ToMove:
		running := func() error { return checkRunning(env, req) }
		steps = []func() error{running, s.loadRecorded, s.start, v.checkTrustReachesServers, v.checkAccess, v.linkAll, v.missed, s.checkMovable}
	default:
		steps = append(steps, s.checkFitness)
	}
	if err := target.InTurn(steps...); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// attach tells the servers of the space's directory and contract. It connects to nothing.
func (s *Space) attach() {
	v := &s.servers
	v.req = s.req
	v.writer = s.writer()
	v.dialer = &dialer{env: s.env, dir: s.dir, contract: s.contract, topology: s.topology, space: s.name, url: s.req.Server,
		opts: s.req.Options, timeout: s.req.Timeout, renews: &renewal{env: s.env, req: s.req, urgent: v.urgent}}
}

// start finds the broker, and opens a session with it.
func (s *Space) start() error {
	s.attach()
	v := &s.servers
	if err := v.start(); err != nil {
		return err
	}
	switch {
	case v.broker != nil && !s.env.batch.holds():
		s.env.batch.keep(s)
	case v.urgent && v.broker == nil && s.unlock != nil:
		s.unlock()
	}
	s.session = s.space().Open()
	return nil
}

// borrow gives s a contract that its caller has loaded.
func (s *Space) borrow(name string, info keydir.SpaceInfo, c *contract.Contract, t *contract.Topology) *Space {
	s.name = name
	s.info = info
	s.contract = c
	s.topology = t
	return s
}
