package cbqscmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// mostAhead is how many records are leased ahead at most. The group's own limits apply too.
const mostAhead = 1024

// spareRoom is the part of a pipe that is not counted on, because its pages may be partly filled.
const spareRoom = 8 << 10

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
	room   func() int   // see [app.Room]
	ahead  uint64       // how many records it may lease beyond the current one
	sent   []cbqsAnswer // the answers that the broker has yet to confirm, the oldest first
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
	source := &cbqs.GroupSource{LaneID: h.lane(nil), GroupID: c.Group}
	if len(c.Lane) > 0 {
		source.LaneID = c.Lane[0]
	}
	group, err := cbqsAsk[*cbqs.Group](h, &cbqs.GetGroup{LaneID: source.LaneID, GroupID: source.GroupID})
	if err != nil {
		return nil, err
	}
	ctx, cancel := h.patiently()
	defer cancel()
	sub, err := h.SubscribeWindow(ctx, cbqs.OpenSubscription{Group: source}, 0)
	return &cbqsWorker{cbqsConsumeCmd: c, h: h, group: group.Config, sub: sub, room: app.Room(h.app.Stdout)}, err
}

func (c *cbqsConsumeCmd) work(h *cbqsHolder) error {
	w, err := c.join(h)
	if err != nil {
		return err
	}
	if c.Follow {
		h.note("following the group; press Ctrl-C to stop")
	}
	err = w.handleAll()
	if err = cmp.Or(w.confirm(0), err); err != nil {
		return err
	}
	if w.failed > 0 {
		return exit.Refused(fmt.Errorf("deliveries not acknowledged: %d", w.failed),
			"each record comes again after the group's visibility time, while it has attempts left")
	}
	return nil
}

func (w *cbqsWorker) handleAll() error {
	for n := uint64(0); w.Count == 0 || n < w.Count; n++ {
		if w.Count > 0 {
			w.ahead = min(w.ahead, w.Count-n-1)
		}
		if w.h.app.Ctx.Err() != nil { // lease no more, but handle those that have arrived
			w.ahead = 0
		}
		w.sub.SetWindow(uint32(w.ahead * smallestDelivery()))
		d, err := w.next()
		if d == nil && w.stopped(w.h.app, err) {
			return nil
		} else if d == nil {
			return err
		}
		if err := w.handle(d); err != nil {
			return err
		}
	}
	return nil
}

// next returns nil when the group is idle.
func (w *cbqsWorker) next() (*cbqs.Delivery, error) {
	if w.sub.Buffered() == 0 { // report a refused acknowledgement before a wait that may be long
		if err := w.confirm(0); err != nil {
			return nil, err
		}
	}
	if w.Follow {
		return w.sub.Next(w.h.app.Ctx)
	}
	const deliveryLag = 250 * time.Millisecond
	for {
		throttled := w.h.Conn().Throttled()
		if d, err := w.within(w.Idle.Duration()); !errors.Is(err, context.DeadlineExceeded) {
			return d, err
		}
		// The silence of a broker that is stalled or throttled does not mean that the group is done.
		if _, err := cbqsAsk[*cbqs.Group](w.h, &cbqs.GetGroup{LaneID: w.group.LaneID, GroupID: w.group.GroupID}); err != nil {
			return nil, err
		}
		// After a stall, the answer to GetGroup can arrive just before the delayed deliveries.
		if d, err := w.within(min(w.Idle.Duration(), deliveryLag)); !errors.Is(err, context.DeadlineExceeded) {
			return d, err
		}
		if w.sub.Buffered() == 0 && throttled == w.h.Conn().Throttled() {
			return nil, nil
		}
	}
}

func (w *cbqsWorker) within(wait time.Duration) (*cbqs.Delivery, error) {
	ctx, cancel := context.WithTimeout(w.h.app.Ctx, wait)
	defer cancel()
	return w.sub.Next(ctx)
}

// handle passes on a record and sends the answer.
func (w *cbqsWorker) handle(d *cbqs.Delivery) error {
	var failure error
	if len(w.Command) > 0 {
		failure = w.run(d)
	} else {
		_, failure = w.h.app.Stdout.Write(w.format(w.h.app, d))
	}
	// The records that are leased ahead must fit into the output, or their leases would expire behind a slow reader. A lease also uses up an
	// attempt if its record is never handled, so a group with a single attempt gets no window.
	fitting := uint64(max(0, w.room()-spareRoom)) / (2 * smallestDelivery())
	if w.ahead = min(w.ahead+2, mostAhead, fitting); len(w.Command) > 0 || failure != nil || w.group.MaxAttempts < 2 {
		w.ahead = 0
	}
	var answer cbqs.RequestBody = &cbqs.Ack{Lease: *d.Lease}
	if failure != nil {
		answer = &cbqs.Nack{Lease: *d.Lease}
	}
	// The work is done, so send the answer even after a signal.
	ctx, cancel := context.WithTimeout(context.Background(), w.Timeout.Duration())
	defer cancel()
	call, err := w.h.Send(ctx, answer)
	sent := cbqsAnswer{call, d.Sequence, failure}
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
	case late:
		lasts := w.group.MaxVisibilityMS
		if len(w.Command) == 0 { // only the lease of a job is extended
			lasts = w.group.VisibilityTimeoutMS
		}
		w.failed++
		w.h.note("record %d: the acknowledgement came too late; a lease of this group lasts at most %v: %v",
			a.sequence, time.Duration(lasts)*time.Millisecond, err)
	}
	return nil
}

func (w *cbqsWorker) run(d *cbqs.Delivery) error {
	if w.group.MaxVisibilityMS > w.group.VisibilityTimeoutMS {
		defer time.AfterFunc(time.Duration(w.group.VisibilityTimeoutMS/2)*time.Millisecond, func() { w.extend(d) }).Stop()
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
