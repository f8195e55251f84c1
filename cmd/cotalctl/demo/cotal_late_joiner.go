package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// surfaced is a message that a client showed its user.
type surfaced struct {
	id         string
	historical bool
}

// lateJoiner follows §7: note the stream's last sequence (the watermark), subscribe, read the history up to it, and show each id once.
func (d *demo) lateJoiner() error {
	d.step("7. A late joiner sees the history up to its watermark, and no message twice")
	for n := 4; n <= 5; n++ {
		m := text(n, fmt.Sprintf("Before Carol, %d", n))
		m.Channel = channel
		if _, err := d.a().post(m); err != nil {
			d.accepted("alice multicasts", "", err)
			return nil
		}
	}
	c, err := d.client("carol")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(d.env.Context, answerWait)
	defer cancel()
	stream, err := c.js.Stream(ctx, "CHAT_main")
	if err != nil {
		d.accepted("carol reads the frontier of CHAT", "", err)
		return nil
	}
	watermark := stream.CachedInfo().State.LastSeq
	d.accepted("carol records the watermark", fmt.Sprintf("CHAT sequence %d", watermark), nil)
	sub, err := d.joinEverywhere(c, channel)
	d.accepted("carol joins "+channel, "subscribed", err)
	if err != nil {
		return nil
	}
	// Publish message 5 again, so that it is both in the history and on the live subscription. Message 6 is new.
	for _, n := range []int{5, 6} {
		m := text(n, fmt.Sprintf("After Carol, %d", n))
		m.Channel = channel
		ack, err := d.a().post(m)
		if err != nil {
			d.accepted("alice multicasts", "", err)
			return nil
		}
		d.accepted("alice multicasts "+m.ID, fmt.Sprintf("%s, duplicate=%t", stored(ack), ack.Duplicate), nil)
	}
	shown, err := c.history(ctx, watermark)
	d.accepted("carol reads the history of "+channel, fmt.Sprintf("%d messages with historical=true", len(shown)), err)
	live, dropped, err := c.tail(sub, messageID(6))
	d.accepted("carol reads the live tail", fmt.Sprintf("%d surfaced, %d duplicate dropped", len(live), dropped), err)
	d.checkLate(append(shown, live...), dropped)
	d.lateRefusals(c)
	return nil
}

func (d *demo) checkLate(shown []surfaced, dropped int) {
	want := []surfaced{{messageID(1), true}, {messageID(4), true}, {messageID(5), true}, {messageID(6), false}}
	d.line("accepted", "each message once, history first", fmt.Sprintf("%d messages surfaced", len(shown)), slices.Equal(shown, want) && dropped == 1)
}

func (d *demo) lateRefusals(c *participant) {
	name := c.durable("chathist_")
	answer, err := c.tryPublish("$JS.API.CONSUMER.CREATE.CHAT_main."+name+"."+c.version.chat("ops"), []byte("{}"))
	d.refused("carol reads the history of ops, outside her read ACL", answer, err)
	answer, err = c.tryPublish("$JS.API.DIRECT.GET.CHAT_main", []byte("{}"))
	d.refused("carol reads CHAT by direct get", answer, err)
	answer, err = c.pinned(name)
	d.refused("carol asks for another filter than her grant's", answer, err)
}

// history reads one channel through the pinned single-filter consumer, up to the watermark, and then deletes the consumer.
func (c *participant) history(ctx context.Context, watermark uint64) ([]surfaced, error) {
	name := c.durable("chathist_")
	cons, err := c.js.CreateConsumer(ctx, "CHAT_main", jetstream.ConsumerConfig{Name: name, FilterSubject: c.version.chat(channel),
		AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true, InactiveThreshold: answerWait})
	if err != nil {
		return nil, err
	}
	msgs, err := fetchStored(ctx, cons)
	if err != nil {
		return nil, err
	}
	var out []surfaced
	for _, msg := range msgs {
		meta, err := msg.Metadata()
		if err != nil {
			return out, err
		}
		if meta.Sequence.Stream > watermark {
			continue // the live subscription delivers this one
		}
		x, err := c.version.receive(msg.Subject(), msg.Data())
		if err != nil {
			return out, err
		}
		if !c.seen[x.Message.ID] {
			c.seen[x.Message.ID] = true
			out = append(out, surfaced{x.Message.ID, true})
		}
	}
	return out, c.js.DeleteConsumer(ctx, "CHAT_main", name)
}

// fetchStored returns the messages that a new consumer has now. In a cluster, the answer to its creation can reach the client's server
// before the consumer's subscription does. A pull then finds no responder, and is repeated.
func fetchStored(ctx context.Context, cons jetstream.Consumer) ([]jetstream.Msg, error) {
	var msgs []jetstream.Msg
	err := retry.For(ctx, answerWait, 10*time.Millisecond, func() (bool, error) {
		batch, err := cons.FetchNoWait(100)
		if err == nil {
			for msg := range batch.Messages() {
				msgs = append(msgs, msg)
			}
			err = batch.Error()
		}
		return jsapi.Transient(err), err
	})
	return msgs, err
}

// tail reads the live subscription until the message with the last id.
func (c *participant) tail(sub *nats.Subscription, last string) (out []surfaced, dropped int, err error) {
	for {
		x, err := c.receive(sub)
		if err != nil {
			return out, dropped, err
		}
		if c.seen[x.Message.ID] {
			dropped++
			continue
		}
		c.seen[x.Message.ID] = true
		out = append(out, surfaced{x.Message.ID, false})
		if x.Message.ID == last {
			return out, dropped, nil
		}
	}
}

// pinned asks for a consumer with a filter in the request's body that differs from the filter in its subject.
func (c *participant) pinned(name string) (string, error) {
	body := fmt.Sprintf(`{"stream_name":"CHAT_main","config":{"name":%q,"filter_subject":"cotal.main.chat.>","ack_policy":"none"}}`, name)
	reply, err := c.nc.Request("$JS.API.CONSUMER.CREATE.CHAT_main."+name+"."+c.version.chat(channel), []byte(body), answerWait)
	if err != nil {
		return "", err
	}
	if refusal := jsapi.Refusal(reply.Data); refusal != nil {
		return refusal.Error(), nil
	}
	return "", errors.New("the broker created it")
}
