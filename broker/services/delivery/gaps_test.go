//go:build integration

package delivery_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/delivery"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// reader activates an agent that is in team.a, without a join.
func (w *world) reader(name string) member {
	return w.memberWith(name, map[string]any{"allowSubscribe": []any{"team.a"}})
}

// take reads and acknowledges n copies. Of a text it returns the part before the first comma.
func (w *world) take(m member, n int) (texts []string) {
	w.t.Helper()
	for len(texts) < n {
		items := cotaltest.Must(m.queue.Read(w.t.Context(), ep.Query{Max: min(n-len(texts), 64)}, time.Now().Add(40*time.Second)))(w.t)
		if len(items) == 0 {
			w.t.Fatalf("%s has only %d of %d copies", m.Self.ID, len(texts), n)
		}
		var receipts []string
		for _, item := range items {
			text, _, _ := strings.Cut(cotaltest.Must(wire.Boundary{Open: true}.Receive(item.Subject, item.Data))(w.t).Message.Parts[0].Text, ",")
			texts, receipts = append(texts, text), append(receipts, item.Receipt)
		}
		cotaltest.Must(m.queue.Read(w.t.Context(), ep.Query{Ack: receipts}, time.Now()))(w.t)
	}
	return texts
}

func (w *world) gets(m member, want ...string) {
	w.t.Helper()
	if diff := cmp.Diff(want, w.take(m, len(want))); diff != "" {
		w.t.Fatalf("%s: %.2000s", m.Self.Principal().Actor, diff)
	}
}

func (w *world) awaitStored(stream string, n uint64) {
	w.t.Helper()
	cotaltest.Await(w.t, fmt.Sprint(n, " messages in ", stream), func() bool { return w.state(stream).Msgs == n })
}

func numbered(n int) (texts []string) {
	for i := range n {
		texts = append(texts, fmt.Sprint("n", i))
	}
	return texts
}

func notice(missed int) string {
	return fmt.Sprintf("Gap: you have missed up to %d channel messages", missed)
}

// sendWithSourceHeaders sends posts in team.a that claim a sequence in the way that the broker notes it in a copy. The broker refuses that
// header itself, and stores posts whose other headers mention it. It returns the texts of the stored posts.
func (w *world) sendWithSourceHeaders(seq int) (texts []string) {
	const key, headerNotAllowed = "Nats-Stream-Source", 10227
	nc := w.Dial("operator", "space", map[string]any{"owner": "local", "actor": "odd", "allowPublish": []any{"team.a"}})
	claim := fmt.Sprintf("CHAT_main %d > >", seq)
	for i, header := range []nats.Header{{key: {claim}}, {"A-" + key: {claim}}, {"A-Note": {key + ": " + claim}}, {"A-Note": {claim}}} {
		text := fmt.Sprint("header", i)
		m := wire.CotalMessage{ID: text, TS: 1, Space: string(cotaltest.Name), From: wire.EndpointRef{ID: "local.odd", Name: "odd"},
			Channel: "team.a", Parts: []wire.Part{wire.TextPart(text)}}
		body := cotaltest.Must(ep.Marshal(m))(w.t)
		_, err := store.Stream(nc, "CHAT_main").Append(w.t.Context(), "cotal.main.chat.local.odd.team.a", body, header)
		if header[key] == nil {
			ok(w.t, err)
			texts = append(texts, text)
		} else if store.CodeOf(err) != headerNotAllowed {
			w.t.Fatalf("got %v for the header %s, want the code %d", err, key, headerNotAllowed)
		}
	}
	return texts
}

// TestBurstLosesNothing sends more than a channel keeps of one sender, while the services are down. During the burst, another sender claims
// the sequence of a post that only INBOX will have.
func TestBurstLosesNothing(t *testing.T) {
	t.Parallel()
	w, texts := newWorld(t, 1), numbered(3000)
	bob, carol := w.reader("bob"), w.reader("carol")
	const middle = 100
	var odd []string
	for i, text := range texts {
		if i == middle {
			odd = w.sendWithSourceHeaders(2 * middle)
		}
		w.send("team.a", text)
	}
	if kept := w.state("CHAT_main").Msgs; kept >= uint64(len(texts)) {
		t.Fatalf("CHAT has kept all %d posts, so the test shows nothing", kept)
	}
	w.Services(delivery.Start)
	w.send("team.a", "last")
	texts = slices.Concat(texts[:middle], odd, texts[middle:], []string{"last"})

	w.gets(bob, texts...)
	w.awaitStored("DLV_main", uint64(len(texts))) // only the copies that carol has not read
	w.gets(carol, texts...)
	w.awaitStored("DLV_main", 0)
	w.awaitStored("INBOX_main", 0)
}

// TestLostPostsAreTold has a burst that is too much for INBOX too.
func TestLostPostsAreTold(t *testing.T) {
	t.Parallel()
	t.Run("dropped by the plane", func(t *testing.T) { testLostPosts(t, cotaltest.Options{MaxBytes: 1 << 20}) })
	t.Run("dropped by the broker", func(t *testing.T) { testLostPosts(t, cotaltest.Options{MaxBytes: 1 << 20, NoShares: true}) })
}

