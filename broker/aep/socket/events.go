package socket

import (
	"errors"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/subscription"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func parseEvent(m message) (*aep.Event, error) {
	if m.tooLarge() {
		return nil, eventlog.ErrTooLarge
	}
	return aep.Parse(m.text)
}

// store claims the events' sessions and appends the events in order. Each refused event gets an error frame.
func (c *conn) store(events []*aep.Event) {
	for _, e := range events {
		if c.link != nil && e.Sequenced {
			c.link.Claim(e.Session)
		}
	}
	c.append(events)
}

func (c *conn) append(events []*aep.Event) {
	for len(events) > 0 {
		err := c.retry(c.work, func() error { return c.config.Source.Log.Append(c.work, c.login, events) })
		refused, ok := errors.AsType[*eventlog.Refusal](err)
		if !ok {
			c.settle(err, events...)
			return
		}
		c.append(events[:refused.Index])
		c.settle(err, events[refused.Index])
		events = events[refused.Index+1:]
	}
}

func (c *conn) route(command *aep.Event, m message) {
	c.awaitOthers(m)
	var unknown error // of an attempt that may have stored the command; a later refusal does not disprove that
	send := func() error {
		err := c.config.Router.SendQueued(c.work, c.login, command, "", m.arrived)
		if code, _ := refusal(err); code == unavailable {
			unknown = err
		} else if err != nil && unknown != nil {
			return unknown
		}
		return err
	}
	c.settle(c.retry(c.work, send), command)
}

// awaitOthers delays m by Limits.Lag, so that a claim sent just before on another socket is handled first. Clients cannot wait for that
// themselves, because events are not acknowledged.
func (c *conn) awaitOthers(m message) {
	_ = retry.Sleep(c.work, c.config.Lag-time.Since(m.arrived))
}

// settle marks events as handled. If err is not nil, it sends an error frame for each.
func (c *conn) settle(err error, events ...*aep.Event) {
	c.handled = events[len(events)-1].ID
	if err == nil {
		return
	}
	code, detail := refusal(err)
	if code == unavailable { // log the cause, which the frame omits because it may name servers
		c.config.Logger.Warn("events of a socket were not stored", "party", c.login.Party(), "events", len(events), "error", err)
	}
	frames := make([][]byte, len(events))
	for i, e := range events {
		frames[i] = encode(errorFrame{Type: "error", Cause: e.ID, Code: code, Detail: detail})
	}
	c.write(frames...)
}

// refuseInvalid answers a message that is neither a frame nor a valid event.
func (c *conn) refuseInvalid(m message, kind string, err error) {
	frame := errorFrame{Type: "error", Cause: peekString(m.text, "id"), Code: invalidEvent, Detail: err.Error()}
	switch {
	case m.tooLarge():
		frame.Code = tooLarge
	case isUnknownCommand(kind) && c.login.Anonymous:
		frame.Code, frame.Detail = unauthorized, "control needs a token"
	case isUnknownCommand(kind):
		frame.Code, frame.Detail = control.Unsupported, "AEP 0.1 has no such command; a vendor's commands are named x.{vendor}.control.{verb}"
	}
	c.send(frame)
}

// isUnknownCommand reports whether a type looks like a core command, but is not one. The sender of such an event expects a rejection.
func isUnknownCommand(kind string) bool {
	e := aep.Event{Type: kind}
	return strings.HasPrefix(kind, "control.") && !e.IsCommand() && kind != "control.accepted" && kind != "control.rejected"
}

// refusal returns the code and detail for an error, or empty strings for nil.
func refusal(err error) (code, detail string) {
	if r, ok := errors.AsType[*control.Refusal](err); ok {
		return r.Code, r.Detail
	}
	_, refused := errors.AsType[*eventlog.Refusal](err)
	switch {
	case err == nil:
		return "", ""
	case errors.Is(err, eventlog.ErrForbidden), errors.Is(err, eventlog.ErrForeignSource):
		return unauthorized, err.Error()
	case errors.Is(err, subscription.ErrLimit):
		return limitExceeded, err.Error()
	case refused:
		return invalidEvent, err.Error()
	}
	return unavailable, "the event log does not answer; try again"
}
