package native

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const (
	allLanes = "all" // a lane token that means all lanes of the grant

	defaultWait, maxWait   = time.Second, 30 * time.Second
	defaultWatch, maxWatch = time.Minute, 10 * time.Minute
	maxBatchBytes          = 128 << 10
)

// request is a decoded request. The body of a read, a lease or a watch is an *OpenSubscription.
type request struct {
	body     cbqs.RequestBody
	wait     time.Duration // timeout of a read or a lease, or duration of a watch
	maxBytes uint64        // limit for a read or a lease; 0 asks for one record
	feed     string        // the last token of the feed's subject, if the request is a watch
}

// decoder parses one request and remembers the first error.
type decoder struct {
	tokens []string // subject tokens after the method
	data   []byte
	err    error
}

// decode parses a request from its body and the subject tokens after the prefix. lanes is the grant's scope.
func decode(method string, data []byte, lanes cbqs.Scope) (r request, err error) {
	tokens := strings.SplitN(method, ".", 4)
	d := &decoder{tokens: tokens[1:], data: data}
	switch tokens[0] {
	case "append":
		r.body = &cbqs.Append{LaneID: d.id(), Payload: data}
		d.data = nil
	case "read":
		in := struct {
			From uint64 `json:"from"`
			pull
		}{From: 1}
		d.json(&in)
		r = d.pull(in.pull, &cbqs.OpenSubscription{Cursor: &cbqs.CursorSource{Lanes: d.lanes(lanes), Start: cbqs.At(in.From)}})
	case "lease":
		var in pull
		d.json(&in)
		r = d.pull(in, &cbqs.OpenSubscription{Group: &cbqs.GroupSource{LaneID: d.id(), GroupID: d.id()}})
	case "watch":
		var in struct {
			ForMS uint64 `json:"for_ms"`
		}
		d.json(&in)
		r = request{body: &cbqs.OpenSubscription{Cursor: &cbqs.CursorSource{Lanes: d.lanes(lanes)}},
			wait: d.duration("for_ms", in.ForMS, defaultWatch, maxWatch), feed: tokens[len(tokens)-1]}
	default:
		if r.body = d.body(tokens[0]); r.body == nil {
			return r, cbqs.Errorf(cbqs.UnknownMethod, "the subject names no method")
		}
	}
	if len(d.tokens) > 0 {
		d.fail("the subject has too many tokens")
	}
	d.json(&struct{}{}) // a method without parameters accepts only an empty body or {}
	return r, d.err
}

// body parses every request except append, read, lease and watch. It returns nil for an unknown method.
func (d *decoder) body(method string) cbqs.RequestBody {
	switch method {
	case "ack":
		return &cbqs.Ack{Lease: d.lease()}
	case "nack":
		return &cbqs.Nack{Lease: d.lease()}
	case "reject":
		return &cbqs.Reject{Lease: d.lease()}
	case "extend":
		return new(cbqs.Extend(parsed(d, extend{})))
	case "create-lane":
		return &cbqs.CreateLane{}
	case "close-lane":
		return &cbqs.CloseLane{LaneID: d.id()}
	case "list-lanes":
		return new(cbqs.ListLanes(parsed(d, listLanes{Limit: 100})))
	case "create-group":
		return &cbqs.CreateGroup{Config: d.group(d.id(), 0)}
	case "update-group":
		return &cbqs.UpdateGroup{Config: d.group(d.id(), d.id())}
	case "delete-group":
		return &cbqs.DeleteGroup{LaneID: d.id(), GroupID: d.id()}
	case "get-group":
		return &cbqs.GetGroup{LaneID: d.id(), GroupID: d.id()}
	case "get-settings":
		return &cbqs.GetStreamSettings{}
	case "set-settings":
		return &cbqs.SetStreamSettings{Settings: cbqs.StreamSettings(parsed(d, settings{}))}
	case "get-checkpoint":
		return new(cbqs.GetCheckpoint(parsed(d, getCheckpoint{})))
	}
	return nil
}

func (d *decoder) fail(format string, args ...any) {
	d.err = cmp.Or[error](d.err, cbqs.Errorf(cbqs.MalformedFrame, format, args...))
}

// id parses the next token. It accepts only one spelling of each number, so that the server's permission on the token covers the number.
func (d *decoder) id() uint64 {
	if len(d.tokens) == 0 {
		d.fail("the subject lacks a lane or a group")
		return 0
	}
	id := number(d.tokens[0])
	if strconv.FormatUint(id, 10) != d.tokens[0] {
		d.fail("a lane or a group must be a decimal number without leading zeros")
	}
	d.tokens = d.tokens[1:]
	return id
}

func (d *decoder) lanes(all cbqs.Scope) cbqs.Scope {
	if len(d.tokens) > 0 && d.tokens[0] == allLanes {
		d.tokens = d.tokens[1:]
		return all
	}
	return cbqs.ScopeOf(d.id())
}

// json parses the body. An empty body keeps the defaults.
func (d *decoder) json(into any) {
	if len(d.data) > maxBodyBytes {
		d.fail("the body has %d bytes; the limit is %d", len(d.data), maxBodyBytes)
	} else if len(d.data) > 0 {
		if err := json.Unmarshal(d.data, into, json.RejectUnknownMembers(true)); err != nil {
			d.fail("the body is not the JSON object of this method%s", where(err))
		}
	}
	d.data = nil
}

func parsed[T any](d *decoder, defaults T) T {
	d.json(&defaults)
	return defaults
}

func (d *decoder) lease() cbqs.ID { return parsed(d, leaseAction{}).Lease }

// group parses a group configuration. The body may repeat the subject's ids, as the answer to get-group does, but must not differ from
// them.
func (d *decoder) group(lane, group uint64) cbqs.GroupConfig {
	in := parsed(d, groupConfig{LaneID: lane, GroupID: group})
	if in.LaneID != lane || in.GroupID != group {
		d.fail("the body names another lane or group than the subject")
	}
	return in.config()
}

func (d *decoder) pull(in pull, open *cbqs.OpenSubscription) request {
	return request{body: open, wait: d.duration("wait_ms", in.WaitMS, defaultWait, maxWait), maxBytes: min(in.MaxBytes, maxBatchBytes)}
}

func (d *decoder) duration(name string, ms uint64, byDefault, most time.Duration) time.Duration {
	if ms > uint64(most.Milliseconds()) {
		d.fail("%s is %d; the limit is %d", name, ms, most.Milliseconds())
	}
	return cmp.Or(time.Duration(ms)*time.Millisecond, byDefault)
}
