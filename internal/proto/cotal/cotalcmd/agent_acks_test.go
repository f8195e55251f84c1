package cotalcmd

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/wire"
)

// The broker repeats a held message while the program's answers are on their way, or after they have failed.
func TestRecognizeARepeatedMessage(t *testing.T) {
	const ack, nak = true, false
	type outcome struct {
		Delivery   delivery
		Answerable bool
	}
	for name, c := range map[string]struct {
		id      string
		answers []bool
		want    [2]outcome // on the same connection, and on a new one
	}{
		"no answer":        {"m", nil, [2]outcome{{stillHeld, true}, {stillHeld, true}}},
		"ack":              {"m", []bool{ack}, [2]outcome{{finished, true}, {finished, true}}},
		"nak":              {"m", []bool{nak}, [2]outcome{{toPrint, false}, {toPrint, false}}},
		"nak, ack":         {"m", []bool{nak, ack}, [2]outcome{{finished, true}, {finished, true}}},
		"ack, nak":         {"m", []bool{ack, nak}, [2]outcome{{finished, true}, {finished, true}}},
		"no id, no answer": {"", nil, [2]outcome{{toPrint, true}, {stillHeld, true}}},
		"no id, ack":       {"", []bool{ack}, [2]outcome{{toPrint, true}, {finished, true}}},
		"no id, nak":       {"", []bool{nak}, [2]outcome{{toPrint, true}, {toPrint, false}}},
	} {
		t.Run(name, func(t *testing.T) {
			var got [2]outcome
			first := new(cotal.Conn)
			for i, later := range []*cotal.Conn{first, new(cotal.Conn)} {
				r := &agentRun{conn: first, held: map[uint64]heldMessage{}, refs: map[messageID][]uint64{}}
				m := &cotal.Message{Kind: wire.DeliveryAnycast, CotalMessage: wire.CotalMessage{ID: c.id}}
				r.hold(m, 1)
				r.conn = later
				for _, answer := range c.answers {
					r.noteAnswer(1, answer)
				}
				got[i].Delivery = r.recognize(m)
				_, got[i].Answerable = r.held[1]
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
