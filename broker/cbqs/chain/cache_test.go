package chain

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var (
	streamA, streamB = cbqs.ID{0xa}, cbqs.ID{0xb}
	ourKey           = cbqs.Key{1}
	errSilent        = errors.New("silent")
)

func snapshotOf(stream cbqs.ID, height uint64, edit ...func(*cbqs.Snapshot)) *cbqs.Snapshot {
	instance, provider := cbqs.ID{7}, cbqs.Address{2}
	s := &cbqs.Snapshot{Height: height, ChainInstanceID: instance, Params: cbqs.DefaultParams(),
		Stream:   cbqs.Stream{ChainInstanceID: instance, StreamID: stream, Provider: provider, Status: cbqs.Active},
		Provider: cbqs.Provider{ChainInstanceID: instance, Provider: provider, SigningKey: ourKey, Endpoints: []string{"wss://cbqs.example/ws"}},
		Account:  &cbqs.Account{Provider: provider}}
	for _, e := range edit {
		e(s)
	}
	return s
}

func revoked(s *cbqs.Snapshot)       { s.Stream.AuthorizationGeneration++ }
func otherChain(s *cbqs.Snapshot)    { s.ChainInstanceID[0]++ }
func otherKey(s *cbqs.Snapshot)      { s.Provider.SigningKey[0]++ }
func otherProvider(s *cbqs.Snapshot) { s.Provider.Provider[0]++ }

// fakeChain is an in-memory Source and Keeper.
type fakeChain struct {
	mu             sync.Mutex
	answers        map[cbqs.ID]*cbqs.Snapshot
	err            error
	hangs          map[cbqs.ID]chan struct{} // a fetch blocks on this channel and ignores its context
	kept           map[string][]byte
	fetches, saves int
}

func newFakeChain(snapshots ...*cbqs.Snapshot) *fakeChain {
	w := &fakeChain{answers: map[cbqs.ID]*cbqs.Snapshot{}, kept: map[string][]byte{}, hangs: map[cbqs.ID]chan struct{}{}}
	for _, s := range snapshots {
		w.set(s)
	}
	return w
}

func (w *fakeChain) do(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *fakeChain) set(s *cbqs.Snapshot) {
	w.do(func() { w.answers[s.Stream.StreamID], w.err = s, nil })
}
func (w *fakeChain) silence() { w.do(func() { w.err = errSilent }) }

func (w *fakeChain) counts() (fetches, saves int) {
	w.do(func() { fetches, saves = w.fetches, w.saves })
	return fetches, saves
}

func (w *fakeChain) Snapshot(_ context.Context, stream cbqs.ID) (s *cbqs.Snapshot, err error) {
	var hang chan struct{}
	w.do(func() { w.fetches, s, err, hang = w.fetches+1, w.answers[stream], w.err, w.hangs[stream] })
	if hang != nil {
		<-hang
	}
	if err == nil && s == nil {
		err = ErrUnknown
	}
	return s, err
}

func (w *fakeChain) Load(_ context.Context, name string) (data []byte, _ error) {
	w.do(func() { data = w.kept[name] })
	return data, nil
}

func (w *fakeChain) Save(_ context.Context, name string, data []byte) error {
	w.do(func() { w.kept[name], w.saves = data, w.saves+1 })
	return nil
}

func (w *fakeChain) start(t *testing.T, edit ...func(*Config)) *Cache {
	config := Config{Source: w, Keeper: w, Provider: cbqs.Address{2}, Keys: []cbqs.Key{ourKey}}
	for _, e := range edit {
		e(&config)
	}
	c := New(config)
	t.Cleanup(c.Close)
	return c
}

func get(t *testing.T, c *Cache, stream cbqs.ID) *cbqs.Snapshot {
	t.Helper()
	s, err := c.Get(t.Context(), stream)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func want[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestRefreshTakesOnlyNewerSnapshotsOfItsOwn(t *testing.T) {
	for name, c := range map[string]struct {
		next           *cbqs.Snapshot
		taken, failing bool
	}{
		"a later height":           {snapshotOf(streamA, 11, revoked), true, false},
		"a rotation to a lost key": {snapshotOf(streamA, 11, otherKey), true, false},
		"the same":                 {snapshotOf(streamA, 10), false, false},
		"an earlier height":        {snapshotOf(streamA, 9, revoked), false, false},
		"a change at one height":   {snapshotOf(streamA, 10, revoked), false, true},
		"another stream":           {snapshotOf(streamB, 9999), false, true},
		"another chain":            {snapshotOf(streamA, 9999, otherChain), false, true},
		"another provider":         {snapshotOf(streamA, 9999, otherProvider), false, true},
		"no such stream any more":  {nil, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newFakeChain(snapshotOf(streamA, 10))
				cache := w.start(t)
				first, changed := get(t, cache, streamA), cache.Changed(streamA)
				w.do(func() { w.answers[streamA] = c.next })
				pass(2 * time.Second)
				want(t, "taken, changed, failing", []bool{cache.Latest(streamA) != first, closed(changed), cache.Stats().Failing == 1},
					[]bool{c.taken, c.taken, c.failing})
				want(t, "age", cache.CheckAge(cache.Latest(streamA)), nil)
			})
		})
	}
}

func TestAChainThatGoesFarBackIsAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeChain(snapshotOf(streamA, 1000))
		cache := w.start(t)
		first := get(t, cache, streamA)
		for failing, height := range []uint64{1000 - first.Params.MaxSnapshotAgeBlocks, 999 - first.Params.MaxSnapshotAgeBlocks} {
			w.set(snapshotOf(streamA, height))
			pass(2 * time.Second)
			want(t, "failing", cache.Stats().Failing, failing)
			want(t, "height", cache.Latest(streamA).Height, 1000)
		}
	})
}

func TestFirstUse(t *testing.T) {
	for name, c := range map[string]struct {
		config func(*Config)
		edit   func(*cbqs.Snapshot)
		want   cbqs.Code
	}{
		"our address, another key":    {func(*Config) {}, otherKey, 0},
		"our key at another address":  {func(*Config) {}, otherProvider, cbqs.StreamUnknownToBroker},
		"the configured chain":        {func(c *Config) { c.ChainInstance = cbqs.ID{7} }, revoked, 0},
		"another than the configured": {func(c *Config) { c.ChainInstance = cbqs.ID{7} }, otherChain, cbqs.StreamUnknownToBroker},
	} {
		_, err := newFakeChain(snapshotOf(streamA, 10, c.edit)).start(t, c.config).Get(t.Context(), streamA)
		want(t, name, cbqs.CodeOf(err), c.want)
	}
}

func TestAMissingKeyIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	w := newFakeChain(snapshotOf(streamA, 10))
	c := w.start(t, func(c *Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	get(t, c, streamA)
	want(t, "missing at first", c.Stats().KeyMissing, false)
	for height := range uint64(3) {
		w.set(snapshotOf(streamA, 11+height, otherKey))
		c.Refresh(t.Context())
	}
	c.Close()
	want(t, "missing", c.Stats().KeyMissing, true)
	want(t, "lines", strings.Count(log.String(), "level=ERROR"), 1)
}

func TestTheIntervalIsTheChains(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeChain(snapshotOf(streamA, 10, func(s *cbqs.Snapshot) { s.Params.SnapshotRefreshMS = 100 }))
		c := w.start(t)
		want(t, "defaults", c.Params(), cbqs.DefaultParams())
		get(t, c, streamA)
		pass(time.Second)
		fetches, _ := w.counts()
		want(t, "fetches", fetches, 11)
	})
}

func TestAge(t *testing.T) {
	for name, outage := range map[string]func(*fakeChain){"silent": (*fakeChain).silence, "stuck": func(*fakeChain) {}} {
		for blockTime, lasts := range map[time.Duration]time.Duration{0: 300 * time.Second, 4 * time.Second: 1200 * time.Second} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newFakeChain(snapshotOf(streamA, 10))
					c := w.start(t)
					get(t, c, streamA)
					for n := uint64(1); blockTime > 0 && n <= 40; n++ {
						w.set(snapshotOf(streamA, 10+n))
						pass(blockTime)
					}
					outage(w)
					pass(lasts - 2*time.Second)
					want(t, "just before", c.CheckAge(c.Latest(streamA)), nil)
					pass(8 * time.Second)
					want(t, "just after", cbqs.CodeOf(c.CheckAge(c.Latest(streamA))), cbqs.ChainStateStale)
					want(t, "stale streams", c.Stats().Stale, 1)
					want(t, "ready", c.Ready(), nil)
					w.set(snapshotOf(streamA, 1000))
					pass(2 * time.Second)
					want(t, "after the outage", c.CheckAge(c.Latest(streamA)), nil)
				})
			})
		}
	}
}

func TestEstimator(t *testing.T) {
	began := time.Unix(1e9, 0)
	at := func(height uint64, d time.Duration) sighting { return sighting{height, began.Add(d)} }
	for name, c := range map[string]struct {
		seen []sighting
		want uint64 // estimated height, ten seconds after the last sighting
	}{
		"nothing":                    {nil, 0},
		"a burst is no measurement":  {[]sighting{at(0, 0), at(500, time.Second)}, 510},
		"a halt is no slow block":    {[]sighting{at(0, 0), at(1, 24*time.Hour)}, 11},
		"fast blocks":                {[]sighting{at(0, 0), at(240, time.Minute)}, 280},
		"a node that catches up":     {[]sighting{at(0, 0), at(1e6, time.Minute)}, 1e6 + 200},
		"the largest height is kept": {[]sighting{at(0, 0), at(math.MaxUint64, time.Minute)}, math.MaxUint64},
	} {
		var e estimator
		for _, s := range c.seen {
			e.saw(s)
		}
		want(t, name, e.height(e.tip.at.Add(10*time.Second)), c.want)
	}
}

