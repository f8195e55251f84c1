package cotal

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/internal/inbox"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// stepWait is the timeout of each request that Join sends to the services. If the services are down, Join still subscribes.
const stepWait = 5 * time.Second

// ErrNoBackstop means that a channel is subscribed without a durable membership, so messages are not kept while the agent is away (§7).
var ErrNoBackstop = errors.New("durable backstop unavailable")

// Membership is a channel, or a pattern of channels, that a connection has joined.
type Membership struct {
	Channel string

	conn     *Conn
	life     context.Context // ends on Leave, or when the broker removes the subscription
	end      context.CancelCauseFunc
	retrying sync.WaitGroup
	noReplay bool
	state    *ep.ChannelState // nil until it has been read

	mu        sync.Mutex
	durable   bool
	shortfall error
}

// JoinOption changes a join.
type JoinOption func(*Membership)

// NoReplay leaves out the channel's history, even if the channel is configured to replay it.
func NoReplay() JoinOption { return func(m *Membership) { m.noReplay = true } }

// Durable reports whether the space keeps the channel's messages for the principal while it is away.
func (m *Membership) Durable() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.durable && m.life.Err() == nil
}

// Err returns nil while the channel is joined as its delivery class requires. The error wraps [ErrNoBackstop] while a durable channel is
// only subscribed. After the membership has ended, Err returns the reason.
func (m *Membership) Err() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.life.Err() != nil {
		return context.Cause(m.life)
	}
	return m.shortfall
}

// Join subscribes to a channel or a pattern, and returns when the broker has accepted that. [Conn.Messages] then yields the
// channel's history, if the channel is configured to replay it, and then its new messages.
//
// On a durable channel the principal also becomes a member, until [Conn.Leave]: Close does not end that. If the services
// cannot record it, Join still succeeds and keeps trying. [Membership.Err] and Messages then report [ErrNoBackstop].
func (c *Conn) Join(ctx context.Context, channel string, opts ...JoinOption) (*Membership, error) {
	if err := ep.CheckChannel(channel); err != nil {
		return nil, err
	}
	ch := c.messaging()
	ch.joining.Lock()
	defer ch.joining.Unlock()
	if m := ch.joined[channel]; m != nil && m.life.Err() == nil {
		return m, nil
	}
	ctx, cancel := rail.Bounded(ctx)
	defer cancel()
	m := &Membership{Channel: channel, conn: c}
	for _, opt := range opts {
		opt(m)
	}
	m.life, m.end = context.WithCancelCause(c.life)
	err := m.readState(ctx) // note the stream's last sequence before subscribing
	if refusal := m.subscribe(ctx); refusal != nil {
		m.end(refusal)
		return nil, refusal
	}
	if ch.joined[channel] = m; err == nil {
		m.replay()
		err = m.enrol(ctx)
	}
	if m.note(err); err != nil {
		ch.receiver.notify(m.shortfall)
		m.retrying.Go(func() { m.retry(err) })
	}
	return m, nil
}

// readState reads the channel's configuration and the stream's last sequence (the watermark).
func (m *Membership) readState(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepWait)
	defer cancel()
	state, err := m.conn.channelState(ctx, m.Channel)
	if err == nil {
		m.state = &state
	}
	return err
}

func (c *Conn) channelState(ctx context.Context, channel string) (state ep.ChannelState, err error) {
	if c.messaging().direct() {
		state, err = backlog.State(ctx, c.nc, c.space, channel)
	} else {
		_, err = c.readOne(ctx, ep.OfChannels, channel, &state)
	}
	return state, c.brokerError(err, ep.NotExecuted)
}

