package bench

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

const windowMS = 20

func TestTimingAppend(t *testing.T) {
	timing.Measuring(t)
	payload := make([]byte, 128)

	// The baseline publishes to the log stream of a second space without an instance, so both streams have the same settings.
	js, err := jetstream.New(cbqstest.New(t, cbqstest.Options{}).Dial("plugin", "store", nil))
	natstest.OK(t, err)
	publish := func() error {
		_, err := js.Publish(t.Context(), "cbqs.main.log.plain.l.0", payload)
		return err
	}

	space := cbqstest.New(t, cbqstest.Options{})
	space.SetParam("cbqs.max_append_bytes_per_sec", 1<<30)
	instance, turn := space.Serve(), atomic.Uint64{}
	space.SetParam("cbqs.max_delivered_bytes_per_sec", 1<<30)
	grant, holder := space.Stream(t).Grant()
	var sessions [8]*client.Session
	for i := range sessions {
		sessions[i] = instance.Session(t, grant, holder)
	}
	appendOne := func() error {
		_, err := sessions[turn.Add(1)%uint64(len(sessions))].Append(t.Context(), 0, payload)
		return err
	}

	rate := timing.Medians(timing.Rate(t, 1024, 100, appendOne), timing.Rate(t, 1024, 4, publish))
	few := timing.Medians(timing.Rate(t, 64, 50, appendOne), timing.Rate(t, 64, 50, publish))
	p50 := timing.Medians(latency(t, 1024, 50, appendOne), latency(t, 64, 50, appendOne), latency(t, 1, 50, appendOne))
	timing.Report(t, "CBQS appends", `
Callers append records of 128 bytes to one stream, over 8 WebSockets with TLS, and each waits for its answer. Clients, provider and one server
with `+"`sync_interval: always`"+` share a process. The stream's rate limits are lifted.

The baseline for a rate is a plain publish to a stream with the same settings. A plain publish syncs every message, so the ratio grows on a disk
that syncs slowly. The baseline for a latency is the batch window: the time for which the provider collects appends before it writes them.
`, "baseline",
		timing.Figure{What: "1,024 callers, appends/s", Got: rate[0], Beside: rate[1], AtLeast: 15},
		timing.Figure{What: "64 callers, appends/s", Got: few[0], Beside: few[1]},
		timing.Figure{What: "1,024 callers, p50, ms", Got: p50[0], Beside: windowMS, AtMostMore: 35},
		timing.Figure{What: "64 callers, p50, ms", Got: p50[1], Beside: windowMS, AtMostMore: 35},
		timing.Figure{What: "1 caller, p50, ms", Got: p50[2], Beside: windowMS, AtMostMore: 35})
}

// latency is the median time of op in milliseconds, while each caller runs it n times.
func latency(t *testing.T, callers, n int, op func() error) func() float64 {
	return func() float64 {
		times := make([][]float64, callers)
		var all sync.WaitGroup
		for caller := range times {
			all.Go(func() {
				for range n {
					began := time.Now()
					if err := op(); err != nil {
						t.Error(err)
						return
					}
					times[caller] = append(times[caller], time.Since(began).Seconds()*1000)
				}
			})
		}
		all.Wait()
		return timing.Median(slices.Concat(times...))
	}
}
