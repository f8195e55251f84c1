package chain

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
	"golang.org/x/time/rate"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const (
	maxStreams   = 65_536
	maxFetches   = 32 // concurrent refreshes
	fetchTimeout = 5 * time.Second

	// An unauthenticated client can name any stream, so lookups of unknown streams share one rate limit.
	lookupsPerSecond = 100
	lookupBurst      = 200
	lookupWait       = time.Second
)

// Config configures a Cache. Source and Provider are required.
type Config struct {
	Source Source
	// Provider is the address of the provider whose streams are served.
	Provider cbqs.Address
	Keys     []cbqs.Key // the broker's signing keys
	// ChainInstance is the chain's id. If it is zero, the Cache adopts the id in the first snapshot that it accepts.
	ChainInstance cbqs.ID
	Keeper        Keeper        // if nil, snapshots do not survive a restart
	Stored        []cbqs.ID     // streams that the broker has served before: their first use is not rate limited
	BlockTime     time.Duration // measured if 0
	Now           func() time.Time
	Log           *slog.Logger
}

// Cache holds the last snapshot of every stream that was asked for, at most 65,536. Callers share the snapshots and must not change them.
type Cache struct {
	cfg     Config
	ctx     context.Context
	stop    context.CancelFunc
	stopped chan struct{}
	wake    chan struct{} // signals that the refresh interval has changed

	stored  map[cbqs.ID]bool
	lookups *rate.Limiter
	first   singleflight.Group
	warn    rate.Sometimes

	entries  sync.Map // maps a cbqs.ID to its *entry
	newest   atomic.Pointer[cbqs.Snapshot]
	defaults cbqs.Params

	attempts, failures atomic.Uint64
	attempted          atomic.Pointer[time.Time] // time of the last refresh attempt, by the real clock

	mu         sync.Mutex
	count      int
	origin     origin
	originKept bool
	chain      estimator
}

// entry is the cached state of one stream.
type entry struct {
	id      cbqs.ID
	view    atomic.Pointer[view]
	busy    atomic.Bool // true while loop refreshes the stream
	failing atomic.Bool

	keeping sync.Mutex
	kept    *cbqs.Snapshot // the snapshot that the Keeper last saved
}

// view is a snapshot and the time when its height was first seen. The Keeper stores its JSON.
type view struct {
	Snapshot *cbqs.Snapshot `json:"snapshot"`
	Seen     time.Time      `json:"seen"`
	replaced chan struct{}
}

// New starts a cache, which refreshes until Close.
func New(cfg Config) *Cache {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	c := &Cache{
		cfg: cfg, stopped: make(chan struct{}), wake: make(chan struct{}, 1), stored: map[cbqs.ID]bool{},
		lookups: rate.NewLimiter(lookupsPerSecond, lookupBurst), warn: rate.Sometimes{Interval: time.Minute},
		defaults: cbqs.DefaultParams(), origin: origin{cfg.ChainInstance, cfg.Provider},
		chain: estimator{blockTime: cfg.BlockTime, fixed: cfg.BlockTime > 0},
	}
	for _, id := range cfg.Stored {
		c.stored[id] = true
	}
	c.ctx, c.stop = context.WithCancel(context.Background())
	c.attempted.Store(new(time.Now()))
	go c.loop()
	return c
}

// Close ends the refreshes. The snapshots stay readable.
func (c *Cache) Close() {
	c.stop()
	<-c.stopped
}

// Get returns the last snapshot of a stream. Only the first use of a stream asks the chain. It fails with StreamUnknownToBroker if
// neither the chain nor the Keeper has a snapshot of this broker's provider, or with the error of ctx.
func (c *Cache) Get(ctx context.Context, stream cbqs.ID) (*cbqs.Snapshot, error) {
	if s := c.Latest(stream); s != nil {
		return s, nil
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case result := <-c.first.DoChan(string(stream[:]), func() (any, error) { return nil, c.lookUp(stream) }):
		return c.Latest(stream), result.Err
	}
}

