//go:build integration

package cbqsd_test

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// nativeCase is a new stream with a holder of all verbs.
type nativeCase struct {
	t      *testing.T
	space  *cbqstest.Space
	broker *cbqstest.Instance
	stream *cbqstest.Stream
	admin  *nativeHolder
}

func newNativeCase(t *testing.T, s *cbqstest.Space, broker *cbqstest.Instance) *nativeCase {
	c := &nativeCase{t: t, space: s, broker: broker, stream: s.Stream(t)}
	c.admin = c.holder()
	return c
}

func (c *nativeCase) holder(edit ...func(*cbqs.Grant)) *nativeHolder {
	return newNativeHolder(c.t, c.space, c.stream, edit...)
}

// again is another grant to the key of h.
func (c *nativeCase) again(h *nativeHolder, edit ...func(*cbqs.Grant)) *nativeHolder {
	g, key := c.stream.GrantTo(h.key, edit...)
	return mintNativeHolder(c.t, c.space, g, key, c.stream.Snapshot(), time.Now())
}

// lease makes the group 1 of lane 0 with one record, and leases that to the admin.
func (c *nativeCase) lease() nativeAnswer {
	c.admin.must("create-group.0", nativeGroupJSON)
	c.admin.must("append.0", "job")
	return c.admin.must("lease.0.1", `{"wait_ms":30000}`)
}

const nativeLongWait = `{"wait_ms":30000}`

func TestNative(t *testing.T) {
	t.Parallel()
	s := cbqstest.New(t, cbqstest.Options{})
	broker := s.Serve()
	for name, run := range map[string]func(*nativeCase){
		"records": nativeRecords, "leases": nativeLeases, "short waits": nativeShortWaits, "feed": nativeFeed,
		"beside the WebSocket": nativeBesideSocket,
		"replies":              nativeReplies, "bad input": nativeBadInput, "limits": nativeLimits, "delivered rate": nativeDeliveredRate,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(newNativeCase(t, s, broker))
		})
	}
}

func nativeRecords(c *nativeCase) {
	t, h := c.t, c.admin
	for _, step := range [][3]string{
		{"create-lane", "", `{"lane_id":1}`},
		{"create-lane", "{}", `{"lane_id":2}`},
		{"append.0", "a", `{"sequence":1}`},
		{"append.1", "", `{"sequence":2}`},
		{"append.2", "\x00\xff", `{"sequence":3}`},
		{"close-lane.2", "", `{}`},
		{"list-lanes", `{"limit":1}`, `{"lanes":[{"lane_id":1,"status":"Active"}],"next_after_lane_id":1}`},
		{"list-lanes", `{"after_lane_id":1}`, `{"lanes":[{"lane_id":2,"status":"Closed"}],"next_after_lane_id":null}`},
	} {
		same(t, step[0], step[2], h.must(step[0], step[1]).Body)
	}
	same(t, "closed lane", cbqs.LaneClosed, h.ask("append.2", "x").Code)
	same(t, "the first", nativeAnswer{Sequence: "1", Lane: "0", Body: "a"}, h.ask("read.all", nativeLongWait))
	same(t, "one lane", nativeAnswer{Sequence: "3", Lane: "2", Body: "\x00\xff"}, h.ask("read.2", nativeLongWait))
	same(t, "nothing", nativeAnswer{Body: `{"scanned_through":3}`}, h.ask("read.0", `{"from":4,"wait_ms":1}`))

	// "all" is the lanes of the grant.
	narrow := c.holder(withLanes(0, 2))
	batch := narrow.send("read.all", `{"max_bytes":9999,"wait_ms":30000}`)
	same(t, "batch", []nativeAnswer{{Sequence: "1", Lane: "0", Remaining: "1", Body: "a"}, {Sequence: "3", Lane: "2", Body: "\x00\xff"}},
		[]nativeAnswer{batch.next(), batch.next()})
	same(t, "its lanes", `{"lanes":[{"lane_id":2,"status":"Closed"}],"next_after_lane_id":null}`, narrow.must("list-lanes", "").Body)

	waiting := h.waiting("read.0", `{"from":4,"wait_ms":30000}`)
	large := strings.Repeat("x", int(c.stream.Snapshot().Params.MaxMessageBytes))
	h.must("append.0", large)
	same(t, "a waiting read gets the largest record", true, waiting.next().Body == large)

	var checkpoint struct{ Receipt string }
	natstest.OK(t, json.Unmarshal([]byte(h.must("get-checkpoint", "").Body), &checkpoint))
	encoded, _ := hex.DecodeString(checkpoint.Receipt[2:])
	var receipt cbqs.Receipt
	natstest.OK(t, cbqs.Decode(encoded, &receipt))
	same(t, "verdict", cbqs.Valid, receipt.Verify(&c.stream.Snapshot().Provider))
	earlier := h.must("get-checkpoint", fmt.Sprintf(`{"checkpoint_id":%q}`, receipt.PreviousCheckpoint)).Body
	same(t, "the one before", true, strings.Contains(earlier, `"last_sequence":3`))

	h.setting("retained_bytes_limit", 1000)
	old := h.ask("read.all", "")
	same(t, "below the floor", true, old.Code == cbqs.CursorTooOld && strings.Contains(old.Body, `"floor":5`))
}

