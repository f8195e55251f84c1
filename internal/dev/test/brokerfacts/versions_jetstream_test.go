//go:build integration

package brokerfacts_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/s2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// unhealthy returns the error of HEALTHZ.
func (s *stock) unhealthy(options string) string {
	s.t.Helper()
	var health struct{ Status, Error string }
	s.ping("HEALTHZ", options, &health)
	equal(s.t, "the status is ok", health.Error == "", health.Status == "ok")
	return health.Error
}

// stream starts the server, and creates the stream S with one message.
func (s *stock) stream(cfg jetstream.StreamConfig) (jetstream.JetStream, jetstream.Stream) {
	s.t.Helper()
	s.start()
	js := s.jetStream()
	cfg.Name = "S"
	stream := natstest.Must(js.CreateStream(s.t.Context(), cfg))(s.t)
	natstest.Must(js.Publish(s.t.Context(), "S", []byte("first message")))(s.t)
	return js, stream
}

func checksLeafRemotes(s *stock) bool {
	const question = `{"leaf-remotes-connected":true}`
	s.start()
	equal(s.t, "without a remote", "", s.unhealthy(question))
	mute := natstest.Must(net.Listen("tcp", "127.0.0.1:0"))(s.t)
	defer mute.Close()
	s.start(fmt.Sprintf(`leafnodes: { remotes: [{url: "nats://%s", account: %s}] }`, mute.Addr(), s.app.PublicKey()))
	equal(s.t, "without the question", "", s.unhealthy(""))
	return s.refused("not connected", s.unhealthy(question))
}

func reportsWriteErrors(s *stock) bool {
	js, _ := s.stream(jetstream.StreamConfig{MaxBytes: 100 << 10}) // a small stream has small files
	equal(s.t, "before the failure", "", s.unhealthy(""))
	natstest.OK(s.t, os.RemoveAll(filepath.Join(s.dir, "jetstream", s.app.PublicKey(), "streams", "S", "msgs")))
	natstest.Until(s.t, "a write that fails for lack of a folder for the next file", func() bool {
		natstest.OK(s.t, js.Conn().Publish("S", make([]byte, 20<<10))) // newer servers do not answer a failed write
		return strings.Contains(s.Log(), "no such file or directory")
	})
	return s.happens(serverfacts.ReportsWriteErrors, func() bool { return s.refused("write error", s.unhealthy("")) })
}

func resetsConsumers(s *stock) bool {
	js, stream := s.stream(jetstream.StreamConfig{})
	consumer := natstest.Must(stream.CreateConsumer(s.t.Context(), jetstream.ConsumerConfig{Durable: "c"}))(s.t)
	first := natstest.Must(consumer.Next(jetstream.FetchMaxWait(patience)))(s.t)
	natstest.OK(s.t, first.DoubleAck(s.t.Context()))
	equal(s.t, "pending before", 0, natstest.Must(consumer.Info(s.t.Context()))(s.t).NumPending)
	natstest.OK(s.t, js.Conn().PublishRequest(api+"CONSUMER.RESET.S.c", "reply", []byte(`{"seq":1}`))) // older servers do not answer
	return s.happens(serverfacts.ResetsConsumers, func() bool { return natstest.Must(consumer.Info(s.t.Context()))(s.t).NumPending == 1 })
}

func refusesSourceHeader(s *stock) bool {
	js, stream := s.stream(jetstream.StreamConfig{})
	m := nats.NewMsg(stream.CachedInfo().Config.Subjects[0])
	natstest.Must(js.PublishMsg(s.t.Context(), m))(s.t)
	m.Header.Set("Nats-Stream-Source", "ORIGIN 1 > >")
	_, err := js.PublishMsg(s.t.Context(), m)
	return err != nil
}

// The source is removed and added again, because a server otherwise takes many seconds to miss its origin.
func restartsSources(s *stock) bool {
	ctx := s.t.Context()
	js, origin := s.stream(jetstream.StreamConfig{})
	plain := jetstream.StreamConfig{Name: "COPY"}
	sourced := jetstream.StreamConfig{Name: "COPY", Sources: []*jetstream.StreamSource{{Name: "S"}}}
	copied := natstest.Must(js.CreateStream(ctx, sourced))(s.t)
	await := func(payload string) (sequence uint64) {
		natstest.Until(s.t, "the copy of "+payload, func() bool {
			last, err := copied.GetLastMsgForSubject(ctx, "S")
			if err == nil && string(last.Data) == payload {
				sequence = last.Sequence
			}
			return sequence > 0
		})
		return sequence
	}
	await("first message")
	natstest.Must(js.UpdateStream(ctx, plain))(s.t)
	natstest.OK(s.t, js.DeleteStream(ctx, "S"))
	natstest.Must(js.CreateStream(ctx, origin.CachedInfo().Config))(s.t)
	natstest.Must(js.Publish(ctx, "S", []byte("new first message")))(s.t)
	natstest.Must(js.Publish(ctx, "S", []byte("new second message")))(s.t)
	natstest.Must(js.UpdateStream(ctx, sourced))(s.t)
	return await("new second message") == 3
}

