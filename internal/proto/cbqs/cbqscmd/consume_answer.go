package cbqscmd

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// cbqsAnswer is an Ack or Nack in flight.
type cbqsAnswer struct {
	request  cbqs.RequestBody
	call     *client.Call // nil if it was not sent
	unsent   error        // why not
	session  *client.Session
	sequence uint64
	failure  error // of the command or the output
}

// send answers for a record. The work is done, so it does that even after a signal.
func (w *cbqsWorker) send(answer cbqs.RequestBody, sequence uint64, failure error) error {
	w.sent = append(w.sent, cbqsAnswer{request: answer, sequence: sequence, failure: failure})
	w.transmit(&w.sent[len(w.sent)-1])
	return w.confirm(int(w.ahead))
}

func (w *cbqsWorker) transmit(a *cbqsAnswer) {
	ctx, cancel := context.WithTimeout(context.Background(), w.Timeout.Duration())
	defer cancel()
	a.session = w.h.Session
	a.call, a.unsent = w.h.Send(ctx, a.request)
}

// confirm waits for the broker's responses, until at most left answers are in flight.
func (w *cbqsWorker) confirm(left int) error {
	for ; len(w.sent) > left; w.sent = w.sent[1:] {
		response := w.response(&w.sent[0])
		if err := w.settle(w.sent[0], response); err != nil {
			w.sent = nil
			return err
		}
	}
	return nil
}

// response waits for the response to an answer. It sends the answer again if its session has ended.
func (w *cbqsWorker) response(a *cbqsAnswer) error {
	for carried := false; ; w.transmit(a) {
		err := a.unsent
		if err == nil {
			ctx, cancel := context.WithTimeout(context.Background(), w.Timeout.Duration())
			_, err = a.call.Wait(ctx)
			cancel()
		}
		switch {
		case err == nil, carried && errors.Is(err, cbqs.DeliveryTerminal): // otherwise the group lists the record as given up
			return nil
		case leaseEnded(err):
			return err
		case a.session != w.h.Session:
		case !w.lost(err):
			return err
		default:
			if err := w.reconnect(context.Background(), err); err != nil {
				return err
			}
		}
		carried = carried || a.unsent == nil
	}
}

// settle reports how a record ended. err is the broker's response to its answer.
func (w *cbqsWorker) settle(a cbqsAnswer, err error) error {
	var exited *exec.ExitError
	switch late := leaseEnded(err); {
	case a.failure != nil && !errors.As(a.failure, &exited):
		return fmt.Errorf("record %d: %w", a.sequence, a.failure)
	case err != nil && !late:
		return fmt.Errorf("record %d: the record was handled, but may be delivered again: %w", a.sequence, err)
	case a.failure != nil:
		w.failed++
		w.h.note("record %d: %s: %v", a.sequence, w.Command[0], a.failure)
	case errors.Is(err, cbqs.LeaseStale):
		w.late[a.sequence] = true
	case late:
		w.tooLate(a.sequence, err)
	}
	return nil
}

func (w *cbqsWorker) tooLate(sequence uint64, err error) {
	w.failed++
	if len(w.Command) > 0 && w.deferred && errors.Is(err, cbqs.DeliveryTerminal) { // the length of a lease does not limit such a job
		w.h.note("record %d: the acknowledgement came too late; the record was given up, as at its deadline, or another worker has "+
			"handled it: %v", sequence, err)
		return
	}
	lasts := w.group.MaxVisibilityMS
	if len(w.Command) == 0 || w.deferred { // such a lease is not extended
		lasts = w.group.VisibilityTimeoutMS
	}
	w.h.note("record %d: the acknowledgement came too late; a lease of this group lasts at most %v: %v",
		sequence, time.Duration(lasts)*time.Millisecond, err)
}
