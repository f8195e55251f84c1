//go:build integration

package inbox_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func TestALateInstanceFindsWhatLiesBehindManyEvents(t *testing.T) {
	space := aeptest.New(t, aeptest.Options{})
	r := rig{T: t, space: space, a: space.Serve(configure)}
	coder, onCall := r.as("coder", r.a), r.as("on-call", r.a)
	coder.hook(t.Context(), "old", "UserPromptSubmit", object{"prompt": "Fix it"})
	decision := coder.ask("old", bash("ls"))
	closed := onCall.waiting("Fix it")
	onCall.answer(closed, deny)
	<-decision
	coder.ask("old", bash("pwd"))
	open := onCall.waiting("Fix it")

	lines, stop := onCall.feed()
	began, events := time.Now(), make([]*aep.Event, 21_000)
	for i := range events {
		events[i], _ = aep.New(aep.Event{ID: fmt.Sprint(i), Type: "tool.completed", Time: "2026-01-01T00:00:00Z", Source: "aep://h/agent/a",
			Agent: "a", Session: "busy", Seq: int64(i)})
	}
	natstest.OK(t, r.a.Log.Append(t.Context(), r.a.Login("deployer"), events))
	if most := 3 + int(time.Since(began)/time.Second); len(lines) > most {
		t.Errorf("the feed has sent %d lines, want at most %d", len(lines), most)
	}
	stop()

	late := r.as("on-call", space.Serve())
	aeptest.Equal(t, "closed", "denied person on-call", outcome(late.request(closed.Key).Row))
	now := get[inbox.Now](late, "now")
	aeptest.Equal(t, "waiting", []string{open.Key, "Fix it"}, []string{now.Single[0].Key, now.Single[0].Title})
}
