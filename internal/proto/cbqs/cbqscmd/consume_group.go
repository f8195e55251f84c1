package cbqscmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// mostAhead is how many records are leased ahead at most. The group's own limits apply too.
const mostAhead = 1024

// deliveryLag is how long after the answer to a later request a delivery may still arrive.
const deliveryLag = 250 * time.Millisecond

// smallestDelivery is the size of the frame of a leased record without payload. So n times as much credit leases n records at most.
var smallestDelivery = sync.OnceValue(func() uint64 {
	frame, _ := cbqs.EncodeServer(&cbqs.Delivery{Lease: &cbqs.ID{}}) // cannot fail: it is complete and small
	return uint64(len(frame))
})

// A cbqsWorker takes the records of a group. It takes one at a time for a command, so that no lease expires while its record is queued.
// Records that it only prints it leases ahead, and it does not wait for each acknowledgement.
type cbqsWorker struct {
	*cbqsConsumeCmd
	h      *cbqsHolder
	group  cbqs.GroupConfig
	sub    *client.Subscription
	failed int
	ahead  uint64       // how many records it may hold beyond the current one
	file   bool         // the output never waits for a reader
	pipe   *cbqsPipe    // nil unless the records are printed into a pipe
	stall  string       // the last cause of a stall that was reported
	sent   []cbqsAnswer // the answers that the broker has yet to confirm, the oldest first

	// Closing a subscription drops the deliveries that are in flight, and those records come again only when their leases expire.
	// strayUntil is the latest time for that, and the worker does not end as idle before it while any record may be leased.
	strayUntil time.Time
}

// cbqsAnswer is an Ack or Nack in flight.
type cbqsAnswer struct {
	call     *client.Call
	sequence uint64
	failure  error // of the command or the output
}

// join subscribes to the group. It checks the command and the grant first, because each lease uses up one of a record's attempts.
func (c *cbqsConsumeCmd) join(h *cbqsHolder) (*cbqsWorker, error) {
	if len(c.Command) > 0 {
		if _, err := exec.LookPath(c.Command[0]); err != nil {
			return nil, exit.Failed(err, "check the command's name and permissions")
		}
	}
	if err := h.Grant().Authorize(&cbqs.Ack{}); err != nil {
		return nil, err
	}
	lane := h.lane(nil)
	if len(c.Lane) > 0 {
		lane = c.Lane[0]
	}
	group, err := cbqsAsk[*cbqs.Group](h, &cbqs.GetGroup{LaneID: lane, GroupID: c.Group})
	if err != nil {
		return nil, err
	}
	w := &cbqsWorker{cbqsConsumeCmd: c, h: h, group: group.Config}
	if len(c.Command) == 0 {
		w.file, w.pipe = app.NeverWaits(h.app.Stdout), newPipe(h.app.Stdout)
	}
	return w, w.subscribe()
}

// subscribe opens a subscription without credit.
func (w *cbqsWorker) subscribe() error {
	ctx, cancel := w.h.patiently()
	defer cancel()
	source := &cbqs.GroupSource{LaneID: w.group.LaneID, GroupID: w.group.GroupID}
	sub, err := w.h.SubscribeWindow(ctx, cbqs.OpenSubscription{Group: source}, 0)
	if err == nil {
		w.sub = sub
	}
	return err
}

func (c *cbqsConsumeCmd) work(h *cbqsHolder) error {
	w, err := c.join(h)
	if err != nil {
		return err
	}
	if c.Follow {
		h.note("following the group; press Ctrl-C to stop")
	}
	broken := make(chan os.Signal, 1)
	signal.Notify(broken, syscall.SIGPIPE) // otherwise a reader that leaves ends the process, which then cannot give its records back
	defer signal.Stop(broken)
	err = w.handleAll()
	if w.pipe != nil {
		err = w.closePipe(err)
	}
	if err = cmp.Or(w.confirm(0), err); err != nil {
		return err
	}
	if w.pipe != nil {
		for _, sequence := range slices.Sorted(maps.Keys(w.pipe.late)) {
			w.tooLate(sequence, cbqs.LeaseStale)
		}
	}
	if w.failed > 0 {
		return exit.Refused(fmt.Errorf("deliveries not acknowledged: %d", w.failed),
			"each record comes again after the group's visibility time, while it has attempts left")
	}
	return nil
}