func nativeLeases(c *nativeCase) {
	t, h := c.t, c.admin
	first := c.lease()
	for range 4 {
		h.must("append.0", "more")
	}
	h.must("extend", fmt.Sprintf(`{"lease":%q,"extend_ms":15000}`, first.Lease))
	h.must("ack", first.leaseJSON())
	same(t, "a second ack", cbqs.DeliveryTerminal, h.ask("ack", first.leaseJSON()).Code)
	for i, action := range []string{"nack", "reject"} {
		one := h.must("lease.0.1", nativeLongWait)
		same(t, "one lease a request", [2]string{fmt.Sprint(2 + i), ""}, [2]string{one.Sequence, one.Remaining})
		h.must(action, one.leaseJSON())
	}
	batch := h.send("lease.0.1", `{"max_bytes":9999,"wait_ms":30000}`)
	same(t, "batch", []string{"4", "5"}, []string{batch.next().Sequence, batch.next().Sequence})
	same(t, "nothing", nativeAnswer{Body: "{}"}, h.ask("lease.0.1", `{"wait_ms":1}`))

	changed := strings.Replace(h.must("get-group.0.1", "").Body, `"max_in_flight":8`, `"max_in_flight":1`, 1)
	h.must("update-group.0.1", changed)
	same(t, "changed", changed, h.must("get-group.0.1", "").Body)
	h.must("append.0", "no room")
	same(t, "a full group", cbqs.Backpressure, c.holder().ask("lease.0.1", `{"wait_ms":100}`).Code)
	waiting := h.waiting("lease.0.1", nativeLongWait)
	h.must("delete-group.0.1", "")
	same(t, "deleted", cbqs.GroupNotFound, waiting.next().Code)

	h.must("create-group.0", strings.Replace(nativeGroupJSON, `"max_in_flight_per_holder":4`, `"max_in_flight_per_holder":1`, 1))
	h.must("append.0", "one")
	h.must("append.0", "two")
	h.must("lease.0.2", nativeLongWait)
	same(t, "a holder at its bound", cbqs.HolderInFlightLimitExceeded, h.ask("lease.0.2", `{"wait_ms":100}`).Code)
}

// If a wait times out while the lease is being stored, the lease must still be returned: each record has only one attempt here.
func nativeShortWaits(c *nativeCase) {
	h := c.admin
	h.must("create-group.0", strings.Replace(nativeGroupJSON, `"max_attempts":3`, `"max_attempts":1`, 1))
	const records = 30
	for range records {
		natstest.OK(c.t, h.conn.PublishRequest(h.Do+".append.0", h.Inbox+".unheard", nil))
	}
	h.must("append.0", "last")
	for want, began := 1, time.Now(); want <= records && !c.t.Failed(); {
		if a := h.must("lease.0.1", `{"wait_ms":1}`); a.Lease != "" || time.Since(began) > cbqstest.Patience {
			same(c.t, "sequence", fmt.Sprint(want), a.Sequence)
			h.must("ack", a.leaseJSON())
			want++
		}
	}
}

