//go:build integration

package journal_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/journal"
)

func TestBarrier(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1)
	for name, tt := range map[string]struct {
		holder       string
		epoch, token uint64
		want         error
	}{
		"a lower token":         {"ann", 1, 4, journal.ErrLease},
		"equal, another holder": {"bob", 1, 5, journal.ErrLease},
		"equal, another epoch":  {"ann", 2, 5, journal.ErrLease},
		"the same process":      {"ann", 1, 5, nil},
		"a higher token":        {"bob", 0, 6, nil},
	} {
		w.sub(name, func(w world) {
			r := w.start()
			first := w.activate(r, 5)
			nc, lease := w.takeover(r, tt.token)
			lease.Holder, lease.Epoch = tt.holder, tt.epoch
			w.is(errOf(r.Activate(w.ctx, nc, lease, nil)), tt.want)
			w.equal(errors.Is(first.Append(w.ctx, raw(`1`)), journal.ErrSuperseded), tt.want == nil)
		})
	}
	w.sub("a stale replay may try again, a superseded driver never", func(w world) {
		r, watched, breaker := w.start(), cotaltest.NewBreaker(), cotaltest.NewBreaker()
		first := w.activate(r, 1, watched.Option())
		w.activate(w.start(), 1) // the stream's last sequence is not this run's head
		nc, lease := w.takeover(r, 2, breaker.Option())
		breaker.FreezeBefore(4) // after the durable's deletion, its creation and one acknowledgement
		done := make(chan error)
		go func() { done <- errOf(r.Activate(w.ctx, nc, lease, nil)) }()
		<-breaker.Tripped()
		ok(w, first.Append(w.ctx, raw(`1`)))
		breaker.Thaw()
		err := <-done
		w.equal(breaker.Writes()[3], "cotal.main.wfj."+r.ID())
		w.equal([]bool{errors.Is(err, journal.ErrStale), errors.Is(err, journal.ErrSuperseded)}, []bool{true, false})
		w.activate(w.start(), 1)
		second := cotaltest.Must(r.Activate(w.ctx, nc, lease, nil))(w)

		watched.KillBefore(0)
		err = first.Append(w.ctx, raw(`2`))
		w.equal([]bool{errors.Is(err, journal.ErrStale), errors.Is(err, journal.ErrSuperseded)}, []bool{false, true})
		w.is(first.Append(w.ctx, raw(`3`)), journal.ErrStopped)
		w.equal(len(watched.Writes()), 1)
		ok(w, second.Append(w.ctx, raw(`4`)))
		w.equal(w.journal(r), []string{"A", "1", "A", "4"})
	})
}

// deaf is a dialer whose connections discard incoming data while its flag is set.
type deaf struct {
	*cotaltest.Breaker
	atomic.Bool
}

type deafConn struct {
	net.Conn
	d *deaf
}

func (d *deaf) Dial(network, address string) (net.Conn, error) {
	conn, err := d.Breaker.Dial(network, address)
	return deafConn{conn, d}, err
}

func (c deafConn) Read(data []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(data); err != nil || !c.d.Load() {
			return n, err
		}
	}
}

func TestQueue(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1)
	w.sub("appends at once get one ordinal each", func(w world) {
		r := w.start()
		d, errs := w.activate(r, 1), make([]error, 50)
		var all sync.WaitGroup
		for i := range errs {
			all.Go(func() { errs[i] = d.Append(w.ctx, raw(fmt.Sprint(i))) })
		}
		all.Wait()
		ok(w, errors.Join(errs...))
		w.equal(len(slices.Compact(slices.Sorted(slices.Values(w.journal(r))))), 51)
	})
	w.sub("what is not sent fails alone", func(w world) {
		r := w.start()
		d := w.activate(r, 1)
		for _, entry := range []string{``, `{`, `1,"x":2`, `"` + strings.Repeat("x", 9<<20) + `"`} {
			w.fails(d.Append(w.ctx, raw(entry)))
		}
		ended, cancel := context.WithCancel(w.ctx)
		cancel()
		w.fails(d.Append(ended, raw(`1`)))
		ok(w, d.Append(w.ctx, raw(`2`)))
		w.equal(w.journal(r), []string{"A", "2"})
	})
	w.sub("a lost acknowledgement stops the driver", func(w world) {
		r, ear := w.start(), &deaf{Breaker: cotaltest.NewBreaker()}
		d := w.activate(r, 1, nats.SetCustomDialer(ear))
		ear.KillBefore(0)
		ear.Store(true)
		ctx, cancel := context.WithTimeout(w.ctx, 1500*time.Millisecond) // package store would have sent it again by then
		defer cancel()
		err := d.Append(ctx, raw(`1`))
		w.equal([]bool{errors.Is(err, journal.ErrStopped), errors.Is(err, journal.ErrSuperseded)}, []bool{true, false})
		ear.Store(false)
		w.is(d.Append(w.ctx, raw(`2`)), journal.ErrStopped)
		w.is(d.Finish(w.ctx, journal.Completed), journal.ErrStopped)
		cotaltest.Await(w, "the record", func() bool { return slices.Equal(w.journal(r), []string{"A", "1"}) })
		w.equal(len(ear.Writes()), 1)
	})
}

func TestPerform(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1)
	w.sub("pending is stored first, and settled although the context ends", func(w world) {
		r := w.start()
		ctx, cancel := context.WithCancel(w.ctx)
		defer cancel()
		ok(w, w.activate(r, 1).Perform(ctx, raw(`"pending"`), func(context.Context) raw {
			w.equal(w.journal(r), []string{"A", `"pending"`})
			cancel()
			return raw(`"failed"`)
		}))
		w.equal(w.journal(r), []string{"A", `"pending"`, `"failed"`})
	})
	w.sub("a refused pending dispatches nothing", func(w world) {
		r := w.start()
		d := w.activate(r, 1)
		w.activate(r, 2)
		w.is(d.Perform(w.ctx, raw(`1`), func(context.Context) raw { w.Error("the effect ran"); return raw(`2`) }), journal.ErrSuperseded)
	})
	w.sub("a refused settled is no outcome", func(w world) {
		r := w.start()
		w.is(w.activate(r, 1).Perform(w.ctx, raw(`1`), func(context.Context) raw { w.activate(r, 2); return raw(`2`) }), journal.ErrSuperseded)
		w.is(w.activate(r, 3).Perform(w.ctx, raw(`3`), func(context.Context) raw { return raw(`{`) }), journal.ErrStopped)
		w.equal(w.journal(r), []string{"A", "1", "A", "A", "3"})
	})
}
