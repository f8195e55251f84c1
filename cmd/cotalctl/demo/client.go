package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/wire"
)

// answerWait is how long an answer may take; the broker is in this process.
const answerWait = 5 * time.Second

// principal is one participant of the demo.
type principal struct {
	owner, actor, uid, role string
	read, post              []any

	// Set by enroll.
	id        string // the sender in subjects and messages
	durableID string // suffix of its consumer names
	inbox     string
	login     []nats.Option
}

// cast returns the principals of §12's vectors, a late joiner, and two reviewers.
func cast() []principal {
	return []principal{
		{owner: ownerA, actor: "alice", uid: strings.Repeat("a", 26), role: "planner", read: []any{"team.>"}, post: []any{channel}},
		{owner: ownerB, actor: "bob", uid: strings.Repeat("b", 26), read: []any{"team.>"}, post: []any{channel}},
		{owner: ownerA, actor: "carol", uid: strings.Repeat("c", 26), read: []any{channel}},
		{owner: ownerB, actor: "rita", uid: strings.Repeat("d", 26), role: "reviewer"},
		{owner: ownerB, actor: "ron", uid: strings.Repeat("e", 26), role: "reviewer"},
	}
}

const (
	ownerA = "u_aaaaaaaaaaaaaaaaaaaaaaaaaa"
	ownerB = "u_bbbbbbbbbbbbbbbbbbbbbbbbbb"
)

// durable is the name of one of the principal's own consumers.
func (p *principal) durable(prefix string) string { return prefix + p.durableID }

// participant is a connected principal that collects the broker's permission errors.
type participant struct {
	principal
	nc      *nats.Conn
	js      jetstream.JetStream
	version version
	denied  chan error
	seen    map[string]bool // ids of the messages that were shown to the user
}

// enroll mints a principal's credential and provisions its durables. Minting comes first, because the id may be the new user key.
func (d *demo) enroll(p principal) error {
	cred, err := space.Issue(d.work, "agent", d.version.input(p))
	if err != nil {
		return err
	}
	d.version.identify(&p, cred.PublicKey)
	p.inbox = "_INBOX_" + cred.PublicKey
	if p.login, err = connect.User(cred); err != nil {
		return err
	}
	change, err := space.ProvisionInput(d.work, record.Principal, d.version.input(p))
	if err != nil {
		return err
	}
	if err := change.Apply(); err != nil {
		return err
	}
	d.enrolled[p.actor] = p
	d.accepted("provision principal "+p.id, fmt.Sprintf("%d durables and records", len(change.Plan.Actions)), nil)
	return nil
}

// client connects an enrolled principal, under the inbox prefix of its connection (§10).
func (d *demo) client(name string) (*participant, error) {
	return d.dial(d.enrolled[name], d.enrolled[name].login)
}

// dial connects a participant until the end of the demo. Each call uses the next server.
func (d *demo) dial(p principal, opts []nats.Option) (c *participant, err error) {
	c = &participant{principal: p, version: d.version, denied: make(chan error, 64), seen: map[string]bool{}}
	listen := nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
		if errors.Is(err, nats.ErrPermissionViolation) {
			select {
			case c.denied <- err:
			default:
			}
		}
	})
	if c.nc, err = nats.Connect(d.urls[len(d.clients)%len(d.urls)], append(opts, listen, nats.Name(p.actor))...); err != nil {
		return nil, err
	}
	d.clients = append(d.clients, c)
	c.js, err = jetstream.New(c.nc)
	return c, err
}

// denial waits for the broker to deny an operation on subject. The denial arrives asynchronously. If none arrives in time,
// that is an error, because silence does not prove a denial.
func (c *participant) denial(op, subject string) (string, error) {
	if err := c.nc.Flush(); err != nil {
		return "", err
	}
	deadline := time.NewTimer(answerWait)
	defer deadline.Stop()
	for {
		select {
		case err := <-c.denied:
			if strings.Contains(err.Error(), fmt.Sprintf("%s to %q", op, subject)) {
				_, text, _ := strings.Cut(err.Error(), ": Permissions ")
				return "Permissions " + text, nil
			}
		case <-deadline.C:
			return "", fmt.Errorf("no denial of %s to %q", op, subject)
		}
	}
}

// tryPublish makes a publish that the broker must deny, and returns the denial.
func (c *participant) tryPublish(subject string, data []byte) (string, error) {
	if err := c.nc.PublishRequest(subject, c.inbox+".denied", data); err != nil {
		return "", err
	}
	return c.denial("Publish", subject)
}

// trySubscribe makes a subscription that the broker must deny, and returns the denial.
func (c *participant) trySubscribe(subject string) (string, error) {
	sub, err := c.nc.SubscribeSync(subject)
	if err != nil {
		return "", err
	}
	defer func() { _ = sub.Unsubscribe() }() // the broker dropped it already
	return c.denial("Subscription", subject)
}

// join subscribes to a channel; it is effective once the broker has answered the flush without a denial (§7).
func (c *participant) join(channel string) (*nats.Subscription, error) {
	subject := c.version.chat(channel)
	sub, err := c.nc.SubscribeSync(subject)
	if err != nil {
		return nil, err
	}
	if err := c.nc.Flush(); err != nil {
		return nil, err
	}
	if last := c.nc.LastError(); last != nil && strings.Contains(last.Error(), fmt.Sprintf("%q", subject)) {
		return nil, last
	}
	return sub, nil
}

// post sends a delivery message through JetStream under its own id (§8).
func (c *participant) post(m wire.CotalMessage) (*jetstream.PubAck, error) {
	m.Space, m.From, m.TS = "main", wire.EndpointRef{ID: c.id, Name: c.actor, Role: c.role}, 1710000000000
	subject, err := c.version.subject(m)
	if err != nil {
		return nil, err
	}
	data, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), answerWait)
	defer cancel()
	return c.js.PublishMsg(ctx, &nats.Msg{Subject: subject, Data: data}, jetstream.WithMsgID(m.ID))
}

// receive reads the next message of a subscription, and validates it as a delivery (§5).
func (c *participant) receive(sub *nats.Subscription) (delivery, error) {
	msg, err := sub.NextMsg(answerWait)
	if err != nil {
		return delivery{}, err
	}
	return c.version.receive(msg.Subject, msg.Data)
}

// pull takes the next message of the principal's own durable, and acknowledges it once it has been shown to the user.
func (c *participant) pull(stream, durable string, wait time.Duration) (delivery, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answerWait)
	defer cancel()
	cons, err := c.js.Consumer(ctx, stream, durable)
	if err != nil {
		return delivery{}, err
	}
	msg, err := cons.Next(jetstream.FetchMaxWait(wait))
	if err != nil {
		return delivery{}, err
	}
	got, err := c.version.receive(msg.Subject(), msg.Data())
	if err != nil {
		return got, errors.Join(err, msg.Term())
	}
	return got, msg.DoubleAck(ctx)
}
