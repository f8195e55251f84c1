package duty

import (
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Peer is an entry of the presence bucket.
type Peer struct {
	wire.Presence
	Entry store.Entry
}

// Roster returns a mirror of the presence bucket.
func Roster(nc *nats.Conn, space ep.Space) *store.Mirror[Peer] {
	return &store.Mirror[Peer]{Store: store.Bucket(nc, space.Bucket("presence")),
		Parse: func(e store.Entry) (Peer, bool) { p, ok := backlog.ParsePresence(e.Key, e.Data); return Peer{p, e}, ok },
		Stale: func(p Peer) bool { return time.Since(p.Entry.Time) > wire.LivenessWindow }}
}

// Member is an entry of the members bucket.
type Member struct {
	ep.Caller
	ep.Memberships
	Revision uint64
}

// Members returns a mirror of the members bucket. It ignores damaged entries.
func Members(nc *nats.Conn, space ep.Space) *store.Mirror[Member] {
	return &store.Mirror[Member]{Store: store.Bucket(nc, space.Bucket("members")), Parse: func(e store.Entry) (m Member, ok bool) {
		m.Caller, ok = ep.ParseDash(e.Key)
		m.Revision, ok = e.Seq, ok && ep.UnmarshalClosed(e.Data, &m.Memberships) == nil
		return m, ok
	}}
}
