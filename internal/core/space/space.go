package space

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
)

// Request says which space to work on, and where.
type Request struct {
	Dir  string
	Name string // "" means the directory's only space
	Choice
	Settings map[string]string // values for the contract's settings, by name
	Replicas int               // 0 means the recorded number, or 1
	Limits   keydir.Limits     // zero fields default to the record, then to the contract
	Server   string            // URLs; "": the broker that runs on the directory, or else an embedded one
	Timeout  time.Duration     // longest wait for a server
	Options  []nats.Option     // added to every connection
	Creds    string            // system credential for pushing claims; "": the directory's
	PlanOnly bool              // nothing may change, not even the directory
	Streams  bool              // the command needs the servers' streams, so it cannot run offline
	Offline  bool              // change only the directory, although it has external servers
	Restart  bool              // an offline change needs a server restart; it cannot be pushed later
	Fit      *FitRequest       // if set, the doctor runs first
	CutFrom  string            // the old contract in a cutover
	Unread   bool              // continue even if the contract fails to load
	Patient  bool              // OpenTrust waits for a cluster that is settling
	Shared   bool              // the directory is a shared state, so the path of its contract may be that of another machine
	Detached bool              // another run may be changing the directory elsewhere, so a revocation is only added beside its records
	Away     bool              // continue even if the space is away

	// AskPlane may refuse to provision or remove a principal, in a space that has a plane.
	AskPlane func(values map[string]any) error

	operator *Operator // see [Under]
	recalled bool      // see [connect.Servers]
	urgent   bool      // the command is a revocation, which waits for no other
	applying bool      // the command is apply or callout provision
}

// Space is an open space: its directory, its contract and its broker. Each command keeps its own state in a separate type: see
// accountUpdate, rotation, Rollout and importer.
type Space struct {
	env *Env
	req Request

	name     string
	dir      *keydir.Dir // nil when planning for a directory that does not exist yet
	unlock   func()
	unlocked bool   // the lock was released early, after the servers were recorded
	recorded Record // as read under the lock
	info     keydir.SpaceInfo
	drawn    []nkeys.KeyPair // new signing keys, which Close wipes
	planned  *keydir.Agent   // stands in for that of dir, while dir is nil

	contract *contract.Contract
	topology *contract.Topology
	was      string            // the contract that the record named before this run; "" for a new space, and after Open
	version  string            // of the contract, if the space stores it
	texts    map[string][]byte // the files of that version; only after Prepare
	unread   bool              // the contract failed to load, see useWithoutContract

	joined []provision.Action // what [Space.join] has changed in the system account, or would

	spare map[string]int64 // how far a restore may raise each account's limits on storage; nil on a cluster, which takes any limit

	brokerLink
}

// brokerLink has a space's connections to its servers, and what it has learned about them.
type brokerLink struct {
	broker  *embedded.Server // nil unless it runs in this process
	alone   bool             // no broker runs, and another command has the directory's stores
	dialer  *dialer
	system  *nats.Conn // connection to an external broker's system account, opened on demand
	doctor  *nats.Conn // the same, in the doctor role
	session *provision.Session

	servers  []doctor.ReportServer // the named broker's servers that have answered
	survey   *survey               // their answers; nil if the doctor did not ask
	unproven error                 // why a server may miss a change
	fitness  *Fitness              // nil if the doctor did not run
	logged   bool                  // the doctor's result is in the log
	restored bool                  // restoreMemory has run

	accountWriter *accounts.Writer // see [Space.writer]
	sites         []*site          // the named broker, and then the directory's others; see [Space.link]
	linkedAll     bool
	greeted       map[string]string // ids of the servers at the recorded addresses, as far as they answer
	away          []keydir.Seen     // see [Space.checkNoneAway]
	proof         accounts.Proof    // of the last convergence
	began         time.Time         // when a revocation began
	stated        int               // the number of servers that its user has stated, or 0
	countTook     time.Duration     // of the last count of the servers
}

// external reports whether the command reaches servers that run outside of it.
func (s *Space) external() bool { return s.broker == nil && !s.alone }

// provisioned reports whether the space existed before this run.
func (s *Space) provisioned() bool { return s.was != "" }

// newSigningKey generates a key that must be a file, whatever the directory says. It is wiped when the space is closed.
func (s *Space) newSigningKey() (key nkeys.KeyPair, public string, err error) {
	if key, public, err = keydir.NewSigningKey(s.env.Rand); err == nil {
		s.drawn = append(s.drawn, key)
	}
	return key, public, err
}

// Close closes the connections, stops the embedded broker and unlocks the directory.
func (s *Space) Close() {
	if s.session != nil {
		s.session.Close()
	}
	s.closeLinks()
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
	for _, key := range s.drawn {
		key.Wipe()
	}
}

