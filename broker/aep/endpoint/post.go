package endpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"os"
	"strings"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	firstRead = 8 << 10  // initial buffer for a body; it grows only when full
	largeBody = 64 << 10 // a larger buffer may not use the part of the quota that is kept for small bodies
	maxDrain  = 64 << 20
)

var errCommand = errors.New("a command needs the WebSocket binding (AEP-0004 §4 item 1)")

// post serves POST /events (§3.2).
func (e *Endpoint) post(w http.ResponseWriter, r *http.Request) {
	if major, _, _ := strings.Cut(r.Header.Get("Aep-Version"), "."); major != "0" {
		answer(w, http.StatusUpgradeRequired, map[string][]string{"versions": {aep.Version}})
		return
	}
	l, err := e.config.Logins.Of(r)
	if err != nil {
		login.Refuse(w, err)
		return
	}
	defer l.Release()
	batch, refused := isBatch(r.Header)
	if refused != nil {
		refuse(w, *refused)
		return
	}
	body, refused := e.read(r, l.Party())
	if refused != nil {
		e.held.Give(l.Party(), cap(body))
		refuseUnread(w, r, *refused)
		return
	}
	defer e.held.Give(l.Party(), cap(body))
	if refused := e.store(r.Context(), l, body, batch); refused != nil {
		refuse(w, *refused)
		return
	}
	w.WriteHeader(http.StatusAccepted)
}

func isBatch(h http.Header) (bool, *refusal) {
	kind, _, _ := strings.Cut(h.Get("Content-Type"), ";")
	kind = strings.ToLower(strings.TrimSpace(kind))
	detail := "the Content-Type must be application/json or application/x-ndjson"
	switch encoding := h.Get("Content-Encoding"); {
	case encoding != "" && !strings.EqualFold(encoding, "identity"):
		detail = "the body must not have a Content-Encoding"
	case kind == "application/json":
		return false, nil
	case kind == "application/x-ndjson":
		return true, nil
	}
	return false, &refusal{Status: http.StatusUnsupportedMediaType, Code: "unsupported-media-type", Detail: detail}
}

// read reads the body and charges cap(body) to the party's quota. The caller must release that amount, also after a refusal.
func (e *Endpoint) read(r *http.Request, party string) (body []byte, _ *refusal) {
	most := e.config.Body + 1 // the extra byte distinguishes EOF from a body that is too large
	if r.ContentLength >= 0 && r.ContentLength < int64(most) {
		most = int(r.ContentLength) + 1
	}
	for r.ContentLength <= int64(e.config.Body) && len(body) < most {
		if len(body) == cap(body) {
			size := min(max(8*len(body), firstRead), most)
			take := e.held.Take
			if size > largeBody {
				take = e.held.TakeMuch
			}
			if !take(party, size-cap(body)) {
				return body, &refusal{Status: http.StatusServiceUnavailable, Code: "limit-exceeded",
					Detail: "too much data is being uploaded at once; try again"}
			}
			body = append(make([]byte, 0, size), body...)
		}
		n, err := r.Body.Read(body[len(body):cap(body)])
		switch body = body[:len(body)+n]; {
		case err == io.EOF && len(body) < most:
			return body, nil
		case errors.Is(err, os.ErrDeadlineExceeded):
			return body, &refusal{Status: http.StatusRequestTimeout, Code: "timeout",
				Detail: fmt.Sprintf("the body took more than %s", e.config.ReadTimeout)}
		case err != nil && err != io.EOF:
			return body, &refusal{Status: http.StatusBadRequest, Code: "invalid-event", Detail: "the body is cut off"}
		}
	}
	return body, &refusal{Status: http.StatusRequestEntityTooLarge, Code: "too-large",
		Detail: fmt.Sprintf("the body has more than %d bytes", e.config.Body)}
}

// refuseUnread answers at once and then discards the body. Many clients read only after sending everything, and would otherwise see a
// connection reset.
func refuseUnread(w http.ResponseWriter, r *http.Request, refused refusal) {
	if r.ProtoMajor > 1 {
		refuse(w, refused)
		return
	}
	w.Header().Set("Connection", "close")
	refuse(w, refused)
	if http.NewResponseController(w).Flush() == nil {
		_, _ = io.CopyN(io.Discard, r.Body, maxDrain)
	}
}

// store appends all events of a body, or refuses them all.
func (e *Endpoint) store(ctx context.Context, l *login.Login, body []byte, batch bool) *refusal {
	events := make([]*aep.Event, 0, min(len(body)/256+1, 1024))
	for index, line := range lines(body, batch) {
		event, err := parse(line)
		if err != nil {
			return refusalOf(err, index, batch)
		}
		events = append(events, event)
	}
	if len(events) == 0 {
		return nil
	}
	err := e.config.Store.Append(ctx, l, events)
	if err == nil {
		return nil
	}
	if refused, ok := errors.AsType[*eventlog.Refusal](err); ok {
		n := 0
		for index := range lines(body, batch) {
			if n == refused.Index {
				return refusalOf(refused.Err, index, batch)
			}
			n++
		}
	}
	return new(e.unavailable(ctx, err))
}

// lines yields the text of each event with the index of its line. A batch may have blank lines.
func lines(body []byte, batch bool) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		if !batch {
			yield(0, bytes.TrimRight(body, space))
			return
		}
		index := 0
		for line := range bytes.Lines(body) {
			if line = bytes.TrimRight(line, space); len(line) > 0 && !yield(index, line) {
				return
			}
			index++
		}
	}
}

// space is the white space of JSON.
const space = " \t\r\n"

func parse(line []byte) (*aep.Event, error) {
	if len(line) > eventlog.MaxEventBytes {
		return nil, eventlog.ErrTooLarge
	}
	event, err := aep.Parse(line)
	if err == nil && event.IsCommand() {
		return nil, errCommand
	}
	return event, err
}

func refusalOf(err error, index int, batch bool) *refusal {
	r := &refusal{Status: http.StatusBadRequest, Code: "invalid-event", Detail: err.Error()}
	switch {
	case errors.Is(err, errCommand), errors.Is(err, eventlog.ErrForbidden), errors.Is(err, eventlog.ErrForeignSource):
		r.Status, r.Code = http.StatusForbidden, "unauthorized"
	case errors.Is(err, eventlog.ErrTooLarge):
		r.Status, r.Code = http.StatusRequestEntityTooLarge, "too-large"
	}
	if batch {
		r.Index = new(index)
	}
	return r
}
