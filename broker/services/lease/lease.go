// Package lease elects the active copy of a space's services. The lease does not fence: a copy that takes an unreleased lease must have
// the plane take over the services' lifecycle before it starts working. See docs/design/cotal.md#the-services-logins.
package lease

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	key = "lease"

	// The bucket drops an entry 10 s after its last write.
	renewInterval = time.Second
	pollInterval  = 100 * time.Millisecond
)

// ErrLost means that another copy has the lease, or may have had it meanwhile.
var ErrLost = errors.New("the lease is lost")

type row struct {
	Holder   string         `json:"holder"`
	Released ep.Incarnation `json:"released,omitzero"` // set once the holder has closed all connections of this incarnation
}

// Lease is one copy's view of the entry. It is not safe for concurrent use. Its methods take a connection of the profile supervisor.
type Lease struct {
	Space  ep.Space
	Holder string        // must be unique among running copies
	Renew  time.Duration // the renewal interval; 1 s if 0

	revision uint64 // the revision of this copy's last write
}

func (l *Lease) bucket(nc *nats.Conn) store.Store { return store.Bucket(nc, l.Space.Bucket("manager")) }

// read returns the stored entry. An invalid value, such as an acknowledgement that a client redirected to this key, means no holder.
func (l *Lease) read(ctx context.Context, nc *nats.Conn) (r row, revision uint64, err error) {
	e, err := l.bucket(nc).Get(ctx, key)
	if errors.Is(err, store.ErrMarker) || err == nil && ep.UnmarshalClosed(e.Data, &r) != nil {
		return row{}, e.Seq, nil
	}
	return r, e.Seq, err
}

// Holder returns the name of the active copy, or "" if there is none. A killed copy counts for another 10 s.
func Holder(ctx context.Context, nc *nats.Conn, space ep.Space) (string, error) {
	r, _, err := (&Lease{Space: space}).read(ctx, nc)
	if r.Released != (ep.Incarnation{}) {
		return "", err
	}
	return r.Holder, err
}

func (l *Lease) write(ctx context.Context, nc *nats.Conn, released ep.Incarnation, over uint64) error {
	value, err := ep.Marshal(row{l.Holder, released})
	if err != nil {
		return err
	}
	revision, err := l.bucket(nc).Update(ctx, key, value, over)
	if errors.Is(err, store.ErrLost) { // on a slow link the write is sent twice, and loses against itself
		if now, at, unread := l.read(ctx, nc); unread == nil && now == (row{l.Holder, released}) && at > over {
			revision = at
			err = nil
		}
	}
	if err == nil {
		l.revision = revision
	}
	return err
}

// Take waits until the lease has expired, is released or already belongs to this copy, and takes it. It returns the released incarnation,
// if any. It calls waiting for each holder that it waits for.
func (l *Lease) Take(ctx context.Context, nc *nats.Conn, waiting func(holder string)) (released ep.Incarnation, err error) {
	return l.TakeIf(ctx, nc, waiting, func() error { return nil })
}

// TakeIf is [Lease.Take], but leaves an expired lease alone if mayReplace fails. Its holder may only be cut off, and return.
func (l *Lease) TakeIf(ctx context.Context, nc *nats.Conn, waiting func(holder string), mayReplace func() error) (released ep.Incarnation, err error) {
	for last := ""; ; {
		r, revision, err := l.read(ctx, nc)
		if err == nil && revision == 0 {
			err = mayReplace()
		}
		if err != nil {
			return released, err
		}
		if revision == 0 || r.Holder == l.Holder || r.Released != (ep.Incarnation{}) {
			if err := l.write(ctx, nc, ep.Incarnation{}, revision); !errors.Is(err, store.ErrLost) {
				return r.Released, err
			}
		} else if r.Holder != last && r.Holder != "" {
			last = r.Holder
			waiting(last)
		}
		if err := retry.Sleep(ctx, pollInterval); err != nil {
			return released, err
		}
	}
}

// Confirm renews the lease, and fails with [ErrLost] if another copy may have held it since this copy has taken it. It never takes an
// expired lease, so an entry with the holder's name proves that. The plane may therefore call it for the holder.
func (l *Lease) Confirm(ctx context.Context, nc *nats.Conn) error {
	for {
		r, revision, err := l.read(ctx, nc)
		if err != nil {
			return err
		}
		if r != (row{Holder: l.Holder}) {
			return ErrLost
		}
		if err := l.write(ctx, nc, ep.Incarnation{}, revision); !errors.Is(err, store.ErrLost) {
			return err
		}
	}
}

// While confirms the lease before work, all the time that it runs, and after it. It returns the error of work, or else of a confirmation.
func (l *Lease) While(ctx context.Context, nc *nats.Conn, work func() error) error {
	if err := l.Confirm(ctx, nc); err != nil {
		return err
	}
	renewing, stop := context.WithCancel(ctx)
	var renewer sync.WaitGroup
	renewer.Go(func() {
		for retry.Sleep(renewing, renewInterval) == nil && !errors.Is(l.Confirm(renewing, nc), ErrLost) {
		}
	})
	err := work()
	stop()
	renewer.Wait()
	if err != nil {
		return err
	}
	return l.Confirm(ctx, nc)
}

// Keep renews the lease until ctx ends or another copy has it. A lease that has merely expired, as during a leader election, is taken
// again. That is safe because any copy that had it meanwhile ends this copy's epoch before working.
func (l *Lease) Keep(ctx context.Context, nc *nats.Conn) error {
	for {
		if err := retry.Sleep(ctx, retry.Aligned(cmp.Or(l.Renew, renewInterval))); err != nil {
			return err
		} else if err := l.set(ctx, nc, ep.Incarnation{}); err != nil {
			return err
		}
	}
}

// Release lets the next copy continue in the same incarnation without a takeover. All other connections of this copy must be closed, and it must
// never work in that incarnation again, even if Release fails.
func (l *Lease) Release(ctx context.Context, nc *nats.Conn, of ep.Incarnation) error {
	return l.set(ctx, nc, of)
}

func (l *Lease) set(ctx context.Context, nc *nats.Conn, released ep.Incarnation) error {
	for over := l.revision; ; {
		if err := l.write(ctx, nc, released, over); !errors.Is(err, store.ErrLost) {
			return err
		}
		r, revision, err := l.read(ctx, nc)
		if err != nil {
			return err
		}
		// A release must not overwrite an entry that is not this copy's: its first attempt may have succeeded, and a successor may have worked
		// since.
		if mine := r.Holder == l.Holder; !mine && (r.Holder != "" || released != ep.Incarnation{}) {
			return ErrLost
		}
		over = revision
	}
}
