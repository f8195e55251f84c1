package evidence

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// maxReceipts bounds the temporary file of one Fetch, at about 4 GiB.
const maxReceipts = 1 << 24

// ReadsAll reports whether a grant may read whole batches. A record can be checked only together with its whole batch (§10).
func ReadsAll(g *cbqs.Grant) bool { return g.Verbs&cbqs.VerbReplay != 0 && g.Lanes.Kind == cbqs.Any }

// Fetch writes the broker's data up to its latest receipt, without verifying it. It includes records only if ReadsAll is true for the
// session's grant.
func Fetch(ctx context.Context, to io.Writer, session *client.Session, o Options) error {
	if o.Patience <= 0 {
		o.Patience = 30 * time.Second
	}
	receipts, err := newStack()
	if err != nil {
		return err
	}
	defer receipts.close()
	f := &fetcher{Options: o, session: session, w: bufio.NewWriterSize(to, 64<<10)}
	defer f.closeCursor()

	h := header{Schema: Schema, Stream: session.Grant().StreamID, From: 1, Anchor: o.Anchor}
	if o.Anchor != nil && !o.All {
		h.From = o.Anchor.LastSequence + 1
	}
	if err := f.walk(ctx, h.From, receipts); err != nil {
		return err
	}
	// Ask for the floor after reading the receipts, so that any receipt that retention removed meanwhile is below it.
	if err := f.askFloor(ctx); err != nil {
		return err
	}
	h.Floor = f.floor
	for err = writeLine(f.w, h); err == nil && receipts.count > 0; {
		var r *Receipt
		if r, err = receipts.pop(); err == nil {
			err = f.batch(ctx, r)
		}
	}
	if err != nil {
		return err
	}
	return errors.Join(writeLine(f.w, line{End: true}), f.w.Flush())
}

type fetcher struct {
	Options
	session *client.Session
	w       *bufio.Writer
	floor   uint64
	latest  uint64 // the last sequence of the latest receipt
	broken  bool   // the receipts do not form a chain, so their ranges cannot be trusted
	cursor  *cursor
}

// walk follows the receipts backwards to the sequence from. It stops after a receipt that breaks the chain; Check reports that fault.
func (f *fetcher) walk(ctx context.Context, from uint64, receipts *stack) error {
	var later *cbqs.Receipt
	var id *cbqs.ID
	for receipts.count < maxReceipts {
		r, err := f.checkpoint(ctx, id)
		if errors.Is(err, cbqs.CheckpointNotFound) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("fetch a receipt: %w", err)
		}
		if err := receipts.push(r); err != nil {
			return err
		}
		f.latest = max(f.latest, r.LastSequence)
		f.broken = r.FirstSequence == 0 || r.LastSequence < r.FirstSequence ||
			later != nil && (r.ID() != *id || r.LastSequence+1 != later.FirstSequence)
		if f.broken || r.FirstSequence <= from {
			return nil
		}
		later, id = r, &r.PreviousCheckpoint
	}
	return fmt.Errorf("the stream has more than %d receipts to fetch", maxReceipts)
}

func (f *fetcher) patiently(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, f.Patience, errSilent)
}

var errSilent = errors.New("the broker did not send it in time")

func (f *fetcher) checkpoint(ctx context.Context, id *cbqs.ID) (*cbqs.Receipt, error) {
	ctx, cancel := f.patiently(ctx)
	defer cancel()
	for {
		r, err := f.session.Checkpoint(ctx, id)
		if !errors.Is(err, cbqs.RateLimited) {
			return r, err
		}
		if retry.Sleep(ctx, 250*time.Millisecond) != nil {
			return nil, err
		}
	}
}

// askFloor finds the first retained sequence. The broker reports it only when it refuses a cursor, so askFloor opens one at sequence 1.
func (f *fetcher) askFloor(ctx context.Context) error {
	g := f.session.Grant()
	if g.Verbs&cbqs.VerbReplay == 0 {
		return nil
	}
	ctx, cancel := f.patiently(ctx)
	defer cancel()
	sub, err := f.session.SubscribeWindow(ctx, cbqs.OpenSubscription{Cursor: &cbqs.CursorSource{Lanes: g.Lanes, Start: cbqs.At(1)}}, 0)
	if err == nil {
		sub.Close()
		f.floor = 1
		return nil
	}
	var ok bool
	if f.floor, ok = client.Floor(err); !ok {
		return fmt.Errorf("ask for the oldest retained sequence: %w", err)
	}
	return nil
}

// batch writes a receipt, and its records as long as all of them are retained.
func (f *fetcher) batch(ctx context.Context, r *Receipt) error {
	if err := writeLine(f.w, line{Receipt: r}); err != nil {
		return err
	}
	if f.ReceiptsOnly || f.broken || !ReadsAll(f.session.Grant()) || r.FirstSequence < f.floor {
		return nil
	}
	for i := range r.LastSequence - r.FirstSequence + 1 {
		sequence := r.FirstSequence + i
		d, err := f.record(ctx, sequence)
		if floor, ok := client.Floor(err); ok && floor > sequence {
			f.closeCursor()
			f.floor = floor
			return writeLine(f.w, line{Floor: floor})
		}
		if err != nil {
			return fmt.Errorf("fetch the record %d, which the provider signed for: %w", sequence, err)
		}
		if err := writeLine(f.w, line{Record: &record{sequence, d.Header.LaneID, d.Payload}}); err != nil {
			return err
		}
	}
	return nil
}

func (f *fetcher) record(ctx context.Context, sequence uint64) (*cbqs.Delivery, error) {
	ctx, cancel := f.patiently(ctx)
	defer cancel()
	if f.cursor == nil {
		sub, err := f.session.Subscribe(ctx, cbqs.OpenSubscription{Cursor: &cbqs.CursorSource{Lanes: cbqs.AnyScope(), Start: cbqs.At(sequence)}})
		if err != nil {
			return nil, err
		}
		f.cursor = &cursor{sub: sub, last: f.latest, early: map[uint64]*cbqs.Delivery{}}
	}
	return f.cursor.get(ctx, sequence)
}

func (f *fetcher) closeCursor() {
	if f.cursor != nil {
		f.cursor.sub.Close()
		f.cursor = nil
	}
}
