package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/internal/inbox"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	// MaxBatch is the most messages that one pull returns.
	MaxBatch      = 256
	maxBatchBytes = 8 << 20
	maxGiveBack   = 100_000 // counted in stream sequences; older messages are redelivered after ack_wait

	shortPull, longPull = 2 * time.Second, 30 * time.Second // pull durations of [Durable.Consume]: after work, and when idle

	// CodeNoConsumer is JetStream's number for a consumer that does not exist.
	CodeNoConsumer = jsapi.CodeNoConsumer
)

// ErrEdited is the error for a consumer whose configuration is not the contract's.
var ErrEdited = errors.New("it is not configured as the contract says")

// Durable is a pull consumer with explicit acknowledgements and no limit of deliveries.
type Durable struct {
	Conn          *nats.Conn
	Stream, Name  string
	Filter        string // "" accepts any
	MaxAckPending int    // 0 accepts any
	BatchBytes    int64  // per pull: 8 MiB if 0, and at least twice the broker's max_payload

	MustAnswer bool // a pull fails if the consumer does not answer, as while its server is down; otherwise the pull is empty

	inbox string
	moved <-chan struct{} // closed when inbox no longer works
	sub   *nats.Subscription
	msgs  chan *nats.Msg
	pulls uint64
}

func (d *Durable) api(verb string) string {
	return "$JS.API.CONSUMER." + verb + "." + d.Stream + "." + d.Name
}

func (d *Durable) fail(err error) error {
	return fmt.Errorf("durable %s of %s: %w", d.Name, d.Stream, err)
}

// Info reads the consumer's state and checks its configuration, which can change at any time. It is safe for concurrent use.
func (d *Durable) Info(ctx context.Context) (*nats.ConsumerInfo, error) {
	var info nats.ConsumerInfo
	if err := Request(ctx, d.Conn, &nats.Msg{Subject: d.api("INFO")}, &info); err != nil {
		return nil, d.fail(err)
	}
	c, fault := info.Config, ""
	switch {
	case c.DeliverSubject != "" || c.HeadersOnly:
		fault = "it must be a pull consumer without headers_only"
	case c.AckPolicy != nats.AckExplicitPolicy:
		fault = "ack_policy must be explicit"
	case c.MaxDeliver != -1:
		fault = fmt.Sprintf("max_deliver must be -1, not %d", c.MaxDeliver)
	case d.Filter != "" && (c.FilterSubject != d.Filter || len(c.FilterSubjects) > 0):
		fault = fmt.Sprintf("the filter must be %q, not %.200q", d.Filter, c.FilterSubject)
	case d.MaxAckPending != 0 && c.MaxAckPending != d.MaxAckPending:
		fault = fmt.Sprintf("max_ack_pending must be %d, not %d", d.MaxAckPending, c.MaxAckPending)
	case c.InactiveThreshold != 0:
		fault = "it has an inactive_threshold"
	default:
		return &info, nil
	}
	return nil, d.fail(fmt.Errorf("%w: %s", ErrEdited, fault))
}

// Ensure creates the consumer if it is missing, and checks its configuration. It never updates a consumer. Only some profiles may create
// one.
func (d *Durable) Ensure(ctx context.Context) error {
	if _, err := d.Info(ctx); CodeOf(err) != CodeNoConsumer {
		return err
	}
	body, _ := json.Marshal(map[string]any{"stream_name": d.Stream, "action": "create", "config": nats.ConsumerConfig{
		Durable: d.Name, Name: d.Name, FilterSubject: d.Filter, AckPolicy: nats.AckExplicitPolicy, AckWait: time.Minute, MaxDeliver: -1,
		MaxAckPending: d.MaxAckPending}})
	if err := Request(ctx, d.Conn, &nats.Msg{Subject: d.api("CREATE") + "." + d.Filter, Data: body}, nil); err != nil {
		return d.fail(err)
	}
	_, err := d.Info(ctx)
	return err
}

// GiveBack checks the consumer, and makes the server redeliver all unacknowledged messages now instead of after ack_wait. Only the
// consumer's sole reader may call it, and only while it holds no message.
func (d *Durable) GiveBack(ctx context.Context) error {
	info, err := d.Info(ctx)
	if err != nil {
		return err
	}
	return d.giveBack(ctx, info)
}

func (d *Durable) giveBack(ctx context.Context, info *nats.ConsumerInfo) error {
	if info.NumAckPending == 0 {
		return nil
	}
	// The info does not say which sequences are pending. The server ignores those that are not pending.
	last := info.Delivered.Stream
	first := max(info.AckFloor.Stream+1, last-min(last-1, maxGiveBack))
	if info.Config.MaxAckPending == 1 {
		first = last
	}
	for seq := first; seq < last; seq++ {
		if err := d.Conn.Publish(d.AckSubject(seq, info.Delivered.Consumer), []byte(Nak)); err != nil {
			return d.fail(err)
		}
	}
	return Reply(ctx, d.Conn, d.AckSubject(last, info.Delivered.Consumer), Nak)
}

