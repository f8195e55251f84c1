//go:build integration

package drain_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The drain enqueues the item of an acceptance only if that acceptance matches its entry and has not expired.
func (w world) testRepair(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*ep.Obligation)
		later  time.Duration
		want   error
	}{
		"sound":    {func(*ep.Obligation) {}, 0, nil},
		"expired":  {func(*ep.Obligation) {}, 2 * time.Hour, nil},
		"other":    {func(row *ep.Obligation) { row.Fingerprint = ep.Digest(nil) }, 0, nil},
		"sequence": {func(row *ep.Obligation) { row.SourceSeq++ }, 0, admission.ErrDamaged},
		"route":    {func(row *ep.Obligation) { row.Route = "pool.other" }, 0, admission.ErrDamaged},
	} {
		target, a := w.target(t, "repair"+name, "decided-job"), w.attempt(t)
		work, row, got, want := w.work(target, "decided-job"), ep.Obligation{}, "", ""
		cotaltest.Must(duty.Read(t.Context(), w.Records, work.ObligationKey(target.UID), &row))(t)
		c.change(&row)
		cotaltest.Must(w.Records.Append(t.Context(), work.ObligationKey(target.UID), cotaltest.Must(ep.Marshal(row))(t), nil))(t)
		scan := a.Scan
		a.Now = func() time.Time { return time.Now().Add(c.later) }
		a.Scan = func(ctx context.Context, pattern string) ([]ledger.Row, error) { // the last scan follows the repair, and precedes the cleaner
			got = string(cotaltest.Must(w.Items.Get(ctx, work.Item("main")))(t).Data)
			return scan(ctx, pattern)
		}
		if name == "sound" {
			want = string(cotaltest.Must(w.Decision(t, work).Item())(t))
		}
		if err := a.Retire(t.Context(), "op", target.UID); !errors.Is(err, c.want) || got != want {
			t.Errorf("%s: got %v and the item %q, want %v and %q", name, err, got, c.want, want)
		}
	}
}

// ackLoser is a dialer whose connections lose one acknowledgement in all.
type ackLoser struct{ lost atomic.Bool }

type ackLosingConn struct {
	net.Conn
	loser *ackLoser
}

func (l *ackLoser) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	return ackLosingConn{conn, l}, err
}

func (c ackLosingConn) Write(data []byte) (int, error) {
	if ack := []byte("\r\n+ACK\r\n"); bytes.Contains(data, ack) && !c.loser.lost.Swap(true) {
		data = bytes.Replace(data, []byte("PUB $JS.ACK."), []byte("PUB $JS.XXX."), 1) // the cleaner may not publish there
	}
	return c.Conn.Write(data)
}

// The cleaner waits for the broker to confirm an acknowledgement, and so repeats one that was lost.
func (w world) testLostAck(t *testing.T) {
	target, loser := w.target(t, "ack", "job"), new(ackLoser)
	quiet := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
	ok(t, w.attempt(t, nats.SetCustomDialer(loser), quiet).Retire(t.Context(), "op", target.UID))
	if w.awaitEnds(t, target, map[string]string{"job": retired["job"]}); !loser.lost.Load() {
		t.Error("no acknowledgement was lost")
	}
}

// The cleaner refuses a pool whose durable was edited, and goes on when it is restored.
func (w world) testEditedDurable(t *testing.T) {
	target, pool := w.target(t, "edited", "job"), w.Owner()
	provisioner := w.space.Dial("provisioner", "authority", map[string]any{"endpoint": endpoint, "pools": []any{"main"}})
	config := cotaltest.Must(pool.Info(t.Context()))(t).Config
	for _, c := range []struct {
		maxDeliver int
		want       error
		end        string
	}{{3, store.ErrEdited, "accepted lease:retired wrk:retired in the pool"}, {-1, nil, retired["job"]}} {
		config.MaxDeliver = c.maxDeliver
		body := cotaltest.Must(json.Marshal(map[string]any{"stream_name": pool.Stream, "config": config}))(t)
		subject := ep.Join("$JS.API.CONSUMER.CREATE", pool.Stream, pool.Name, config.FilterSubject)
		ok(t, store.Request(t.Context(), provisioner, &nats.Msg{Subject: subject, Data: body}, nil))
		if err := w.attempt(t).Retire(t.Context(), "op", target.UID); !errors.Is(err, c.want) {
			t.Errorf("max_deliver %d: got %v, want %v", c.maxDeliver, err, c.want)
		}
		w.awaitEnds(t, target, map[string]string{"job": c.end})
	}
}

// The cleaner reads the terminal fact itself, and acknowledges nothing if that fact is malformed. testSettlementOrder is the control.
func (w world) testDamagedTerminal(t *testing.T) {
	target, b := w.target(t, "terminal", "job"), cotaltest.NewBreaker()
	put(t, store.Stream(w.Commit, w.Facts.Name), w.work(target, "job").Fact("wrk.main"), map[string]int{"v": 1})
	err := w.attempt(t, b.Option()).Retire(t.Context(), "op", target.UID)
	if !errors.Is(err, admission.ErrDamaged) || strings.Contains(fmt.Sprint(b.Writes()), "$JS.ACK.") {
		t.Errorf("got %v after the writes %v", err, b.Writes())
	}
}

// The drain must finish although the cleaner cannot reach the target's item, and the owner must get all earlier items.
func (w world) testFarBehind(t *testing.T) {
	for i := range 600 {
		cotaltest.Must(w.Items.Create(t.Context(), w.work(ep.Caller{UID: "other"}, fmt.Sprint(i)).Item("main"), nil))(t)
	}
	var own []string // many items of the target, so that the cleaner pulls large batches
	for i := range 40 {
		own = append(own, fmt.Sprint(i, "-job"))
	}
	target, owner := w.target(t, "far", own...), w.Owner()
	defer owner.Close()
	ok(t, w.attempt(t).Retire(t.Context(), "op", target.UID))
	w.awaitEnds(t, target, map[string]string{"0-job": retired["job"] + " in the pool"})
	for others := 0; others < 600; {
		batch := cotaltest.Must(owner.Fetch(t.Context(), 256, 20*time.Second))(t)
		if len(batch) == 0 {
			t.Fatalf("the owner got %d of 600", others)
		}
		for _, m := range batch {
			others += strings.Count(m.Subject, ".other-")
		}
	}
}

func (w world) testNoDurable(t *testing.T) {
	target, pool := w.target(t, "nodurable", "job"), w.Owner()
	provisioner := w.space.Dial("provisioner", "authority", map[string]any{"endpoint": endpoint, "pools": []any{"main"}})
	ok(t, store.Request(t.Context(), provisioner, &nats.Msg{Subject: ep.Join("$JS.API.CONSUMER.DELETE", pool.Stream, pool.Name)}, nil))
	ok(t, w.attempt(t).Retire(t.Context(), "op", target.UID))
	w.awaitEnds(t, target, map[string]string{"job": retired["job"] + " in the pool"})
}
