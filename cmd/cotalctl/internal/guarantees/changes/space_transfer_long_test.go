//go:build integration && long

package changes

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/testspace"
)

// A server aborts a restore if one chunk takes five seconds, which happens with this many durables.
func TestLongSpaceTransferOfManyDurables(t *testing.T) {
	const durables, messages = 2000, 100_000
	source, _ := rig.NewTransferSite(t, "shop", 1)
	_, login := source.User()
	js := source.Streams(login)
	stream := fillTransfer(t, js, jetstream.StreamConfig{Name: "A"})
	for n := range durables {
		cotaltest.Must(stream.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: fmt.Sprint("d", n), Replicas: 1}))(t)
	}
	for range messages {
		cotaltest.Must(js.PublishAsync("A", make([]byte, 200), jetstream.WithStallWait(testspace.Patience)))(t)
	}
	<-js.PublishAsyncComplete()
	began := time.Now()
	r := source.Export()
	t.Logf("backup: %s", time.Since(began))
	for _, servers := range []int{1, 3} {
		target, _ := rig.NewTransferSite(t, "other", servers)
		target = target.Of(t, "shop")
		began = time.Now()
		cotaltest.OK(t, target.Restore(target.Env(), r, servers))
		t.Logf("restore into %d servers: %s", servers, time.Since(began))
	}
}