func testLostPosts(t *testing.T, o cotaltest.Options) {
	t.Parallel()
	w, texts := newWorldWith(t, o), numbered(40)
	bob := w.reader("bob")
	for _, text := range texts {
		w.send("team.a", text+","+strings.Repeat("x", 50_000))
		cotaltest.Await(t, "the copy in INBOX", func() bool { return w.state("INBOX_main").LastSeq == w.frontier() })
	}
	cotaltest.Await(t, "CHAT within its bound", func() bool { return int64(w.state("CHAT_main").Bytes) <= o.MaxBytes })
	lost := int(min(w.state("CHAT_main").FirstSeq, w.state("INBOX_main").FirstSeq) - 1)
	w.Services(delivery.Start)
	w.settle()
	w.gets(bob, notice(lost), texts[lost])
}

func TestPostsFromTheActivationOn(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1)
	w.Services()
	w.send("team.a", "before the activation")
	bob := w.memberWith("bob", map[string]any{"allowSubscribe": []any{"team.>"}})
	carol := w.Activate("carol", map[string]any{"allowSubscribe": []any{"team.a", "team.b"}})
	dora := w.memberWith("dora", map[string]any{"allowSubscribe": []any{"team.a", "team.b"}, "subscribe": []any{"team.b"}})
	w.send("team.a", "a1")
	w.send("team.b", "b1")
	w.gets(bob, "a1", "b1")
	w.gets(dora, "b1")

	// A client joins its channels one by one, and misses nothing in between.
	c := w.Connect(carol)
	cotaltest.Must(c.Join(t.Context(), "team.a", cotal.NoReplay()))(t)
	w.send("team.b", "b2")
	w.settle()
	cotaltest.Must(c.Join(t.Context(), "team.b", cotal.NoReplay()))(t)
	w.send("team.b", "b3")
	ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
	defer cancel()
	want, got := []string{"a1", "b1", "b2", "b3"}, []string{}
	for m, err := range c.Messages(ctx) {
		ok(t, err)
		ok(t, m.Ack())
		got = append(got, m.Text())
		if len(got) == len(want) {
			break
		}
	}
	if diff := cmp.Diff(want, slices.Sorted(slices.Values(got))); diff != "" {
		t.Errorf("carol: %s", diff)
	}

	// An agent that may read a pattern gets all of it, until it joins a part.
	ok(t, bob.Ask(ctx, ep.JoinCommand, ep.ChannelArgs{Channel: "team.a"}, nil))
	w.send("team.b", "in a channel that bob has not chosen")
	w.send("team.a", "a2")
	w.gets(bob, "b2", "b3", "a2")

	// A join or a leave ends only the pattern that covers its channel. The other memberships of the activation stay.
	first := map[string]any{"allowSubscribe": []any{"team.>"}, "subscribe": []any{"team.a", "team.x.>", "team.y.>"}}
	ella, finn := w.memberWith("ella", first), w.memberWith("finn", first)
	for _, channel := range []string{"team.b", "team.x.one"} {
		ok(t, ella.Ask(ctx, ep.JoinCommand, ep.ChannelArgs{Channel: channel}, nil))
		ok(t, finn.Ask(ctx, ep.LeaveCommand, ep.ChannelArgs{Channel: channel}, nil))
	}
	for _, channel := range []string{"team.b", "team.x.one", "team.x.two", "team.y.one", "team.a"} {
		w.send(channel, channel)
	}
	w.gets(ella, "team.b", "team.x.one", "team.y.one", "team.a")
	w.gets(finn, "team.y.one", "team.a")
}

// testGap sends 30 posts, of which carol reads each at once and bob none.
func testGap(t *testing.T, o cotaltest.Options, padding int) (kept int) {
	w, texts := newWorldWith(t, o), numbered(30)
	bob, carol := w.reader("bob"), w.reader("carol")
	w.Services(delivery.Start)
	for _, text := range texts {
		w.send("team.a", text+","+strings.Repeat("x", padding))
		w.gets(carol, text)
	}
	w.settle()
	kept = int(cotaltest.Must(bob.queue.Waiting(t.Context()))(t)[1])
	w.gets(bob, texts[:kept]...)
	w.awaitStored("DLV_main", 0)
	for _, text := range []string{"again", "last"} {
		w.send("team.a", text)
	}
	w.gets(bob, notice(len(texts)-kept), "again", "last")
	w.gets(carol, "again", "last")
	return kept
}

func TestGapPastMaxWaiting(t *testing.T) {
	delivery.LimitWaiting(t, 8)
	if kept := testGap(t, cotaltest.Options{}, 0); kept != 8 {
		t.Errorf("got %d waiting copies, want 8", kept)
	}
}

func TestGapAtTheBound(t *testing.T) {
	t.Parallel()
	if kept := testGap(t, cotaltest.Options{MaxBytes: 1 << 20}, 50_000); kept < 9 {
		t.Errorf("got %d waiting copies, want at least the 9 that fit into half of DLV", kept)
	}
}
