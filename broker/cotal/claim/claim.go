// Package claim makes one process the authority plane of a Cotal space (§13.13) and gives it the two sealed scanners (§13.9). Start in
// take.go.
//
// The claim is an entry that names the scanners' connections. It has no TTL and no heartbeat: a successor takes it when it was released, or
// when the evictor proves that both connections are gone. A plane that loses a connection or the entry is fenced permanently.
package claim

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// Claim is a claim that [Take] has won. It is safe for concurrent use. Call [Claim.Release] even if it was fenced.
type Claim struct {
	space           string
	reader, barrier *nats.Conn
	store           *ledger.Store // reads with reader and writes with barrier
	ledger, records *scanner
	row             ledger.Row
	record          rows.Plane

	alive context.Context
	end   context.CancelCauseFunc

	release    sync.Once
	releaseErr error
}

// Space returns the space that the claim and its scanners belong to.
func (c *Claim) Space() string { return c.space }

// Row returns the stored claim. A write that carries it as [ledger.Fence] is refused once another plane has taken over.
func (c *Claim) Row() ledger.Row { return c.row.With(c.record) }

// Done is closed when the claim is lost (fenced) or released. The process must then stop authorizing and minting.
func (c *Claim) Done() <-chan struct{} { return c.alive.Done() }

// Err returns nil while the claim is held, and then an error that wraps [ErrFenced] or [ErrReleased]. It sends no request.
func (c *Claim) Err() error {
	for _, s := range c.scanners() {
		if c.alive.Err() == nil && !s.conn.IsConnected() {
			c.Fence(fmt.Errorf("the connection of its %s has closed", s.profile))
		}
	}
	return context.Cause(c.alive)
}

// Fence ends the claim and closes both scanners. Call it when a write fails with [ledger.ErrFenced]. The first cause is kept.
func (c *Claim) Fence(cause error) { c.stop(fenced(c.space, cause)) }

func (c *Claim) stop(cause error) {
	c.end(cause)
	for _, s := range c.scanners() {
		s.conn.Close()
	}
}

func (c *Claim) scanners() []*scanner { return []*scanner{c.ledger, c.records} }

// Check reads the claim from the leader, and ends the claim if the entry has changed. A failed read does not end it.
func (c *Claim) Check(ctx context.Context) error {
	if err := c.Err(); err != nil {
		return err
	}
	row, stored, err := c.read(ctx)
	switch {
	case errors.Is(err, ledger.ErrUnavailable):
		return fmt.Errorf("read the claim: %w", err)
	case err != nil:
		c.Fence(err)
	case stored.ClaimID != c.record.ClaimID:
		c.Fence(fmt.Errorf("another plane has taken its claim (generation %d)", stored.Generation))
	case stored != c.record || row.Revision != c.row.Revision:
		c.Fence(errors.New("its claim was rewritten"))
	}
	return c.Err()
}

// read returns the claim, with the errors of [ledger.Store.Get] or [ErrDamaged].
func (c *Claim) read(ctx context.Context) (row ledger.Row, r rows.Plane, err error) {
	if row, err = c.store.Get(ctx, "plane"); err == nil {
		r, err = rows.Parse[rows.Plane](row)
	}
	if r.State == rows.Held && !(r.Ledger.Provable() && r.Records.Provable()) {
		err = errors.New("it does not name two connections")
	}
	if err != nil && row.Revision != 0 {
		err = damaged(c.space, row.Revision, err)
	}
	return row, r, err
}

// watch checks the claim periodically, so that an idle plane notices when another has replaced it.
func (c *Claim) watch(every time.Duration) {
	ledgerClosed, recordsClosed := c.ledger.conn.StatusChanged(nats.CLOSED), c.records.conn.StatusChanged(nats.CLOSED)
	for {
		select {
		case <-c.Done():
			return
		case <-ledgerClosed:
		case <-recordsClosed:
		case <-time.After(retry.Aligned(every)):
		}
		_ = c.Check(c.alive) // Err reports a lost claim; the next tick retries a failed read
	}
}

// A write that is sent during a leader election is lost, so Release does not wait long for each.
const releaseAttempt, releasePause = time.Second, 50 * time.Millisecond

// Release closes the scanners, moves the entry to released, and closes the other connections, in this order. It tries until ctx ends. An
// entry that has changed is left alone. After an error the entry may still be held, and the next plane asks the evictor, which needs every
// server. Later calls return the first result.
func (c *Claim) Release(ctx context.Context) error {
	c.release.Do(func() {
		c.stop(ErrReleased)
		defer c.close()
		next := c.record
		next.State = rows.Released
		put := func() error {
			ctx, cancel := context.WithTimeout(ctx, releaseAttempt)
			defer cancel()
			_, err := c.store.Put(ctx, c.row.With(next))
			return err
		}
		err := put()
		for errors.Is(err, ledger.ErrUnavailable) && !c.barrier.IsClosed() && retry.Sleep(ctx, releasePause) == nil {
			err = put()
		}
		if err != nil && !errors.Is(err, ledger.ErrLost) {
			c.releaseErr = &refusal{text: fmt.Sprintf("the claim of space %s may still be held: %v", c.space, err), causes: []error{err},
				hint: "the next plane takes it over; " + startOrder}
		}
	})
	return c.releaseErr
}

func (c *Claim) close() {
	for _, nc := range []*nats.Conn{c.ledger.conn, c.records.conn, c.barrier, c.reader} {
		if nc != nil {
			nc.Close()
		}
	}
}