// Prepare opens a space for provisioning, creating the directory if needed. The caller closes it.
func Prepare(env *Env, req Request) (*Space, error) {
	s := &Space{env: env, req: req, name: req.Name}
	recorded, err := Recorded(req.Dir, req.Name)
	if err != nil {
		return nil, err
	}
	digest := req.digest(recorded)
	if err := s.resolve(recorded); err != nil { // a wrong request must not make a directory
		return nil, err
	}
	if err := target.InTurn(s.rehearse, s.join, func() error { return s.prepare(recorded, digest) }); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// resolve loads the contract, and merges the request into the space's record.
func (s *Space) resolve(recorded Record) (err error) {
	if recorded.applied() && s.req.Contract != "" {
		return exit.Refused(fmt.Errorf("space %s is managed by cotalctl apply", s.name), "change it with cotalctl apply FILE")
	}
	if recorded, err = inCopy(recorded); err != nil {
		return err
	}
	if s.contract, s.topology, err = s.env.load(s.req.Choice, recorded); err != nil {
		return err
	}
	if err := errors.Join(CheckName(s.contract, s.name), s.requireRole(contract.RoleProvision)); err != nil {
		return err
	}
	s.was = recorded.Contract
	if s.info, err = s.record(recorded); err != nil || !filepath.IsAbs(s.info.Contract) {
		return err
	}
	var policy bool
	if s.texts, policy = contractTexts(Record{s.info, recorded.Dir, s.name}.orStored().Contract); len(s.texts) > 0 {
		s.version = keydir.ContractVersion(s.texts, policy)
	}
	return nil
}

// prepare locks the directory and connects. Another command may have changed the record or the contract since they were read.
func (s *Space) prepare(before Record, digest string) error {
	if err := s.openDir(); err != nil {
		return err
	}
	if s.dir == nil {
		s.session = s.space().Open() // a session can plan without a broker
		return nil
	}
	if !reflect.DeepEqual(s.recorded, before) || s.req.digest(s.recorded) != digest {
		if err := s.resolve(s.recorded); err != nil {
			return err
		}
	}
	return target.InTurn(s.start, s.checkFitness, s.checkAccess)
}

// Open opens a space that was provisioned before. The caller closes it.
func Open(env *Env, req Request) (*Space, error) {
	d, rec, err := OpenRecorded(req.Dir, req.Name)
	if err != nil {
		return nil, err
	}
	s := &Space{env: env, req: req, name: rec.Space, dir: d}
	if err := target.InTurn(s.lock, s.loadRecorded, s.start, s.checkFitness); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// loadRecorded loads the contract that the record names. It needs the lock: the accounts are rebuilt from both, so an earlier reading would
// undo the changes of a command that had the lock meanwhile.
func (s *Space) loadRecorded() (err error) {
	if s.recorded.Contract == "" { // another command has dropped the space
		return noSpace(s.req.Dir, s.name, nil)
	}
	s.info = s.recorded.SpaceInfo
	s.contract, s.topology, s.version, err = s.env.loadProvisioned(s.req.Choice, s.recorded)
	if err != nil && s.req.Unread {
		return s.useWithoutContract(err)
	}
	return err
}

func (s *Space) openDir() error {
	var err error
	if s.env.batch.holds() {
		return s.lock()
	}
	if s.req.PlanOnly {
		if s.dir, err = keydir.Open(s.req.Dir); errors.Is(err, keydir.ErrNotMade) && isVacant(s.req.Dir) {
			s.dir = nil
			return nil
		}
	} else {
		ctx, cancel := context.WithTimeout(s.env.Context, retry.Limit(s.env.Context, s.req.Timeout))
		s.dir, _, err = keydir.Ensure(ctx, s.req.Dir, s.dirOptions())
		cancel()
	}
	if err != nil {
		return err
	}
	return s.lock()
}

func (s *Space) dirOptions() keydir.Options {
	return s.env.offer.In(keydir.Options{Now: s.env.Now(), Rand: s.env.Rand, OnWrite: s.env.Wrote,
		MintSystem: s.env.MintSystem(s.contract, s.topology, s.name)})
}

// isVacant reports whether dir is missing, or has only what a failed first run leaves.
func isVacant(dir string) bool {
	entries, err := source.ReadDir(dir)
	return errors.Is(err, fs.ErrNotExist) || err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !keydir.IsLock(e.Name()) })
}

// start finds the broker: the named server, the one that runs on the directory, else an embedded one.
func (s *Space) start() error {
	s.dialer = &dialer{env: s.env, dir: s.dir, contract: s.contract, topology: s.topology, space: s.name, url: s.req.Server,
		opts: s.req.Options, timeout: s.req.Timeout, of: s}
	if b := s.env.batch; b.holds() {
		s.broker, s.dialer.url = b.broker, b.broker.ClientURL()
	} else if s.dialer.url == "" && !s.dir.Locked() { // a revocation beside another command
		running := s.dir.Serving(s.env.Context)
		s.alone = running == nil
		if s.alone {
			return nil
		}
		s.dialer.url = running.URL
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
			// Connect over loopback. Credentials allow only STANDARD and WEBSOCKET connections, and an in-process connection is neither.
			s.broker, s.dialer.url = broker, broker.ClientURL()
			s.env.batch.keep(s)
		}
	}
	if s.req.urgent {
		s.dialer.preferAnswering()
	}
	s.renewSystem()
	if s.req.urgent && s.broker == nil && s.unlock != nil {
		s.unlock()
	}
	s.session = s.space().Open()
	return nil
}

// space describes s for package provision.
func (s *Space) space() *provision.Space {
	settings := map[string]string{}
	for name, value := range s.info.Settings {
		if choice := s.contract.Settings[name]; choice != nil {
			maps.Copy(settings, choice.Values[value])
		}
	}
	sp := &provision.Space{Contract: Limited(s.contract, s.info.Limits), Topology: s.topology, Name: s.name, Settings: settings,
		Replicas: s.info.Replicas}
	if !s.applied() { // apply has never run here, so provision made the policy's unmarked consumers
		sp.MadeUnmarked = func(string, resources.Config) bool { return true }
	}
	if s.dialer != nil {
		sp.Connect = s.dialer.connect
	}
	return sp
}

// OpenTrust opens a space for a rotation or a move, which must reach every server. servers is their expected number, or 0 to accept a
// number on which two independent sources agree.
func OpenTrust(env *Env, req Request, servers int) (*Space, error) {
	s, err := Open(env, req)
	if err != nil {
		return nil, err
	}
	find := func() error { return s.findServers(servers, req.Patient) }
	if err := target.InTurn(s.checkTrustReachesServers, s.checkAccess, find, s.linkAll); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}
