//go:build bench

package bench

import (
	"sync/atomic"
	"testing"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

func BenchmarkCBQS(b *testing.B) {
	payload := make([]byte, 128)

	// The baseline publishes to the log stream of a second space without an instance, so both streams have the same settings.
	js, err := natstest.JetStream(cbqstest.New(b, cbqstest.Options{}).Dial("plugin", "store", nil))
	natstest.OK(b, err)
	publish := func() error {
		_, err := js.Publish(b.Context(), "cbqs.main.log.plain.l.0", payload)
		return err
	}

	space := cbqstest.New(b, cbqstest.Options{})
	space.SetParam("cbqs.max_append_bytes_per_sec", 1<<30)
	instance, turn := space.Serve(), atomic.Uint64{}
	space.SetParam("cbqs.max_delivered_bytes_per_sec", 1<<30)
	grant, holder := space.Stream(b).Grant()
	var sessions [8]*client.Session
	for i := range sessions {
		sessions[i] = instance.Session(b, grant, holder)
	}
	appendOne := func() error {
		_, err := sessions[turn.Add(1)%uint64(len(sessions))].Append(b.Context(), 0, payload)
		return err
	}

	timing.Turns(b, 5, timing.Ways{
		"append/1024": timing.Load(1024, 100, appendOne), "publish/1024": timing.Load(1024, 4, publish),
		"append/64": timing.Load(64, 50, appendOne), "publish/64": timing.Load(64, 50, publish),
		"append/1": timing.Load(1, 50, appendOne),
	})
}
