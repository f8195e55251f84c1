package cbqscmd

import (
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

// checkEvery is how often --follow asks for a stall and for given-up records.
const checkEvery = 5 * time.Second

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

	deferred bool            // the broker knows [cbqs.DeferAttempts] and [cbqs.Hold]
	late     map[uint64]bool // the handled records whose leases had expired; if they come again, they are only acknowledged
	givenUp  uint64          // the count that was last reported
	checked  time.Time       // when it was last asked for
	failure  error           // why there is no new session

	// Closing a subscription drops the deliveries that are in flight, and those records come again only when their leases expire.
	// strayUntil is the latest time for that, and the worker does not end as idle before it while any record may be leased.
	strayUntil time.Time
}

// join subscribes to the group. It checks the command and the grant first, because a lease can use up one of a record's attempts.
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
	w := &cbqsWorker{cbqsConsumeCmd: c, h: h, group: group.Config, late: map[uint64]bool{}}
	if len(c.Command) == 0 {
		w.file, w.pipe = app.NeverWaits(h.app.Stdout), newPipe(h.app.Stdout)
	}
	return w, w.subscribe(h.app.Ctx)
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
	if len(c.Command) > 0 {
		h.app.LetFinish()
	}
	err = w.handleAll()
	if w.pipe != nil {
		err = w.closePipe(err)
	}
	if err = cmp.Or(w.confirm(0), err); err != nil {
		return err
	}
	for _, sequence := range slices.Sorted(maps.Keys(w.late)) {
		w.tooLate(sequence, cbqs.LeaseStale)
	}
	w.reportGivenUp()
	if w.failed > 0 {
		return exit.Refused(fmt.Errorf("deliveries not acknowledged: %d", w.failed),
			"a record that has attempts left comes again after the group's visibility time")
	}
	return nil
}

func (w *cbqsWorker) handleAll() error {
	for n := uint64(0); w.Count == 0 || n < w.Count; {
		if w.Follow && time.Since(w.checked) > checkEvery {
			w.reportGivenUp()
		}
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
		if !errors.Is(err, errReaderGone) && w.lost(err) {
			if err = w.reconnect(w.h.app.Ctx, err); err == nil {
				continue
			}
		}
		if d == nil && w.stopped(w.h.app, err) {
			if len(w.Command) > 0 && w.deferred {
				w.leave()
			}
			return nil
		} else if d == nil {
			return err
		}
		fresh, err := w.handle(d)
		if w.pipe == nil && w.stopped(w.h.app, err) {
			return nil
		} else if err != nil {
			return err
		} else if fresh {
			n++
		}
	}
	return nil
}

// reportGivenUp notes the given-up records, if their number has changed.
func (w *cbqsWorker) reportGivenUp() {
	w.checked = time.Now()
	u, _ := w.h.givenUp(w.group, 1) // if the session has ended, the subscription says so
	if u != nil && u.Listed+u.Gone != w.givenUp {
		w.givenUp = u.Listed + u.Gone
		w.h.noteGivenUp(w.group, u)
	}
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
	for {
		if d, err := w.within(checkEvery); !errors.Is(err, context.DeadlineExceeded) {
			return d, err
		}
		if err := w.acknowledgeTaken(); err != nil {
			return nil, err
		}
		w.reportGivenUp()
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

// handle passes on a record, and answers for it unless it is in a pipe. It reports false if it has not passed the record on.
func (w *cbqsWorker) handle(d *cbqs.Delivery) (fresh bool, err error) {
	var failure error
	switch {
	case w.pipe != nil:
		return w.printToPipe(d)
	case w.late[d.Sequence]:
		return false, w.acknowledgeLate(d)
	case len(w.Command) > 0:
		if begun, err := w.begin(d); !begun {
			return false, err
		}
		failure = w.run(d)
	default:
		_, failure = w.h.app.Stdout.Write(w.format(w.h.app, d))
	}
	var answer cbqs.RequestBody = &cbqs.Ack{Lease: *d.Lease}
	if failure != nil && w.deferred && !errors.As(failure, new(*exec.ExitError)) { // the output or the start has failed, not the record
		answer, w.ahead = &cbqs.GiveBack{Lease: *d.Lease}, 0
	} else if failure != nil {
		answer, w.ahead = &cbqs.Nack{Lease: *d.Lease}, 0
	} else if w.file {
		w.widen()
	}
	return true, w.send(answer, d.Sequence, failure)
}

func (w *cbqsWorker) acknowledgeLate(d *cbqs.Delivery) error {
	delete(w.late, d.Sequence)
	return w.send(&cbqs.Ack{Lease: *d.Lease}, d.Sequence, nil)
}

// leasesAhead reports whether a record can come again that was leased and never handled.
func (w *cbqsWorker) leasesAhead() bool { return w.deferred || w.group.MaxAttempts > 1 }

// widen leases further ahead.
func (w *cbqsWorker) widen() {
	if w.leasesAhead() {
		w.ahead = min(w.ahead+2, mostAhead)
	}
}

// leaseTime is how long a lease lasts unless it is extended.
func (w *cbqsWorker) leaseTime() time.Duration {
	return time.Duration(w.group.VisibilityTimeoutMS) * time.Millisecond
}