// subscribe returns when the broker has accepted the subscription, and ends the membership if the broker refuses it later.
func (m *Membership) subscribe(ctx context.Context) error {
	c := m.conn
	subject, r := c.space.Subject("chat.*.*", m.Channel), c.messaging().receiver
	denial := declined(ep.PermissionDenied, "%s may not read %s", c.self.Principal().Actor, m.Channel)
	for inbox.Connected(c.nc) {
		before := c.nc.LastError()
		sub, err := c.nc.Subscribe(subject, func(msg *nats.Msg) {
			// A consumer or a Direct Get can send a stored message to any subscription (§9). A Direct Get with no_hdr passes this check, so
			// no untrusted profile has one.
			if ep.Covers(subject, msg.Subject) && !strings.HasPrefix(msg.Reply, "$JS.ACK.") && msg.Header.Get(nats.JSStream) == "" {
				r.hear(liveMessage{msg, m})
			}
		})
		if err == nil {
			err = c.nc.FlushWithContext(ctx)
		}
		// A refusal arrives before the answer to the flush, but the error handler may run later.
		last := c.nc.LastError()
		if err == nil && last == before {
			unwatch := c.caller.Refusals.On(subject, func() { m.end(denial) })
			context.AfterFunc(m.life, func() { unwatch(); _ = sub.Unsubscribe(); m.refusedLate(denial) })
			return nil
		}
		if _ = sub.Unsubscribe(); err != nil {
			return c.brokerError(err, ep.NotExecuted)
		} else if sysapi.Denied(last, subject) {
			return denial
		}
	}
	return declined(ep.Unavailable, "not connected to the broker")
}

// refusedLate removes the durable membership after the broker has revoked the subscription (§7). If that fails, the services still deliver
// nothing outside the ACL.
func (m *Membership) refusedLate(denial error) {
	if context.Cause(m.life) == denial {
		m.retrying.Wait()
		_ = m.conn.askServices(m.conn.life, ep.LeaveCommand, ep.ChannelArgs{Channel: m.Channel}, nil)
		m.conn.messaging().receiver.notify(fmt.Errorf("%s is no longer joined: %w", m.Channel, denial))
	}
}

func (m *Membership) replay() {
	if !m.noReplay && (m.state.Replay || m.isPattern()) {
		m.conn.messaging().receiver.add(&backfill{of: m, until: m.state.Frontier, historical: true})
	}
}

func (m *Membership) isPattern() bool { return strings.ContainsAny(m.Channel, "*>") }

// enrol requests the durable membership, unless the channel's class is live. A pattern always needs one: any matching channel may be
// durable.
func (m *Membership) enrol(ctx context.Context) error {
	if m.state.DeliveryClass == wire.ClassLive && !m.isPattern() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepWait)
	defer cancel()
	var granted ep.Membership
	if err := m.conn.askServices(ctx, ep.JoinCommand, ep.ChannelArgs{Channel: m.Channel, Cursor: &m.state.Frontier}, &granted); err != nil {
		return err
	}
	// Durable copies start after JoinCursor, which may be later than the watermark. Read the messages in between from the history.
	m.conn.messaging().receiver.add(&backfill{of: m, after: m.state.Frontier, until: granted.JoinCursor})
	m.mu.Lock()
	defer m.mu.Unlock()
	m.durable = true
	return nil
}

func (m *Membership) note(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.shortfall = nil; err != nil {
		m.shortfall = fmt.Errorf("%s is joined live, %w: %w", m.Channel, ErrNoBackstop, err)
	}
}

func (m *Membership) retry(err error) {
	for n := 0; retryable(err) && retry.Sleep(m.life, backoff(n)) == nil; n++ {
		if m.state == nil {
			if err = m.readState(m.life); err != nil {
				continue
			}
			m.replay()
		}
		err = m.enrol(m.life)
		m.note(err)
	}
}

// Leave ends the subscription and the durable membership, even a membership from an earlier connection. Durable copies of earlier messages
// still arrive. After an error the subscription has ended, but the membership may remain.
func (c *Conn) Leave(ctx context.Context, channel string) error {
	ch := c.messaging()
	ch.joining.Lock()
	defer ch.joining.Unlock()
	m := ch.joined[channel]
	if delete(ch.joined, channel); m != nil {
		m.end(fmt.Errorf("%s has been left", channel))
		m.retrying.Wait()
	}
	err := c.askServices(ctx, ep.LeaveCommand, ep.ChannelArgs{Channel: channel}, nil)
	if retryable(err) && m != nil && m.state != nil && m.state.DeliveryClass == wire.ClassLive && !m.isPattern() {
		return nil // a live channel needs no service
	}
	return err
}

// Memberships returns the channels and patterns of which the principal is a durable member, in the order of joining.
func (c *Conn) Memberships(ctx context.Context) (channels []string, err error) {
	var all ep.Memberships
	err = c.askServices(ctx, ep.ListCommand, struct{}{}, &all)
	for _, m := range all.Memberships {
		channels = append(channels, m.Channel)
	}
	return channels, err
}
