package socket

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// The codes of error frames, in addition to those of package control.
const (
	helloRequired      = "hello-required"
	versionUnsupported = "version-unsupported"
	invalidFilter      = "invalid-filter"
	limitExceeded      = "limit-exceeded"
	unauthorized       = control.Unauthorized
	invalidEvent       = "invalid-event"
	tooLarge           = "too-large"
	unavailable        = "unavailable"
)

// maxID is the size limit of the id of a request, in bytes of JSON.
const maxID = 256

type raw = json.RawMessage

type errorFrame struct {
	Type     string   `json:"type"`
	ID       raw      `json:"id,omitempty"`    // the id of the refused request
	Cause    string   `json:"cause,omitempty"` // the id of the refused event
	Code     string   `json:"code"`
	Detail   string   `json:"detail"`
	Versions []string `json:"versions,omitempty"`
}

func errorOf(why *ending) errorFrame {
	frame := errorFrame{Type: "error", Code: why.code, Detail: why.reason}
	if why.code == versionUnsupported {
		frame.Versions = []string{aep.Version}
	}
	return frame
}

type replyFrame struct {
	Type string `json:"type"`
	ID   raw    `json:"id"`
}

type rosterFrame struct {
	replyFrame
	Entries []control.Claim `json:"entries"`
}

type pingFrame struct {
	Type string `json:"type"`
	T    raw    `json:"t,omitempty"`
}

type replayFrame struct {
	Type     string           `json:"type"`
	Sub      raw              `json:"sub"`
	Session  string           `json:"session,omitempty"`
	Earliest map[string]int64 `json:"earliest,omitempty"`
}

type closingFrame struct {
	Type      string     `json:"type"`
	Reason    string     `json:"reason"`
	Delivered []position `json:"delivered"`
	Truncated bool       `json:"truncated,omitempty"`
	Handled   string     `json:"handled,omitempty"`
}

func encode(frame any) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(frame) // cannot fail: raw values were validated when parsed
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// object holds the members of a JSON object, by case-sensitive name.
type object map[string]raw

// parseObject parses a JSON object, and refuses duplicate names.
func parseObject(text []byte) (o object, err error) {
	err = jsonv2.Unmarshal(text, &o)
	return o, err
}

// member returns the named member, or nil if it is absent or null.
func (o object) member(name string) raw {
	if string(o[name]) == "null" {
		return nil
	}
	return o[name]
}

// as returns a member, or the zero value if it has another type.
func as[T any](o object, name string) T {
	var value, zero T
	if jsonv2.Unmarshal(o[name], &value) != nil {
		return zero
	}
	return value
}

// peek returns the first member with the given name, even if the JSON after it is malformed or truncated.
func peek(text []byte, name string) raw {
	dec := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if open, err := dec.ReadToken(); err != nil || open.Kind() != '{' {
		return nil
	}
	for {
		key, err := dec.ReadToken()
		if err != nil || key.Kind() != '"' {
			return nil
		}
		found := key.String() == name
		if value, err := dec.ReadValue(); err != nil || found {
			return raw(value.Clone())
		}
	}
}

func peekString(text []byte, name string) (s string) {
	_ = json.Unmarshal(peek(text, name), &s) // other JSON types yield ""
	return s
}

// requestID returns the id of a request, to be echoed. It is nil unless it is a short string or a number.
func requestID(text []byte) raw {
	id := jsontext.Value(peek(text, "id"))
	if kind := id.Kind(); kind != '"' && kind != '0' || len(id) > maxID || !id.IsValid() {
		return nil
	}
	return raw(id)
}

var badID = fmt.Sprintf("id must be a string of at most %d bytes", maxID-2)

// handle processes messages in order. Consecutive events are stored as one batch.
func (c *conn) handle(messages []message) {
	var events []*aep.Event
	for _, m := range messages {
		if !c.greeted.Load() {
			c.hello(m)
			continue
		}
		e, err := parseEvent(m)
		if err == nil && !e.IsCommand() {
			events = append(events, e)
			continue
		}
		c.store(events)
		if events = nil; err == nil {
			c.route(e, m)
		} else {
			c.frame(m, err)
		}
	}
	c.store(events)
	for _, m := range messages {
		if m.large {
			c.quota.large.give()
		}
	}
}

// frame handles a message that did not parse as an event. noEvent is the parse error.
func (c *conn) frame(m message, noEvent error) {
	switch kind := peekString(m.text, "type"); {
	case m.text == nil:
		c.end(binary)
	case kind == "" || strings.Contains(kind, "."):
		c.refuseInvalid(m, kind, noEvent)
	case kind == "subscribe":
		c.subscribe(m)
	case kind == "unsubscribe":
		c.unsubscribe(requestID(m.text))
	case kind == "roster":
		c.awaitOthers(m)
		c.roster(requestID(m.text))
	case kind == "ping":
		o, _ := parseObject(m.text)
		c.send(pingFrame{"pong", o["t"]})
	} // every other frame is ignored (§2)
}

func (c *conn) refuseRequest(id raw, code, detail string) {
	c.send(errorFrame{Type: "error", ID: id, Code: code, Detail: detail})
}

// mayWatch reports whether a subscribe or roster request is allowed (§4.1 item 2). If not, it sends the error frame.
func (c *conn) mayWatch(id raw) bool {
	switch {
	case c.role == emitter:
		c.refuseRequest(id, unauthorized, "this needs the role consumer or both")
	case !c.login.MayConsume(c.config.Source.Log.Space()):
		c.refuseRequest(id, unauthorized, "the login may not see any events")
	case id == nil:
		c.refuseRequest(id, invalidFilter, badID)
	default:
		return true
	}
	return false
}

func (c *conn) roster(id raw) {
	if c.mayWatch(id) && c.config.Router.Settle(c.ctx) == nil && c.quota.large.wait(c.ctx) {
		defer c.quota.large.give()
		c.send(rosterFrame{replyFrame{"roster", id}, c.config.Router.Roster(c.login)})
	}
}