func (w *cbqsWorker) handleAll() error {
	for n := uint64(0); w.Count == 0 || n < w.Count; {
		if err := w.acknowledgeTaken(); err != nil {
			return err
		}
		if err := w.awaitReader(func() bool { return w.inPipe() <= w.ahead }); err != nil {
			return err
		}
		window := w.ahead - w.inPipe()
		if w.Count > 0 {
			window = min(window, w.Count-n-1)
		}
		if w.h.app.Ctx.Err() != nil { // lease no more, but handle those that have arrived
			window = 0
		}
		w.sub.SetWindow(uint32(window * smallestDelivery()))
		d, err := w.next()
		if w.pipe != nil && errors.Is(err, client.ErrClosed) { // watchReader has closed the subscription
			if err = w.resubscribe(); err == nil {
				continue
			}
		}
		if d == nil && w.stopped(w.h.app, err) {
			return nil
		} else if d == nil {
			return err
		}
		fresh, err := w.handle(d)
		if err != nil {
			return err
		} else if fresh {
			n++
		}
	}
	return nil
}

// next returns nil when the group is idle.
func (w *cbqsWorker) next() (*cbqs.Delivery, error) {
	for pause := firstPause; w.pipe != nil && len(w.pipe.unread) > 0; pause = min(2*pause, longestPause) {
		if d, err := w.within(pause); !errors.Is(err, context.DeadlineExceeded) {
			return d, err
		}
		if err := w.acknowledgeTaken(); err != nil {
			return nil, err
		}
	}
	if w.sub.Buffered() == 0 { // report a refused acknowledgement before a wait that may be long
		if err := w.confirm(0); err != nil {
			return nil, err
		}
	}
	if w.Follow {
		return w.follow()
	}
	for began := time.Now(); ; {
		throttled := w.h.Conn().Throttled()
		if d, err := w.within(w.Idle.Duration()); !errors.Is(err, context.DeadlineExceeded) {
			return d, err
		}
		strays := time.Now().Before(w.strayUntil)
		// The silence of a broker that is stalled or throttled does not mean that the group is done.
		b, err := w.h.backlog(w.group)
		if err != nil {
			return nil, err
		}
		lag := min(w.Idle.Duration(), deliveryLag) // after a stall, the answer can arrive just before the delayed deliveries
		if b == nil || b.Leased > 0 && b.Stalled != cbqs.Internal {
			// Some of the leases may be this worker's, and not stored yet. Unlike GetBacklog, GetGroup waits for that.
			if _, err := cbqsAsk[*cbqs.Group](w.h, &cbqs.GetGroup{LaneID: w.group.LaneID, GroupID: w.group.GroupID}); err != nil {
				return nil, err
			}
			lag = deliveryLag
		}
		if d, err := w.within(lag); !errors.Is(err, context.DeadlineExceeded) {
			return d, err
		}
		switch stall := stalled(b); {
		case w.sub.Buffered() > 0 || throttled != w.h.Conn().Throttled():
		case stall != nil:
			return nil, stall
		case strays && (b == nil || b.Leased > 0):
			began = time.Now()
		case b == nil:
			return nil, nil
		case b.Waiting == 0:
			if open := b.Leased + b.Resting; open > uint64(w.failed) {
				w.h.note("no record waits, but the group has not finished; leased: %d, resting before another attempt: %d", b.Leased, b.Resting)
			}
			return nil, nil
		case time.Since(began) > w.Timeout.Duration():
			return nil, exit.Failed(fmt.Errorf("the group delivers nothing; records that wait: %d", b.Waiting),
				"try again with a longer --timeout, or ask the provider")
		}
	}
}

// stalled returns an error if records wait, and the group cannot deliver them.
func stalled(b *cbqs.Backlog) error {
	if b == nil || b.Stalled == 0 || b.Waiting+b.Uncounted == 0 {
		return nil
	}
	return fmt.Errorf("the group is stalled; records that wait: %d: %w", b.Waiting, stallOf(b))
}

// follow waits for a record without a limit. It reports a stall, but goes on, because most stalls end by themselves.
func (w *cbqsWorker) follow() (*cbqs.Delivery, error) {
	const checkEvery = 5 * time.Second
	for {
		if d, err := w.within(checkEvery); !errors.Is(err, context.DeadlineExceeded) {
			return d, err
		}
		if err := w.acknowledgeTaken(); err != nil {
			return nil, err
		}
		b, _ := w.h.backlog(w.group) // if the session has ended, the subscription says so
		if err := stalled(b); err == nil {
			w.stall = ""
		} else if b.Cause != w.stall {
			w.stall = b.Cause
			w.h.note("%v", err)
		}
	}
}

func (w *cbqsWorker) within(wait time.Duration) (*cbqs.Delivery, error) {
	ctx, cancel := context.WithTimeout(w.h.app.Ctx, wait)
	defer cancel()
	return w.sub.Next(ctx)
}

