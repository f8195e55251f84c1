package socket

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/cotalctl/cotalctl/broker/aep/subscription"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// subscriber sends the events of one subscription.
type subscriber struct {
	id   raw
	stop context.CancelFunc
	done chan struct{}
}

// parseSubscribe parses a subscribe frame. A malformed member is an error, because ignoring it would widen the subscription.
func parseSubscribe(text []byte) (request subscription.Request, err error) {
	o, err := parseObject(text)
	if err != nil {
		return request, errors.New("the frame is not a JSON object, or has a duplicate key")
	}
	request.Ceiling = aep.Full
	if filter, ok := o["filter"]; ok {
		if request.Filter, err = aep.ParseFilter(filter); err != nil {
			return request, err
		}
	}
	if from := o.member("from"); from != nil {
		if request.From, request.All, err = aep.ParseFrom(from); err != nil {
			return request, err
		}
	}
	if o.member("capture") != nil {
		if request.Ceiling, err = aep.ParseCapture(as[string](o, "capture")); err != nil {
			return request, fmt.Errorf("capture: %w", err)
		}
	}
	switch string(o.member("live")) {
	case "", "true", "1", `"1"`:
	case "false", "0", `"0"`:
		request.ReplayOnly = true
	default:
		return request, errors.New("live must be true or false")
	}
	return request, nil
}

// subscribe handles a subscribe frame (§6.5). An accepted request replaces a running subscription with the same id.
func (c *conn) subscribe(m message) {
	id := requestID(m.text)
	if !c.mayWatch(id) {
		return
	}
	if m.tooLarge() {
		c.refuseRequest(id, limitExceeded, fmt.Sprintf("the frame has more than %d bytes", maxMessage))
		return
	}
	request, err := parseSubscribe(m.text)
	if err != nil {
		c.refuseRequest(id, invalidFilter, err.Error())
		return
	}
	sub, limit := c.open(id, request)
	if sub == nil {
		c.refuseRequest(id, limitExceeded, limit)
		return
	}
	c.stopSubscriber(id)
	c.send(replyFrame{"subscribed", id})
	ctx, stop := context.WithCancel(c.ctx)
	s := &subscriber{id, stop, make(chan struct{})}
	c.subscriptions[string(id)] = s
	c.senders.Go(func() {
		defer close(s.done)
		defer c.quota.subscriptions.give()
		defer sub.Close()
		if err := c.follow(ctx, s, sub); err != nil && ctx.Err() == nil {
			c.config.Logger.Warn("a subscription failed because of the event log", "error", err)
			c.end(unreadable)
		}
	})
}

// open takes a subscription slot and opens the subscription. If a limit prevents that, it says which one.
func (c *conn) open(id raw, request subscription.Request) (sub *subscription.Subscription, limit string) {
	if c.subscriptions == nil {
		c.subscriptions = map[string]*subscriber{}
	}
	for key, s := range c.subscriptions {
		select {
		case <-s.done: // a replay-only subscription has finished
			c.stopSubscriber(raw(key))
		default:
		}
	}
	switch {
	case len(c.subscriptions) >= c.config.Subscriptions && c.subscriptions[string(id)] == nil:
		return nil, fmt.Sprintf("a socket may have at most %d subscriptions", c.config.Subscriptions)
	case !c.quota.subscriptions.try():
		return nil, fmt.Sprintf("an instance serves at most %d subscriptions, and at most %d for one party", 2*c.config.Sockets, 2*c.config.PartySockets)
	}
	err := c.retry(c.ctx, func() (err error) {
		sub, err = c.config.Source.Open(c.ctx, c.login, request)
		return err
	})
	if err != nil { // also reports a broker outage as limit-exceeded, because the protocol has no better code
		c.quota.subscriptions.give()
		_, limit = refusal(err)
		return nil, limit
	}
	return sub, ""
}

// unsubscribe also acknowledges an id that has no subscription.
func (c *conn) unsubscribe(id raw) {
	if id == nil {
		c.refuseRequest(nil, invalidFilter, badID)
		return
	}
	c.stopSubscriber(id)
	c.send(replyFrame{"unsubscribed", id})
}

// stopSubscriber returns when the subscription sends no more.
func (c *conn) stopSubscriber(id raw) {
	if s := c.subscriptions[string(id)]; s != nil {
		s.stop()
		<-s.done
		delete(c.subscriptions, string(id))
		c.writing.Lock()
		defer c.writing.Unlock()
		c.delivered.forget(s)
	}
}

// follow sends the replay, and then the live events. A replay uses much memory, so it needs a slot of quota.replays.
func (c *conn) follow(ctx context.Context, s *subscriber, sub *subscription.Subscription) error {
	live := !sub.ReplayOnly
	if sub.All || len(sub.From) > 0 {
		if !c.quota.replays.wait(ctx) {
			return nil
		}
		sub.ReplayOnly = true
		err := c.sendItems(ctx, s, sub)
		if c.quota.replays.give(); err != io.EOF {
			return err
		}
	}
	if !live {
		c.send(replayFrame{Type: "replay-complete", Sub: s.id})
		return nil
	}
	sub.ReplayOnly = false
	return c.sendItems(ctx, s, sub)
}

func (c *conn) sendItems(ctx context.Context, s *subscriber, sub *subscription.Subscription) error {
	for ctx.Err() == nil {
		items, err := sub.Next(ctx)
		if err != nil {
			return err
		}
		frames := make([][]byte, len(items))
		for i, item := range items {
			if p := item.Exhausted; p != nil {
				frames[i] = encode(replayFrame{"replay-exhausted", s.id, p.Session, map[string]int64{"epoch": p.Epoch, "seq": p.Seq}})
			} else {
				frames[i] = item.Event.Bytes()
			}
		}
		c.writing.Lock()
		if ctx.Err() == nil {
			c.delivered.note(s, items)
			c.writeLocked(frames...)
		}
		c.writing.Unlock()
	}
	return ctx.Err()
}
