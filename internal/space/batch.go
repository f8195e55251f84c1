package space

import (
	"fmt"
	"sync"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/embedded"
	"github.com/cotalctl/cotalctl/internal/issue"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// Batch is what many commands on one directory and its servers share: contracts, what the doctor found, and the broker of this process.
// Several spaces may be worked on at a time.
type Batch struct {
	env       Env
	contracts *memo[[3]string, loaded]
	fitness   *memo[[2]any, *Fitness] // by contract and topology

	editing sync.Mutex // waiting here has no timeout, unlike waiting for the directory

	// Where no server runs, the batch starts one, and keeps the directory locked as long as that runs.
	broker *embedded.Server
	dir    *trust.Dir
	unlock func()
}

type loaded struct {
	contract *contract.Contract
	topology *contract.Topology
}

// NewBatch begins a batch. The caller ends it with Rest.
func NewBatch(env *Env) *Batch {
	b := &Batch{env: *env}
	b.env.batch, b.env.Applied = b, nil
	b.Forget()
	return b
}

// Forget has contracts read and the doctor asked anew. Nothing may be at work.
func (b *Batch) Forget() {
	b.contracts, b.fitness = &memo[[3]string, loaded]{}, &memo[[2]any, *Fitness]{}
}

// Rest stops the broker of this process, and leaves the directory to others. Nothing may be at work; later the batch can go on.
func (b *Batch) Rest() {
	if !b.holds() {
		return
	}
	if err := b.broker.Shutdown(); err != nil {
		fmt.Fprintf(b.env.Notes, "cotalctl: warning: broker: %s\n", err)
	}
	b.unlock()
	b.broker, b.dir, b.unlock = nil, nil, nil
}

func (b *Batch) holds() bool { return b != nil && b.broker != nil }

// keep takes over the broker that a space has started, with its lock.
func (b *Batch) keep(s *Space) {
	if b != nil {
		b.broker, b.dir, b.unlock, s.unlock = s.broker, s.dir, s.unlock, nil
	}
}

func (b *Batch) forSpace() *Env {
	env := b.env
	env.judge, env.keys = &issue.Judge{}, map[string]signingKey{}
	return &env
}

// Edit calls do with the space that open returns, while the directory is locked.
func (b *Batch) Edit(open func(*Env) (*Space, error), do func(*Space) error) error {
	b.editing.Lock()
	defer b.editing.Unlock()
	env := b.forSpace()
	env.keys = nil // it may change them
	s, err := open(env)
	if err != nil {
		return err
	}
	defer s.Close()
	return do(s)
}

// Holders opens a space for [Space.ProvisionHolder] alone, which needs no lock. The caller closes it.
func (b *Batch) Holders(req Request) (*Space, error) {
	b.editing.Lock()
	defer b.editing.Unlock()
	s, err := Open(b.forSpace(), req)
	if err != nil {
		return nil, err
	}
	if !req.PlanOnly {
		if err := s.recordServers(); err != nil {
			s.Close()
			return nil, err
		}
	}
	s.session.ShareConnections()
	if s.unlocked = true; s.unlock != nil {
		s.unlock()
	}
	return s, nil
}

// Load is [Choice.Load], once for all spaces of a contract.
func (b *Batch) Load(f Choice, rec Record) (*contract.Contract, *contract.Topology, error) {
	return b.env.load(f, rec)
}

func (e *Env) load(f Choice, rec Record) (*contract.Contract, *contract.Topology, error) {
	if e.batch == nil {
		return f.Load(rec)
	}
	key := [3]string{fmt.Sprint(f), rec.Contract + "\n" + rec.Name, rec.Topology}
	l, err := e.batch.contracts.get(key, func() (l loaded, err error) {
		l.contract, l.topology, err = f.Load(rec)
		return l, err
	})
	if err != nil { // it names the space
		return f.Load(rec)
	}
	return l.contract, l.topology, nil
}

// memo keeps the first result for each key. A nil memo keeps none.
type memo[K comparable, V any] struct{ results sync.Map }

func (m *memo[K, V]) get(key K, compute func() (V, error)) (V, error) {
	if m == nil {
		return compute()
	}
	result, _ := m.results.LoadOrStore(key, sync.OnceValues(compute))
	return result.(func() (V, error))()
}
