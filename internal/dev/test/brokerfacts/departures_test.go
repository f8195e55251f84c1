//go:build integration

// These tests do what Cotal v0.5 says, and observe the harm that conformance/cotal-v0.5/departures.yaml cites.

package brokerfacts_test

import (
	"errors"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// TestSanitizedChannelsShareReaders maps names as §3 does.
func TestSanitizedChannelsShareReaders(t *testing.T) {
	t.Parallel()
	b := start(t)
	chat := func(sender, channel string) string {
		return "cotal.main.chat." + sender + "." + regexp.MustCompile(`[^A-Za-z0-9_-]`).ReplaceAllString(channel, "_")
	}
	const sales, payroll = "営業", "給与"
	reader := b.Raw(t, b.User(t, jwt.Permissions{Sub: jwt.Permission{Allow: []string{chat("*.*", sales)}}}))
	equal(t, "subscribe", true, admitted(reader, natstest.SubOp(chat("*.*", sales), "", "1")))
	writer := b.Raw(t, b.User(t, publishes(chat("local.ann", payroll))))
	equal(t, "publish", true, admitted(writer, natstest.PubOp(chat("local.ann", payroll), "", "salaries")))
	equal(t, "the reader of the other channel gets", "salaries", reader.Await().Msgs[0].Data)
}

// TestUnderscoreJoinsReplayDurables names the durables as §14.4 does.
func TestUnderscoreJoinsReplayDurables(t *testing.T) {
	t.Parallel()
	b := start(t)
	s := b.stream(jetstream.StreamConfig{Name: "WFJ"})
	durable := func(run, takeover string) string { return "wfj_" + run + "_" + takeover }
	b.put("WFJ.a_b")
	natstest.Must(s.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: durable("a_b", "c"), FilterSubject: "WFJ.a_b"}))(t)

	next := api + "CONSUMER.MSG.NEXT.WFJ." + durable("a", "b_c")
	driver := b.Connect(t, b.User(t, publishes(next)))
	equal(t, "the driver of the run a gets", "data of WFJ.a_b", string(natstest.Must(driver.Request(next, nil, patience))(t).Data))
}

// TestSoleAppenderMeets10164 logs how many appends a cluster refuses although each subject has one writer, which awaits each
// acknowledgement. That depends on timing, so the test demands only that a resend stores each record once.
func TestSoleAppenderMeets10164(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3)
	js := inAccount(t, servers[0], servers[0].Account).js
	s := natstest.Must(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "WFJ", Subjects: []string{"run.*"}, Replicas: 3}))(t)
	var stored, refused atomic.Uint64
	var writers sync.WaitGroup
	for _, server := range servers {
		js := inAccount(t, server, server.Account).js
		writers.Go(func() {
			var head uint64
			for end, resent := time.Now().Add(3*time.Second), false; time.Now().Before(end); {
				ack, err := js.Publish(t.Context(), "run."+server.Name(), nil, jetstream.WithExpectLastSequencePerSubject(head))
				switch e, ok := errors.AsType[*jetstream.APIError](err); {
				case err == nil:
					head, resent = ack.Sequence, false
					stored.Add(1)
				case !ok || int(e.ErrorCode) != int(jsapi.CodeInFlight):
					t.Error(err)
					return
				case !resent:
					resent = true
					refused.Add(1)
				}
			}
		})
	}
	writers.Wait()
	t.Logf("%d of %d appends were refused at first", refused.Load(), stored.Load())
	equal(t, "records", stored.Load(), natstest.Must(s.Info(t.Context()))(t).State.Msgs)
}
