package space

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// cache has what a batch or a [Minter] has parsed and compiled. Each key contains all that its value was made from.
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
func (e *Env) load(f Choice, rec Record) (*contract.Contract, *contract.Topology, error) {
	if e.cache == nil {
		return f.Load(rec)
	}
	digest := f.digest(rec)
	l, err := e.cache.contracts.get([4]string{fmt.Sprint(f), rec.Name, rec.Topology, digest}, func() (l loaded, err error) {
		l.contract, l.topology, err = f.Load(rec)
		if err == nil && f.digest(rec) != digest {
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

// template compiles the template of a scoped key. shape has the values that the key fixes.
func (m *minting) template(k keydir.ScopedKey, shape compile.Input) (*compile.Template, error) {
	build := func() (*compile.Template, error) {
		return compile.NewTemplate(m.contract, m.topology, m.profile, shape, k.Account)
	}
	if m.env.cache == nil {
		return build()
	}
	return m.env.cache.templates.get(templateKey{m.profile, fmt.Sprintf("%q %q %#v", m.topology.Name, k.Account, shape.Values)}, build)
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
