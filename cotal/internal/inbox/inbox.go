// Package inbox lets a connection change its inbox prefix. A renewed credential has another one, and nats.go fixes it at the first connect.
// The functions also work for a connection that has no [Box].
package inbox

import (
	"context"
	"crypto/rand"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

// moveWait is how long senders wait for the reconnect of a move.
const moveWait = 2 * time.Second

var boxes sync.Map // maps a *nats.Conn to its *Box

// Box is the inbox of one connection.
type Box struct {
	nc      *nats.Conn
	replies *Listener
	waiting sync.Map // maps a token to the chan *nats.Msg of a request
	count   atomic.Uint64

	mu        sync.RWMutex // write-locked during a move
	prefix    string
	moved     chan struct{}
	listeners []*Listener
}

// Open gives a connection an inbox that can move. The caller closes it with the connection.
func Open(nc *nats.Conn, prefix string) (b *Box, err error) {
	b = &Box{nc: nc, prefix: prefix, moved: make(chan struct{})}
	boxes.Store(nc, b)
	b.replies, err = Listen(nc, b.deliver, b.failAll)
	return b, err
}

// Close forgets the connection.
func (b *Box) Close() { boxes.Delete(b.nc) }

func of(nc *nats.Conn) *Box {
	found, _ := boxes.Load(nc)
	b, _ := found.(*Box)
	return b
}

// Move reconnects with another prefix. It returns once that is done, or after a short time if the broker is away.
func (b *Box) Move(prefix string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range b.listeners {
		_ = l.sub.Unsubscribe() // fails only on a closed connection
	}
	close(b.moved)
	b.prefix, b.moved = prefix, make(chan struct{})
	settled := b.nc.StatusChanged(nats.CONNECTED, nats.CLOSED)
	defer b.nc.RemoveStatusListener(settled)
	closed := b.nc.ForceReconnect() != nil
	for _, l := range b.listeners {
		if l.subscribe(b.next()) != nil {
			l.closed()
		}
	}
	if !closed {
		select {
		case <-settled:
		case <-time.After(moveWait):
		}
	}
}

func (b *Box) next() string { return b.prefix + "." + rand.Text() }

// New returns a new inbox, and a channel that is closed when it no longer works.
func New(nc *nats.Conn) (subject string, moved <-chan struct{}) {
	b := of(nc)
	if b == nil {
		return nc.NewInbox(), nil
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.next(), b.moved
}

// Connected reports whether the connection is up. It waits for a move to end, so that a renewal fails no request.
func Connected(nc *nats.Conn) bool {
	if b := of(nc); b != nil {
		b.mu.RLock()
		defer b.mu.RUnlock()
	}
	return nc.IsConnected()
}

// Listener is a subscription to an inbox and one more token. It follows each move.
type Listener struct {
	nc     *nats.Conn
	handle func(token string, msg *nats.Msg)
	closed func()
	sub    *nats.Subscription
	prefix atomic.Pointer[string]
}

// Listen subscribes until the connection closes, and then calls closed.
func Listen(nc *nats.Conn, handle func(token string, msg *nats.Msg), closed func()) (*Listener, error) {
	l, b := &Listener{nc: nc, handle: handle, closed: closed}, of(nc)
	if b == nil {
		return l, l.subscribe(nc.NewInbox())
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.listeners = append(b.listeners, l)
	return l, l.subscribe(b.next())
}

func (l *Listener) subscribe(inbox string) error {
	prefix := inbox + "."
	l.prefix.Store(&prefix)
	sub, err := l.nc.Subscribe(prefix+"*", func(msg *nats.Msg) {
		if token, ok := strings.CutPrefix(msg.Subject, prefix); ok { // a consumer can deliver a message with another subject
			l.handle(token, msg)
		}
	})
	if err != nil {
		return err
	}
	l.sub = sub
	sub.SetClosedHandler(func(string) {
		if l.nc.IsClosed() {
			l.closed()
		}
	})
	return nil
}

// Subject returns the reply subject for a token.
func (l *Listener) Subject(token string) string { return *l.prefix.Load() + token }

// Request is [nats.Conn.RequestMsgWithContext]. It fails with [nats.ErrConnectionReconnecting] if the inbox moves before the answer.
func Request(ctx context.Context, nc *nats.Conn, msg *nats.Msg) (*nats.Msg, error) {
	b := of(nc)
	if b == nil {
		return nc.RequestMsgWithContext(ctx, msg)
	} else if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	token, answer := strconv.FormatUint(b.count.Add(1), 36), make(chan *nats.Msg, 1)
	b.waiting.Store(token, answer)
	defer b.waiting.Delete(token)
	b.mu.RLock()
	moved := b.moved
	err := nc.PublishMsg(&nats.Msg{Subject: msg.Subject, Reply: b.replies.Subject(token), Header: msg.Header, Data: msg.Data})
	b.mu.RUnlock()
	if err != nil {
		return nil, err
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-moved:
		return nil, nats.ErrConnectionReconnecting
	case reply := <-answer:
		if reply == nil {
			return nil, nats.ErrConnectionClosed
		} else if len(reply.Data) == 0 && reply.Header.Get("Status") == "503" {
			return nil, nats.ErrNoResponders
		}
		return reply, nil
	}
}

func (b *Box) deliver(token string, msg *nats.Msg) {
	if answer, ok := b.waiting.Load(token); ok {
		select {
		case answer.(chan *nats.Msg) <- msg:
		default:
		}
	}
}

func (b *Box) failAll() {
	for token := range b.waiting.Range {
		b.deliver(token.(string), nil)
	}
}
