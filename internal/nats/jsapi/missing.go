package jsapi

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// ConfirmMissing calls ask, which sends STREAM.INFO, and repeats it in a cluster while the stream is said not to exist. A member that has just
// started says so until it has loaded its copy. It is for callers that stop for good over a missing stream.
func ConfirmMissing(ctx context.Context, nc *nats.Conn, ask func() error) error {
	const repeats = 4
	err := ask()
	for n := 0; n < repeats && CodeOf(err) == CodeNoStream && Clustered(nc); n++ {
		if err := retry.Sleep(ctx, 500*time.Millisecond); err != nil {
			return err
		}
		err = ask()
	}
	return err
}
