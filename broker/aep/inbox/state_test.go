package inbox

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func TestAFloodHurtsOnlyItsSender(t *testing.T) {
	s, stored := newState(danger.List{}), uint64(0)
	template, err := aep.New(aep.Event{ID: "a", Type: "attention.requested", Time: "2026-01-01T00:00:00Z", Source: "aep://h", Agent: "a",
		Session: "s", Subject: strings.Repeat("a", 200)})
	if err != nil {
		t.Fatal(err)
	}
	ask := func(party string) {
		stored++
		e := *template
		e.ID, e.Session = fmt.Sprint(stored), fmt.Sprint(stored)
		s.apply(&eventlog.Entry{Event: &e, Stored: stored, At: time.Now(), Owner: party, By: party})
	}
	ask("quiet")
	for range maxBytes / entryBytes / 2 {
		ask("loud")
	}
	if s.bytes > maxBytes || len(s.sessions) > maxSessions || len(s.asked) != len(s.requests) || len(s.requests) >= int(stored) {
		t.Errorf("keeps %d bytes, %d sessions, and %d or %d of %d requests", s.bytes, len(s.sessions), len(s.requests), len(s.asked), stored)
	}
	if s.asked[ref{"quiet", "1", "1"}] == nil || s.sessions[ref{owner: "quiet", session: "1"}] == nil {
		t.Error("the quiet party has lost its request or its session")
	}
}
