package native

import (
	"encoding/hex"
	"strconv"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// The headers of answers and feeds. Errors use the standard headers of NATS services.
const (
	HeaderSequence  = "Cbqs-Sequence"  // set only on records
	HeaderLane      = "Cbqs-Lane"      // set only on records
	HeaderLease     = "Cbqs-Lease"     // set only on leased records
	HeaderRemaining = "Cbqs-Remaining" // how many records of this answer follow; absent for none
	HeaderErrorCode = "Nats-Service-Error-Code"
	HeaderError     = "Nats-Service-Error"
)

type object = map[string]any

func jsonMessage(v any) *nats.Msg {
	data, _ := json.Marshal(v, json.Deterministic(true), jsontext.AllowInvalidUTF8(true)) // all values here have a JSON form
	return &nats.Msg{Data: data}
}

func responseMessage(body cbqs.ResponseBody) *nats.Msg {
	var v any = object{}
	switch r := body.(type) {
	case *cbqs.Appended:
		v = object{"sequence": r.Sequence}
	case *cbqs.LaneCreated:
		v = object{"lane_id": r.LaneID}
	case *cbqs.GroupCreated:
		v = object{"group_id": r.GroupID}
	case *cbqs.Group:
		v = groupConfigOf(r.Config)
	case *cbqs.Settings:
		v = object{"settings": settings(r.Settings), "group_ceilings": groupCeilings(r.GroupCeilings)}
	case *cbqs.CursorProgress:
		v = object{"scanned_through": r.ScannedThrough}
	case *cbqs.Lanes:
		lanes := make([]object, len(r.Lanes))
		for i, l := range r.Lanes {
			lanes[i] = object{"lane_id": l.LaneID, "status": l.Status}
		}
		v = object{"lanes": lanes, "next_after_lane_id": r.NextAfterLaneID}
	case *cbqs.Checkpoint:
		receipt, _ := cbqs.Encode(&r.Receipt) // every receipt has an encoding
		v = object{"checkpoint_id": r.Receipt.ID(), "first_sequence": r.Receipt.FirstSequence, "last_sequence": r.Receipt.LastSequence,
			"previous_checkpoint": r.Receipt.PreviousCheckpoint, "receipt": "0x" + hex.EncodeToString(receipt)}
	}
	return jsonMessage(v)
}

func errorMessage(err error) *nats.Msg {
	e := cbqs.Refuse(nil, err).Err
	v := object{"code": uint16(e.Code), "message": e.Message}
	if floor, ok := e.Floor(); ok {
		v["floor"] = floor
	} else if len(e.Details) > 0 {
		v["field"] = string(e.Details)
	}
	m := jsonMessage(object{"error": v})
	m.Header = nats.Header{HeaderErrorCode: {strconv.Itoa(int(e.Code))}, HeaderError: {e.Code.Error()}}
	return m
}

func recordMessage(d *cbqs.Delivery, remaining int) *nats.Msg {
	h := nats.Header{HeaderSequence: {strconv.FormatUint(d.Sequence, 10)}, HeaderLane: {strconv.FormatUint(d.Header.LaneID, 10)}}
	if d.Lease != nil {
		h.Set(HeaderLease, d.Lease.String())
	}
	if remaining > 0 {
		h.Set(HeaderRemaining, strconv.Itoa(remaining))
	}
	return &nats.Msg{Header: h, Data: d.Payload}
}

// frameBytes returns the size of the same answer as a WebSocket frame, which is what the delivered rate charges.
func frameBytes(body cbqs.ResponseBody, err error) int {
	var frame cbqs.ServerFrame = &cbqs.Response{Body: body}
	if err != nil {
		frame = cbqs.Refuse(&cbqs.ID{}, err)
	}
	encoded, _ := cbqs.EncodeServer(frame) // every answer of the queue can be encoded
	return len(encoded)
}
