package root

import (
	"bytes"
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestBrokerStopIsAwaited checks that the shutdown deadline no longer applies once the embedded broker is stopping.
func TestBrokerStopIsAwaited(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a broker")
	}
	t.Parallel()
	dir, _ := provisioned(t, "main")
	life, end := context.WithCancelCause(t.Context())
	defer end(nil)
	a := testApp(life)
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

func TestLengthOfABrokersStopIsSaid(t *testing.T) {
	for consumers, want := range map[int]string{
		499:   "",
		20200: "cotalctl: waiting about 3m22s for the broker to close 20200 consumers; see cotalctl explain scale\n",
	} {
		var said bytes.Buffer
		(&app.App{Stderr: &said}).BrokerStops(consumers)
		if d := cmp.Diff(want, said.String()); d != "" {
			t.Errorf("%d consumers: %s", consumers, d)
		}
	}
}
