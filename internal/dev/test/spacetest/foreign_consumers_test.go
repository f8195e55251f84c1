//go:build integration

package spacetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
	"github.com/cotalctl/cotalctl/internal/nats/accounthash"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// managed has the streams on which Appendix B lets a profile manage consumers of any name.
var managed = map[string][]string{"observer": {"CHAT"}, "admin": {"CHAT", "DM"}}

// TestForeignConsumers sends every request that disturbs a consumer to every consumer of the contract, as observer and as admin. The
// broker must refuse each, except where no subject can say so. Those cases are the residual FOREIGN-CONSUMER, and must still succeed.
func TestForeignConsumers(t *testing.T) {
	t.Parallel()
	topologies(t, func(t *testing.T, s *spacetest.Space) {
		for _, id := range sorted.Keys(s.Contract.Consumers) {
			t.Run(id, func(t *testing.T) { disturbAll(t, s, s.Contract.Consumers[id]) })
		}
	})
}

func disturbAll(t *testing.T, s *spacetest.Space, declared *contract.Consumer) {
	c := newForeignConsumer(t, s, declared)
	holders := map[string]*spacetest.Holder{}
	for profile := range managed {
		holders[profile] = s.Open(t, profile, nil)
	}
	for _, r := range jsmodel.With(jsmodel.Steers | jsmodel.Pulls | jsmodel.Acknowledges | jsmodel.Moves) {
		if !r.NamesConsumer() && r != jsmodel.CreateUnnamed {
			continue
		}
		_, possible := c.try(c.unlimited.Conn, r)
		if !possible && !r.Does(jsmodel.Moves) && r.Verb != "consumer.unpin" { // these need a cluster or a priority group
			t.Errorf("%s: an unrestricted user does not disturb the consumer", r.Form)
		}
		for _, profile := range sorted.Keys(managed) {
			refused, disturbed := c.try(holders[profile].Conn, r)
			residual := slices.Contains(managed[profile], declared.Resource) && inAppendixB(r) && (!c.fixedName || !r.NamesConsumer())
			if refused == residual || disturbed != residual {
				t.Errorf("%s, %s: refused %t, disturbed %t; is a residual: %t", profile, r.Form, refused, disturbed, residual)
			}
		}
	}
}

// TestOwnConsumersOfObservers is the control of [TestForeignConsumers]: the denies take nothing from a reader of the history.
func TestOwnConsumersOfObservers(t *testing.T) {
	t.Parallel()
	s := spacetest.New(t, load(t), "split", 1)
	for _, profile := range sorted.Keys(managed) {
		h := s.Open(t, profile, nil)
		watch(t, s, h, profile)
		name := "fanout_" + profile
		h.Durable("CHAT_main", name, wire+"chat.>", nil)
		h.Ack(h.Next("CHAT_main", name))
		h.API("CONSUMER.DELETE.CHAT_main."+name, nil, nil)
		h.API("CONSUMER.INFO.CHAT_main.fanout", nil, nil)
	}
}

// TestUnnamedCreateExpiresFanout measures the worst of the residual. Appendix B grants this subject, and it does not name the consumer.
func TestUnnamedCreateExpiresFanout(t *testing.T) {
	t.Parallel()
	s := spacetest.New(t, load(t), "split", 1)
	js := s.Admin(t, "CHAT")
	config := natstest.Must(js.ConsumerInfo("CHAT_main", "fanout"))(t).Config
	config.Durable = ""
	config.InactiveThreshold = time.Millisecond
	s.Open(t, "observer", nil).API("CONSUMER.CREATE.CHAT_main", map[string]any{"stream_name": "CHAT_main", "config": config}, nil)
	natstest.Until(t, "fanout to expire", func() bool {
		_, err := js.ConsumerInfo("CHAT_main", "fanout")
		return errors.Is(err, nats.ErrConsumerNotFound)
	})
}

// inAppendixB reports whether Appendix B gives observers a request.
func inAppendixB(r *jsmodel.Request) bool {
	return slices.Contains([]*jsmodel.Request{jsmodel.CreateUnnamed, jsmodel.CreateNamed, jsmodel.CreateFiltered, jsmodel.DeleteConsumer,
		jsmodel.Next, jsmodel.ShortAck}, r)
}

