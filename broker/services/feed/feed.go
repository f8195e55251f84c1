// Package feed writes the membership feed (§8): the channels that each agent subscribes to live, and those of which it is a durable member.
// The feed is only for display; no authorization depends on it.
package feed

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	interval  = 5 * time.Second
	fullEvery = 12 // rounds between full rewrites, which repair bad entries; the profile cannot read the feed to find them
)

// Row is the value of a principal's key.
type Row struct {
	Live       []string `json:"live"` // patterns are not expanded
	Durable    []string `json:"durable"`
	ObservedAt int64    `json:"observedAt"`
}

type feed struct {
	*duty.Group
	rows     store.Store
	members  *store.Mirror[duty.Member]
	evictor  *evictor.Client
	delivery *nats.Conn      // reads the channels' configuration
	classes  backlog.Classes // cleared for each full rewrite
	written  map[string]*Row // nil for a key that is deleted
	blind    bool            // the evictor failed in the last round, and the warning was logged

	unlisted sync.Once // warns that findStale has no list
}

// Start begins to write the feed.
func Start(ctx context.Context, g *duty.Group, d *duty.Delivery) error {
	var conns [3]*nats.Conn
	for i, l := range []duty.Login{{Profile: "membership-rw", Account: duty.InSpace}, {Profile: "membership-rw", Account: duty.InAuthority},
		{Profile: "supervisor", Account: duty.InSpace}} {
		var err error
		if conns[i], err = g.Dial(ctx, l.Profile, l.Account, nil); err != nil {
			return err
		}
	}
	f := &feed{Group: g, rows: store.Bucket(conns[0], g.Space.Bucket("membership")), members: duty.Members(conns[1], g.Space),
		evictor: evictor.NewClient(conns[2], string(g.Space), g.Self.Principal(), g.Self.UID), written: map[string]*Row{},
		delivery: d.Conn, classes: backlog.Classes{}}
	g.Go("feed", func(ctx context.Context) error {
		for round := 0; ctx.Err() == nil; round++ {
			if err := f.write(ctx, round%fullEvery == 0); err != nil {
				return err
			}
			_ = retry.Sleep(ctx, retry.Aligned(interval))
		}
		return nil
	})
	return nil
}

// observe builds the current entries from live subscriptions and durable memberships.
func (f *feed) observe(ctx context.Context) (map[string]*Row, error) {
	live, err := f.evictor.LiveChannels(ctx)
	if err != nil && !f.blind && ctx.Err() == nil {
		f.Log.Warn("the membership feed shows no live subscriptions", "service", "feed", "error", err)
	}
	f.blind = err != nil
	members, err := f.members.Rows(ctx)
	rows, now := map[string]*Row{}, f.Now().UnixMilli()
	for id, channels := range live {
		rows[id] = &Row{Live: channels, ObservedAt: now}
	}
	for _, member := range members {
		durable, err := f.classes.Durable(ctx, f.delivery, f.Space, member.Memberships)
		if err != nil {
			return nil, err
		}
		for _, m := range durable.Memberships {
			if rows[member.ID] == nil {
				rows[member.ID] = &Row{ObservedAt: now}
			}
			rows[member.ID].Durable = append(rows[member.ID].Durable, m.Channel)
		}
	}
	for _, row := range rows {
		slices.Sort(row.Durable)
		row.Durable = slices.Compact(row.Durable)
	}
	return rows, err
}

// write stores the changed entries, or all entries if full is set, and deletes entries that no longer apply.
func (f *feed) write(ctx context.Context, full bool) error {
	if full {
		clear(f.classes)
	}
	rows, err := f.observe(ctx)
	if full && err == nil {
		err = f.findStale(ctx)
	}
	if err != nil {
		return err
	}
	for id, old := range f.written {
		if row := rows[id]; row == nil && old != nil {
			rows[id] = nil
		} else if row != nil && old != nil && !full && slices.Equal(row.Live, old.Live) && slices.Equal(row.Durable, old.Durable) {
			delete(rows, id)
		}
	}
	maps.DeleteFunc(rows, func(id string, _ *Row) bool { _, err := wire.ParsePrincipal(id); return err != nil })
	err = store.Each(ctx, slices.Collect(maps.Keys(rows)), func(ctx context.Context, id string) error { return f.put(ctx, id, rows[id]) })
	if err == nil {
		maps.Copy(f.written, rows)
	}
	return err
}

func (f *feed) put(ctx context.Context, id string, row *Row) error {
	if row == nil {
		_, err := f.rows.Append(ctx, id, nil, nats.Header{"KV-Operation": {"DEL"}})
		return err
	}
	data, _ := ep.Marshal(row) // cannot fail: validated names and a number
	if _, err := f.rows.Append(ctx, id, data, nil); !errors.Is(err, nats.ErrMaxPayload) {
		return err
	}
	return nil
}

// findStale adds the keys left by an earlier copy of the services to f.written, so that write replaces or deletes them.
func (f *feed) findStale(ctx context.Context) error {
	info, err := jsapi.NewLister(f.rows.Conn, f.rows.Name, store.Request).Subjects(ctx, ">")
	if errors.Is(err, jsapi.ErrManySubjects) {
		f.unlisted.Do(func() {
			f.Log.Warn("the membership feed may keep rows of an earlier process", "service", "feed", "error", err)
		})
	} else if err != nil {
		return fmt.Errorf("%s: %w", f.rows.Name, err)
	}
	for subject := range info.State.Subjects {
		id := strings.TrimPrefix(subject, "$KV."+f.Space.Bucket("membership")+".")
		if _, known := f.written[id]; !known {
			if _, err := wire.ParsePrincipal(id); err == nil {
				f.written[id] = new(Row)
			}
		}
	}
	return nil
}
