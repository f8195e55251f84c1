package journal

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// ackWait is how long an append waits for its acknowledgement.
const ackWait = 20 * time.Second

// Lease is a driver's right to a run. The service that grants it also mints the takeover id and the credential.
type Lease struct {
	Holder              string
	Epoch, FencingToken uint64
	TakeoverID          string
}

// follows reports whether the lease may take over from held, the journal's last activation (§14.4). held is zero if there is none.
func (l Lease) follows(held Record) bool {
	return held.Kind == "" || l.FencingToken > held.FencingToken ||
		l.FencingToken == held.FencingToken && l.Holder == held.Holder && l.Epoch == held.Epoch
}

// Driver is the one appender of a run. It is safe for concurrent use. Once it has stopped, every call returns [ErrStopped].
type Driver struct {
	run   *Run
	conn  *nats.Conn
	lease Lease

	turn     chan struct{} // a lock for the fields below: send to acquire
	next     uint64        // the next ordinal
	head     uint64        // stream sequence of the journal's last record
	revision uint64        // revision of the status record
	stopped  error
}

// Activate takes the run over: it replays the journal as [Run.Replay] does, appends an activation, and writes the status. After
// [ErrStale] it may be called again while the lease is valid. The callback each may be nil, and must have no side effects.
func (r *Run) Activate(ctx context.Context, nc *nats.Conn, lease Lease, each func(Record) error) (*Driver, error) {
	if lease.Holder == "" {
		return nil, errors.New("the lease has no holder")
	}
	status, err := r.Status(ctx)
	if err != nil {
		return nil, err
	} else if status.State.final() {
		return nil, fmt.Errorf("run %s: %w", r.ID(), ErrFinished)
	}
	d := &Driver{run: r, conn: nc, lease: lease, turn: make(chan struct{}, 1)}
	if err := r.replay(ctx, nc, lease.TakeoverID, status, each, func(p *replay) error { return d.activate(ctx, p) }); err != nil {
		return nil, err
	}
	// Ordinals order the activations, even those with the same fencing token.
	if err := d.setStatus(ctx, Running, func(old Status, revision uint64) bool { return revision == 0 || old.JournalHigh < d.next-1 }); err != nil {
		return nil, err
	}
	return d, nil
}

func (d *Driver) activate(ctx context.Context, p *replay) error {
	l := d.lease
	if !l.follows(p.held) {
		return fmt.Errorf("%w: %.80q has taken over with fencing token %d in epoch %d", ErrLease, p.held.Holder, p.held.FencingToken, p.held.Epoch)
	}
	d.next, d.head = p.count, p.head
	data, err := encode(activation{1, Activation, d.run.ID(), d.next, l.Holder, l.FencingToken, l.Epoch, d.head, now()})
	if err != nil {
		return err
	}
	return d.publish(ctx, data, ErrStale)
}

// setStatus writes the run's status, unless the stored status is final or the function replaces rejects it.
func (d *Driver) setStatus(ctx context.Context, state State, replaces func(old Status, revision uint64) bool) error {
	data, err := encode(Status{1, d.run.revision, state, d.lease.Holder, d.lease.Epoch, d.lease.FencingToken, d.next - 1, now()})
	if err != nil {
		return err
	}
	e, err := d.run.records.bucket.Edit(ctx, d.run.key("run", "status"), func(e store.Entry) ([]byte, error) {
		switch old, err := d.run.parseStatus(e); {
		case err != nil || bytes.Equal(e.Data, data):
			return nil, err
		case !replaces(old, e.Seq):
			return nil, ErrSuperseded
		case old.State.final():
			return nil, ErrFinished
		}
		return data, nil
	})
	if err != nil {
		return fmt.Errorf("run %s: %w", d.run.ID(), err)
	}
	d.revision = e.Seq
	return nil
}

