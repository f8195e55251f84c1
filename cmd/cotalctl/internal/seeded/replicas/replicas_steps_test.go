//go:build integration

package replicas

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var everyStream = server.JSzOptions{Accounts: true, Streams: true}

// kinds has a stream for each way in which a server removes or copies messages by itself. Their number must be even; see load.
var kinds = []jetstream.StreamConfig{
	{Name: "PLAIN"},
	{Name: "ROLLUP", AllowRollup: true},
	{Name: "FEW", MaxMsgs: 7},
	{Name: "BRIEF", MaxAge: time.Second},
	{Name: "INTEREST", Retention: jetstream.InterestPolicy},
	{Name: "QUEUE", Retention: jetstream.WorkQueuePolicy},
	{Name: "HISTORY", MaxMsgsPerSubject: 2, AllowRollup: true, AllowDirect: true, Discard: jetstream.DiscardNew}, // as a bucket is
	{Name: "TTL", AllowMsgTTL: true, AllowRollup: true, SubjectDeleteMarkerTTL: time.Second},
	{Name: "MEMORY", Storage: jetstream.MemoryStorage, MaxMsgsPerSubject: 3},
	{Name: "MIRROR", Mirror: &jetstream.StreamSource{Name: "PLAIN"}},
	{Name: "SOURCED", Sources: []*jetstream.StreamSource{{Name: "FEW"}, {Name: "ROLLUP"}}},
	{Name: "SMALL", MaxBytes: 500},
}

var steps = []struct {
	name string
	run  func(w *world, stream string)
}{
	{"publish", (*world).publish},
	{"acknowledge", (*world).acknowledge},
	{"purge", purge()},
	{"purge all but two", purge(jetstream.WithPurgeKeep(2))},
	{"purge a subject", func(w *world, stream string) { purge(jetstream.WithPurgeSubject(stream+".1"))(w, stream) }},
	{"delete the first message", deleteMessage(func(s jetstream.StreamState) uint64 { return s.FirstSeq })},
	{"delete the last message", deleteMessage(func(s jetstream.StreamState) uint64 { return s.LastSeq })},
	{"scale from one replica to three", (*world).rescale},
	{"restart a server", (*world).restart},
	{"step down", (*world).stepDown},
	{"restore", (*world).restore},
}

func (w *world) stream(name string) jetstream.Stream {
	return natstest.Must(w.js.Stream(w.Context(), name))(w)
}

func (w *world) reader(stream string) jetstream.Consumer {
	return natstest.Must(w.js.CreateOrUpdateConsumer(w.Context(), stream, jetstream.ConsumerConfig{Durable: "reader"}))(w)
}

// publish stores some messages, with the headers that the stream allows. A mirror gets them through its origin.
func (w *world) publish(stream string) {
	config := w.stream(stream).CachedInfo().Config
	if config.Mirror != nil {
		w.publish(config.Mirror.Name)
		return
	}
	for range 1 + w.draw.IntN(30) {
		m := nats.NewMsg(fmt.Sprint(stream, ".", w.draw.IntN(4)))
		if config.AllowRollup && w.draw.IntN(8) == 0 {
			m.Header.Set(jetstream.MsgRollup, []string{jetstream.MsgRollupSubject, jetstream.MsgRollupAll}[w.draw.IntN(2)])
		}
		if config.AllowMsgTTL && w.draw.IntN(4) > 0 {
			m.Header.Set(jetstream.MsgTTLHeader, "1s")
		}
		natstest.Must(w.js.PublishMsg(w.Context(), m))(w)
	}
}

// acknowledge leaves gaps, because it skips some messages.
func (w *world) acknowledge(stream string) {
	skipped := 2 + w.draw.IntN(20)
	for m := range natstest.Must(w.reader(stream).FetchNoWait(20))(w).Messages() {
		if natstest.Must(m.Metadata())(w).Sequence.Stream%uint64(skipped) != 0 {
			natstest.OK(w, m.DoubleAck(w.Context()))
		}
	}
}