func nativeFeed(c *nativeCase) {
	t, h := c.t, c.holder(withVerbs(cbqs.VerbConsume))
	c.admin.must("create-lane", "")
	feeds, bystander := h.subscribe(h.Live+".>"), c.admin.subscribe(c.admin.Live+".>")
	c.admin.must("append.1", "before")
	h.must("watch.1", "")
	h.must("watch.1", "") // starts no second feed
	for _, record := range [][2]string{{"0", "another lane"}, {"1", "a"}, {"1", "b"}} {
		c.admin.must("append."+record[0], record[1])
	}
	same(t, "feed", []nativeAnswer{{Sequence: "3", Lane: "1", Body: "a"}, {Sequence: "4", Lane: "1", Body: "b"}},
		[]nativeAnswer{feeds.next(), feeds.next()})

	// A feed that has run out is silent, and can start again.
	h.must("watch.1", `{"for_ms":1}`)
	h.must("get-checkpoint", "")
	time.Sleep(50 * time.Millisecond) // no event signals that the feed has ended
	c.admin.must("append.1", "unseen")
	h.must("watch.1", "")
	c.admin.must("append.1", "c")
	same(t, "again", "c", feeds.next().Body)
	unasked, _, _ := bystander.sub.Pending()
	same(t, "records for a holder that does not watch", 0, unasked)

	c.stream.Revoke()
	same(t, "revoked", cbqs.AuthorizationGenerationStale, feeds.next().Code)
	c.holder().must("append.1", "secret")
	same(t, "watch again", cbqs.AuthorizationGenerationStale, h.ask("watch.1", "").Code)
	later, _, _ := feeds.sub.Pending()
	same(t, "records after the revocation", 0, later)
}

func nativeBesideSocket(c *nativeCase) {
	t, h := c.t, c.admin
	ctx, cancel := context.WithTimeout(t.Context(), cbqstest.Patience)
	defer cancel()
	session := c.broker.Session(t, h.grant, h.key)
	leased := c.lease()
	sequence, err := session.Append(ctx, 0, []byte("socket"))
	natstest.OK(t, err)
	same(t, "one order", uint64(2), sequence)
	same(t, "read", "socket", h.must("read.0", `{"from":2,"wait_ms":30000}`).Body)

	sub, err := session.Subscribe(ctx, cbqs.OpenSubscription{Group: &cbqs.GroupSource{GroupID: 1}})
	natstest.OK(t, err)
	delivery, err := sub.Next(ctx)
	natstest.OK(t, err)
	same(t, "the native lease holds", uint64(2), delivery.Sequence)
	h.must("ack", nativeAnswer{Lease: delivery.Lease.String()}.leaseJSON())
	_, err = session.Do(ctx, &cbqs.Ack{Lease: *delivery.Lease})
	same(t, "the native ack holds", cbqs.DeliveryTerminal, cbqs.CodeOf(err))
	var ack cbqs.Ack
	natstest.OK(t, ack.Lease.UnmarshalText([]byte(leased.Lease)))
	_, err = session.Do(ctx, &ack)
	natstest.OK(t, err)
}

// NATS permissions do not restrict reply subjects, so the plug-in must refuse to answer into another holder's inbox.
func nativeReplies(c *nativeCase) {
	t, h, victim := c.t, c.holder(), c.admin
	heard := victim.subscribe(victim.Inbox + ".x")
	natstest.OK(t, victim.conn.Flush())
	for _, reply := range []string{victim.Inbox + ".x", "", h.Inbox + ".*", h.Inbox + "." + strings.Repeat("x", 60_000)} {
		natstest.OK(t, h.nats().PublishMsg(&nats.Msg{Subject: h.Do + ".append.0", Reply: reply, Data: []byte("dropped")}))
	}
	same(t, "nothing was stored", `{"sequence":1}`, h.must("append.0", "a").Body)
	victim.must("get-settings", "")
	forged, _, _ := heard.sub.Pending()
	same(t, "answers at the victim", 0, forged)
}

