//go:build bench

package bench

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

func channelGrants(reads string) map[string]any {
	return map[string]any{"allowSubscribe": []any{"team"}, "allowPublish": []any{"team"}, "reads": reads}
}

func BenchmarkHistory(b *testing.B) {
	const messages, pages = 100, 30
	s := cotaltest.New(b, cotaltest.Options{})
	s.Services()
	direct, mediated := s.Agent("direct", channelGrants("direct")), s.Agent("mediated", channelGrants("mediated"))
	for range messages {
		cotaltest.OK(b, direct.Send(b.Context(), cotal.Channel("team"), strings.Repeat("word ", 40)))
	}
	page := func(c *cotal.Conn) func(*testing.B) {
		return timing.Load(1, pages, func() error {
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
	timing.Turns(b, 9, timing.Ways{"mediated": page(mediated), "direct": page(direct)})
}

// BenchmarkBulkSender has a space for each way, because the services remember a sender for a minute.
func BenchmarkBulkSender(b *testing.B) {
	const greetingEvery = 10 * time.Second
	length := time.Duration(timing.Size(20_000, 100)) * time.Millisecond
	way := func(greets bool) func(*testing.B) {
		return func(b *testing.B) {
			s := cotaltest.New(b, cotaltest.Options{})
			s.ServicesIn(s.PlaneEnv())
			for i := range 5 {
				s.Agent(fmt.Sprint("reader", i), channelGrants("direct"))
			}
			importer := s.Agent("importer", map[string]any{"allowPublish": []any{"team"}})
			ann := s.Agent("ann", channelGrants("direct"))
			for b.Loop() {
				var greeted time.Time
				posts := 0
				for began := time.Now(); time.Since(began) < length; posts++ {
					if greets && time.Since(greeted) >= greetingEvery {
						greeted = time.Now()
						cotaltest.OK(b, ann.Send(b.Context(), cotal.Channel("team"), "good morning"))
					}
					cotaltest.OK(b, importer.Send(b.Context(), cotal.Channel("team"), fmt.Sprint("line ", posts)))
				}
				timing.Figures{"posts/s": float64(posts) / length.Seconds()}.Report(b)
			}
		}
	}
	timing.Turns(b, 3, timing.Ways{"alone": way(false), "beside": way(true)})
}

func BenchmarkLongHeartbeats(b *testing.B) {
	s, ctx := cotaltest.New(b, cotaltest.Options{}), b.Context()
	s.Services()
	agents, heard := make([]*cotal.Conn, timing.Size(1000, 2)), new(atomic.Int64)
	for i := range agents {
		agents[i] = s.Agent(fmt.Sprint("agent", i), channelGrants([]string{"direct", "mediated"}[i%2]))
		cotaltest.OK(b, agents[i].SetStatus(ctx, cotal.Idle, ""))
		cotaltest.OK(b, cotaltest.Must(agents[i].Join(ctx, "team"))(b).Err())
	}
	cotaltest.OK(b, agents[0].Send(ctx, cotal.Channel("team"), "hello"))
	for _, c := range agents {
		go func() {
			for m := range c.Messages(ctx) {
				if m != nil && m.Ack() == nil {
					heard.Add(1)
				}
			}
		}()
	}
	cotaltest.Await(b, "every agent to hear the message", func() bool { return heard.Load() == int64(len(agents)) })

	for b.Loop() {
		heap := make([]float64, 20)
		for i := range heap {
			time.Sleep(time.Duration(timing.Size(30, 0)) * time.Second)
			if roster := cotaltest.Must(agents[1].Roster(ctx))(b); len(roster) < len(agents) {
				b.Errorf("the roster has %d of %d agents", len(roster), len(agents))
			}
			heap[i] = timing.HeapMiB()
		}
		timing.Figures{"early-MiB": timing.Median(heap[5:10]), "late-MiB": timing.Median(heap[15:])}.Report(b)
	}
}
