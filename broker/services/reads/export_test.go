//go:build integration

package reads

import (
	"context"

	"github.com/cotalctl/cotalctl/broker/services/duty"
)

// StartWithOneLogin is Start for a service that reads for one caller at a time.
func StartWithOneLogin(ctx context.Context, g *duty.Group, d *duty.Delivery) error {
	return start(ctx, g, d, 1)
}