func TestARestartKnowsTheLastSnapshotAndItsAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeChain(snapshotOf(streamA, 10))
		first := w.start(t)
		get(t, first, streamA)
		for height := range uint64(60) {
			w.set(snapshotOf(streamA, 11+height))
			pass(time.Second)
		}
		_, saves := w.counts()
		want(t, "saves in a minute: the origin and the first snapshot", saves, 2)
		w.set(snapshotOf(streamA, 71, revoked))
		pass(2 * time.Second)
		first.Close()

		w.set(snapshotOf(streamA, 50))
		want(t, "beside a node that lags", get(t, w.start(t), streamA).Stream.AuthorizationGeneration, 1)

		w.silence()
		pass(299 * time.Second)
		second := w.start(t)
		want(t, "restore", second.Restore(t.Context()), nil)
		want(t, "young enough", second.CheckAge(get(t, second, streamA)), nil)
		pass(2 * time.Second)
		want(t, "too old", cbqs.CodeOf(second.CheckAge(get(t, second, streamA))), cbqs.ChainStateStale)
	})
}

func TestTheOriginStaysPinned(t *testing.T) {
	w := newFakeChain(snapshotOf(streamA, 10), snapshotOf(streamB, 10, otherChain))
	get(t, w.start(t), streamA)
	again := w.start(t)
	want(t, "restore", again.Restore(t.Context()), nil)
	_, err := again.Get(t.Context(), streamB)
	want(t, "another chain than the first snapshot's", cbqs.CodeOf(err), cbqs.StreamUnknownToBroker)
	err = w.start(t, func(c *Config) { c.Provider = cbqs.Address{9} }).Restore(t.Context())
	want(t, "another --provider", errors.Is(err, ErrOtherOrigin), true)
}

func TestADamagedCopyIsReplaced(t *testing.T) {
	w := newFakeChain(snapshotOf(streamA, 10))
	get(t, w.start(t), streamA)
	good := maps.Clone(w.kept)
	name := streamA.String()[2:]
	w.do(func() { w.kept[name] = good[name][:40] })
	want(t, "height", get(t, w.start(t), streamA).Height, 10)
	w.silence()
	want(t, "height in an outage", get(t, w.start(t), streamA).Height, 10)
}

func TestUnknownStreamsShareABudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeChain(snapshotOf(streamA, 10))
		c := w.start(t, func(c *Config) { c.Stored = []cbqs.ID{streamA} })
		var peers sync.WaitGroup
		for n := range 2000 {
			peers.Go(func() {
				_, err := c.Get(t.Context(), cbqs.ID{1, byte(n), byte(n >> 8)})
				want(t, "code", cbqs.CodeOf(err), cbqs.StreamUnknownToBroker)
			})
		}
		synctest.Wait()
		get(t, c, streamA)
		peers.Wait()
		if fetches, _ := w.counts(); fetches > lookupBurst+lookupsPerSecond+1 || c.Stats().Streams != 1 {
			t.Errorf("got %d fetches and %d streams", fetches, c.Stats().Streams)
		}
	})
}

func TestOnlyRefreshesThatStopMakeItUnready(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, release := newFakeChain(snapshotOf(streamA, 10), snapshotOf(streamB, 10)), make(chan struct{})
		defer close(release)
		c := w.start(t)
		get(t, c, streamA)
		get(t, c, streamB)
		w.do(func() { w.hangs[streamA] = release })
		pass(time.Minute)
		w.set(snapshotOf(streamB, 400))
		pass(2 * time.Second)
		want(t, "the other stream's height", c.Latest(streamB).Height, 400)
		want(t, "the stream that hangs", cbqs.CodeOf(c.CheckAge(c.Latest(streamA))), cbqs.ChainStateStale)
		want(t, "ready", c.Ready(), nil)
		w.do(func() { w.hangs[streamB] = release })
		pass(time.Minute)
		want(t, "unready", c.Ready() != nil, true)
	})
}

func TestAClosedStreamIsLeftAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeChain(snapshotOf(streamA, 10, func(s *cbqs.Snapshot) { s.Stream.Status = cbqs.Closed }))
		c := w.start(t)
		get(t, c, streamA)
		pass(10 * time.Minute)
		fetches, _ := w.counts()
		want(t, "fetches", fetches, 1)
		want(t, "age and readiness", errors.Join(c.CheckAge(c.Latest(streamA)), c.Ready()), nil)
	})
}
