//go:build integration

package cotal_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// TestCopyOfDroppedChannel takes a channel away while a copy from it waits in the reader's durable (§7).
func TestCopyOfDroppedChannel(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services()
	for _, reads := range []string{"direct", "mediated"} {
		r := newRoom(t, s, reads, reads)
		dropped, kept := reads+".dropped", reads+".kept"
		file := s.Activate(reads, object{"allowSubscribe": []any{dropped, kept}, "reads": reads})
		c := s.Connect(file)
		self := c.Self()
		c.Close()
		r.member(file, dropped)
		r.member(file, kept)
		r.send(cotal.Channel(dropped), "dropped")
		r.send(cotal.Channel(kept), "kept")

		nc := s.Dial("agent", "space", object{"owner": self.Principal().Owner, "actor": reads, "uid": self.UID})
		copies := &store.Durable{Conn: nc, Stream: cotaltest.Name.Stream("DLV"), Name: "dlv_" + self.Dash()}
		cotaltest.Await(t, "both copies", func() bool {
			info, err := copies.Info(t.Context())
			return err == nil && info.NumPending+uint64(info.NumAckPending) == 2
		})
		nc.Close()

		change := api.GrantChange{Operation: api.Operation{Who: api.Who{Name: self.ID}, Creds: true}, Drop: []string{dropped}}
		out := cotaltest.Must(api.Grant.Call(t.Context(), s.Operator(), change))(t)
		r.skipDiscarded = true
		r.hear(s.Connect([]byte(out.Creds)), "kept") // copies arrive in order, so the dropped one would come first
	}
}