// foreignConsumer has the name and stream of a declared consumer.
type foreignConsumer struct {
	t         *testing.T
	unlimited *spacetest.Holder
	js        nats.JetStreamContext
	account   string // its public key
	stream    string
	name      string
	filter    string
	fixedName bool // it is the same for all users of a space, so a subject can deny it
	stored    int
	pending   *nats.MsgMetadata // the delivery that awaits its acknowledgement
}

func newForeignConsumer(t *testing.T, s *spacetest.Space, declared *contract.Consumer) *foreignConsumer {
	home := s.Home(t, declared.Resource)
	c := &foreignConsumer{t: t, unlimited: s.Unlimited(t, home), js: s.Admin(t, declared.Resource), account: s.Account(t, home).PublicKey(),
		stream: s.Stream(t, declared.Resource), fixedName: true}
	for _, part := range declared.Name.Parts {
		switch {
		case part.Path == nil:
			c.name += part.Lit
		case part.Path[0] == "space":
			c.name += s.Name
		default:
			c.name += "x"
			c.fixedName = false
		}
	}
	c.filter = natstest.Must(c.js.StreamInfo(c.stream))(t).Config.Subjects[0]
	c.renew()
	return c
}

// renew creates the consumer again, with a message that awaits its acknowledgement and one that awaits delivery.
func (c *foreignConsumer) renew() {
	for name := range c.js.ConsumerNames(c.stream) { // a work queue allows only one
		natstest.OK(c.t, c.js.DeleteConsumer(c.stream, name))
	}
	c.unlimited.Durable(c.stream, c.name, c.filter, map[string]any{"ack_wait": time.Hour})
	for range 2 {
		c.stored++
		c.unlimited.Store(probe.Fill(c.filter, fmt.Sprint(c.name, c.stored)), "stored")
	}
	first := c.unlimited.Next(c.stream, c.name)
	c.pending = natstest.Must(first.Metadata())(c.t)
}

// state returns what a request may disturb.
func (c *foreignConsumer) state() string {
	info, err := c.js.ConsumerInfo(c.stream, c.name)
	if errors.Is(err, nats.ErrConsumerNotFound) {
		return "deleted"
	}
	natstest.OK(c.t, err)
	var pause struct{ Paused bool }
	c.unlimited.API("CONSUMER.INFO."+c.stream+"."+c.name, nil, &pause)
	return fmt.Sprint(info.Config.MaxDeliver, info.Delivered.Consumer, info.NumAckPending, pause.Paused)
}

// try sends a request and waits for the answer or the refusal. It renews a consumer that was disturbed.
func (c *foreignConsumer) try(nc *nats.Conn, r *jsmodel.Request) (refused, disturbed bool) {
	before := c.state()
	subject, body := c.request(r)
	ctx, cancel := context.WithTimeout(c.t.Context(), spacetest.Patience)
	defer cancel()
	nc.SetErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
		if errors.Is(err, nats.ErrPermissionViolation) {
			cancel()
		}
	})
	_, err := nc.RequestWithContext(ctx, subject, []byte(body))
	refused = errors.Is(err, context.Canceled)
	if !refused && !errors.Is(err, nats.ErrNoResponders) {
		natstest.OK(c.t, err)
	}
	disturbed = c.state() != before
	if disturbed {
		c.renew()
	}
	return refused, disturbed
}

func (c *foreignConsumer) request(r *jsmodel.Request) (subject, body string) {
	subject = string(r.On(c.stream, c.name, c.filter))
	edit := func(nameKey string) string {
		return fmt.Sprintf(`{"stream_name":%q,"config":{%q:%q,"filter_subject":%q,"ack_policy":"explicit","max_deliver":1}}`,
			c.stream, nameKey, c.name, c.filter)
	}
	position := fmt.Sprintf("%s.%s.1.%d.%d.1.0", c.stream, c.name, c.pending.Sequence.Stream, c.pending.Sequence.Consumer)
	switch r {
	case jsmodel.CreateUnnamed:
		body = edit("name")
	case jsmodel.CreateNamed, jsmodel.CreateFiltered, jsmodel.CreateDurable:
		body = edit("durable_name")
	case jsmodel.PauseConsumer:
		body = fmt.Sprintf(`{"pause_until":%q}`, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	case jsmodel.ShortAck:
		subject = "$JS.ACK." + position
	case jsmodel.LongAck:
		subject = accounthash.Resolve("$JS.ACK._.{{account-hash()}}.", c.account, "") + position
	}
	return subject, body
}
