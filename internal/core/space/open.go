package space

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Purpose is what a space is opened for.
type Purpose int

// The purposes. [Open] does not take the last three, whose commands call [NewSpace] and then open the space step by step.
const (
	ToEdit      Purpose = iota // change the durables or the scoped keys of a space that was provisioned before
	ToProvision                // provision a space, and make the directory too if it is missing
	ToAdopt                    // make an outdated copy of the directory the current one
	ToBackUp
	ToRevoke
	ToRotate
	ToReplaceSystem
	ToMove // a broker must run, and all its servers must answer
	ToUndoRestore
	toInspect // only read from the brokers, for the doctor
	ToSetUpCallout
	ToApply
	ToRestore
	ToReplaceOperator
)

// traits are the ways in which the purposes differ.
type traits struct {
	kind            condition.Kind // decides which conditions of the deployment, such as a migration, forbid the command
	noWait          bool           // the command waits for no other command and no slow server, and continues if the contract fails to load
	needsAllServers bool           // the servers must be counted, even with --skip-doctor, and their clocks must agree
	online          bool           // see [condition.Facts.Online]
	rekeys          bool           // the directory's key is being replaced, so the servers need not trust it
}

var purposes = map[Purpose]traits{
	ToEdit:            {kind: condition.Stores},
	ToProvision:       {kind: condition.Provision},
	ToAdopt:           {kind: condition.Restore},
	ToBackUp:          {kind: condition.Backup},
	ToRevoke:          {kind: condition.RevokeKey, noWait: true, needsAllServers: true},
	ToRotate:          {kind: condition.Keys, needsAllServers: true},
	ToReplaceSystem:   {kind: condition.ReplaceSystem, needsAllServers: true},
	ToMove:            {kind: condition.Move, needsAllServers: true},
	ToUndoRestore:     {kind: condition.Restore, needsAllServers: true, online: true},
	toInspect:         {kind: condition.Stores, noWait: true},
	ToSetUpCallout:    {kind: condition.Apply, needsAllServers: true},
	ToApply:           {kind: condition.Apply},
	ToRestore:         {kind: condition.Restore, needsAllServers: true, online: true},
	ToReplaceOperator: {kind: condition.ReplaceOperator, needsAllServers: true, rekeys: true},
}

// NewSpace returns a Space that is not open yet. No other function makes a Space.
func NewSpace(env *Env, req Request, p Purpose) *Space {
	req.Unread = req.Unread || purposes[p].noWait // continue even if the contract fails to load
	return &Space{Env: env, Request: req, Loaded: record.Loaded{Name: req.Name}, Servers: Servers{traits: purposes[p], began: time.Now()}}
}

// Open returns a space with its contract, its locked directory and its broker. It fails if a condition of the deployment forbids the
// purpose. The caller closes the space.
func Open(env *Env, req Request, p Purpose) (*Space, error) {
	s := NewSpace(env, req, p)
	v := &s.Servers
	brokerRuns := func() error { return checkSource(env, req) }
	conditions := func() error { return s.Check(v.kind) }
	// The steps are:
	//   - loadRecorded locks the directory, and reads the space's record and contract. Start finds the broker.
	//   - prepare does both for a space that may not exist yet.
	//   - conditions applies the table of conditions. It follows Start, because some conditions compare the directory with the servers.
	//   - CheckAccess logs in as the system user. CheckFitness runs the doctor.
	//   - link connects the account writer to the first broker, and LinkAll to all brokers of the directory.
	var steps []func() error
	switch p {
	case ToProvision, ToAdopt:
		steps = []func() error{s.prepare, conditions}
	case ToRevoke:
		steps = []func() error{s.loadRecorded, s.Start, conditions, v.CheckAccess, v.link, s.checkAccountsDeclared}
	case ToRotate:
		steps = []func() error{s.loadRecorded, s.Start, v.CheckAccess, conditions, v.LinkAll, s.checkAccountsDeclared}
	case ToReplaceSystem, ToUndoRestore, ToSetUpCallout:
		steps = []func() error{s.loadRecorded, s.Start, v.CheckAccess, conditions, v.LinkAll}
	case ToMove:
		steps = []func() error{brokerRuns, s.loadRecorded, s.Start, v.CheckAccess, v.LinkAll, v.CheckAllReached, conditions}
	case toInspect: // the doctor lists the conditions itself
		steps = []func() error{s.loadRecorded, s.Start}
	default: // ToEdit and ToBackUp
		steps = []func() error{s.loadRecorded, s.Start, s.CheckFitness, conditions}
	}
	if err := target.InTurn(steps...); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Attach gives s.Servers the space's request, directory and contract. It connects to nothing.
func (s *Space) Attach() {
	v := &s.Servers
	v.Req = s.Request
	v.writer = s.Writer()
	v.Dialer = NewDialer(s.Env, s.Loaded, s.Request)
	v.renews = &renewal{env: s.Env, req: s.Request, noWait: v.noWait}
}

// Start finds the broker. It also prepares s.session, which connects to the space's accounts when a plan first needs their streams.
func (s *Space) Start() error {
	s.Attach()
	v := &s.Servers
	if err := v.Start(); err != nil {
		return err
	}
	switch {
	case v.Broker != nil && !s.Env.batch.hasBroker(): // a batch keeps the embedded broker for its later commands
		s.Env.batch.takeBroker(s)
	case v.noWait && v.Broker == nil && s.ReleaseLock != nil: // such a command needs the lock only for an embedded broker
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

// CheckRunning fails unless the request names a server, or a broker runs on the directory.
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

// checkSource fails if no broker runs for the space that is to move. If the directory has servers on record, the error asks for those instead of
// advising to start a broker, which would be empty.
func checkSource(env *Env, req Request) error {
	noBroker := CheckRunning(env, req)
	if noBroker == nil {
		return nil
	}
	d, _ := record.OpenIfMade(req.Dir)
	if d == nil { // noBroker says why the directory cannot be opened
		return noBroker
	}
	serversOnRecord := condition.Refusal(condition.Facts{Dir: d, Reaches: condition.Nothing}, condition.Move)
	return cmp.Or(serversOnRecord, noBroker)
}
