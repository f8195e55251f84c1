//go:build integration

package change

import (
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file removes the reader of a backlog while apply cannot read the stores.

// flowOutages are the requests that can fail.
var flowOutages = []string{"$JS.API.STREAM.LIST", "$JS.API.CONSUMER.LIST.*"}

// without makes the server answer some requests with an error for a while, by mapping them to one about a missing stream. Unlike a restart
// without JetStream, that is quick, and leaves the stores and connections as they are.
func (w *flowWorld) without(requests, account string, meanwhile func()) {
	t := w.target
	natstest.OK(t, natstest.Must(t.server.LookupAccount(account))(t).AddMapping(requests, "$JS.API.STREAM.INFO.missing"))
	meanwhile()
	natstest.Must(t.server.LookupAccount(account))(t).RemoveMapping(requests)
}

// withoutReader removes a service's line for a stream, in one of the ways that an edit has.
func (p flowPolicy) withoutReader(d *changeDice, service int, stream string) flowPolicy {
	e := &flowEdit{flowPolicy: changeCopy(p)}
	s := &e.Services[slices.IndexFunc(e.Services, func(s flowService) bool { return s.ID == service })]
	switch n := d.IntN(100); {
	case n < 25:
		e.dropService(service)
	case n < 50 && len(e.Streams) > 1:
		e.dropStream(stream)
	default:
		s.dropLine(stream)
	}
	return e.flowPolicy
}

// removeReaderUnseen must fail and leave all as it is, so the history goes on with the policy in force.
func (w *flowWorld) removeReaderUnseen() {
	before := w.state()
	s := changePick(w.extra, w.policy.Services...)
	if len(s.Lines) == 0 {
		return
	}
	stream := w.declared(before, s.Lines[0].Store)
	if c, exists := stream.consumer(s.first()); !exists || c.NumPending == 0 {
		return
	}
	next := w.policy.withoutReader(w.extra, s.ID, stream.name())
	outage := changePick(w.extra, flowOutages...)
	w.noteEdit("while "+outage+" fails", next)
	w.counts["readers removed while "+outage+" fails"]++
	var r changeResult
	w.without(outage, stream.account, func() { r = w.invoke(w.fileArgs(next)) })
	if !strings.Contains(r.String(), "stream not found") {
		w.fail("a run does not say why it cannot read the stores", "%s", outage)
	}
	reader := w.mainClient(s)
	if w.reconnect(reader) {
		reader.conn.useInbox("_INBOX_" + reader.first) // a reload may have ended the old subscription
	}
	switch {
	case reader.conn == nil || reader.conn.prefix == "" || !reader.canRead(stream):
		w.stop("a backlog that cannot be read loses its reader without consent", "%s", s.Name)
	case r.code != 1 && r.code != 3:
		w.stop("a run that cannot read the stores has the wrong exit code", "got %d, want 1 or 3", r.code)
	case !maps.Equal(before.settings(), w.state().settings()):
		w.stop("a run that cannot read the stores changes them", "%s", stream.name())
	}
	w.reapply()
}
