package cbqscmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// No event says that a pipe has become emptier, so the worker looks after pauses that double. At first it does not pause, because the
// shortest pause lasts a millisecond, and a waiting reader is much quicker.
const eagerFor, firstPause, longestPause = 300 * time.Microsecond, time.Millisecond, 10 * time.Millisecond

// pipeBytes is how much may be unread. It is half of a pipe, whose pages may be partly filled, so that only a larger record blocks a write.
const pipeBytes = 32 << 10

var errReaderGone = errors.New("the reader has closed the pipe")

// A cbqsPipe has the records that are printed into a pipe. Each is acknowledged only when the reader has taken its last byte.
type cbqsPipe struct {
	state   app.Pipe
	written int
	highest uint64        // of the printed sequences
	unread  []cbqsPrinted // the oldest first
	taken   int           // records
	watch   *time.Timer   // set by watchReader; it closes the subscription
}

type cbqsPrinted struct {
	sequence   uint64
	lease      cbqs.ID
	start, end int // the values of written before and after it
	leasedAt   time.Time
}

func newPipe(out io.Writer) *cbqsPipe {
	if state := app.PipeOf(out); state != nil {
		return &cbqsPipe{state: state}
	}
	return nil
}

func (w *cbqsWorker) printToPipe(d *cbqs.Delivery) (fresh bool, err error) {
	p := w.pipe
	if d.Sequence <= p.highest {
		if i := slices.IndexFunc(p.unread, func(r cbqsPrinted) bool { return r.sequence == d.Sequence }); i >= 0 {
			p.unread[i].lease = *d.Lease
			return false, nil
		}
		if err := w.confirm(0); err != nil { // to learn whether its acknowledgement was late
			return false, err
		}
	}
	if w.late[d.Sequence] {
		return false, w.acknowledgeLate(d)
	}
	text := w.format(w.h.app, d)
	printed := cbqsPrinted{d.Sequence, *d.Lease, p.written, p.written + len(text), w.sub.Arrived()}
	err = w.awaitReader(func() bool { return len(p.unread) == 0 || printed.end-p.unread[0].start <= pipeBytes })
	p.unread = append(p.unread, printed)
	p.highest = max(p.highest, d.Sequence)
	if err != nil {
		return true, err
	}
	if len(p.unread) == 1 {
		w.watchReader()
	}
	n, err := app.Unwrapped(w.h.app.Stdout).Write(text)
	p.written += n
	if errors.Is(err, syscall.EPIPE) {
		err = errReaderGone
	}
	return true, err
}

// acknowledgeTaken acknowledges the records that the reader has taken. It widens the window for each that was taken early in its lease.
func (w *cbqsWorker) acknowledgeTaken() error {
	p := w.pipe
	if p == nil {
		return nil
	}
	unread, gone := p.state()
	before := p.taken
	for len(p.unread) > 0 && p.unread[0].end <= p.written-unread {
		r := p.unread[0]
		p.unread, p.taken = p.unread[1:], p.taken+1
		if time.Since(r.leasedAt) < w.leaseTime()/5 { // the window triples meanwhile, and so may the wait
			w.widen()
		}
		if err := w.send(&cbqs.Ack{Lease: r.lease}, r.sequence, nil); err != nil {
			return err
		}
	}
	if p.taken > before {
		w.watchReader()
	}
	if gone {
		return errReaderGone
	}
	return nil
}

// watchReader closes the subscription when half of the oldest unread record's lease has passed. That is the only way to take credit
// back. With credit left, the broker would lease the unread records again at each expiry, and keep them from other consumers.
func (w *cbqsWorker) watchReader() {
	p := w.pipe
	if p.watch != nil {
		p.watch.Stop()
	}
	if len(p.unread) > 0 && w.leasesAhead() { // otherwise there is no window, and so no credit is left
		p.watch = time.AfterFunc(w.leaseTime()/2-time.Since(p.unread[0].leasedAt), w.sub.Close)
	}
}

// resubscribe waits until the reader has emptied the pipe, and then starts again with one lease at a time.
func (w *cbqsWorker) resubscribe() error {
	if err := w.awaitReader(func() bool { return w.inPipe() == 0 }); err != nil {
		return err
	}
	w.ahead = 0
	err := w.subscribe(w.h.app.Ctx)
	w.strayUntil = time.Now().Add(w.leaseTime())
	return err
}

// awaitReader acknowledges what the reader takes, until enough reports true.
func (w *cbqsWorker) awaitReader(enough func() bool) error {
	for began, pause := time.Now(), firstPause; !enough(); {
		if err := w.acknowledgeTaken(); err != nil || enough() {
			return err
		}
		if time.Since(began) < eagerFor {
			runtime.Gosched()
			continue
		}
		if retry.Sleep(w.h.app.Ctx, pause) != nil {
			return w.h.app.Ctx.Err()
		}
		pause = min(2*pause, longestPause)
	}
	return nil
}

// inPipe is the number of printed records that the reader has not taken.
func (w *cbqsWorker) inPipe() uint64 {
	if w.pipe == nil {
		return 0
	}
	return uint64(len(w.pipe.unread))
}

// closePipe waits for the reader to take the rest, gives back what it does not take, and returns the command's error. cause is why the
// worker has stopped.
func (w *cbqsWorker) closePipe(cause error) error {
	p, finished := w.pipe, cause == nil
	waited := w.acknowledgeTaken()
	if waited == nil && (len(p.unread) == 0 || p.unread[len(p.unread)-1].end <= p.written) { // otherwise the last one was never printed whole
		waited = w.awaitReader(func() bool { return len(p.unread) == 0 })
	}
	err := cmp.Or(cause, waited)
	if len(p.unread) == 0 && (err == nil || finished && errors.Is(err, errReaderGone)) {
		return nil
	}
	stay := w.giveBack()
	if errors.Is(err, errReaderGone) {
		return exit.Failed(fmt.Errorf("%w; records that it had taken and may not have handled: %d; given back to the group: %d", err, p.taken, stay),
			"a record is acknowledged when it leaves the pipe; to acknowledge it only when it is handled, name a command after --")
	}
	if stay > 0 {
		w.h.note("records that the reader had not taken, and that come again: %d", stay)
	}
	if w.stopped(w.h.app, err) {
		return nil
	}
	return err
}

// giveBack ends the leases of the records in the pipe, and of those that are not printed yet, so that another consumer gets them at once.
func (w *cbqsWorker) giveBack() (records int) {
	var leases []cbqs.ID
	for _, r := range w.pipe.unread {
		leases = append(leases, r.lease)
	}
	records = w.leave(leases...)
	if len(w.pipe.unread) > 0 && !w.leasesAhead() {
		w.h.note("the group makes only one attempt, so it does not deliver record %d again", w.pipe.unread[0].sequence)
		return 0
	}
	return records
}
