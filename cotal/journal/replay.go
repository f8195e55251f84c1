package journal

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
)

const (
	pause       = 50 * time.Millisecond
	lagPauses   = 20 // retries while the journal is shorter than expected, because a replica may lag
	fetchWait   = 2 * time.Second
	cleanupWait = 10 * time.Second
)

// replay is one pass over a journal from its first record.
type replay struct {
	run     *Run
	durable *store.Durable
	each    func(Record) error

	count uint64 // records read so far
	head  uint64 // stream sequence of the last record
	held  Record // the last activation
}

// Replay calls each for every record of the journal, in order, and appends nothing. nc must have the profile run-driver for this run and
// takeover. Trust the records only after Replay has returned nil.
func (r *Run) Replay(ctx context.Context, nc *nats.Conn, takeoverID string, each func(Record) error) error {
	status, err := r.Status(ctx)
	if err != nil {
		return err
	}
	return r.replay(ctx, nc, takeoverID, status, each, func(*replay) error { return nil })
}

// replay reads the journal and calls then before deleting the durable, so that the previous driver has less time to append. The caller must
// read the status first: a status that is read afterwards could count records that were appended after the replay.
func (r *Run) replay(ctx context.Context, nc *nats.Conn, takeoverID string, status Status, each func(Record) error, then func(*replay) error) error {
	if !idForm().MatchString(takeoverID) {
		return fmt.Errorf("%.80q is not a takeover id", takeoverID)
	}
	p := &replay{run: r, each: each, durable: &store.Durable{Conn: nc, Stream: r.stream(), Name: "wfj_" + r.ID() + "_" + takeoverID, Filter: r.subject()}}
	if err := p.remove(ctx); err != nil { // a durable left by an earlier attempt would not start at the first record
		return err
	}
	err := p.read(ctx, status)
	if err == nil {
		err = then(p)
	}
	cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupWait)
	defer cancel()
	if err = cmp.Or(err, p.remove(cleanup)); err != nil {
		return fmt.Errorf("run %s: %w", r.ID(), err)
	}
	return nil
}

func (p *replay) remove(ctx context.Context) error {
	d := p.durable
	d.Close()
	err := store.Request(ctx, d.Conn, &nats.Msg{Subject: "$JS.API.CONSUMER.DELETE." + d.Stream + "." + d.Name}, nil)
	if store.CodeOf(err) == store.CodeNoConsumer {
		return nil
	}
	return err
}

func (p *replay) read(ctx context.Context, status Status) error {
	if err := p.durable.Ensure(ctx); err != nil {
		return err
	}
	for pauses := 0; ; {
		info, err := p.durable.Info(ctx)
		switch {
		case err != nil:
		case info.NumPending > 0 || info.Delivered.Consumer > p.count:
			err = p.fetch(ctx, info)
		case status.State == "" || p.count > status.JournalHigh:
			return nil
		case pauses == lagPauses:
			err = fmt.Errorf("%w: it has %d records, but had reached ordinal %d", ErrTruncated, p.count, status.JournalHigh)
		default:
			pauses++
			err = retry.Sleep(ctx, pause)
		}
		if err != nil {
			return err
		}
	}
}

func (p *replay) fetch(ctx context.Context, info *nats.ConsumerInfo) error {
	underWay := info.Delivered.Consumer - min(p.count, info.Delivered.Consumer)
	batch, err := p.durable.Fetch(ctx, int(min(info.NumPending+underWay, store.MaxBatch)), fetchWait)
	if err != nil {
		return err
	} else if len(batch) == 0 && underWay > 0 {
		return ErrStale
	}
	for _, m := range batch { // acknowledge first, so that a slow caller causes no redelivery
		if err := p.durable.Conn.Publish(m.Reply, []byte(store.Ack)); err != nil {
			return err
		}
	}
	for _, m := range batch {
		if err := p.take(m); err != nil {
			return err
		}
	}
	return nil
}

func (p *replay) take(m *store.Delivery) error {
	if m.ConsumerSeq != p.count+1 || m.Seq <= p.head { // a delivery was lost or duplicated; the journal itself may be intact
		return ErrStale
	}
	record, err := ParseRecord(m.Data)
	switch {
	case err != nil:
		return fmt.Errorf("%w: record %d: %.200q", ErrCorrupt, p.count, err.Error())
	case record.N != p.count:
		return fmt.Errorf("%w: record %d has the ordinal %d", ErrCorrupt, p.count, record.N)
	case record.Run != p.run.ID():
		return fmt.Errorf("%w: record %d names another run", ErrCorrupt, p.count)
	case record.Kind == Activation:
		p.held = record
	}
	p.count, p.head = p.count+1, m.Seq
	if p.each == nil {
		return nil
	}
	return p.each(record)
}