// A source that is refused a copy either skips it, or asks for a new consumer again and again.
func refusesCopiedRollups(s *stock) bool {
	ctx := s.t.Context()
	js, _ := s.stream(jetstream.StreamConfig{AllowRollup: true})
	natstest.Must(js.PublishMsg(ctx, &nats.Msg{Subject: "S", Header: nats.Header{nats.MsgRollup: {nats.MsgRollupAll}}}))(s.t)
	natstest.Must(js.Publish(ctx, "S", []byte("after the rollup")))(s.t)
	creates := natstest.Must(js.Conn().SubscribeSync("$JS.API.CONSUMER.CREATE.>"))(s.t)
	copied := natstest.Must(js.CreateStream(ctx, jetstream.StreamConfig{Name: "COPY", Sources: []*jetstream.StreamSource{{Name: "S"}}}))(s.t)
	natstest.Until(s.t, "the last copy, or a third try", func() bool {
		tries, _, _ := creates.Pending()
		last, err := copied.GetLastMsgForSubject(ctx, "S")
		return tries > 2 || err == nil && len(last.Data) > 0
	})
	return natstest.Must(copied.Info(ctx))(s.t).State.Msgs < 2
}

func limitsConsumersByDefault(s *stock) bool {
	_, stream := s.stream(jetstream.StreamConfig{Storage: jetstream.MemoryStorage})
	create := func(n int) error {
		_, err := stream.CreateConsumer(s.t.Context(), jetstream.ConsumerConfig{Durable: fmt.Sprint("c", n)})
		return err
	}
	for n := range 1000 {
		natstest.OK(s.t, create(n))
	}
	return s.refused("maximum consumers limit reached", errorText(create(1000)))
}

func snapshotsMessages(s *stock) bool {
	js, _ := s.stream(jetstream.StreamConfig{})
	nc := js.Conn()
	chunks := natstest.Must(nc.SubscribeSync("snapshot"))(s.t)
	natstest.Must(nc.Request(api+"STREAM.SNAPSHOT.S", []byte(`{"deliver_subject":"snapshot"}`), patience))(s.t)
	var compressed bytes.Buffer
	for {
		m := natstest.Must(chunks.NextMsg(patience))(s.t)
		if len(m.Data) == 0 {
			break
		}
		compressed.Write(m.Data)
		if m.Reply != "" {
			natstest.OK(s.t, m.Respond(nil))
		}
	}
	snapshot := natstest.Must(io.ReadAll(s2.NewReader(&compressed)))(s.t)
	equal(s.t, "the snapshot has the message", true, bytes.Contains(snapshot, []byte("first message")))
	return !bytes.Contains(snapshot, []byte("msgs/1.blk"))
}

func acceptsLongAcks(s *stock) bool {
	js, stream := s.stream(jetstream.StreamConfig{})
	natstest.Must(stream.CreateConsumer(s.t.Context(), jetstream.ConsumerConfig{Durable: "c"}))(s.t)
	natstest.Must(js.Conn().Request("$JS.ACK.S.c.1.1.1.1.0", []byte("+WPI"), patience))(s.t)
	_, err := js.Conn().Request("$JS.ACK._."+accountHash(s.app.PublicKey())+".S.c.1.1.1.1.0", []byte("+WPI"), patience)
	if errors.Is(err, nats.ErrNoResponders) {
		return false
	}
	natstest.OK(s.t, err)
	return true
}

// accountHash is the token for an account in a long acknowledgement subject.
func accountHash(account string) string {
	const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	sum := sha256.Sum256([]byte(account))
	for i, b := range sum {
		sum[i] = digits[int(b)%len(digits)]
	}
	return string(sum[:8])
}

func copiesScheduleSource(s *stock) bool {
	js, stream := s.stream(jetstream.StreamConfig{Subjects: []string{"S", "S.*"}, AllowMsgSchedules: true})
	headers := []string{"Nats-Schedule: @at 2000-01-01T00:00:00Z", "Nats-Schedule-Target: S.target", "Nats-Schedule-Source: S"}
	natstest.Must(js.PublishMsg(s.t.Context(), message("S.mine", "own payload", headers)))(s.t)
	fired := string((&broker{t: s.t}).stored(stream, "S.target").Data)
	if fired != "own payload" {
		equal(s.t, "the copy", "first message", fired)
	}
	return fired != "own payload"
}