// AckSubject is where a delivery is acknowledged.
func (d *Durable) AckSubject(streamSeq, consumerSeq uint64) string {
	return fmt.Sprintf("$JS.ACK.%s.%s.1.%d.%d.0.0", d.Stream, d.Name, streamSeq, consumerSeq)
}

// Delivered returns an earlier delivery without its message, so that it can be answered.
func (d *Durable) Delivered(streamSeq, consumerSeq uint64) *Delivery {
	return &Delivery{Msg: &nats.Msg{Reply: d.AckSubject(streamSeq, consumerSeq)}, Seq: streamSeq, ConsumerSeq: consumerSeq, conn: d.Conn,
		info: d.api("INFO")}
}

// Answers to a delivery.
const (
	Ack        = "+ACK"
	Nak        = "-NAK"
	Term       = "+TERM"
	InProgress = "+WPI"
)

// Reply sends one of the answers to a delivery, and waits until the server has it.
func Reply(ctx context.Context, nc *nats.Conn, ackSubject, answer string) error {
	return Request(ctx, nc, &nats.Msg{Subject: ackSubject, Data: []byte(answer)}, nil)
}

// Delivery is a message that a consumer has delivered.
type Delivery struct {
	*nats.Msg
	Seq, ConsumerSeq uint64
	Attempt          uint64 // 1 for the first delivery
	Time             time.Time
	conn             *nats.Conn
	info             string // where its consumer's state is asked for
}

// Answer is [Reply] for this delivery. It also returns if the server has forgotten the delivery, as after a crash or a failed write. Such
// a server confirms no answer, and delivers the message again.
func (m *Delivery) Answer(ctx context.Context, answer string) error {
	for {
		patience, cancel := context.WithTimeout(ctx, lastWait)
		err := Reply(patience, m.conn, m.Reply, answer)
		unconfirmed := err != nil && patience.Err() != nil && ctx.Err() == nil
		cancel()
		if !unconfirmed {
			return err
		}
		if m.forgotten(ctx) {
			return nil
		}
	}
}

func (m *Delivery) forgotten(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, firstWait)
	defer cancel()
	var info nats.ConsumerInfo
	return Request(ctx, m.conn, &nats.Msg{Subject: m.info}, &info) == nil && info.Delivered.Stream < m.Seq
}

// Fetch waits for a first message, and returns it with any others that are ready, up to limit. If none arrives within wait (which
// may be 0), it returns none. It also works on a consumer without acknowledgements. Only one Fetch may run at a time.
func (d *Durable) Fetch(ctx context.Context, limit int, wait time.Duration) (batch []*Delivery, err error) {
	return d.fetch(ctx, limit, wait, nil)
}

// fetch makes one pull. If the connection changes, it discards the pull and its messages.
func (d *Durable) fetch(ctx context.Context, limit int, wait time.Duration, changed <-chan nats.Status) (batch []*Delivery, err error) {
	select {
	case <-d.moved:
		d.Close()
	default:
	}
	if d.sub == nil {
		d.inbox, d.moved = inbox.New(d.Conn)
		d.inbox, d.msgs = d.inbox+".", make(chan *nats.Msg, 2*MaxBatch)
		if d.sub, err = d.Conn.ChanSubscribe(d.inbox+"*", d.msgs); err != nil {
			return nil, d.fail(err)
		}
	}
	d.pulls++
	limit, reply := min(limit, MaxBatch), d.inbox+strconv.FormatUint(d.pulls, 10)
	size := max(cmp.Or(d.BatchBytes, maxBatchBytes), 2*d.Conn.MaxPayload())
	if limit == 1 {
		size = 0 // no byte limit: with a limit, the server sends a status after each full batch
	}
	body := fmt.Appendf(nil, `{"batch":%d,"max_bytes":%d,"no_wait":true,"expires":%d}`, limit, size, wait)
	if err := d.Conn.PublishRequest(d.api("MSG.NEXT"), reply, body); err != nil && !jsapi.Transient(err) {
		return nil, d.fail(err)
	}
	silence := time.NewTimer(wait + firstWait) // fires if the consumer has no leader, or the request was lost
	defer silence.Stop()
	for len(batch) < limit {
		select {
		case <-ctx.Done():
			return batch, ctx.Err()
		case <-silence.C:
			if d.MustAnswer && len(batch) == 0 {
				return nil, d.missing(ctx)
			}
			return batch, nil
		case <-changed:
			d.Close() // the server drops a pull that has no subscriber
			return nil, nil
		case <-d.moved:
			d.Close()
			return append(batch, d.buffered()...), nil
		case msg := <-d.msgs:
			if m := d.delivery(msg); m != nil {
				batch = append(batch, m)
			} else if status := msg.Header.Get("Status"); msg.Subject == reply && status != "" {
				// On a cluster, a 409 status can arrive before the batch's last messages. Its header says how many were not sent.
				if unsent, err := strconv.Atoi(msg.Header.Get("Nats-Pending-Messages")); err == nil && status == "409" && len(batch) < limit-unsent {
					limit -= unsent
					continue
				}
				if len(batch) == 0 && status != "404" && status != "408" { // keeps a loop from spinning
					return nil, cmp.Or(retry.Sleep(ctx, min(wait, 4*pause)), d.missing(ctx))
				}
				return batch, nil
			}
		}
	}
	return batch, nil
}