// publish appends data if the subject's last sequence is still d.head, and otherwise returns moved. It avoids store.Update, which
// retries after a lost answer: the retry would be refused, and the driver would mistake its own record for a successor's.
func (d *Driver) publish(ctx context.Context, data []byte, moved error) error {
	ctx, cancel := context.WithTimeout(ctx, ackWait)
	defer cancel()
	msg := &nats.Msg{Subject: d.run.subject(), Data: data, Header: nats.Header{nats.ExpectedLastSubjSeqHdr: {strconv.FormatUint(d.head, 10)}}}
	ack, err := jsapi.Client{Send: d.conn.RequestMsgWithContext, Patience: jsapi.Forever}.Publish(ctx, d.run.stream(), msg)
	refusal, refused := errors.AsType[*jsapi.Error](err)
	switch {
	case jsapi.Unanswered(err), jsapi.Transient(err), err != nil && !refused: // a transient error is returned here only if ctx has ended
		return fmt.Errorf("record %d has no acknowledgement: %w", d.next, err)
	case refused && refusal.Code == jsapi.CodeWrongSequence:
		return moved
	case refused:
		return fmt.Errorf("record %d: %w", d.next, (*store.APIError)(refusal))
	case ack.Seq <= d.head || ack.Duplicate:
		return fmt.Errorf("record %d: the answer is not the stream's acknowledgement", d.next)
	}
	d.next, d.head = d.next+1, ack.Seq
	return nil
}

// inTurn runs f when all earlier calls have ended, unless the driver has stopped.
func (d *Driver) inTurn(ctx context.Context, f func() error) error {
	select {
	case d.turn <- struct{}{}:
		defer func() { <-d.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if d.stopped != nil {
		return d.stopped
	} else if err := ctx.Err(); err != nil {
		return err
	}
	return f()
}

func (d *Driver) stop(cause error) error {
	d.stopped = fmt.Errorf("run %s: %w: %w", d.run.ID(), ErrStopped, cause)
	return d.stopped
}

// Append stores one entry. If it fails before sending, the driver stays usable. After sending, anything but an acknowledgement stops the
// driver, and the entry may or may not be stored. The error also wraps [ErrSuperseded] if another driver has appended.
func (d *Driver) Append(ctx context.Context, entry json.RawMessage) error {
	return d.inTurn(ctx, func() error { return d.append(ctx, entry) })
}

func (d *Driver) append(ctx context.Context, entry json.RawMessage) error {
	data, err := encodeStep(d.run.ID(), d.next, entry)
	if err != nil {
		return err
	}
	if err = d.publish(ctx, data, ErrSuperseded); err != nil && !errors.Is(err, nats.ErrMaxPayload) {
		return d.stop(err)
	}
	return err
}

// Perform appends the entry pending, then calls effect, and appends the final entry that effect returns, even if ctx has ended.
// effect reports its own failure in that entry. So an error of Perform always means that the journal failed, and must end the run.
func (d *Driver) Perform(ctx context.Context, pending json.RawMessage, effect func(context.Context) (settled json.RawMessage)) error {
	if err := d.Append(ctx, pending); err != nil {
		return err
	}
	settled := effect(ctx)
	ctx = context.WithoutCancel(ctx)
	return d.inTurn(ctx, func() error {
		if err := d.append(ctx, settled); err != nil && d.stopped == nil {
			return d.stop(err) // the effect has run, but the journal cannot record that
		}
		return d.stopped
	})
}

// Finish writes the state Released, Completed or Failed, and stops the driver.
func (d *Driver) Finish(ctx context.Context, state State) error {
	if state != Released && !state.final() {
		return fmt.Errorf("a driver cannot finish in the state %.40q", state)
	}
	return d.inTurn(ctx, func() error {
		if err := d.setStatus(ctx, state, func(_ Status, revision uint64) bool { return revision == d.revision }); err != nil {
			return d.stop(err)
		}
		_ = d.stop(fmt.Errorf("the run is %s", state)) // later calls return this error
		return nil
	})
}
