package space

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/embedded"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/provision"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// Request says which space to work on, and where.
type Request struct {
	Dir  string
	Name string // "" is the only space of the directory
	Choice
	Settings map[string]string // choice → value, as given now
	Replicas int               // 0: as recorded, else 1
	Limits   trust.Limits      // a zero field: as recorded, else the contract's
	Server   string            // URLs; "" is the broker that runs on the directory, else one in this process
	Timeout  time.Duration     // longest wait for a server
	Options  []nats.Option     // of every connection, beside its credential
	Creds    string            // system credential for pushing claims; "" is the directory's
	PlanOnly bool              // nothing may change, not even the directory
	Streams  bool              // the command is about what the servers store, so it cannot be offline
	Offline  bool              // the directory alone is to change, though it has servers elsewhere
	Restart  bool              // a running server cannot be told later of what changed offline
	Fit      *FitRequest       // the doctor is asked first; nil: it is not
	CutFrom  string            // the contract that the space leaves for the chosen one
	Unread   bool              // it is worked on also where its contract cannot be loaded
	Away     bool              // it is worked on also while it is away

	// AskPlane may refuse to provision or remove a principal, in a space that has a plane.
	AskPlane func(values map[string]any) error
}

// Space is an opened space: its directory, its contract, and the broker that it is worked on with.
type Space struct {
	env      *Env
	req      Request
	name     string
	contract *contract.Contract
	topology *contract.Topology
	info     trust.SpaceInfo
	dir      *trust.Dir // nil: only a plan was asked for and there is no directory yet
	broker   *embedded.Server
	dialer   *dialer
	system   *nats.Conn // to the system account of a broker elsewhere, once needed
	session  *provision.Session
	unlock   func()
	accounts []accountState
	known    bool                          // the space was provisioned before
	was      string                        // its contract as recorded then
	dropped  []string                      // scoped signing keys that the account loses
	drawn    nkeys.KeyPair                 // a scoped signing key that is not kept yet; wiped at the end
	removing bool                          // the others stay as they are
	shareErr error                         // of composing exports, imports and scopes, which happens inside a callback
	servers  []doctor.ReportServer         // those that must hold what is pushed; none: any one
	unproven error                         // why these may not be all of them
	edit     accountEdit                   // what a change of trust does to the accounts
	fitness  *Fitness                      // what the doctor found; nil: it was not asked
	uncached error                         // set by a push of an account that no server knows or takes
	applying bool                          // a policy is being applied
	logged   bool                          // what the doctor found is in the log
	unlocked bool                          // the directory was left to others, and the servers are on record
	read     *memo[string, *trust.Account] // see account
	restored bool                          // what the contract keeps in memory was made anew
	unread   bool                          // the contract could not be loaded, see workUnread
}

// Close ends the connections and the broker in this process, and leaves the directory to others.
func (s *Space) Close() {
	if s.session != nil {
		s.session.Close()
	}
	if s.system != nil {
		s.system.Close()
	}
	if s.broker != nil && s.env.batch == nil {
		if err := s.broker.Shutdown(); err != nil {
			fmt.Fprintf(s.env.Notes, "cotalctl: warning: broker: %s\n", err)
		}
	}
	if s.dir != nil {
		s.env.WarnCopied(s.dir, s.name)
	}
	if s.unlock != nil {
		s.unlock()
	}
	if s.drawn != nil {
		s.drawn.Wipe()
	}
}

// Prepare opens a space, or makes what provisioning a new one needs. The caller closes it.
func Prepare(env *Env, req Request) (*Space, error) {
	s := &Space{env: env, req: req, name: req.Name}
	recorded, err := Recorded(req.Dir, req.Name)
	if err != nil {
		return nil, err
	}
	if recorded.applied() && req.Contract != "" {
		return nil, exit.Refused(fmt.Errorf("space %s is kept by cotalctl apply", req.Name), "change it with cotalctl apply FILE")
	}
	if recorded, err = inCopy(recorded); err != nil {
		return nil, err
	}
	if s.contract, s.topology, err = env.load(req.Choice, recorded); err != nil {
		return nil, err
	}
	if err := errors.Join(CheckName(s.contract, req.Name), s.requireRole(contract.RoleProvision)); err != nil {
		return nil, err
	}
	s.known, s.was = recorded.Contract != "", recorded.Contract
	if s.info, err = s.record(recorded); err != nil {
		return nil, err
	}
	if err := s.checkDirMade(); err != nil {
		return nil, err
	}
	if err := s.prepare(); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Space) prepare() error {
	if err := s.openDir(); err != nil {
		return err
	}
	if s.dir == nil {
		s.session = s.space().Open() // it plans without a broker
		return nil
	}
	if err := s.start(); err != nil {
		return err
	}
	if err := s.checkFitness(); err != nil {
		return err
	}
	return s.checkAccess()
}

