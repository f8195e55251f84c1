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

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// Request says which space to work on, and where.
type Request struct {
	Dir  string
	Name string // "" means the directory's only space
	Choice
	Settings map[string]string // values for the contract's settings, by name
	Replicas int               // 0 means the recorded number, or 1
	Limits   keydir.Limits     // zero fields default to the record, then to the contract
	Shares   *bool             // nil keeps what the space has; a new one has them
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
	Patient  bool              // wait for a cluster that is forming, whatever the purpose
	Shared   bool              // the directory is a shared state, so the path of its contract may be that of another machine
	Detached bool              // another run may be changing the directory elsewhere, so a revocation is only added beside its records
	Away     bool              // continue even if the space is away

	// AskPlane may refuse to provision or remove a principal, in a space that has a plane.
	AskPlane func(values map[string]any) error

	unplaced          bool          // see [Unplaced]
	operator          *Operator     // see [Under]
	stated            census.Stated // see [On]; Fit takes precedence
	forget, ownLogins []string      // see [target.Request]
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
	was      string            // the contract that the record named before this run; "" for a new space, and unless it is being provisioned
	version  string            // of the contract, if the space stores it
	texts    map[string][]byte // the files of that version; only while it is being provisioned
	unread   bool              // the contract failed to load, see useWithoutContract

	joined []provision.Action // what [Space.join] has changed in the system account, or would

	spare map[string]int64 // how far a restore may raise each account's limits on storage; nil on a cluster, which takes any limit

	servers       servers
	session       *provision.Session
	accountWriter *accounts.Writer // see [Space.writer]
	logged        bool             // the doctor's result is in the log
	restored      bool             // restoreMemory has run
}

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
	s.servers.close()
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
	if s.req.Contract != "" && contract.EnvironmentOf(s.contract) != "" {
		return exit.Usage(fmt.Errorf("policy %s has environments, which only apply can set up", s.contract.Name),
			"run cotalctl apply "+show.Arg(s.req.Contract)+" --env "+contract.EnvironmentOf(s.contract))
	}
	if err := errors.Join(CheckName(s.contract, s.name), requireRole(s.contract, contract.RoleProvision)); err != nil {
		return err
	}
	if err := keydir.CheckTwins(s.req.Dir, s.name, s.topology.Accounts[1:]...); err != nil {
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

// prepare makes the directory if it is missing, locks it and connects.
func (s *Space) prepare() error {
	before, err := Recorded(s.req.Dir, s.name)
	if err != nil {
		return err
	}
	digest := s.req.digest(before)
	if err := s.resolve(before); err != nil { // a wrong request must not make a directory
		return err
	}
	if err := target.InTurn(s.rehearse, s.join, s.openDir); err != nil {
		return err
	}
	if s.dir == nil {
		s.session = s.space().Open() // a session can plan without a broker
		return nil
	}
	if !reflect.DeepEqual(s.recorded, before) || s.req.digest(s.recorded) != digest { // another command had the lock first
		if err := s.resolve(s.recorded); err != nil {
			return err
		}
	}
	return target.InTurn(s.start, s.checkFitness, s.servers.checkAccess)
}

// loadRecorded locks a space, and then reads its record and its contract. The accounts are rebuilt from both, so an earlier reading would
// undo the changes of a command that had the lock meanwhile.
func (s *Space) loadRecorded() error {
	d, rec, err := OpenRecorded(s.req.Dir, s.req.Name)
	if err != nil {
		return err
	}
	s.dir = d
	s.name = rec.Space
	if err := s.lock(); err != nil {
		return err
	}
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

// space describes s for package provision.
func (s *Space) space() *provision.Space {
	settings := map[string]string{}
	for name, value := range s.info.Settings {
		if choice := s.contract.Settings[name]; choice != nil {
			maps.Copy(settings, choice.Values[value])
		}
	}
	sp := &provision.Space{Contract: Limited(s.contract, s.info), Topology: s.topology, Name: s.name, Settings: settings,
		Replicas: s.info.Replicas}
	if !s.applied() { // apply has never run here, so provision made the policy's unmarked consumers
		sp.MadeUnmarked = func(string, resources.Config) bool { return true }
	}
	if s.servers.dialer != nil {
		sp.Connect = s.servers.connectAccount
	}
	return sp
}
