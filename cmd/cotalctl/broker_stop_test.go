package main

import (
	"bytes"
	"context"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestBrokerStopIsAwaited checks that the shutdown deadline no longer applies once the embedded broker is stopping.
func TestBrokerStopIsAwaited(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a broker")
	}
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "D")
	command(t, 0, "provision", "space", "main", "--dir", dir)
	life, end := context.WithCancelCause(t.Context())
	defer end(nil)
	a := testApp(life)
	broker, err := hostBroker(life, end, a, brokerFlags{dirFlag: dirFlag{Dir: dir}, Listen: "127.0.0.1:-1"})
	if err != nil {
		t.Fatal(err)
	}
	if !a.overdue(nil, 0) {
		t.Error("before the broker stops: the command is not cut short")
	}
	if err := broker.Shutdown(); err != nil {
		t.Fatal(err)
	}
	if a.overdue(nil, 0) {
		t.Error("the stop of the broker is cut short")
	}
}

func TestLengthOfABrokersStopIsSaid(t *testing.T) {
	for consumers, want := range map[int]string{
		499:   "",
		20200: "cotalctl: waiting about 3m22s for the broker to close 20200 consumers; see cotalctl explain scale\n",
	} {
		var said bytes.Buffer
		(&app{stderr: &said}).brokerStops(consumers)
		if d := cmp.Diff(want, said.String()); d != "" {
			t.Errorf("%d consumers: %s", consumers, d)
		}
	}
}
