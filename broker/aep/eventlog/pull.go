package eventlog

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	pullMessages = 2048
	pullBytes    = 1<<20 + 64<<10 // more than the largest message
	pullExpiry   = 5 * time.Second
	heartbeat    = 500 * time.Millisecond
	silence      = 4 * heartbeat // a consumer that sends nothing for this long counts as lost
)

// message is a stored message. The server vouches for its subject and sequence, but the publisher controls its headers.
type message struct {
	subject string
	body    []byte
	header  nats.Header
	stored  uint64
	at      time.Time
	ack     string
}

// pull reads one consumer, one request at a time. After an error the caller closes it and opens a new one. The iterators of nats.go are not
// used: their retries hide lost messages and consumers, and they cannot limit both messages and bytes.
type pull struct {
	conn     *nats.Conn
	consumer string // stream.name
	own      bool   // a private consumer, which close deletes
	sub      *nats.Subscription
	inbox    chan *nats.Msg
	quiet    *time.Timer

	delivered       uint64
	messages, bytes int // remaining in the current pull request
}

// ownPull creates a private consumer. It starts at the given time or, if that is zero, after the given sequence.
func (l *Log) ownPull(ctx context.Context, filter string, after uint64, since time.Time) (*pull, error) {
	config := jetstream.ConsumerConfig{Name: "read_" + rand.Text(), FilterSubject: filter, AckPolicy: jetstream.AckNonePolicy,
		DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: after + 1,
		MemoryStorage: true, Replicas: 1, InactiveThreshold: 30 * time.Second}
	if !since.IsZero() {
		config.DeliverPolicy, config.OptStartSeq, config.OptStartTime = jetstream.DeliverByStartTimePolicy, 0, &since
	}
	ctx, cancel := context.WithTimeout(ctx, silence) // short timeout: a cluster may place the consumer on a dead server
	defer cancel()
	if _, err := l.js.CreateConsumer(ctx, l.stream, config); err != nil {
		return nil, fmt.Errorf("consumer of %s: %w", l.stream, err)
	}
	return l.pull(config.Name, true)
}

func (l *Log) pull(name string, own bool) (p *pull, err error) {
	p = &pull{conn: l.conn, consumer: l.stream + "." + name, own: own, inbox: make(chan *nats.Msg, pullMessages+32), quiet: time.NewTimer(silence)}
	p.sub, err = l.conn.ChanSubscribe(l.conn.NewInbox(), p.inbox)
	return p, err
}

func (p *pull) close() {
	_ = p.sub.Unsubscribe()
	if p.own {
		_ = p.conn.PublishRequest("$JS.API.CONSUMER.DELETE."+p.consumer, p.sub.Subject, nil) // if this fails, InactiveThreshold removes the consumer
	}
}

// waiting reports whether messages are buffered.
func (p *pull) waiting() bool { return len(p.inbox) > 0 }

// next waits for a stored message. It returns false if a status came instead: a heartbeat, or the end of a pull request.
func (p *pull) next(ctx context.Context) (message, bool, error) {
	if p.messages <= 0 || p.bytes <= 0 {
		p.messages, p.bytes = pullMessages, pullBytes
		request := fmt.Appendf(nil, `{"batch":%d,"max_bytes":%d,"expires":%d,"idle_heartbeat":%d}`, pullMessages, pullBytes, pullExpiry, heartbeat)
		if err := p.conn.PublishRequest("$JS.API.CONSUMER.MSG.NEXT."+p.consumer, p.sub.Subject, request); err != nil {
			return message{}, false, err
		}
	}
	m, err := p.receive(ctx)
	if err != nil {
		return message{}, false, err
	}
	if m.Reply == "" {
		return message{}, false, p.status(m.Header)
	}
	meta, err := m.Metadata()
	if err != nil {
		return message{}, false, err
	}
	p.messages, p.bytes, p.delivered = p.messages-1, p.bytes-m.Size(), p.delivered+1
	if p.own && meta.Sequence.Consumer != p.delivered {
		return message{}, false, errLost
	}
	return message{m.Subject, m.Data, m.Header, meta.Sequence.Stream, meta.Timestamp, m.Reply}, true, nil
}

var errLost = errors.New("a delivery was lost")

func (p *pull) receive(ctx context.Context) (*nats.Msg, error) {
	if p.waiting() {
		return <-p.inbox, nil
	}
	p.quiet.Reset(silence)
	select {
	case m := <-p.inbox:
		return m, nil
	case <-p.quiet.C:
		return nil, errors.New("the JetStream consumer sends no heartbeats")
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (p *pull) status(h nats.Header) error {
	switch {
	case h.Get("Status") == "100":
		if p.own && h.Get("Nats-Last-Consumer") != fmt.Sprint(p.delivered) {
			return errLost
		}
	case h.Get("Status") == "408", h.Get("Description") == "Message Size Exceeds MaxBytes":
		p.messages = 0
	case h.Get("Description") == "Batch Completed": // ends the previous request, whose messages were already counted
	default:
		return fmt.Errorf("the consumer answers %s %s", h.Get("Status"), h.Get("Description"))
	}
	return nil
}
