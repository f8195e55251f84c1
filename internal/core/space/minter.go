package space

import (
	"errors"
	"reflect"
	"sync/atomic"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Minter is [Mint] for a process that runs for long. It reads the directory for each credential, and parses only what has changed. It is
// safe for concurrent use. The zero value is ready.
type Minter struct {
	dirs  keydir.Cache
	judge credential.Judge
	cache atomic.Pointer[cache]
}

// Past these numbers a Minter starts a new cache, so that the policies of the past do not stay in memory.
const (
	mostContracts = 64
	mostTemplates = 4096
)

// Mint is [Mint], but it starts again if another version of the policy was applied meanwhile. r must not read standard input.
func (k *Minter) Mint(env *Env, r MintRequest) (*Minted, error) {
	own := *env
	own.judge, own.cache = &k.judge, k.cache.Load()
	if c := own.cache; c == nil || c.contracts.size.Load() > mostContracts || c.templates.size.Load() > mostTemplates {
		own.cache = &cache{}
		k.cache.Store(own.cache)
	}
	for {
		m, err := openMinting(&own, k.dirs.Open, r.Dir, r.Space)
		if err != nil {
			return nil, err
		}
		out, err := m.mint(r)
		if err == nil || !m.overtaken(err) {
			return out, err
		}
	}
}

// overtaken reports whether a mint has failed because apply was changing the space. It waits for that apply, which writes the accounts
// before the policy.
func (m *minting) overtaken(failure error) bool {
	if m.policyDigest == "" {
		return false
	}
	if errors.As(failure, &outdatedKey{}) {
		release, err := m.env.lock(m.dir, hold{wait: retry.Given(m.env.Context, recheckWait), pause: true})
		if err != nil {
			return false
		}
		defer release()
	}
	rec, err := recordIn(m.dir, m.record.Dir, m.record.Space)
	return err == nil && m.env.Context.Err() == nil && (Choice{}.digest(rec) != m.policyDigest || !reflect.DeepEqual(rec, m.record))
}
