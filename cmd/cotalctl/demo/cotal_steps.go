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

	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/wire"
)

const (
	channel  = "team.backend"
	presence = "cotal_presence_main"
)

func messageID(n int) string { return fmt.Sprintf("018f1d0a-0000-7000-9000-%012d", n) }

func text(n int, t string) wire.CotalMessage {
	return wire.CotalMessage{ID: messageID(n), Parts: []wire.Part{wire.TextPart(t)}}
}

// a, b are Alice and Bob once they are connected.
func (d *demo) a() *participant { return d.clients[0] }
func (d *demo) b() *participant { return d.clients[1] }

func (d *demo) connect() error {
	d.step("2. Alice and Bob connect with inbox prefixes of their connections")
	for _, name := range []string{"alice", "bob"} {
		c, err := d.client(name)
		if err != nil {
			return err
		}
		d.accepted(name+" connects", "server "+c.nc.ConnectedServerVersion()+", inbox "+c.inbox+".>", nil)
	}
	answer, err := d.b().trySubscribe(d.a().inbox + ".>")
	d.refused("bob subscribes to alice's inbox", answer, err)
	answer, err = d.b().trySubscribe("_INBOX.>")
	d.refused("bob subscribes to the account-wide inbox", answer, err)
	return nil
}

func (d *demo) join() error {
	d.step("3. Both write presence and join " + channel)
	ctx, cancel := context.WithTimeout(d.env.Context, answerWait)
	defer cancel()
	for _, c := range d.clients[:2] {
		kv, err := c.js.KeyValue(ctx, presence)
		if err != nil {
			return err
		}
		rev, err := kv.Put(ctx, c.id, presenceOf(c))
		d.accepted(c.actor+" writes presence "+c.id, fmt.Sprintf("revision %d", rev), err)
	}
	answer, err := d.seePresence(ctx)
	d.accepted("bob watches presence", answer, err)
	answer, err = d.b().tryPublish("$KV."+presence+"."+d.a().id, presenceOf(d.b()))
	d.refused("bob writes alice's presence", answer, err)
	answer, err = d.b().trySubscribe(d.version.chat("ops"))
	d.refused("bob joins ops, outside his read ACL", answer, err)
	answer, err = d.b().trySubscribe("cotal.main.chat.>")
	d.refused("bob subscribes to all chat", answer, err)
	return nil
}

func presenceOf(c *participant) []byte {
	data, err := json.Marshal(wire.Presence{Card: wire.AgentCard{ID: c.id, Name: c.actor, Kind: wire.CardAgent, Role: c.role,
		ProtocolVersion: c.version.protocol},
		Status: wire.StatusIdle, LifecycleUID: c.uid, TS: 1710000000000})
	if err != nil {
		panic(err) // plain values always encode
	}
	return data
}

// seePresence watches the presence bucket until both Alice and Bob are in it.
func (d *demo) seePresence(ctx context.Context) (string, error) {
	kv, err := d.b().js.KeyValue(ctx, presence)
	if err != nil {
		return "", err
	}
	watch, err := kv.WatchAll(ctx)
	if err != nil {
		return "", err
	}
	// The watcher is not stopped: Appendix B grants no consumer delete on the bucket, so the watch ends with the connection.
	found := map[string]bool{}
	for len(found) < 2 {
		select {
		case entry := <-watch.Updates():
			if entry != nil {
				found[entry.Key()] = true
			}
		case <-ctx.Done():
			return "", fmt.Errorf("saw %d of 2 entries: %w", len(found), ctx.Err())
		}
	}
	return "alice and bob are present", nil
}

func (d *demo) multicast() error {
	d.step("4. Alice multicasts on " + channel + "; Bob receives it")
	sub, err := d.joinEverywhere(d.b(), channel)
	d.accepted("bob joins "+channel, "subscribed "+d.version.chat(channel), err)
	if err != nil {
		return nil
	}
	m := text(1, "Can you review this?")
	m.Channel, m.Mentions = channel, []string{"bob"}
	ack, err := d.a().post(m)
	if err != nil {
		d.accepted("alice multicasts", "", err)
		return nil
	}
	d.accepted("alice multicasts", stored(ack), nil)
	got, err := d.b().receive(sub)
	d.accepted("bob receives", described(got, err), check(err, got.Kind == "channel" && got.Message.ID == m.ID, "another delivery"))
	answer, err := d.b().tryPublish("cotal.main.chat."+d.a().id+"."+channel, []byte("{}"))
	d.refused("bob multicasts as alice", answer, err)
	answer, err = d.a().tryPublish("cotal.main.chat."+d.a().id+".ops", []byte("{}"))
	d.refused("alice multicasts on ops, outside her post ACL", answer, err)
	return nil
}

func described(x delivery, err error) string {
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("kind=%s from %s: %q", x.Kind, x.Message.From.ID, x.Message.Parts[0].Text)
}

