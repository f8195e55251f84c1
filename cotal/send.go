package cotal

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Destination is where a message goes: a [Channel], a [Peer] or a [Role].
type Destination struct {
	kind wire.Kind
	name string
}

// Channel addresses all subscribers of a channel.
func Channel(name string) Destination { return Destination{wire.KindChat, name} }

// Peer addresses one principal, as owner.actor or by the bare name under which the agent was activated.
func Peer(id string) Destination { return Destination{wire.KindInst, id} }

// Role addresses any one of the agents that have the named role.
func Role(name string) Destination { return Destination{wire.KindSvc, name} }

// SendOption sets an optional part of a message.
type SendOption func(*wire.CotalMessage)

// Mention notifies peers by name. On a live channel, each mentioned peer that may read the channel gets a durable copy.
func Mention(names ...string) SendOption {
	return func(m *wire.CotalMessage) {
		for _, name := range names {
			m.Mentions = append(m.Mentions, strings.ToLower(strings.TrimPrefix(name, "@")))
		}
	}
}

// ReplyTo names the message that this one answers.
func ReplyTo(id string) SendOption { return func(m *wire.CotalMessage) { m.ReplyTo = id } }

// InContext names the conversation that the message belongs to.
func InContext(id string) SendOption { return func(m *wire.CotalMessage) { m.ContextID = id } }

// Resend repeats a message whose outcome is unknown, under the id that [Conn.Post] has returned for it. The broker stores an id only once
// in two minutes. It compares neither the texts nor the senders, so do not make an id up. "" has no effect.
func Resend(id string) SendOption { return func(m *wire.CotalMessage) { m.ID = cmp.Or(id, m.ID) } }

// Parts adds content after the text: data, artifacts, extensions.
func Parts(parts ...wire.Part) SendOption {
	return func(m *wire.CotalMessage) { m.Parts = append(m.Parts, parts...) }
}

// Send sends a message, and returns once the broker has stored it. Success does not prove that the recipient exists; [Conn.Peers] tells.
// A sender that has used up its share of the space waits for up to 2 s, and then gets [ep.ResourceExhausted].
func (c *Conn) Send(ctx context.Context, to Destination, text string, opts ...SendOption) error {
	_, err := c.Post(ctx, to, text, opts...)
	return err
}

// Post is [Conn.Send], and returns the id of the message. After the outcome unknown, pass that id to [Resend].
func (c *Conn) Post(ctx context.Context, to Destination, text string, opts ...SendOption) (string, error) {
	fresh := rand.Text()
	m, stream, what := c.compose(fresh, to, text, opts)
	id, err := c.post(ctx, to, m, stream, what)
	if failure, ok := errors.AsType[*Error](err); ok && m.ID != fresh && failure.Code != ep.BadRequest {
		failure.Outcome = ep.Unknown // a refusal says nothing about an earlier attempt
		id = m.ID
	}
	return id, err
}

func (c *Conn) post(ctx context.Context, to Destination, m wire.CotalMessage, stream, what string) (string, error) {
	if to.name == "" {
		return "", declined(ep.BadRequest, "a message needs a channel, a peer or a role")
	} else if err := m.Validate(); err != nil {
		return "", declined(ep.BadRequest, "%v", err)
	}
	subject, _ := m.Subject() // Validate has checked it
	body, err := ep.Marshal(m)
	if err != nil {
		return "", declined(ep.BadRequest, "the message is not I-JSON: %v", err)
	}
	ctx, cancel := rail.Bounded(ctx)
	defer cancel()
	key := subject.String()
	if to.kind == wire.KindChat {
		key = allPosts
	}
	if err := c.awaitAllowance(ctx, key, subject.String(), len(body)); err != nil {
		return "", err
	}
	err = c.unlessRefused(ctx, subject.String(), what+to.name, func(ctx context.Context) error {
		return retry.For(ctx, min(refusalTime, 2*patienceOf(ctx)), refusalPause, func() (bool, error) {
			_, err := store.Stream(c.nc, c.space.Stream(stream)).Append(ctx, subject.String(), body, nats.Header{nats.MsgIdHdr: {m.ID}})
			return atBound(err) && errors.Is(err, store.ErrNotStored), err // the plane may be about to make room
		})
	})
	if errors.Is(err, nats.ErrMaxPayload) {
		err = declined(ep.ResourceExhausted, "the message has %d bytes plus a header; the broker's max_payload is %d", len(body), c.nc.MaxPayload())
	}
	return m.ID, c.brokerError(err, ep.Unknown)
}

func (c *Conn) compose(id string, to Destination, text string, opts []SendOption) (m wire.CotalMessage, stream, what string) {
	ch := c.messaging()
	ch.mu.Lock()
	m = wire.CotalMessage{ID: id, TS: float64(time.Now().UnixMilli()), Space: string(c.space),
		From: wire.EndpointRef{ID: c.self.ID, Name: c.self.Principal().Actor, Role: ch.role}}
	ch.mu.Unlock()
	for _, opt := range opts {
		opt(&m)
	}
	if text != "" || len(m.Parts) == 0 {
		m.Parts = append([]wire.Part{wire.TextPart(text)}, m.Parts...)
	}
	switch to.kind {
	case wire.KindInst:
		m.To = wire.FullID(to.name)
		return m, "DM", "write to "
	case wire.KindSvc:
		m.ToService = to.name
		return m, "TASK", "write to the role "
	}
	m.Channel = to.name
	return m, "CHAT", "post to "
}
