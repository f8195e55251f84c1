package space

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Cache keeps parsed contracts and compiled templates for a long-running process. It is safe for concurrent use. The zero value is ready.
type Cache struct {
	judge   credential.Judge
	current atomic.Pointer[cache]
}

// A Cache that exceeds these numbers is emptied, so that earlier policies do not stay in memory.
const (
	maxContracts = 64
	maxTemplates = 4096
)

// Env returns a copy of env that uses the cache.
func (c *Cache) Env(env *Env) *Env {
	own := *env
	own.judge = &c.judge
	own.cache = c.current.Load()
	if own.cache == nil || own.cache.contracts.size.Load() > maxContracts || own.cache.templates.size.Load() > maxTemplates {
		own.cache = &cache{}
		c.current.Store(own.cache)
	}
	return &own
}

// cache is the content of a [Cache] or a [Batch]. Each key contains every input that its value was computed from.
type cache struct {
	contracts memo[[4]string, loadedContract]
	templates memo[templateKey, *compile.Template]
}

type loadedContract struct {
	contract *contract.Contract
	topology *contract.Topology
}

// errChanged keeps a contract out of the cache if its files changed while they were read.
var errChanged = errors.New("the contract has changed")

// load calls [record.Choice.Load], through the cache if the Env has a cache.
func (e *Env) load(choice record.Choice, rec record.Record) (*contract.Contract, *contract.Topology, error) {
	if e.cache == nil {
		return choice.Load(rec)
	}
	digest := record.Digest(choice, rec)
	l, err := e.cache.contracts.get([4]string{fmt.Sprint(choice), rec.Name, rec.Topology, digest}, func() (l loadedContract, err error) {
		l.contract, l.topology, err = choice.Load(rec)
		if err == nil && record.Digest(choice, rec) != digest {
			err = errChanged
		}
		return l, err
	})
	if err != nil { // the cached error may name another space
		return choice.Load(rec)
	}
	return l.contract, l.topology, nil
}

type templateKey struct {
	profile *contract.Profile
	inputs  string // the topology, the account and the fixed parameters
}

// Template compiles the template of a profile's scoped key, through the cache if the Env has a cache.
func Template(e *Env, s record.Loaded, p *contract.Profile, k keydir.ScopedKey) (*compile.Template, error) {
	fixed := jwtplan.Fixed(k, s.Name, nil)
	build := func() (*compile.Template, error) {
		return compile.NewTemplate(s.Contract, s.Topology, p, fixed, k.Account)
	}
	if e.cache == nil {
		return build()
	}
	return e.cache.templates.get(templateKey{p, fmt.Sprintf("%q %q %#v", s.Topology.Name, k.Account, fixed.Values)}, build)
}

// memo caches the first result for each key. A nil memo caches nothing.
type memo[K comparable, V any] struct {
	results sync.Map
	size    atomic.Int64
}

func (m *memo[K, V]) get(key K, compute func() (V, error)) (V, error) {
	if m == nil {
		return compute()
	}
	result, known := m.results.LoadOrStore(key, sync.OnceValues(compute))
	if !known {
		m.size.Add(1)
	}
	return result.(func() (V, error))()
}

// LoadProvisioned loads the contract for a command that signs. Unless choice names a contract, it loads the stored version that the space was last
// provisioned with, and returns that version too. The contract's own file may be from an old checkout, or half edited.
func LoadProvisioned(e *Env, choice record.Choice, rec record.Record) (_ *contract.Contract, _ *contract.Topology, version string, err error) {
	if choice.Contract == "" {
		if version, err = record.StoredVersion(rec); err != nil {
			return nil, nil, "", err
		}
	}
	if version != "" {
		rec = record.AtVersion(rec, version)
	}
	c, t, err := e.load(choice, rec)
	return c, t, version, err
}