// missing returns an error if the consumer does not exist or, with MustAnswer, does not answer.
func (d *Durable) missing(ctx context.Context) error {
	patience, cancel := context.WithTimeout(ctx, firstWait)
	defer cancel()
	switch err := Request(patience, d.Conn, &nats.Msg{Subject: d.api("INFO")}, nil); {
	case CodeOf(err) == CodeNoConsumer:
		return d.fail(err)
	case err != nil && d.MustAnswer && ctx.Err() == nil && d.Conn.IsConnected():
		unanswered := d.fail(errors.New("JetStream does not answer for it; a server may be down, until the others have elected a leader"))
		return ep.Refuse(ep.Unavailable, "%v", cmp.Or(lasting.Ask(d.Conn), unanswered))
	}
	return nil
}

func (d *Durable) delivery(msg *nats.Msg) *Delivery {
	if !strings.HasPrefix(msg.Reply, "$JS.ACK.") {
		return nil
	}
	meta, err := msg.Metadata()
	if err != nil || meta.Stream != d.Stream || meta.Consumer != d.Name {
		return nil
	}
	return &Delivery{msg, meta.Sequence.Stream, meta.Sequence.Consumer, meta.NumDelivered, meta.Timestamp, d.Conn, d.api("INFO")}
}

// Close ends the subscription of [Durable.Fetch].
func (d *Durable) Close() {
	if d.sub != nil {
		_ = d.sub.Unsubscribe() // fails only if the connection is closed
		d.sub = nil
	}
}

// Drain is [Durable.Close] after a cancelled [Durable.Fetch]. It returns the messages that the server had already sent for that pull, which
// would otherwise wait for ack_wait. On a cluster it misses a message that is still between two servers.
func (d *Durable) Drain() []*Delivery {
	if d.sub == nil || !d.Conn.IsConnected() || d.sub.Drain() != nil {
		d.Close()
		return nil
	}
	d.sub = nil
	_ = d.Conn.FlushTimeout(time.Second) // if it fails, the messages are redelivered after ack_wait
	return d.buffered()
}

// buffered returns the deliveries that have arrived, and that no fetch has taken.
func (d *Durable) buffered() (late []*Delivery) {
	for range len(d.msgs) {
		if m := d.delivery(<-d.msgs); m != nil {
			late = append(late, m)
		}
	}
	return late
}

// Consume passes batches to handle in stream order, until ctx ends or handle fails. handle must answer each message. The caller must be the
// consumer's sole reader, because Consume gives back pending messages at its start and whenever it is idle.
func (d *Durable) Consume(ctx context.Context, limit int, handle func(context.Context, []*Delivery) error) error {
	defer d.Close()
	changed := d.Conn.StatusChanged(nats.CONNECTED, nats.CLOSED)
	defer d.Conn.RemoveStatusListener(changed)
	for wait := shortPull; ; {
		info, err := d.Info(ctx)
		if err != nil {
			return err
		} else if err := d.giveBack(ctx, info); err != nil {
			return err
		}
		// A cluster silently loses a pull when the leader changes. A single server loses one only with the connection.
		if info.Cluster != nil || info.Config.MaxRequestExpires != 0 || info.NumAckPending > 0 || d.sub == nil {
			wait = shortPull
		}
		for ; ; wait = shortPull {
			var giveUp <-chan nats.Status
			if wait > shortPull {
				giveUp = changed
			}
			batch, err := d.fetch(ctx, limit, wait, giveUp)
			if err != nil {
				return err
			} else if len(batch) == 0 {
				break
			}
			slices.SortFunc(batch, func(a, b *Delivery) int { return cmp.Compare(a.Seq, b.Seq) })
			if err := handle(ctx, batch); err != nil {
				return err
			}
		}
		wait = retry.Aligned(min(4*wait, longPull))
	}
}
