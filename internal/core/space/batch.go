package space

import (
	"fmt"
	"sync"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

// Batch lets many commands on one directory share loaded contracts, doctor results and the embedded broker. Several spaces may be worked on
// concurrently.
type Batch struct {
	env     Env
	fitness *memo[[3]any, *Fitness] // the doctor's results; keyed by contract, topology and whether the streams' health was checked

	greeted *memo[string, greeting.Info] // the servers' INFO messages, by address

	editing sync.Mutex // held while a command has the directory open; unlike the directory's lock, this mutex has no timeout

	// If no server runs, the batch starts an embedded one and keeps the directory locked while it runs.
	broker *embedded.Server
	dir    *keydir.Dir
	unlock func()
}

// NewBatch begins a batch. The caller ends it with [Batch.Rest].
func NewBatch(env *Env) *Batch {
	b := &Batch{env: *env}
	b.env.batch, b.env.Applied = b, nil
	b.Forget()
	return b
}

// Forget drops the cached contracts and doctor results. No command of the batch may be running.
func (b *Batch) Forget() {
	b.env.cache, b.fitness = &cache{}, &memo[[3]any, *Fitness]{}
	b.greeted = &memo[string, greeting.Info]{}
}

// Rest stops the embedded broker and unlocks the directory. No command of the batch may be running. The batch stays usable.
func (b *Batch) Rest() {
	if !b.hasBroker() {
		return
	}
	if err := b.broker.Shutdown(); err != nil {
		fmt.Fprintf(b.env.Notes, "cotalctl: warning: broker: %s\n", err)
	}
	b.unlock()
	b.broker, b.dir, b.unlock = nil, nil, nil
}

func (b *Batch) hasBroker() bool { return b != nil && b.broker != nil }

// takeBroker moves the embedded broker that s started, and the directory's lock, from s to the batch.
func (b *Batch) takeBroker(s *Space) {
	if b != nil {
		b.broker = s.Servers.Broker
		b.dir = s.Dir
		b.unlock = s.ReleaseLock
		s.ReleaseLock = nil
	}
}

// ForSpace returns the Env for the commands on one space. That Env has its own caches of signing keys and invariant checks.
func (b *Batch) ForSpace() *Env {
	env := b.env
	env.judge, env.keys = &credential.Judge{}, map[string]signingKey{}
	return &env
}

// Edit calls do with the space that open returns, while the directory is locked.
func (b *Batch) Edit(open func(*Env) (*Space, error), do func(*Space) error) error {
	b.editing.Lock()
	defer b.editing.Unlock()
	env := b.ForSpace()
	env.keys = nil // do may replace the keys, so do not cache them
	s, err := open(env)
	if err != nil {
		return err
	}
	defer s.Close()
	return do(s)
}

// Holders opens a space to provision the durables of its users (the holders), without keeping the directory's lock. Only [ProvisionHolder]
// may be called on the space. The caller closes it.
func (b *Batch) Holders(req Request) (*Space, error) {
	b.editing.Lock()
	defer b.editing.Unlock()
	s, err := Open(b.ForSpace(), req, ToEdit)
	if err != nil {
		return nil, err
	}
	if !req.PlanOnly { // record the servers now, while the directory is still locked
		if err := s.Servers.Record(); err != nil {
			s.Close()
			return nil, err
		}
	}
	s.session.ShareConnections()
	s.unlocked = true
	if s.ReleaseLock != nil {
		s.ReleaseLock()
	}
	return s, nil
}

// Load calls [record.Choice.Load] through a cache that all spaces of the batch share.
func (b *Batch) Load(choice record.Choice, rec record.Record) (*contract.Contract, *contract.Topology, error) {
	return b.env.load(choice, rec)
}