// Open opens a space that was provisioned before. The caller closes it.
func Open(env *Env, req Request) (*Space, error) {
	d, rec, err := OpenRecorded(req.Dir, req.Name)
	if err != nil {
		return nil, err
	}
	s := &Space{env: env, req: req, name: rec.Space, dir: d, info: rec.SpaceInfo}
	s.contract, s.topology, err = env.load(req.Choice, rec)
	if err != nil && req.Unread {
		err = s.useWithoutContract(err)
	}
	if err != nil {
		return nil, err
	}
	if err := s.lock(); err != nil {
		return nil, err
	}
	if err = s.start(); err == nil {
		err = s.checkFitness()
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Space) openDir() error {
	var err error
	if s.env.batch.holds() {
		return s.lock()
	}
	if s.req.PlanOnly {
		if s.dir, err = trust.Open(s.req.Dir); errors.Is(err, trust.ErrNotMade) && isVacant(s.req.Dir) {
			s.dir = nil
			return nil
		}
	} else {
		ctx, cancel := s.lockContext()
		defer cancel()
		s.dir, _, err = trust.Ensure(ctx, s.req.Dir, trust.Options{Now: s.env.Now(), Rand: s.env.Rand, OnWrite: s.env.Wrote,
			MintSystem: s.env.MintSystem(s.contract, s.topology, s.name)})
	}
	if err != nil {
		return err
	}
	return s.lock()
}

// isVacant reports whether nothing stands at a path, or an empty directory.
func isVacant(dir string) bool {
	entries, err := source.ReadDir(dir)
	return errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0
}

// lock takes the directory for editing, or says who has it: another command must not wait for ever on one that hangs.
func (s *Space) lock() (err error) {
	if s.env.batch.holds() {
		s.dir = s.env.batch.dir
		return s.stillHere()
	}
	s.dir.Observe(s.env.Wrote)
	ctx, cancel := s.lockContext()
	defer cancel()
	if s.unlock, err = s.dir.Lock(ctx); err != nil {
		return err
	}
	if err = s.stillHere(); err != nil {
		s.unlock()
		s.unlock = nil
	}
	return err
}

func (s *Space) lockContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(s.env.Context, s.req.Timeout)
}

// start finds the broker: the named server, the one that runs on the directory, else an embedded one.
func (s *Space) start() error {
	s.dialer = &dialer{env: s.env, dir: s.dir, contract: s.contract, topology: s.topology, space: s.name, url: s.req.Server,
		opts: s.req.Options, timeout: s.req.Timeout}
	if b := s.env.batch; b.holds() {
		s.broker, s.dialer.url = b.broker, b.broker.ClientURL()
	} else if s.dialer.url == "" {
		config := serverOptions(s.contract)
		config.Port = -1
		broker, err := embedded.Start(s.env.Context, embedded.Options{Dir: s.dir, Config: config, Stopping: s.env.Stopping})
		var running *embedded.RunningError
		switch {
		case errors.As(err, &running):
			s.dialer.url = running.Running.URL
		case err != nil:
			return err
		default:
			// Over loopback, not inside the process: credentials are confined to STANDARD and WEBSOCKET connections, and the
			// broker counts an in-process one as neither.
			s.broker, s.dialer.url = broker, broker.ClientURL()
			s.env.batch.keep(s)
		}
	}
	s.session = s.space().Open()
	return nil
}

// space is what the package provision works on.
func (s *Space) space() *provision.Space {
	settings := map[string]string{}
	for name, value := range s.info.Settings {
		if choice := s.contract.Settings[name]; choice != nil {
			maps.Copy(settings, choice.Values[value])
		}
	}
	sp := &provision.Space{Contract: Limited(s.contract, s.info.Limits), Topology: s.topology, Name: s.name, Settings: settings,
		Replicas: s.info.Replicas}
	if s.dialer != nil {
		sp.Connect = s.dialer.connect
	}
	return sp
}

// OpenTrust opens a space for a change of who is trusted, which must be in force on every server of its broker: so many, or as many as
// two agreeing sources say where it is 0.
func OpenTrust(env *Env, req Request, servers int) (*Space, error) {
	s, err := Open(env, req)
	if err != nil {
		return nil, err
	}
	if err = s.checkTrustReachesServers(); err == nil {
		err = s.checkAccess()
	}
	if err == nil {
		err = s.findServers(servers)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}
