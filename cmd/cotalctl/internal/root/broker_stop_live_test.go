//go:build integration

package root_test

import (
	"context"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestBrokerStopIsAwaited checks that the shutdown deadline no longer applies once the embedded broker is stopping.
func TestBrokerStopIsAwaited(t *testing.T) {
	t.Parallel()
	dir, _ := rig.Provisioned(t, "main")
	life, end := context.WithCancelCause(t.Context())
	defer end(nil)
	a := rig.TestApp(life)
	broker, err := serve.HostBroker(life, end, a, serve.BrokerFlags{DirFlag: flags.DirFlag{Dir: dir}, Listen: "127.0.0.1:-1"})
	natstest.OK(t, err)
	if !a.Overdue(nil, 0) {
		t.Error("before the broker stops: the command is not cut short")
	}
	natstest.OK(t, broker.Shutdown())
	if a.Overdue(nil, 0) {
		t.Error("the stop of the broker is cut short")
	}
}
