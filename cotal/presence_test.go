//go:build integration

package cotal_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// TestRosterOutlivesItsConsumer withholds what the first consumer pushes. It then has the server delete that consumer, as after a stall.
func TestRosterOutlivesItsConsumer(t *testing.T) {
	t.Parallel()
	const create, info = "PUB $JS.API.CONSUMER.CREATE.KV_cotal_presence_main.", "PUB $JS.API.CONSUMER.INFO.KV_cotal_presence_main."
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services()
	var stream nats.JetStreamContext
	for _, user := range spaceservers.Users(t, cotaltest.Must(keydir.Open(s.Dir))(t)) {
		nc := cotaltest.Must(natstest.Dial(s.URL, user.Option()))(t)
		t.Cleanup(nc.Close)
		js := cotaltest.Must(natstest.LegacyJetStream(nc))(t)
		_, err := js.StreamInfo("KV_cotal_presence_main")
		if err == nil {
			stream = js
		}
	}
	var consumers atomic.Int64
	relay := natstest.Between(t, s.URL, func(line string) string {
		words := strings.Fields(line)
		switch {
		case strings.HasPrefix(line, create):
			consumers.Add(1)
		case consumers.Load() != 1:
		case strings.HasPrefix(line, "MSG $KV.cotal_presence_main."):
			return strings.Replace(line, " "+words[2]+" ", " 999999 ", 1) // the client drops a message for no subscription
		case strings.HasPrefix(line, info):
			_ = stream.DeleteConsumer("KV_cotal_presence_main", strings.TrimPrefix("PUB "+words[1], info)) // it may have expired by itself
		}
		return line
	})
	file := s.Activate("reader", object{"reads": "direct"})
	reader := cotaltest.Must(cotal.Connect(relay, cotal.Credentials(file), cotal.NATS(nats.Timeout(natstest.Patience))))(t)
	t.Cleanup(reader.Close)
	cotaltest.OK(t, s.Agent("peer", nil).SetStatus(t.Context(), cotal.Idle, ""))

	peers := cotaltest.Must(reader.Roster(t.Context()))(t)
	if len(peers) != 1 || consumers.Load() < 2 {
		t.Errorf("got %v from %d consumers, want the peer from a second one", peers, consumers.Load())
	}
}
