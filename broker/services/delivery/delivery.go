// Package delivery delivers channel messages durably (§7, §8). members.go records memberships. intake.go takes each post once and
// in order, from CHAT or from its copy in INBOX. fanout.go authorizes a copy for each member and mentioned agent, and stores it in DLV. budget.go
// limits what waits there, and gaps.go tells a member what it has missed.
package delivery

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/internal/fair"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	fanOutBatch = 32 // messages per batch; small enough to store the copies for 1,000 members within ack_wait
	upkeepTime  = 10 * time.Second
)

type service struct {
	*duty.Group
	conn     *nats.Conn // connected to the space's account
	members  *store.Mirror[duty.Member]
	roster   *store.Mirror[duty.Peer]
	holders  *store.Mirror[duty.Holder]
	gaps     *store.Mirror[duty.Gap]
	mappings *store.Cache[*ep.Mapping]
	shares   duty.Shares
	reached  atomic.Uint64 // copied, for those who do not hold its lock

	// routing is read-locked by a join or a leave, and write-locked while the fan-out chooses recipients. So no message is routed between
	// reading a cursor and storing it.
	routing sync.RWMutex
	routed  uint64 // the last sequence of CHAT whose recipients may have been chosen

	copying  sync.Mutex // held while copies or gaps are written; it guards the next fields
	copied   uint64     // the last sequence of CHAT whose copies are stored
	revision uint64     // of the stored cursor, when it was last read or written
	budget   budget
	progress wake.Broadcast // sent when copied or the next of a source has changed
}

// Start checks the durables fanout and reader, and adds the commands join, leave and list.
func Start(ctx context.Context, g *duty.Group, d *duty.Delivery) error {
	authority, err := g.Dial(ctx, "delivery", duty.InAuthority, nil)
	if err != nil {
		return err
	}
	fanout := &store.Durable{Conn: d.Conn, Stream: g.Space.Stream("CHAT"), Name: "fanout", Filter: g.Space.Subject("chat.>")}
	reader := &store.Durable{Conn: d.Conn, Stream: g.Space.Stream("INBOX"), Name: "reader", Filter: g.Space.Subject("dinbox.>")}
	info, err := fanout.Info(ctx)
	if err != nil {
		return err
	} else if _, err := reader.Info(ctx); err != nil {
		return err
	}
	s := &service{Group: g, conn: d.Conn, members: duty.Members(authority, g.Space), roster: duty.Roster(d.Conn, g.Space),
		holders: duty.Holders(authority, g.Space), gaps: duty.Gaps(authority, g.Space),
		mappings: &store.Cache[*ep.Mapping]{Store: g.Registry.Records, Pattern: ep.MappingKey("*.*"), Parse: parse[ep.Mapping]}}
	s.shares, s.budget = d.Shares, budget{piles: map[string]*pile{}, senders: map[string]int64{}}
	if err := s.resume(ctx, info); err != nil {
		return err
	}
	if err := s.renewLease(ctx); err != nil && !store.IsFull(err) { // members must be able to read a full space empty
		return err
	}
	d.GapOf = s.gapOf
	s.reached.Store(s.copied)
	s.shares.SetGate(fair.Posts, s.allowPosts)
	d.Handle(ep.JoinCommand, s.command(s.join))
	d.Handle(ep.LeaveCommand, s.command(s.leave))
	d.Handle(ep.ListCommand, s.list)
	chat, inbox := newSources()
	g.Go("fanout", s.read(chat, fanout, fanOutBatch, ofChat))
	g.Go("reader", s.read(inbox, reader, store.MaxBatch, s.ofInbox))
	g.Go("delivery", s.upkeep)
	return nil
}

// parse returns nil for an entry that was never written. For a deleted or damaged entry it returns the zero value, which allows nothing.
func parse[T any](e store.Entry) *T {
	row := new(T)
	if e.Seq == 0 {
		return nil
	} else if ep.Unmarshal(e.Data, row) != nil {
		return new(T)
	}
	return row
}

func (s *service) upkeep(ctx context.Context) error {
	for retry.Sleep(ctx, retry.Aligned(upkeepTime)) == nil {
		if err := errors.Join(s.renewLease(ctx), s.sweep(ctx), s.sendNotices(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// renewLease writes the entry that shows agents that durable delivery is ready. The entry is only informational, and expires by itself.
func (s *service) renewLease(ctx context.Context) error {
	type lease struct {
		ep.Incarnation
		TS int64 `json:"ts"`
	}
	leases, other := store.Bucket(s.conn, s.Space.Bucket("delivery")), lease{}
	old, err := leases.Get(ctx, "lease")
	if err != nil && !errors.Is(err, store.ErrMarker) {
		return err
	} else if ep.Unmarshal(old.Data, &other) == nil && other.Instance == s.Self.UID && other.Epoch > s.Epoch {
		return nil // the next copy of the services has written the entry
	}
	data, _ := ep.Marshal(lease{ep.Incarnation{Instance: s.Self.UID, Epoch: s.Epoch}, s.Now().UnixMilli()}) // cannot fail: a string and numbers
	if _, err := leases.Update(ctx, "lease", data, old.Seq); !errors.Is(err, store.ErrLost) {
		return err
	}
	return nil
}