// lookUp reads a stream for the first time. Clients see its errors, so they reveal nothing about the source.
func (c *Cache) lookUp(stream cbqs.ID) error {
	if !c.stored[stream] {
		ctx, cancel := context.WithTimeout(c.ctx, lookupWait)
		defer cancel()
		if c.lookups.Wait(ctx) != nil {
			return cbqs.Errorf(cbqs.StreamUnknownToBroker, "the broker is looking up too many streams; try again")
		}
	}
	if c.Latest(stream) != nil {
		return nil
	}
	// Read the saved snapshot first, so that a lagging node cannot undo a revocation.
	kept, err := c.load(stream)
	if err != nil {
		c.warnThrottled("cannot read the saved snapshot", stream, err)
		return cbqs.Errorf(cbqs.Internal, "the broker cannot read its store; try again")
	}
	fresh, err := c.fetch(c.ctx, stream)
	if err = c.add(stream, kept, fresh, err); c.Latest(stream) != nil {
		return nil
	}
	if errors.Is(err, ErrUnknown) {
		return cbqs.Errorf(cbqs.StreamUnknownToBroker, "the chain has no such stream")
	}
	c.warnThrottled("a stream is not served", stream, err)
	if errors.Is(err, errForeign) {
		return cbqs.Errorf(cbqs.StreamUnknownToBroker, "the stream belongs to another provider or chain")
	}
	return cbqs.Errorf(cbqs.StreamUnknownToBroker, "the broker has no snapshot of the stream, and cannot get one now")
}

// add creates a stream's entry from its saved view and the result of a fetch. Either view may be nil.
func (c *Cache) add(stream cbqs.ID, kept, fresh *view, err error) error {
	e := &entry{id: stream}
	if kept != nil {
		if refused := c.accept(e, kept); refused != nil {
			return refused
		}
		e.kept = kept.Snapshot
	}
	if fresh != nil {
		err = c.accept(e, fresh)
	}
	if e.view.Load() != nil {
		c.entries.Store(stream, e)
		c.record(c.ctx, e, err)
	}
	return err
}

func (c *Cache) view(stream cbqs.ID) *view {
	if e, ok := c.entries.Load(stream); ok {
		return e.(*entry).view.Load()
	}
	return nil
}

// Latest returns the last snapshot of a stream without waiting. It is nil only until a Get of that stream succeeds.
func (c *Cache) Latest(stream cbqs.ID) *cbqs.Snapshot {
	if v := c.view(stream); v != nil {
		return v.Snapshot
	}
	return nil
}

// Changed returns a channel that closes at the stream's next snapshot. Call it before Latest, so that no change is missed.
// It is nil until a Get of that stream succeeds.
func (c *Cache) Changed(stream cbqs.ID) <-chan struct{} {
	if v := c.view(stream); v != nil {
		return v.replaced
	}
	return nil
}

// CheckAge returns ChainStateStale if the snapshot is too old for a new session, by the estimated height of the chain.
// A closed stream stays closed, so its snapshot does not age.
func (c *Cache) CheckAge(s *cbqs.Snapshot) error {
	if s.Stream.Status == cbqs.Closed {
		return nil
	}
	return s.CheckAge(c.height())
}

func (c *Cache) height() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.chain.height(c.cfg.Now())
}

// Params returns the parameters of the newest snapshot of any stream, or the defaults if there is none.
func (c *Cache) Params() cbqs.Params {
	if s := c.newest.Load(); s != nil {
		return s.Params
	}
	return c.defaults
}

// ChainInstance returns the id of the chain. It reports false until that is configured or pinned.
func (c *Cache) ChainInstance() (cbqs.ID, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.origin.ChainInstance, c.origin.ChainInstance != cbqs.ID{}
}

// warnThrottled logs at most one line a minute, because a client or an outage can repeat the error endlessly.
func (c *Cache) warnThrottled(message string, stream cbqs.ID, err error) {
	if c.ctx.Err() == nil {
		c.warn.Do(func() { c.cfg.Log.Warn(message, "stream", stream, "error", err) })
	}
}
