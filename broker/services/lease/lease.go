// Package lease says which copy of a space's services is to work. It is no fence: a copy that takes the row from one that did not
// release it must have the plane take the services' lifecycle over before it works. See ADR 69.
package lease

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	key = "lease"

	// The bucket drops a row 10 s after its last write.
	renewInterval = time.Second
	pollInterval  = 100 * time.Millisecond
)

// ErrLost means that another copy has, or may have had, the row.
var ErrLost = errors.New("the lease is lost")

// row is the stored value.
type row struct {
	Holder   string         `json:"holder"`
	Released ep.Incarnation `json:"released,omitzero"` // of which the holder has closed every connection
}

// Lease is one copy's view of the row. It is not safe for concurrent use. Its methods take a connection of the profile supervisor.
type Lease struct {
	Space  ep.Space
	Holder string        // no two copies that run at one time have the same
	Renew  time.Duration // between two renewals; a second if 0

	revision uint64 // of this copy's last write
}

func (l *Lease) bucket(nc *nats.Conn) store.Store { return store.Bucket(nc, l.Space.Bucket("manager")) }

// read gives no holder for a value that no copy has written, such as an acknowledgement that somebody has redirected there.
func (l *Lease) read(ctx context.Context, nc *nats.Conn) (r row, revision uint64, err error) {
	e, err := l.bucket(nc).Get(ctx, key)
	if errors.Is(err, store.ErrMarker) || err == nil && ep.UnmarshalClosed(e.Data, &r) != nil {
		return row{}, e.Seq, nil
	}
	return r, e.Seq, err
}

func (l *Lease) write(ctx context.Context, nc *nats.Conn, released ep.Incarnation, over uint64) error {
	value, err := ep.Marshal(row{l.Holder, released})
	if err != nil {
		return err
	}
	revision, err := l.bucket(nc).Update(ctx, key, value, over)
	if err == nil {
		l.revision = revision
	}
	return err
}

// Take waits until the row has lapsed, is released or is this copy's, and takes it. It returns the incarnation that was released,
// if one was. waiting hears of each holder that it waits for.
func (l *Lease) Take(ctx context.Context, nc *nats.Conn, waiting func(holder string)) (released ep.Incarnation, err error) {
	for last := ""; ; {
		r, revision, err := l.read(ctx, nc)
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
		if err := store.Sleep(ctx, pollInterval); err != nil {
			return released, err
		}
	}
}

// Confirm renews the row, if nobody else can have had it since this copy's last write.
func (l *Lease) Confirm(ctx context.Context, nc *nats.Conn) error {
	err := l.write(ctx, nc, ep.Incarnation{}, l.revision)
	if errors.Is(err, store.ErrLost) {
		return ErrLost
	}
	return err
}

// Keep renews the row until ctx ends or another copy has it. A row that has only lapsed, as during an election, is written
// again: whoever has had it meanwhile ends this copy's epoch before working.
func (l *Lease) Keep(ctx context.Context, nc *nats.Conn) error {
	for {
		if err := store.Sleep(ctx, cmp.Or(l.Renew, renewInterval)); err != nil {
			return err
		} else if err := l.set(ctx, nc, ep.Incarnation{}); err != nil {
			return err
		}
	}
}

// Release lets the next copy go on in an incarnation without a takeover. All other connections of this copy must be closed, and
// it must never work in that incarnation again, also if Release fails.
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
		// The first write of a release may have landed, and a successor may have worked since.
		if mine := r.Holder == l.Holder; !mine && (r.Holder != "" || released != ep.Incarnation{}) {
			return ErrLost
		}
		over = revision
	}
}
