package cotal

import (
	"context"
	"slices"
	"sync"

	"github.com/cotalctl/cotalctl/wire/ep"
)

const maxContracts = 256 // §13.7

// contracts is an LRU cache of verified contracts, most recent last. It is keyed by content digests, so an entry never goes stale.
type contracts struct {
	mu   sync.Mutex
	kept []*ep.Contract
}

// use returns the cached contract with the given digests. On a miss it caches and returns fresh, which may be nil.
func (k *contracts) use(digests []string, fresh *ep.Contract) *ep.Contract {
	k.mu.Lock()
	defer k.mu.Unlock()
	if i := slices.IndexFunc(k.kept, func(c *ep.Contract) bool { return slices.Equal(c.Digests, digests) }); i >= 0 {
		fresh = k.kept[i]
		k.kept = slices.Delete(k.kept, i, i+1)
	}
	if fresh != nil {
		k.kept = append(k.kept, fresh)
		k.kept = slices.Delete(k.kept, 0, max(0, len(k.kept)-maxContracts))
	}
	return fresh
}

// resolve fetches and verifies the contract that consists of the cluster documents with these digests.
func (c *Conn) resolve(ctx context.Context, clusterDigests []string) (*ep.Contract, error) {
	if kept := c.contracts.use(clusterDigests, nil); kept != nil {
		return kept, nil
	}
	contract, err := ep.Resolve(clusterDigests, func(digest string) ([]byte, error) {
		page, err := c.Read(ctx, ep.Query{Of: ep.OfArtifact, Name: digest})
		if err != nil {
			return nil, err
		} else if len(page.Items) == 0 {
			return nil, declined(ep.ContractInvalid, "the space has no artifact %s", digest)
		}
		return ep.Canonical(page.Items[0].Data)
	})
	if err != nil {
		return nil, err
	}
	return c.contracts.use(clusterDigests, contract), nil
}