func (d *demo) unicast() error {
	d.step("5. Alice unicasts to Bob")
	m := text(2, "Direct note.")
	m.To = d.b().id
	ack, err := d.a().post(m)
	d.accepted("alice sends a direct message", stored(ack), err)
	got, err := d.b().pull("DM_main", d.b().durable("dm_"), answerWait)
	d.accepted("bob pulls his durable", described(got, err), check(err, got.Kind == "dm", "another delivery"))
	for _, attempt := range []struct{ tried, subject string }{
		{"alice pulls bob's durable", "$JS.API.CONSUMER.MSG.NEXT.DM_main." + d.b().durable("dm_")},
		{"alice creates a consumer on DM", "$JS.API.CONSUMER.CREATE.DM_main"},
		{"alice creates a filtered consumer on DM", "$JS.API.CONSUMER.CREATE.DM_main.mine.cotal.main.inst.>"},
		{"alice creates a durable on DM", "$JS.API.CONSUMER.DURABLE.CREATE.DM_main.mine"},
		{"bob sends a direct message as alice", "cotal.main.inst." + d.b().id + "." + d.a().id},
	} {
		c := d.a()
		if attempt.tried[0] == 'b' {
			c = d.b()
		}
		answer, err := c.tryPublish(attempt.subject, []byte("{}"))
		d.refused(attempt.tried, answer, err)
	}
	answer, err := d.a().trySubscribe("cotal.main.inst." + d.b().id + ".>")
	d.refused("alice subscribes to bob's direct messages", answer, err)
	return nil
}

func stored(ack *jetstream.PubAck) string {
	if ack == nil {
		return ""
	}
	return fmt.Sprintf("stored as %s sequence %d", ack.Stream, ack.Sequence)
}

func (d *demo) anycast() error {
	d.step("6. Alice anycasts to reviewer; exactly one of two reviewers receives it")
	var reviewers []*participant
	for _, name := range []string{"rita", "ron"} {
		c, err := d.client(name)
		if err != nil {
			return err
		}
		reviewers = append(reviewers, c)
	}
	m := text(3, "Anyone free for a review?")
	m.ToService = "reviewer"
	ack, err := d.a().post(m)
	d.accepted("alice sends to the role", stored(ack), err)
	received := 0
	for _, c := range reviewers {
		got, err := c.pull("TASK_main", "svc_reviewer", 500*time.Millisecond)
		switch {
		case err == nil:
			received++
			d.accepted(c.actor+" pulls the role's durable", described(got, nil), check(nil, got.Kind == "anycast", "another delivery"))
		case errors.Is(err, nats.ErrTimeout) || errors.Is(err, jetstream.ErrNoMessages):
			d.accepted(c.actor+" pulls the role's durable", "nothing left for the second", nil)
		default:
			d.accepted(c.actor+" pulls the role's durable", "", err)
		}
	}
	d.line("accepted", "count the receivers", fmt.Sprintf("%d of 2", received), received == 1)
	answer, err := d.b().tryPublish("$JS.API.CONSUMER.MSG.NEXT.TASK_main.svc_reviewer", nil)
	d.refused("bob, who has no role, pulls the role's durable", answer, err)
	return nil
}

// provision makes the space as "cotalctl provision space main" does, then runs a broker with a listener on it.
func (d *demo) provision() error {
	d.step("1. Provision a space and credentials for Alice and Bob")
	req := space.Request{Dir: d.dir, Name: "main", Choice: record.Choice{Contract: d.version.contract}, Timeout: 10 * time.Second}
	change, err := d.provisionSpace(req)
	if err != nil {
		return err
	}
	d.accepted("provision space main on an embedded broker", fmt.Sprintf("%d streams, buckets, durables and records created", change.Plan.Pending()), nil)
	if err := d.startBroker(); err != nil {
		return err
	}
	req.Server = d.broker.ClientURL()
	if d.work, err = space.Open(d.env, req, space.ToEdit); err != nil {
		return err
	}
	for _, p := range cast() {
		if err := d.enroll(p); err != nil {
			return fmt.Errorf("principal %s: %w", p.actor, err)
		}
	}
	again, err := space.Provision(d.work)
	if err != nil {
		return err
	}
	d.line("accepted", "provision space main again", fmt.Sprintf("%d changes planned", again.Plan.Pending()), again.Plan.Pending() == 0)
	return nil
}

// residual shows a gap that a single account leaves open: the broker publishes an acknowledgement, with its own authority, to any reply
// subject that the publisher names.
func (d *demo) residual() error {
	d.step("Residual REDIRECT-ACK: what permissions cannot prevent within one account")
	ctx, cancel := context.WithTimeout(d.env.Context, answerWait)
	defer cancel()
	row := "$KV." + presence + "." + d.a().id
	answer, err := d.b().tryPublish(row, []byte("{}"))
	d.refused("bob writes alice's presence entry", answer, err)
	kv, err := d.a().js.KeyValue(ctx, presence)
	if err != nil {
		return err
	}
	watch, err := kv.Watch(ctx, d.a().id, jetstream.UpdatesOnly())
	if err != nil {
		return err
	}
	own := "cotal.main.inst." + d.b().id + "." + d.b().id
	if err := d.b().nc.PublishRequest(own, row, []byte("{}")); err != nil {
		return err
	}
	select {
	case entry := <-watch.Updates():
		value := string(entry.Value())
		d.line("residual", "bob sends himself a direct message whose reply subject is alice's presence entry",
			"the entry now holds the acknowledgement "+value+"; this stays within the account, and readers reject a malformed entry",
			strings.Contains(value, `"stream":"DM_main"`))
	case <-ctx.Done():
		d.line("residual", "bob sends himself a direct message whose reply subject is alice's presence entry",
			"the entry did not change: the residual is gone, and the contract should say so", false)
	}
	return nil
}
