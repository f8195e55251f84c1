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

// Cache keeps parsed contracts and compiled templates for a process that runs for long. It is safe for concurrent use. The zero value is
// ready.
type Cache struct {
	judge   credential.Judge
	current atomic.Pointer[cache]
}

// Past these numbers a Cache starts again, so that earlier policies do not stay in memory.
const (
	mostContracts = 64
	mostTemplates = 4096
)

// Env returns a copy of env that uses the cache.
func (c *Cache) Env(env *Env) *Env {
	own := *env
	own.judge = &c.judge
	own.cache = c.current.Load()
	if own.cache == nil || own.cache.contracts.size.Load() > mostContracts || own.cache.templates.size.Load() > mostTemplates {
		own.cache = &cache{}
		c.current.Store(own.cache)
	}
	return &own
}

// cache is the content of a [Cache] or a [Batch]. Each key contains all that its value was made from.
type cache struct {
	contracts memo[[4]string, loaded]
	templates memo[templateKey, *compile.Template]
}

type loaded struct {
	contract *contract.Contract
	topology *contract.Topology
}

// errChanged keeps a contract out of the cache whose files changed while they were read.
var errChanged = errors.New("the contract has changed")

// load is [Choice.Load] through the cache, if there is one.
func (e *Env) load(f record.Choice, rec record.Record) (*contract.Contract, *contract.Topology, error) {
	if e.cache == nil {
		return f.Load(rec)
	}
	digest := record.Digest(f, rec)
	l, err := e.cache.contracts.get([4]string{fmt.Sprint(f), rec.Name, rec.Topology, digest}, func() (l loaded, err error) {
		l.contract, l.topology, err = f.Load(rec)
		if err == nil && record.Digest(f, rec) != digest {
			err = errChanged
		}
		return l, err
	})
	if err != nil { // the cached error may name another space
		return f.Load(rec)
	}
	return l.contract, l.topology, nil
}

type templateKey struct {
	profile *contract.Profile
	rest    string
}

// Template compiles the template of a profile's scoped key, through the cache if there is one.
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

// LoadProvisioned is [Choice.Load] for a command that signs. Unless f names a contract, it takes the one that the space was last provisioned
// with, and returns its version. The file may be that of an old checkout, or half edited.
func LoadProvisioned(e *Env, f record.Choice, rec record.Record) (_ *contract.Contract, _ *contract.Topology, version string, err error) {
	if f.Contract == "" {
		if version, err = record.StoredVersion(rec); err != nil {
			return nil, nil, "", err
		}
	}
	if version != "" {
		rec = record.AtVersion(rec, version)
	}
	c, t, err := e.load(f, rec)
	return c, t, version, err
}
