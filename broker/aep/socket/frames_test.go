package socket

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/cotalctl/cotalctl/broker/aep/subscription"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func TestDeliveredKeepsTheLatestSessions(t *testing.T) {
	var d delivered
	s := &subscriber{id: raw(`"s"`)}
	for i := range 3 * maxDelivered {
		d.note(s, []subscription.Item{
			{Event: &aep.Event{Session: fmt.Sprint("once-", i), Sequenced: true}},
			{Event: &aep.Event{Session: "busy", Sequenced: true, Seq: int64(i)}},
		})
		if want := i+2 > maxDelivered; d.truncated != want || len(d.positions) > maxDelivered {
			t.Fatalf("after %d sessions: %d positions, truncated %t", i+2, len(d.positions), d.truncated)
		}
	}
	if got := d.sorted()[0]; got.Session != "busy" || got.Seq != 3*maxDelivered-1 {
		t.Errorf("the first position is %v", got.Position)
	}
	if d.forget(s); len(d.positions) != 0 || d.bytes != 0 {
		t.Errorf("%d positions and %d bytes are left", len(d.positions), d.bytes)
	}
}

// FuzzFrames checks that the parts of a client's frame that are echoed always encode as valid JSON.
func FuzzFrames(f *testing.F) {
	f.Add([]byte(`{"type":"hello","versions":["0.1"],"role":"both","identity":{"agent":"a"},"capabilities":{"control":{"accepts":[]}}}`))
	f.Add([]byte(`{"type":"subscribe","id":"s","filter":{"type":"tool.*"},"from":"all","capture":"none","live":0}`))
	f.Add([]byte("{\"id\":\"\xff\",\"t\":[1,"))
	f.Fuzz(func(t *testing.T, text []byte) {
		_, _ = parseSubscribe(text)
		g, _ := parseHello(text)
		o, _ := parseObject(text)
		for _, frame := range []any{
			errorFrame{ID: requestID(text), Cause: peekString(text, "id")}, pingFrame{T: o["t"]},
			aep.RosterEntry{Control: g.declared.Control, Emits: g.declared.Emits},
		} {
			if !json.Valid(encode(frame)) {
				t.Errorf("%v cannot be encoded", frame)
			}
		}
	})
}
