package cbqscmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// firstRenewal is early, because an update of the group may have made its leases shorter than the worker knows.
const firstRenewal = 250 * time.Millisecond

func leaseEnded(err error) bool {
	return errors.Is(err, cbqs.LeaseStale) || errors.Is(err, cbqs.DeliveryTerminal)
}

// onLease makes a request about a lease, even after a signal.
func (w *cbqsWorker) onLease(request cbqs.RequestBody) error {
	ctx, cancel := context.WithTimeout(context.Background(), w.Timeout.Duration())
	defer cancel()
	_, err := w.h.Do(ctx, request)
	return err
}

// begin uses up an attempt of a record, so that one that kills its workers is given up in the end. It reports false if the lease has ended.
// After a signal it gives back all records instead.
func (w *cbqsWorker) begin(d *cbqs.Delivery) (bool, error) {
	if !w.deferred {
		return true, nil
	}
	if err := w.h.app.Ctx.Err(); err != nil {
		w.leave(*d.Lease)
		return false, err
	}
	err := w.hold(w.h.app.Ctx, d)
	if leaseEnded(err) {
		return false, nil
	}
	return err == nil, err
}

// hold renews a lease. It fails if the lease has ended, or if the worker cannot connect again.
func (w *cbqsWorker) hold(ctx context.Context, d *cbqs.Delivery) error {
	for {
		err := w.onLease(&cbqs.Hold{Lease: *d.Lease})
		if leaseEnded(err) {
			return err
		}
		if !w.lost(err) {
			return nil
		}
		if err := w.reconnect(ctx, err); err != nil {
			return err
		}
	}
}

// run runs the job for a record, and keeps its lease meanwhile. A signal lets the job finish.
func (w *cbqsWorker) run(d *cbqs.Delivery) error {
	cmd := exec.Command(w.Command[0], w.Command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(d.Payload), w.h.app.Stdout, w.h.app.Stderr
	cmd.Env = append(os.Environ(),
		fmt.Sprint("CBQS_SEQUENCE=", d.Sequence), fmt.Sprint("CBQS_LANE=", d.Header.LaneID), "CBQS_STREAM="+d.Header.StreamID.String())
	running, finished := context.WithCancel(context.Background())
	var failure error
	go func() {
		defer finished()
		failure = cmd.Run()
	}()
	defer context.AfterFunc(w.h.app.Ctx, func() { w.h.note("record %d: finishing its job; a second signal exits at once", d.Sequence) })()
	if err := w.keep(running, d); err != nil && running.Err() == nil {
		w.h.note("record %d: its lease is not kept, so another worker may get it too: %v", d.Sequence, err)
	}
	<-running.Done()
	return failure
}

// keep renews a lease until its job ends.
func (w *cbqsWorker) keep(running context.Context, d *cbqs.Delivery) error {
	if !w.deferred {
		return w.extend(running, d)
	}
	for pause := min(firstRenewal, w.leaseTime()/3); ; pause = w.leaseTime() / 3 {
		select {
		case <-running.Done():
			return nil
		case <-w.h.Done():
		case <-time.After(pause):
			w.refreshGroup(running)
		}
		if err := w.hold(running, d); err != nil {
			return err
		}
	}
}

// refreshGroup reads the group's configuration again. If that fails, the old one stays.
func (w *cbqsWorker) refreshGroup(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, w.leaseTime()/3)
	defer cancel()
	if response, err := w.h.Do(ctx, &cbqs.GetGroup{LaneID: w.group.LaneID, GroupID: w.group.GroupID}); err == nil {
		w.group = response.(*cbqs.Group).Config
	}
}

// extend is keep for a broker without Hold. It prolongs a half-expired lease as far as the group allows. It leaves a margin for the round
// trip, because the broker refuses an Extend past the limit.
func (w *cbqsWorker) extend(running context.Context, d *cbqs.Delivery) error {
	first, most := w.group.VisibilityTimeoutMS, w.group.MaxVisibilityMS
	if most <= first || retry.Sleep(running, w.leaseTime()/2) != nil {
		return nil
	}
	margin := min(2000, (most-first)/2)
	return w.onLease(&cbqs.Extend{Lease: *d.Lease, ExtendMS: most - first/2 - margin})
}
