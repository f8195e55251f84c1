package registration

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// followerWait is the pause before retrying the read of an artifact. A direct read may reach a follower that does not have it yet.
const followerWait = 20 * time.Millisecond

func (r *Registrar) publish(ctx context.Context, artifacts ep.Artifacts) error {
	nc, err := r.Connect(ctx, "contract-publisher", nil)
	if err != nil {
		return err
	}
	defer nc.Close()
	for _, digest := range slices.Sorted(maps.Keys(artifacts)) {
		_, err := store.Stream(nc, r.Space.Stream("EPC")).Update(ctx, r.Space.Artifact(digest), artifacts[digest], 0)
		if errors.Is(err, store.ErrLost) {
			err = r.verify(ctx, digest, artifacts[digest])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// verify fails if other bytes are already stored under the artifact's digest, because clients could then not resolve the contract.
func (r *Registrar) verify(ctx context.Context, digest string, want []byte) error {
	stored, err := r.fetch(ctx)(digest)
	if err == nil && !bytes.Equal(stored, want) {
		return refuse(ep.ContractInvalid, "an artifact is never replaced: change the document, for example by adding a description",
			"artifact %s is already stored with different content", digest)
	}
	return err
}

// fetch returns a reader for artifacts that are known to be stored. It retries while one is missing.
func (r *Registrar) fetch(ctx context.Context) ep.Fetch {
	const attempts = 250
	return func(digest string) ([]byte, error) {
		for range attempts {
			if stored, err := r.Registry.Artifact(ctx, digest); err != nil || stored != nil {
				return stored, err
			} else if err := retry.Sleep(ctx, followerWait); err != nil {
				return nil, err
			}
		}
		return nil, refuse(ep.Unavailable, "", "artifact %s is missing", digest)
	}
}

// Contract resolves the clusters that a registration names.
func (r *Registrar) Contract(ctx context.Context, digests []string) (*ep.Contract, error) {
	return ep.Resolve(digests, r.fetch(ctx))
}