// handle passes on a record, and answers for it unless it is in a pipe. It reports false for a record that it has printed before.
func (w *cbqsWorker) handle(d *cbqs.Delivery) (fresh bool, err error) {
	var failure error
	switch {
	case w.pipe != nil:
		return w.printToPipe(d)
	case len(w.Command) > 0:
		failure = w.run(d)
	default:
		_, failure = w.h.app.Stdout.Write(w.format(w.h.app, d))
	}
	var answer cbqs.RequestBody = &cbqs.Ack{Lease: *d.Lease}
	if failure != nil {
		answer, w.ahead = &cbqs.Nack{Lease: *d.Lease}, 0
	} else if w.file {
		w.widen()
	}
	return true, w.send(answer, d.Sequence, failure)
}

// widen leases further ahead. A lease uses up an attempt even if its record is never handled, so a group with a single attempt gets no window.
func (w *cbqsWorker) widen() {
	if w.group.MaxAttempts > 1 {
		w.ahead = min(w.ahead+2, mostAhead)
	}
}

// send answers for a record. The work is done, so it does that even after a signal.
func (w *cbqsWorker) send(answer cbqs.RequestBody, sequence uint64, failure error) error {
	ctx, cancel := context.WithTimeout(context.Background(), w.Timeout.Duration())
	defer cancel()
	call, err := w.h.Send(ctx, answer)
	sent := cbqsAnswer{call, sequence, failure}
	if err != nil {
		return w.settle(sent, err)
	}
	w.sent = append(w.sent, sent)
	return w.confirm(int(w.ahead))
}

// confirm waits for the broker's responses, until at most left answers are in flight.
func (w *cbqsWorker) confirm(left int) error {
	for ; len(w.sent) > left; w.sent = w.sent[1:] {
		ctx, cancel := context.WithTimeout(context.Background(), w.Timeout.Duration())
		_, err := w.sent[0].call.Wait(ctx)
		cancel()
		if err = w.settle(w.sent[0], err); err != nil {
			w.sent = nil
			return err
		}
	}
	return nil
}

// settle reports how a record ended. err is the broker's response to its answer.
func (w *cbqsWorker) settle(a cbqsAnswer, err error) error {
	var exited *exec.ExitError
	switch late := errors.Is(err, cbqs.LeaseStale) || errors.Is(err, cbqs.DeliveryTerminal); {
	case a.failure != nil && !errors.As(a.failure, &exited):
		return fmt.Errorf("record %d: %w", a.sequence, a.failure)
	case err != nil && !late:
		return fmt.Errorf("record %d: the record was handled, but may be delivered again: %w", a.sequence, err)
	case a.failure != nil:
		w.failed++
		w.h.note("record %d: %s: %v", a.sequence, w.Command[0], a.failure)
	case w.pipe != nil && errors.Is(err, cbqs.LeaseStale):
		w.pipe.late[a.sequence] = true
	case late:
		w.tooLate(a.sequence, err)
	}
	return nil
}

func (w *cbqsWorker) tooLate(sequence uint64, err error) {
	lasts := w.group.MaxVisibilityMS
	if len(w.Command) == 0 { // only the lease of a job is extended
		lasts = w.group.VisibilityTimeoutMS
	}
	w.failed++
	w.h.note("record %d: the acknowledgement came too late; a lease of this group lasts at most %v: %v",
		sequence, time.Duration(lasts)*time.Millisecond, err)
}

// leaseTime is how long a lease lasts unless it is extended.
func (w *cbqsWorker) leaseTime() time.Duration {
	return time.Duration(w.group.VisibilityTimeoutMS) * time.Millisecond
}

func (w *cbqsWorker) run(d *cbqs.Delivery) error {
	if w.group.MaxVisibilityMS > w.group.VisibilityTimeoutMS {
		defer time.AfterFunc(w.leaseTime()/2, func() { w.extend(d) }).Stop()
	}
	cmd := exec.Command(w.Command[0], w.Command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(d.Payload), w.h.app.Stdout, w.h.app.Stderr
	cmd.Env = append(os.Environ(),
		fmt.Sprint("CBQS_SEQUENCE=", d.Sequence), fmt.Sprint("CBQS_LANE=", d.Header.LaneID), "CBQS_STREAM="+d.Header.StreamID.String())
	return cmd.Run()
}

// extend prolongs a half-expired lease as far as the group allows. It leaves a margin for the round trip, because the broker refuses an
// Extend past the limit.
func (w *cbqsWorker) extend(d *cbqs.Delivery) {
	first, most := w.group.VisibilityTimeoutMS, w.group.MaxVisibilityMS
	margin := min(2000, (most-first)/2)
	if _, err := cbqsAsk[*cbqs.OK](w.h, &cbqs.Extend{Lease: *d.Lease, ExtendMS: most - first/2 - margin}); err != nil {
		w.h.note("record %d: %v", d.Sequence, err)
	}
}
