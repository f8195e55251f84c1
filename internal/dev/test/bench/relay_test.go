//go:build bench && unix

package bench

import (
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
	"github.com/cotalctl/cotalctl/internal/tool/learn/relay"
	"github.com/cotalctl/cotalctl/internal/tool/learn/sandbox"
)

func BenchmarkRelay(b *testing.B) {
	broker := must.Get(sandbox.Start(b.Context(), nil, ""))
	defer broker.Close()
	r := must.Get(relay.Start(b.Context(), relay.Options{Server: broker.URL(), Record: record.New(record.Options{})}))
	defer r.Close()
	receiver := must.Get(natstest.Dial(broker.URL()))
	defer receiver.Close()
	must.OK(must.Get(receiver.Subscribe("orders.>", func(m *nats.Msg) { _ = m.Respond(nil) })).SetPendingLimits(-1, -1))
	must.OK(receiver.Flush())
	ways := timing.Ways{}
	for load, c := range map[string]struct{ bytes, n int }{
		"small": {128, 500_000}, "ids": {128, 500_000}, "large": {64 << 10, 2500}, "request": {128, 5000},
	} {
		for way, url := range map[string]string{"/direct": broker.URL(), "/relay": r.URL()} {
			ways[load+way] = func(b *testing.B) {
				sender := natstest.Must(natstest.Dial(url))(b)
				defer sender.Close()
				n, payload, subject := timing.Size(c.n, 10), make([]byte, c.bytes), "orders.events.created"
				ids, request := load == "ids", load == "request"
				timing.Loop(func() (err error) {
					for i := 1; i <= n && err == nil; i++ {
						if ids {
							subject = "orders.events." + strconv.Itoa(i)
						}
						if request || i == n { // the last answer shows that all have arrived
							_, err = sender.Request(subject, payload, time.Minute)
						} else {
							err = sender.Publish(subject, payload)
						}
					}
					return err
				})(b)
				b.ReportMetric(float64(n*b.N)/b.Elapsed().Seconds(), "msgs/s")
			}
		}
	}
	timing.Turns(b, 5, ways)
}
