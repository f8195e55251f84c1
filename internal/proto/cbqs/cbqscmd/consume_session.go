package cbqscmd

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// subscribe opens a subscription without credit.
func (w *cbqsWorker) subscribe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout.Duration())
	defer cancel()
	source := &cbqs.GroupSource{LaneID: w.group.LaneID, GroupID: w.group.GroupID}
	sub, err := w.h.SubscribeWindow(ctx, cbqs.OpenSubscription{Group: source}, 0)
	if err != nil {
		return err
	}
	w.sub = sub
	_, err = w.h.Do(ctx, &cbqs.DeferAttempts{SubscriptionID: sub.ID()})
	w.deferred = !errors.Is(err, cbqs.UnknownMethod)
	if !w.deferred {
		return nil
	}
	return err
}

// lost reports whether a request has failed because its session has ended. A broker refuses requests shortly before it says so.
func (w *cbqsWorker) lost(err error) bool {
	if err == nil || leaseEnded(err) || errors.Is(err, context.Canceled) || errors.Is(err, client.ErrProtocol) {
		return false
	}
	select {
	case <-w.h.Done():
		return true
	case <-time.After(deliveryLag):
		return errors.Is(err, client.ErrLost)
	}
}

// reconnect replaces a session that has ended, with the grant that the file has now. Leases belong to the holder's key, so they last. It tries
// for --timeout, and with --follow until a signal.
func (w *cbqsWorker) reconnect(ctx context.Context, cause error) error {
	if w.failure != nil {
		return w.failure
	}
	if ended := w.h.Err(); ended != nil && !errors.Is(ended, client.ErrClosed) {
		cause = ended
	}
	if grant, err := w.grant(); final(cause) && (err != nil || reflect.DeepEqual(grant, w.h.Grant())) {
		return cause
	}
	w.h.note("connecting again: %v", cause)
	old, began := w.sub, time.Now()
	for pause := retry.NewBackoff(50*time.Millisecond, time.Second); ; {
		err := w.reopen(ctx)
		endless := w.Follow && w.h.app.Ctx.Err() == nil
		switch {
		case err == nil:
			w.ahead, w.strayUntil = 0, time.Now().Add(w.leaseTime())
			w.release(buffered(old))
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case final(err):
			w.failure = err
			return err
		case !endless && time.Since(began) > w.Timeout.Duration():
			w.failure = fmt.Errorf("%w, and no new one was made in %v: %v", cause, w.Timeout.Duration(), err)
			return w.failure
		}
		_ = pause.Sleep(ctx) // the next attempt fails at once
	}
}

// final reports whether the broker has refused something that it would refuse again.
func final(err error) bool {
	refusal, refused := errors.AsType[*cbqs.Error](err)
	passing := []cbqs.Code{cbqs.Internal, cbqs.RateLimited, cbqs.Backpressure, cbqs.ChainStateStale, cbqs.StreamUnknownToBroker}
	return refused && !slices.Contains(passing, refusal.Code) || errors.Is(err, errOtherStream)
}

var errOtherStream = exit.Refused(errors.New("the grant is now for another stream"), "start the command again")

func (w *cbqsWorker) reopen(ctx context.Context) error {
	w.h.Conn().Close()
	session, err := w.open(ctx)
	if err != nil {
		return err
	}
	if session.Grant().StreamID != w.h.Grant().StreamID {
		session.Conn().Close()
		return errOtherStream
	}
	w.h.Session = session
	if err = session.Grant().Authorize(&cbqs.Ack{}); err == nil {
		err = w.subscribe(ctx)
	}
	if err != nil {
		session.Conn().Close()
	}
	return err
}

// leave closes the subscription, and ends the given leases and those that the worker has not taken up. A worker with a job has such leases
// too: its credit for a large record that went to another worker may have leased many small ones.
func (w *cbqsWorker) leave(leases ...cbqs.ID) (records int) {
	ctx, cancel := context.WithTimeout(context.Background(), w.Timeout.Duration())
	defer cancel()
	w.awaitLeased(ctx)
	w.sub.Close()
	leases = append(leases, buffered(w.sub)...)
	w.release(leases)
	return len(leases)
}

// awaitLeased waits for the records that the broker leases on the credit that it still has. Closing the subscription would drop them, and
// nothing could end their leases. It does not call Next, which would give more credit.
func (w *cbqsWorker) awaitLeased(ctx context.Context) {
	const mostRounds = 4 // a slow producer could take long to use the credit up
	for range mostRounds {
		before := w.sub.Buffered()
		_, err := w.h.Do(ctx, &cbqs.GetGroup{LaneID: w.group.LaneID, GroupID: w.group.GroupID}) // answered when earlier leases are stored
		if err != nil || retry.Sleep(ctx, deliveryLag) != nil || w.sub.Buffered() == before {
			return
		}
	}
}

// buffered returns the leases of the records that an ended subscription still holds.
func buffered(sub *client.Subscription) (leases []cbqs.ID) {
	for range sub.Buffered() {
		if d, err := sub.Next(context.Background()); err == nil {
			leases = append(leases, *d.Lease)
		}
	}
	return leases
}

// release ends leases, so that their records come again at once. If that fails, the leases expire.
func (w *cbqsWorker) release(leases []cbqs.ID) {
	ctx, cancel := context.WithTimeout(context.Background(), w.Timeout.Duration())
	defer cancel()
	var calls []*client.Call
	for _, lease := range leases {
		if call, err := w.h.Send(ctx, &cbqs.Extend{Lease: lease}); err == nil {
			calls = append(calls, call)
		}
	}
	for _, call := range calls {
		_, _ = call.Wait(ctx)
	}
}
