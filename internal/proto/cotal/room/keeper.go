// Package room charges the stored messages of a Cotal space to their senders. The broker cannot do that: its limits are for a whole stream,
// so they drop or refuse the messages of all. The plane runs a [Keeper] instead.
//
// usage.go measures who uses a stream. posts.go trims the history, direct.go and tasks.go keep the queues, and allowance.go tells a sender how
// much it may add to them. dropped.go records what had to go, and reserve.go keeps room for the ledger. See docs/cotal/storage.md.
package room

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// busyPause is the time between two rounds while messages arrive.
const busyPause = 100 * time.Millisecond

// nobody is the lifecycle and the instance in the keeper's credentials, whose profiles demand them.
const nobody = "00000000000000000000000000"

// Self is the principal of the keeper's connections and notices. It is not that of the services, so that it is in the way of no takeover.
var Self = wire.Principal{Owner: wire.OpenOwner, Actor: "plane"}

// Config describes a keeper.
type Config struct {
	Space *servicehandle.Resident
	Dial  func(context.Context, servicehandle.Duty, ...nats.Option) (*nats.Conn, error)
	File  string // where it records the dropped messages
	Log   *slog.Logger

	// Gone reports whether a principal is retired or unknown, so that nobody will read its messages.
	Gone func(context.Context, wire.Principal) bool
}

// Keeper keeps the streams of one space within their bounds. It is safe for concurrent use.
type Keeper struct {
	Config
	name               ep.Space
	watcher, inspector *nats.Conn

	bounds  atomic.Pointer[bounds]
	storage storage
	dropped dropped

	posts         usage
	direct, tasks queue

	tidying sync.Mutex // held during a round; it guards the next fields
	stall   stall
	turns   turns
	narrow  sync.Once // warns of a durable that cannot be widened

	arrived chan struct{}
	watches map[string]*nats.Subscription // by subject; only Pause uses it
}

// Open connects to the space. It changes nothing.
func Open(ctx context.Context, c Config) (_ *Keeper, err error) {
	k := &Keeper{Config: c, name: ep.Space(c.Space.Name), arrived: make(chan struct{}, 1), watches: map[string]*nats.Subscription{}}
	defer func() {
		if err != nil {
			k.Close()
		}
	}()
	k.bounds.Store(new(bounds))
	k.loadDropped()
	if k.watcher, err = k.dial(ctx, "storage-keeper", "CHAT", nil); err != nil {
		return nil, err
	}
	if k.inspector, err = k.dial(ctx, "inspector", "CHAT", nil); err != nil {
		return nil, err
	}
	if _, err := k.watcher.Subscribe(k.name.Subject("svc.>"), k.noteTask); err != nil {
		return nil, err
	}
	_ = k.readBounds(ctx) // a plane must start in order to revoke; Measure tries again
	return k, nil
}

// Close closes the connections.
func (k *Keeper) Close() {
	k.watcher.Close()
	k.inspector.Close()
}

// dial connects to the account of a stream.
func (k *Keeper) dial(ctx context.Context, profile, stream string, values map[string]any) (*nats.Conn, error) {
	if c := k.Space.Contract; c.Profiles[profile] == nil {
		profile = needs.Login(c, needs.BuiltIn("cotal-v0.5"), profile)
	}
	home := duty.InSpace
	if r := k.Space.Contract.Resources[stream]; r != nil {
		home = r.Home
	}
	return k.Dial(ctx, servicehandle.Duty{Profile: profile, Account: k.Space.Topology.Account(stream, home), Values: values, Marks: []string{servicehandle.PlaneMark}})
}

// Tidy makes one round over the streams.
func (k *Keeper) Tidy(ctx context.Context) error {
	k.tidying.Lock()
	defer k.tidying.Unlock()
	b := *k.bounds.Load()
	switch {
	case b.shared:
		return errors.Join(k.tidyPosts(ctx, b), k.tidyDirect(ctx, b), k.tidyTasks(ctx, b))
	case b.bytes > 0:
		return k.tidyDirect(ctx, b)
	}
	return nil
}

// Pause waits until the next round is due: shortly after a message, or after idle. It subscribes for one message at a time, so an idle space
// costs nothing, and a flood is not copied to the plane.
func (k *Keeper) Pause(ctx context.Context, idle time.Duration) error {
	k.tidying.Lock()
	unfinished := !k.stall.since.IsZero() && !k.stall.searched || k.turns.postponed
	k.tidying.Unlock()
	if unfinished {
		idle = min(idle, stallTime)
	}
	if !k.watch() {
		select {
		case <-k.arrived:
		case <-time.After(idle):
			return nil
		case <-ctx.Done():
		}
	}
	return retry.Sleep(ctx, busyPause)
}

// watch renews the subscriptions that have had their message. It reports whether there was one, because others may have followed it unseen.
func (k *Keeper) watch() (renewed bool) {
	for _, subject := range []string{"chat.>", "inst.>"} {
		if k.watches[subject].IsValid() || k.bounds.Load().bytes == 0 {
			continue
		}
		sub, err := k.watcher.Subscribe(k.name.Subject(subject), func(*nats.Msg) { wake.Up(k.arrived) })
		if err == nil && sub.AutoUnsubscribe(1) == nil {
			k.watches[subject] = sub
			renewed = true
		}
	}
	return renewed
}
