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
	return &store.Mirror[Member]{Store: store.Bucket(nc, space.Bucket("members")), Pattern: "*", Parse: func(e store.Entry) (m Member, ok bool) {
		m.Caller, ok = ep.ParseDash(e.Key)
		m.Revision, ok = e.Seq, ok && ep.UnmarshalClosed(e.Data, &m.Memberships) == nil
		return m, ok
	}}
}

// Holder is an entry of the ACL bucket.
type Holder struct {
	ep.Caller
	ACL      *ep.ACL
	Revision uint64
}

// Holders returns a mirror of the ACL bucket. It ignores damaged entries.
func Holders(nc *nats.Conn, space ep.Space) *store.Mirror[Holder] {
	return &store.Mirror[Holder]{Store: store.Bucket(nc, space.Bucket("acl")), Pattern: ">", Parse: func(e store.Entry) (h Holder, ok bool) {
		h.Caller, ok = ep.ParseDash(e.Key)
		h.Revision, h.ACL = e.Seq, new(ep.ACL)
		return h, ok && ep.Unmarshal(e.Data, h.ACL) == nil
	}}
}

// Gap counts the channel messages of which a lifecycle has got no copy. The members bucket has it under [GapKey].
type Gap struct {
	Missed  uint64 `json:"missed"`           // in all
	Untold  uint64 `json:"untold,omitzero"`  // since the last notice
	Last    uint64 `json:"last"`             // the sequence in CHAT of the latest
	Channel string `json:"channel,omitzero"` // a channel that the lifecycle may read, for the notice

	// While Untold is not 0:
	Senders string `json:"senders,omitzero"` // the principals whose posts get no copy, separated by spaces
	Waiting uint64 `json:"waiting,omitzero"` // how many copies waited when the latest of them was added
}

// GapKey is the key of a lifecycle's [Gap].
func GapKey(who ep.Caller) string { return "gap." + who.Dash() }

// Gaps returns a mirror of the gaps.
func Gaps(nc *nats.Conn, space ep.Space) *store.Mirror[Gap] {
	return &store.Mirror[Gap]{Store: store.Bucket(nc, space.Bucket("members")), Pattern: "gap.*",
		Parse: func(e store.Entry) (g Gap, ok bool) {
			ok = ep.Unmarshal(e.Data, &g) == nil
			return g, ok
		}}
}
