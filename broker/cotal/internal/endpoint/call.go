package endpoint

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/wire"
)

// Caller is a connection and the identity that its credential pins.
type Caller struct {
	Conn      *nats.Conn
	Space     string
	Principal wire.Principal
	UID       string
}

// Call runs a command within the budget and reads its result with [Decode]. The responder's refusal is an [*Error].
// If no instance serves the command, the error is [nats.ErrNoResponders].
func (c Caller) Call(ctx context.Context, op Op, budget time.Duration, args, result any) (err error) {
	if !ValidSpace(c.Space) || !ValidPrincipal(c.Principal) || !ValidUID(c.UID) {
		return fmt.Errorf("invalid caller %q with UID %q in space %q", c.Principal, c.UID, c.Space)
	}
	ctx, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	deadline, _ := ctx.Deadline()
	e := envelope{V: 1, ID: rand.Text(), Op: op, Class: wire.ClassEphemeral, ReplyExpected: new(true),
		From: sender{c.Principal.Dot(), c.Principal.Actor}, DeadlineMs: max(1, time.Until(deadline).Milliseconds())}
	if e.Args, err = json.Marshal(args); err != nil {
		return err
	}
	data, err := c.exchange(ctx, e)
	if err != nil {
		return err
	}
	var r reply
	switch err = unmarshal(data, &r); {
	case err != nil:
	case r.V != 1 || r.ID != e.ID || r.OK != (r.Error == nil) || r.OK != (r.Data != nil):
		err = errors.New("v, id or ok does not fit")
	case !r.OK:
		return r.Error
	default:
		err = Decode(r.Data, result)
	}
	if err != nil {
		return fmt.Errorf("malformed reply: %w", err)
	}
	return nil
}

// exchange names the caller's inbox as the transport's reply subject, only to hear the server's "no responders" there.
func (c Caller) exchange(ctx context.Context, e envelope) ([]byte, error) {
	body, err := json.Marshal(e)
	if err := errors.Join(err, ctx.Err()); err != nil {
		return nil, err
	}
	tail, sentinel := c.Principal.Dot()+"."+c.UID+"."+rand.Text(), c.Conn.NewInbox()
	replies, statuses := make(chan *nats.Msg, 1), make(chan *nats.Msg, 1)
	replyRail := "cotal." + c.Space + ".ep.reply." + e.Op.Endpoint + ".*.*." + tail
	for subject, ch := range map[string]chan *nats.Msg{replyRail: replies, sentinel: statuses} {
		sub, err := c.Conn.ChanSubscribe(subject, ch)
		if err != nil {
			return nil, err
		}
		defer sub.Unsubscribe()
	}
	if err := c.Conn.PublishRequest(rail(c.Space, e.Op)+tail, sentinel, body); err != nil {
		return nil, err
	}
	for {
		select {
		case msg := <-replies:
			return msg.Data, nil
		case msg := <-statuses:
			if msg.Header.Get("Status") == "503" {
				return nil, nats.ErrNoResponders
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
