package duty

import (
	"context"
	"time"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// Trust returns a verifier that reads the space's anchors. Use it for one verification.
func (r *Registry) Trust(ctx context.Context, now time.Time) *ep.Trust {
	return &ep.Trust{Space: r.space, Now: now, Read: func(key string) ([]byte, error) {
		e, err := r.Records.Get(ctx, key)
		return e.Data, err
	}}
}
