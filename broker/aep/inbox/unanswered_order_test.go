//go:build integration && long

package inbox_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func TestLongAnOrderWithoutAnAnswer(t *testing.T) {
	space := aeptest.New(t, aeptest.Options{})
	r := rig{T: t, space: space, a: space.Serve()}
	link := r.a.Router.Link(r.a.Login("deployer"), control.Declared{Agent: "tool", Control: []byte(`{"accepts":["control.cancel"]}`)})
	defer link.Close()
	link.Claim("silent")
	r.as("deployer", r.a).emit("", aep.Event{Type: "run.started", Session: "silent", Run: "r1"}, object{})
	onCall := r.as("on-call", r.a)
	session := get[inbox.Now](onCall, "now").Sessions.List[0]
	aeptest.Equal(t, "offered, because it is no hook", true, session.May.Stop)
	aeptest.Equal(t, "ack", inbox.Ack{State: "sent"}, onCall.stop(session.Key))
}
