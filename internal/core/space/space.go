package space

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Space is an open space: its records, its contract, its directory's lock and its connections. A command keeps its own state elsewhere.
type Space struct {
	record.Loaded
	Env      *Env
	Request  Request
	Servers  Servers
	Recorded record.Record // space.yaml as it was read under the lock; Info is what the command wants it to be

	ReleaseLock   func()             // unlocks the directory; nil if this Space has not locked it
	unlocked      bool               // the lock was released early, after the servers were recorded
	newKeys       []nkeys.KeyPair    // new signing keys, which Close wipes
	plannedAgent  *keydir.Agent      // the source of new keys while Dir is nil; see [Space.Agent]
	texts         map[string][]byte  // the contract's files; set only while the contract is being provisioned
	joined        []provision.Action // what [Join] has changed in the system account, or plans to change
	session       *provision.Session
	accountWriter *accounts.Writer // see [Space.Writer]
	declared      []string         // the contract's accounts, if useWithoutContract has replaced them with the directory's accounts
	checked       bool             // [Space.Conditions] has let the command begin
	logged        bool             // the doctor's result is in the log
	restored      bool             // recreateMemoryStores has run
}

// Provisioned reports whether the space existed before this run.
func (s *Space) Provisioned() bool { return s.Recorded.Contract != "" }

// newSigningKey generates a key that is stored as a file, even if the directory takes its other keys from an ssh-agent. Close wipes the key.
func (s *Space) newSigningKey() (key nkeys.KeyPair, public string, err error) {
	if key, public, err = keydir.NewSigningKey(s.Env.Rand); err == nil {
		s.newKeys = append(s.newKeys, key)
	}
	return key, public, err
}

// Close closes the connections, stops the embedded broker, warns of unrepaired conditions, unlocks the directory and wipes the new keys.
func (s *Space) Close() {
	if s.session != nil {
		s.session.Close()
	}
	s.Servers.Close()
	s.warnUnrepaired()
	if s.ReleaseLock != nil {
		s.ReleaseLock()
	}
	for _, key := range s.newKeys {
		key.Wipe()
	}
}

// resolve loads the contract, and merges the request into the space's record. It also reads the contract's files and their version.
func (s *Space) resolve(recorded record.Record) (err error) {
	if record.ManagedByApply(recorded) && s.Request.Contract != "" {
		return exit.Refused(fmt.Errorf("space %s is managed by cotalctl apply", s.Name), "change it with cotalctl apply FILE")
	}
	if recorded, err = record.WithCurrentPath(recorded); err != nil {
		return err
	}
	if s.Contract, s.Topology, err = s.Env.load(s.Request.Choice, recorded); err != nil {
		return err
	}
	if s.Request.Contract != "" && contract.EnvironmentOf(s.Contract) != "" {
		return exit.Usage(fmt.Errorf("policy %s has environments, which only apply can set up", s.Contract.Name),
			"run cotalctl apply "+show.Arg(s.Request.Contract)+" --env "+contract.EnvironmentOf(s.Contract))
	}
	if err := errors.Join(record.CheckName(s.Contract, s.Name), record.RequireRole(s.Contract, contract.RoleProvision)); err != nil {
		return err
	}
	if err := keydir.CheckCaseCollisions(s.Request.Dir, s.Name, s.Topology.Accounts[1:]...); err != nil {
		return err
	}
	wanted := wantedSpace{s.Loaded, s.Env, s.Request}
	if s.Info, err = wanted.nextRecord(recorded); err != nil {
		return err
	}
	if !filepath.IsAbs(s.Info.Contract) { // a built-in contract or an applied policy has no files to store
		return nil
	}
	next := record.OrStored(record.Record{SpaceInfo: s.Info, Dir: recorded.Dir, Space: s.Name}) // the stored copy, if the files are missing
	var policy bool
	if s.texts, policy = record.ContractFiles(next.Contract); len(s.texts) > 0 {
		s.Version = keydir.ContractVersion(s.texts, policy)
	}
	return nil
}

// prepare loads the contract, joins an external operator if there is one, makes the directory if it is missing, locks it and connects.
func (s *Space) prepare() error {
	before, err := record.Read(s.Request.Dir, s.Name)
	if err != nil {
		return err
	}
	digest := record.Digest(s.Request.Choice, before)
	if err := s.resolve(before); err != nil { // a wrong request must not make a directory
		return err
	}
	if err := rehearse(s.Env, s.Request); err != nil { // nor must a first plan that would fail
		return err
	}
	if s.joined, err = Join(s); err != nil {
		return err
	}
	if err := s.OpenDir(); err != nil {
		return err
	}
	if s.Dir == nil {
		s.session = s.Stores().Open() // a session can plan without a broker
		return nil
	}
	unchanged := reflect.DeepEqual(s.Recorded, before) && record.Digest(s.Request.Choice, s.Recorded) == digest
	if !unchanged { // another command had the lock first
		if err := s.resolve(s.Recorded); err != nil {
			return err
		}
	}
	return target.InTurn(s.Start, s.CheckFitness, s.Servers.CheckAccess)
}

// loadRecorded locks a space, and only then reads its record and its contract. The accounts are rebuilt from both, so reading them earlier would
// undo the changes of a command that had the lock meanwhile.
func (s *Space) loadRecorded() error {
	d, rec, err := record.Open(s.Request.Dir, s.Request.Name)
	if err != nil {
		return err
	}
	s.Dir = d
	s.Name = rec.Space
	if err := s.Lock(); err != nil {
		return err
	}
	if s.Recorded.Contract == "" { // another command has dropped the space
		return record.NoSpace(s.Request.Dir, s.Name, nil)
	}
	s.Info = s.Recorded.SpaceInfo
	s.Contract, s.Topology, s.Version, err = LoadProvisioned(s.Env, s.Request.Choice, s.Recorded)
	if contractOptional := s.Request.Unread; err != nil && contractOptional {
		return s.useWithoutContract(err)
	}
	return err
}

// OpenDir makes the directory if it is missing, and locks it. With PlanOnly it makes nothing, and s.Dir is nil for a missing directory.
func (s *Space) OpenDir() error {
	var err error
	if s.Env.batch.hasBroker() { // an earlier command of this cotalctl batch has made the directory; Lock sets s.Dir
		return s.Lock()
	}
	if s.Request.PlanOnly {
		s.Dir, err = keydir.Open(s.Request.Dir)
		if errors.Is(err, keydir.ErrNotMade) && record.IsVacant(s.Request.Dir) {
			s.Dir = nil
			return nil
		}
	} else {
		ctx, cancel := context.WithTimeout(s.Env.Context, retry.Limit(s.Env.Context, s.Request.Timeout))
		s.Dir, _, err = keydir.Ensure(ctx, s.Request.Dir, dirOptions(s))
		cancel()
	}
	if err != nil {
		return err
	}
	return s.Lock()
}

func dirOptions(s *Space) keydir.Options {
	return s.Env.offer.In(keydir.Options{Now: s.Env.Now(), Rand: s.Env.Rand, OnWrite: s.Env.Wrote,
		MintSystem: s.Env.MintSystem(s.Contract, s.Topology, s.Name)})
}

// Stores describes the space's streams and consumers for package provision, including the function that connects to their accounts.
func (s *Space) Stores() *provision.Space {
	sp := s.ForProvision()
	if s.Servers.Dialer != nil {
		sp.Connect = s.Servers.connectAccount
	}
	return sp
}
