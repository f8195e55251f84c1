package control_test

import (
	"fmt"
	"testing"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func TestWindow(t *testing.T) {
	var w control.Window
	want := func(command, wantAck *aep.Event, wantSeen bool) {
		t.Helper()
		if ack, seen := w.Seen(command); ack != wantAck || seen != wantSeen {
			t.Fatalf("%s %s: got %v, %t", command.Source, command.ID, ack, seen)
		}
	}
	command, ack := &aep.Event{Source: "aep://a", ID: "bc"}, &aep.Event{ID: "ack"}
	want(command, nil, false)
	want(command, nil, true)
	w.Record(command, ack)
	w.Record(command, &aep.Event{ID: "second decision"})
	want(&aep.Event{Source: "aep://other", ID: "bc"}, nil, false)
	want(&aep.Event{Source: "aep://ab", ID: "c"}, nil, false)
	for i := range control.WindowSize - 3 {
		want(&aep.Event{ID: fmt.Sprint(i)}, nil, false)
	}
	want(command, ack, true)
	want(&aep.Event{ID: "one more"}, nil, false)
	want(command, nil, false)
}
