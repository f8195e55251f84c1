package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
	"github.com/cotalctl/cotalctl/internal/tool/learn/relay"
	"github.com/cotalctl/cotalctl/internal/tool/learn/sandbox"
)

const relayRounds = 5

// relayLoad is what a client sends to a subscriber that is connected directly.
type relayLoad struct {
	name         string
	bytes, share int // the number of messages is divided by share
	ids, request bool
}

var relayLoads = []relayLoad{
	{name: "publish, 128 bytes", bytes: 128, share: 1},
	{name: "publish, 128 bytes, a new id in each subject", bytes: 128, share: 1, ids: true},
	{name: "publish, 64 KiB", bytes: 64 << 10, share: 200},
	{name: "request, 128 bytes, one at a time", bytes: 128, share: 100, request: true},
}

// runRelay prints the throughput of a client behind the relay of learn, beside a direct connection.
func runRelay(ctx context.Context, o options, stdout io.Writer) error {
	if o.relay < 0 || o.out != "" {
		return errors.New("-relay needs a positive number, and cannot be combined with -o")
	}
	broker, err := sandbox.Start(ctx, nil, "")
	if err != nil {
		return err
	}
	defer broker.Close()
	r, err := relay.Start(ctx, relay.Options{Server: broker.URL(), Record: record.New(record.Options{})})
	if err != nil {
		return err
	}
	defer r.Close()
	fmt.Fprintf(stdout, "| messages a second, median of %d | direct | relay | ratio |\n|---|---:|---:|---:|\n", relayRounds)
	for _, load := range relayLoads {
		var rates [2][]float64
		for i := range 2 * relayRounds {
			rate, err := load.rate([]string{broker.URL(), r.URL()}[i%2], broker.URL(), max(o.relay/load.share, 1))
			if err != nil {
				return fmt.Errorf("%s: %w", load.name, err)
			}
			rates[i%2] = append(rates[i%2], rate)
			slices.Sort(rates[i%2])
		}
		direct, relayed := rates[0][relayRounds/2], rates[1][relayRounds/2]
		fmt.Fprintf(stdout, "| %s | %.0f | %.0f | %.2f |\n", load.name, direct, relayed, relayed/direct)
	}
	return nil
}

func (l relayLoad) rate(from, to string, n int) (float64, error) {
	sender, err := nats.Connect(from, nats.Timeout(time.Minute))
	if err != nil {
		return 0, err
	}
	defer sender.Close()
	receiver, err := nats.Connect(to, nats.Timeout(time.Minute))
	if err != nil {
		return 0, err
	}
	defer receiver.Close()
	sub, err := receiver.Subscribe("orders.>", func(m *nats.Msg) { _ = m.Respond(nil) })
	err = errors.Join(err, sub.SetPendingLimits(-1, -1), receiver.Flush())
	payload, subject, began := make([]byte, l.bytes), "orders.events.created", time.Now()
	for i := 1; i <= n && err == nil; i++ {
		if l.ids {
			subject = "orders.events." + strconv.Itoa(i)
		}
		if l.request || i == n { // the last answer shows that all have arrived
			_, err = sender.Request(subject, payload, time.Minute)
		} else {
			err = sender.Publish(subject, payload)
		}
	}
	return float64(n) / time.Since(began).Seconds(), err
}