func purge(options ...jetstream.StreamPurgeOpt) func(*world, string) {
	return func(w *world, stream string) { natstest.OK(w, w.stream(stream).Purge(w.Context(), options...)) }
}

func deleteMessage(which func(jetstream.StreamState) uint64) func(*world, string) {
	return func(w *world, name string) {
		stream := w.stream(name)
		if err := stream.DeleteMsg(w.Context(), which(stream.CachedInfo().State)); err != nil {
			w.Log(err) // the message may be gone already
		}
	}
}

func (w *world) rescale(stream string) {
	config := w.stream(stream).CachedInfo().Config
	config.Replicas = 1
	natstest.Must(w.js.UpdateStream(w.Context(), config))(w)
	w.awaitCopies(stream, 1)
	if !w.settles() {
		return
	}
	w.publish(stream)
	config.Replicas = 3
	natstest.Must(w.js.UpdateStream(w.Context(), config))(w)
}

func (w *world) awaitCopies(stream string, want int) {
	natstest.Until(w, fmt.Sprint(want, " copies of ", stream), func() bool {
		got := 0
		for _, s := range w.servers {
			if holds(natstest.Must(s.Jsz(&everyStream))(w), stream) {
				got++
			}
		}
		return got == want
	})
}

func holds(info *server.JSInfo, stream string) bool {
	for _, account := range info.AccountDetails {
		for _, d := range account.Streams {
			if d.Name == stream {
				return true
			}
		}
	}
	return false
}

// restart stops a server that does not lead the stream. It misses some messages, and perhaps their removal.
func (w *world) restart(stream string) {
	i := 1 + w.draw.IntN(2)
	if w.servers[i].Name() == w.stream(stream).CachedInfo().Cluster.Leader {
		i = 3 - i
	}
	options := w.servers[i].Options()
	w.servers[i].Stop()
	if !w.settles() {
		return
	}
	w.publish(stream)
	if w.draw.IntN(2) == 0 {
		purge()(w, stream)
	}
	w.servers[i] = natstest.Run(w, options)
}

// ask sends a request of the JetStream API, which must succeed.
func (w *world) ask(subject string, body []byte) (answer map[string]json.RawMessage) {
	w.Helper()
	reply := natstest.Must(w.nc.Request(subject, body, natstest.Patience))(w)
	if len(reply.Data) > 0 {
		natstest.OK(w, json.Unmarshal(reply.Data, &answer))
	}
	if answer["error"] != nil {
		w.Fatalf("%s: %s", subject, answer["error"])
	}
	return answer
}

func (w *world) stepDown(stream string) { w.ask("$JS.API.STREAM.LEADER.STEPDOWN."+stream, nil) }

// restore replaces a stream by its snapshot. One in memory has none.
func (w *world) restore(stream string) {
	if w.stream(stream).CachedInfo().Config.Storage == jetstream.MemoryStorage {
		return
	}
	inbox := natstest.Must(w.nc.SubscribeSync(nats.NewInbox()))(w)
	taken := w.ask("$JS.API.STREAM.SNAPSHOT."+stream, fmt.Appendf(nil, `{"deliver_subject": %q}`, inbox.Subject))
	var chunks [][]byte
	for more := true; more; {
		chunk := natstest.Must(inbox.NextMsg(natstest.Patience))(w)
		if chunk.Reply != "" {
			natstest.OK(w, chunk.Respond(nil))
		}
		chunks = append(chunks, chunk.Data)
		more = len(chunk.Data) > 0
	}
	natstest.OK(w, w.js.DeleteStream(w.Context(), stream))
	w.awaitCopies(stream, 0)
	begun := w.ask("$JS.API.STREAM.RESTORE."+stream, fmt.Appendf(nil, `{"config": %s, "state": %s}`, taken["config"], taken["state"]))
	var subject string
	natstest.OK(w, json.Unmarshal(begun["deliver_subject"], &subject))
	account := natstest.Must(w.servers[0].LookupAccount(w.account))(w)
	natstest.Until(w, "the subscription for the chunks", func() bool { return account.SubscriptionInterest(subject) })
	for _, chunk := range chunks {
		w.ask(subject, chunk)
	}
}
