package minting

import (
	"errors"
	"reflect"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Minter is [Mint] for a process that runs for long. It reads the directory for each credential, and parses only what has changed. It is
// safe for concurrent use. The zero value is ready.
type Minter struct {
	dirs  keydir.Cache
	cache space.Cache
}

// Mint is [Mint], but it starts again if another version of the policy was applied meanwhile. r must not read standard input.
func (k *Minter) Mint(env *space.Env, r Request) (*Minted, error) {
	own := k.cache.Env(env)
	for {
		m, err := openMinting(own, k.dirs.Open, r.Dir, r.Space)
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
func (m *run) overtaken(failure error) bool {
	if m.policyDigest == "" {
		return false
	}
	if errors.As(failure, &outdatedKey{}) {
		release, err := space.Pause(m.env, m.dir)
		if err != nil {
			return false
		}
		defer release()
	}
	rec, err := record.ReadIn(m.dir, m.record.Dir, m.record.Space)
	return err == nil && m.env.Context.Err() == nil && (record.Digest(record.Choice{}, rec) != m.policyDigest || !reflect.DeepEqual(rec, m.record))
}
