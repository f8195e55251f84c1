package bench

import (
	"context"
	"flag"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

var (
	crowd   = flag.Int("agents", 1000, "how many agents send heartbeats")
	watched = flag.Duration("heartbeats", 10*time.Minute, "how long the heap is sampled while they do")
)

func channelGrants(reads string) map[string]any {
	return map[string]any{"allowSubscribe": []any{"team"}, "allowPublish": []any{"team"}, "reads": reads}
}

func TestTimingHistory(t *testing.T) {
	timing.Measuring(t)
	const messages, pages = 100, 30
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services()
	direct, mediated := s.Agent("direct", channelGrants("direct")), s.Agent("mediated", channelGrants("mediated"))
	for range messages {
		cotaltest.OK(t, direct.Send(t.Context(), cotal.Channel("team"), strings.Repeat("word ", 40)))
	}
	page := func(c *cotal.Conn) func() float64 {
		return timing.P50(t, pages, func() error {
			n := 0
			for _, err := range c.History(context.Background(), "team", time.Time{}) {
				if n++; err != nil {
					return err
				}
			}
			if n != messages {
				return fmt.Errorf("got %d messages, want %d", n, messages)
			}
			return nil
		})
	}
	got := timing.Medians(page(mediated), page(direct))
	timing.Report(t, "History through the read service", "`Conn.History` fetches, validates and parses 100 messages, each with 200 bytes of text.\n"+
		"The baseline is an agent that reads the stream directly, without the read service.\n",
		"direct read", timing.Figure{What: "page of 100 messages, p50 in µs", Got: got[0], Beside: got[1], AtMost: 1.4})
}

func TestTimingHeartbeats(t *testing.T) {
	timing.Measuring(t)
	s, ctx := cotaltest.New(t, cotaltest.Options{}), t.Context()
	s.Services()
	agents, heard := make([]*cotal.Conn, *crowd), new(atomic.Int64)
	for i := range agents {
		agents[i] = s.Agent(fmt.Sprint("agent", i), channelGrants([]string{"direct", "mediated"}[i%2]))
		cotaltest.OK(t, agents[i].SetStatus(ctx, cotal.Idle, ""))
		cotaltest.OK(t, cotaltest.Must(agents[i].Join(ctx, "team"))(t).Err())
	}
	cotaltest.OK(t, agents[0].Send(ctx, cotal.Channel("team"), "hello"))
	for _, c := range agents {
		go func() {
			for m := range c.Messages(ctx) {
				if m != nil && m.Ack() == nil {
					heard.Add(1)
				}
			}
		}()
	}
	cotaltest.Await(t, "every agent to hear the message", func() bool { return heard.Load() == int64(len(agents)) })

	const samples = 20
	var heap []float64
	for range samples {
		cotaltest.OK(t, store.Sleep(ctx, *watched/samples))
		if roster := cotaltest.Must(agents[1].Roster(ctx))(t); len(roster) < len(agents) {
			t.Errorf("the roster has %d of %d agents", len(roster), len(agents))
		}
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		heap = append(heap, float64(stats.HeapAlloc)/(1<<20))
	}
	t.Logf("MiB: %.0f", heap)
	early, late := timing.Median(heap[samples/4:samples/2]), timing.Median(heap[samples*3/4:])
	timing.WriteSection(t, "Memory with heartbeats", fmt.Sprintf("%d agents join one channel, then send heartbeats and wait for messages for %v. "+
		"Half of them read through the read service.\nThe server, the plane, the services and all agents share one process. "+
		"Its heap is sampled after a garbage collection,\nand the table compares the last quarter of the run with the second.\n\n| what | last quarter | second quarter | ratio | target |\n|---|---:|---:|---:|---|\n%s", len(agents), *watched,
		timing.Figure{What: "heap, median in MiB", Got: late, Beside: early, AtMost: 1.05}.Row()))
}