func nativeBadInput(c *nativeCase) {
	for _, bad := range []struct {
		method, body string
		want         cbqs.Code
	}{
		{"append.*", "x", cbqs.MalformedFrame}, {"append.00", "x", cbqs.MalformedFrame}, {"append.9", "x", cbqs.LaneNotFound},
		{"read.0", "{", cbqs.MalformedFrame}, {"lease.0.9", "", cbqs.GroupNotFound}, {"ack", "{}", cbqs.LeaseStale},
		{"create-group.0", "{}", cbqs.GroupConfigInvalid}, {"set-settings", "", cbqs.SettingsInvalid}, {"close-lane.0", "", cbqs.LaneNotClosable},
		{"list-lanes", `{"limit":0}`, cbqs.PageLimitInvalid}, {"get-checkpoint", "", cbqs.CheckpointNotFound},
	} {
		same(c.t, bad.method+" "+bad.body, bad.want, c.admin.ask(bad.method, bad.body).Code)
	}
	c.admin.must("append.0", "x")
}

func nativeLimits(c *nativeCase) {
	t, h := c.t, c.holder()
	answers := h.subscribe(h.Inbox + ".many")
	for range 257 {
		natstest.OK(t, h.conn.PublishRequest(h.Do+".read.0", answers.sub.Subject, []byte(nativeLongWait)))
	}
	same(t, "one wait too many", cbqs.SubscriptionLimitExceeded, answers.next().Code)
	c.admin.must("append.0", "x")
	for range 256 {
		same(t, "the others", "1", answers.next().Sequence)
	}

	// Answers that wait for the delivered rate count against the limit of pending requests.
	c.admin.setting("max_delivered_bytes_per_sec", 100)
	for range 1100 {
		natstest.OK(t, h.conn.PublishRequest(h.Do+".get-settings", answers.sub.Subject, nil))
	}
	for answers.next().Code != cbqs.RateLimited {
	}
	c.stream.Revoke() // ends the waits
}

func nativeDeliveredRate(c *nativeCase) {
	h := c.admin
	feed := h.subscribe(h.Live + ".0")
	h.setting("max_delivered_bytes_per_sec", 10_000)
	h.must("watch.0", "")
	began := time.Now()
	for range 4 {
		h.send("append.0", strings.Repeat("x", 4000))
	}
	for range 4 {
		feed.next()
	}
	if took := time.Since(began); took < 250*time.Millisecond {
		c.t.Errorf("16,000 bytes came in %v at 10,000 a second", took)
	}
}

// Only the writer answers, and a credential outlasts a change of the writer.
func TestNativeTakeover(t *testing.T) {
	t.Parallel()
	s := cbqstest.New(t, cbqstest.Options{})
	quick := func(c *cbqstest.Config) { c.Takeover = time.Second }
	first := s.Serve(quick)
	second := s.Standby(quick)
	c := newNativeCase(t, s, first)
	leased := c.lease()
	appended, waiting := c.admin.send("append.0", "taken"), c.admin.waiting("read.0", `{"from":9,"wait_ms":30000}`)
	first.Stop()
	same(t, "a stop answers what it has taken", []nativeAnswer{{Body: `{"sequence":2}`}, {}},
		[]nativeAnswer{appended.next(), {Code: waiting.next().Code}})
	second.AwaitWriter()
	c.admin.must("ack", leased.leaseJSON())
	same(t, "next", `{"sequence":3}`, c.admin.must("append.0", "x").Body)
	again, _, _ := appended.sub.Pending()
	same(t, "second answers", 0, again)
}
