package cutover

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/nats/raw"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
	"github.com/cotalctl/cotalctl/internal/tool/probe/sandbox"
)

const (
	payload = "cutover"
	inbox   = subject.Inbox + ".cutover"
)

// Show tests each checked credential's permissions on a private broker, and tries to observe the effect of each overlap.
func (r *Report) Show(ctx context.Context, o sandbox.Options) error {
	o.Accounts, o.JetStream = []string{InPlace, Beside}, true
	broker, err := sandbox.Start(o)
	if err != nil {
		return err
	}
	defer broker.Close()
	for _, c := range r.Credentials {
		if c.ops == nil || c.Ended != "" {
			continue
		}
		if err := cmp.Or(ctx.Err(), r.show(broker, c)); err != nil {
			return fmt.Errorf("%s on the temporary broker: %w", c.File, err)
		}
	}
	return nil
}

func (r *Report) show(broker *sandbox.Broker, c *Credential) (err error) {
	var t trial
	if t.old, err = broker.Connect(c.Place, jwt.Permissions{Pub: written(c.user.May.Pub), Sub: written(c.user.May.Sub)}); err != nil {
		return err
	}
	defer t.old.Close()
	if t.peer, err = broker.Connect(InPlace, jwt.Permissions{}); err != nil {
		return err
	}
	defer t.peer.Close()
	verdicts, err := sandbox.Try(t.old, c.ops)
	if err != nil {
		return err
	}
	r.compareAll(c.File, c, verdicts, server.VERSION)
	for i, op := range c.ops {
		if c.Place == Beside && verdicts[i] == probe.Allowed {
			r.compare(c.File, "delivery across accounts of "+op.String(), t.delivered(op), false)
		}
	}
	for _, o := range slices.Concat(c.Errors, c.Notes) {
		if seen, tried := t.effect(o); tried {
			o.Shown = seen
			r.compare(c.File, "the effect of "+o.Witness, seen, true)
		}
	}
	return t.err
}

func written(list subject.List) (p jwt.Permission) {
	for _, e := range list.Allow {
		p.Allow = append(p.Allow, e.String())
	}
	for _, e := range list.Deny {
		p.Deny = append(p.Deny, e.String())
	}
	if list.AllowNone {
		p.Deny.Add(">")
	}
	return p
}

// trial pairs an old credential with an unrestricted user of the new space. After an error, its methods do nothing.
type trial struct {
	old, peer *raw.Conn
	err       error
}

func (t *trial) effect(o *Overlap) (seen, tried bool) {
	switch {
	case o.How == howAPI, o.op.Reply != "" && o.op.Subject != accountInfo:
		return false, false
	case o.op.Reply != "":
		return t.answer(t.old, o.op.Subject, o.op.Reply, "").Subject == o.op.Reply, true
	case o.store != nil:
		return t.handedOut(o), true
	}
	return t.delivered(o.op), true
}

func (t *trial) send(c *raw.Conn, line string) []raw.Msg {
	var reply raw.Reply
	if t.err == nil {
		reply, t.err = c.One(line)
	}
	return reply.Msgs
}

// delivered reports whether op carries a message between the two users. No wait is needed: the server queues the message before it answers
// the sender.
func (t *trial) delivered(op probe.Op) bool {
	from, to := t.old, t.peer
	if op.Dir == subject.Sub {
		from, to = to, from
	}
	t.send(to, raw.Sub(op.Subject, op.Queue, "s"))
	t.send(from, raw.Pub(op.Subject, "", payload))
	return slices.ContainsFunc(t.send(to, "UNSUB s"), func(m raw.Msg) bool { return m.Data == payload })
}

// answer sends a request and returns what the peer receives on the reply subject.
func (t *trial) answer(from *raw.Conn, request, replyTo, body string) raw.Msg {
	t.send(t.peer, raw.Sub(replyTo, "", "r"))
	reply := raw.Reply{Msgs: t.send(from, raw.Pub(request, replyTo, body))}
	if t.err == nil && len(reply.Msgs) == 0 {
		reply, t.err = t.peer.Await()
	}
	if t.send(t.peer, "UNSUB r"); len(reply.Msgs) == 0 {
		return raw.Msg{}
	}
	return reply.Msgs[0]
}

type object = map[string]any

func (t *trial) api(request string, body object) raw.Msg {
	var text []byte
	if body != nil {
		text, _ = json.Marshal(body) // cannot fail for strings and numbers
	}
	msg := t.answer(t.peer, subject.API+request, inbox, string(text))
	if t.err == nil && strings.Contains(msg.Data, `"err_code"`) {
		t.err = fmt.Errorf("%s: %s", request, msg.Data)
	}
	return msg
}

// handedOut reports whether a consumer with the new filter delivers a message that the old credential published earlier.
func (t *trial) handedOut(o *Overlap) bool {
	stream := o.store.Stream
	t.api("STREAM.CREATE."+stream, object{"name": stream, "subjects": o.store.Captures, "storage": "memory"})
	defer t.api("STREAM.DELETE."+stream, nil)
	t.answer(t.old, o.op.Subject, inbox, payload)
	t.api("CONSUMER.CREATE."+stream+".new",
		object{"stream_name": stream, "config": object{"durable_name": "new", "ack_policy": "explicit", "filter_subject": o.filter}})
	return t.api("CONSUMER.MSG.NEXT."+stream+".new", object{"batch": 1}).Data == payload
}
