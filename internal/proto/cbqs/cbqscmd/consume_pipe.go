package cbqscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// No event says that a pipe has become emptier, so the worker looks after pauses that double.
const firstPause, longestPause = 50 * time.Microsecond, 10 * time.Millisecond

var errReaderGone = errors.New("the reader has closed the pipe")

// A cbqsPipe has the records that are printed into a pipe. Each is acknowledged only when the reader has taken its last byte.
type cbqsPipe struct {
	state   app.Pipe
	written int
	unread  []cbqsPrinted   // the oldest first
	taken   int             // records
	late    map[uint64]bool // the taken records whose leases had expired; if they come again, they are acknowledged and not printed
}

type cbqsPrinted struct {
	sequence uint64
	lease    cbqs.ID
	end      int // the value of written after its last byte
	at       time.Time
}

func newPipe(out io.Writer) *cbqsPipe {
	if state := app.PipeOf(out); state != nil {
		return &cbqsPipe{state: state, late: map[uint64]bool{}}
	}
	return nil
}

func (w *cbqsWorker) printToPipe(d *cbqs.Delivery) (fresh bool, err error) {
	p := w.pipe
	if len(p.unread) > 0 && d.Sequence <= p.unread[len(p.unread)-1].sequence || len(w.sent) > 0 && d.Sequence <= w.sent[len(w.sent)-1].sequence {
		if i := slices.IndexFunc(p.unread, func(r cbqsPrinted) bool { return r.sequence == d.Sequence }); i >= 0 {
			p.unread[i].lease = *d.Lease
			return false, nil
		}
		if err := w.confirm(0); err != nil { // to learn whether its acknowledgement was late
			return false, err
		}
	}
	if p.late[d.Sequence] {
		delete(p.late, d.Sequence)
		return false, w.send(&cbqs.Ack{Lease: *d.Lease}, d.Sequence, nil)
	}
	text := w.format(w.h.app, d)
	n, err := app.Unwrapped(w.h.app.Stdout).Write(text)
	end := p.written + len(text)
	p.written, p.unread = p.written+n, append(p.unread, cbqsPrinted{d.Sequence, *d.Lease, end, time.Now()})
	if errors.Is(err, syscall.EPIPE) {
		err = errReaderGone
	}
	return true, err
}

// acknowledgeTaken answers for the records that have left the pipe. The window shrinks if they waited there for much of their lease.
func (w *cbqsWorker) acknowledgeTaken() error {
	p := w.pipe
	if p == nil {
		return nil
	}
	unread, gone := p.state()
	for len(p.unread) > 0 && p.unread[0].end <= p.written-unread {
		r := p.unread[0]
		p.unread, p.taken = p.unread[1:], p.taken+1
		switch waited, lease := time.Since(r.at), time.Duration(w.group.VisibilityTimeoutMS)*time.Millisecond; {
		case waited < lease/5: // the window triples meanwhile, and so may the wait
			w.widen()
		case waited > lease/2:
			w.ahead /= 2
		}
		if err := w.send(&cbqs.Ack{Lease: r.lease}, r.sequence, nil); err != nil {
			return err
		}
	}
	if gone {
		return errReaderGone
	}
	return nil
}

// awaitReader returns the number of records in the pipe, once that is no more than most.
func (w *cbqsWorker) awaitReader(most func() uint64) (unread uint64, err error) {
	for pause := firstPause; w.pipe != nil; pause = min(2*pause, longestPause) {
		if err := w.acknowledgeTaken(); err != nil {
			return 0, err
		}
		if unread = uint64(len(w.pipe.unread)); unread <= most() {
			break
		}
		if retry.Sleep(w.h.app.Ctx, pause) != nil {
			return 0, w.h.app.Ctx.Err()
		}
	}
	return unread, nil
}

// closePipe waits for the reader to take the rest, gives back what it does not take, and returns the command's error. cause is why the
// worker has stopped.
func (w *cbqsWorker) closePipe(cause error) error {
	p, finished := w.pipe, cause == nil
	_, waited := w.awaitReader(func() uint64 { return 0 })
	if err := cmp.Or(cause, waited); len(p.unread) == 0 && (err == nil || finished && errors.Is(err, errReaderGone)) {
		return nil
	}
	stay := w.giveBack()
	report := fmt.Sprintf("records that it had taken and may not have handled: %d; given back to the group: %d", p.taken, stay)
	switch err := cmp.Or(cause, waited); {
	case errors.Is(err, errReaderGone):
		return exit.Failed(fmt.Errorf("%w; %s", errReaderGone, report),
			"a record is acknowledged when it leaves the pipe; to acknowledge it only when it is handled, name a command after --")
	case w.stopped(w.h.app, err):
		if stay > 0 {
			w.h.note("records that the reader had not taken, and that come again: %d", stay)
		}
		return nil
	default:
		return err
	}
}

// giveBack ends the leases of the records in the pipe, and of those that are not printed yet, so that another consumer gets them at once.
// If that fails, the leases expire.
func (w *cbqsWorker) giveBack() (records int) {
	var leases []cbqs.ID
	for _, r := range w.pipe.unread {
		leases = append(leases, r.lease)
	}
	ctx, cancel := context.WithTimeout(context.Background(), w.Timeout.Duration())
	defer cancel()
	w.awaitLeased(ctx)
	w.sub.Close()
	for d, err := w.sub.Next(ctx); err == nil; d, err = w.sub.Next(ctx) {
		leases = append(leases, *d.Lease)
	}
	var calls []*client.Call
	for _, lease := range leases {
		if call, err := w.h.Send(ctx, &cbqs.Extend{Lease: lease}); err == nil {
			calls = append(calls, call)
		}
	}
	for _, call := range calls {
		_, _ = call.Wait(ctx)
	}
	if len(w.pipe.unread) > 0 && w.group.MaxAttempts < 2 {
		w.h.note("the group makes only one attempt, so it does not deliver record %d again", w.pipe.unread[0].sequence)
		return 0
	}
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
