package endpoint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/broker/aep/subscription"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// stream serves GET /stream (§3.3).
func (e *Endpoint) stream(w http.ResponseWriter, r *http.Request) {
	l, err := e.config.Logins.Of(r)
	if err != nil {
		login.Refuse(w, err)
		return
	}
	defer l.Release()
	if !l.MayConsume(e.config.Space) {
		refuse(w, refusal{Status: http.StatusForbidden, Code: "unauthorized", Detail: "the login may not see any events"})
		return
	}
	request, withCursor, err := parseRequest(r)
	if err != nil {
		refuse(w, refusal{Status: http.StatusBadRequest, Code: "invalid-filter", Detail: err.Error()})
		return
	}
	if !e.streams.Take(l.Party(), 1) {
		refuse(w, refusal{Status: http.StatusTooManyRequests, Code: "limit-exceeded",
			Detail: fmt.Sprintf("an instance serves at most %d streams, and at most %d for one party", e.config.Streams, e.config.PartyStreams)})
		return
	}
	defer e.streams.Give(l.Party(), 1)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(l.Context(), cancel)()
	defer context.AfterFunc(e.config.Context, cancel)()

	sub, err := e.config.Subscribe(ctx, l, request) // subscribe first, so that a client that has the headers misses no later event
	if errors.Is(err, subscription.ErrLimit) {
		refuse(w, refusal{Status: http.StatusBadRequest, Code: "limit-exceeded", Detail: err.Error()})
		return
	} else if err != nil {
		refuse(w, e.unavailable(ctx, err))
		return
	}
	defer sub.Close()
	if err := e.deliver(ctx, w, sub, withCursor); request.ReplayOnly && err != io.EOF {
		panic(http.ErrAbortHandler) // a clean end would tell the client that the replay is complete
	}
}

// deliver writes events until the stream ends, and returns the cause.
func (e *Endpoint) deliver(ctx context.Context, w http.ResponseWriter, sub Subscription, withCursor bool) (err error) {
	out := openSSE(ctx, w, e.config.Limits)
	defer out.close()
	for items := []subscription.Item(nil); ; { // the first round sends the headers
		var last []byte
		if withCursor {
			if stored, ok := sub.Cursor(); ok {
				last = fmt.Appendf(nil, ": cursor %d\n\n", stored)
			}
		}
		if err := out.send(items, last); err != nil {
			return err
		}
		if items, err = sub.Next(ctx); err != nil {
			break
		}
	}
	if _, live := sub.Cursor(); withCursor && live && errors.Is(err, eventlog.ErrEvicted) {
		_ = out.send(nil, []byte(": cursor-exhausted\n\n")) // the stream ends in any case
	} else if err != io.EOF && ctx.Err() == nil {
		e.config.Logger.Warn("a stream failed because of the event log", "error", err)
	}
	return err
}

// parseRequest reads the query. A malformed parameter is an error, because ignoring it would widen the subscription.
func parseRequest(r *http.Request) (request subscription.Request, withCursor bool, err error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return request, false, errors.New("the query is not URL-encoded") // the cause may quote a token
	}
	request.Ceiling = aep.Full
	for _, name := range []string{"filter", "capture", "from", "live", "cursor"} {
		switch values := query[name]; len(values) {
		case 0:
		case 1:
			err = setParameter(&request, name, values[0])
		default:
			err = errors.New("it is given more than once")
		}
		if err != nil {
			return request, false, fmt.Errorf("%s: %w", name, err)
		}
	}
	if request.After != nil && (query.Has("from") || request.ReplayOnly) {
		return request, false, errors.New("cursor: a number cannot be combined with from or live=0")
	}
	if id := r.Header.Get("Last-Event-Id"); id != "" && !query.Has("from") && request.After == nil {
		position, err := aep.ParsePosition(id)
		if err != nil {
			return request, false, fmt.Errorf("header Last-Event-ID: %w", err)
		}
		request.From = []aep.Position{position}
	}
	return request, query.Has("cursor"), nil
}

func setParameter(request *subscription.Request, name, value string) (err error) {
	switch name {
	case "filter":
		request.Filter, err = aep.ParseFilter([]byte(value))
	case "capture":
		request.Ceiling, err = aep.ParseCapture(value)
	case "from":
		request.From, request.All, err = aep.ParseFrom([]byte(value))
	case "live":
		live, err := strconv.ParseBool(value)
		if request.ReplayOnly = !live; err != nil {
			return errors.New("it must be 0 or 1")
		}
	case "cursor":
		if stored, err := strconv.ParseUint(value, 10, 63); err == nil {
			request.After = &stored
		} else if value != "now" {
			return errors.New("it must be now, or the number from a cursor comment")
		}
	}
	return err
}
