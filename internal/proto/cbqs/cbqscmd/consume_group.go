package cbqscmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// A cbqsWorker takes one record of a group at a time, so that no lease expires while its record is queued.
type cbqsWorker struct {
	*cbqsConsumeCmd
	h      *cbqsHolder
	group  cbqs.GroupConfig
	sub    *client.Subscription
	failed int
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
	return &cbqsWorker{cbqsConsumeCmd: c, h: h, group: group.Config, sub: sub}, err
}

func (c *cbqsConsumeCmd) work(h *cbqsHolder) error {
	w, err := c.join(h)
	if err != nil {
		return err
	}
	if c.Follow {
		h.note("following the group; press Ctrl-C to stop")
	}
	for n := uint64(0); c.Count == 0 || n < c.Count; n++ {
		d, err := w.next()
		if err != nil && !c.stopped(h.app, err) {
			return err
		}
		if d == nil {
			break
		}
		if err := w.handle(d); err != nil {
			return fmt.Errorf("record %d: %w", d.Sequence, err)
		}
	}
	if w.failed > 0 {
		return exit.Refused(fmt.Errorf("deliveries not acknowledged: %d", w.failed),
			"each record comes again after the group's visibility time, while it has attempts left")
	}
	return nil
}

// next returns nil when the group is idle.
func (w *cbqsWorker) next() (*cbqs.Delivery, error) {
	if w.Follow {
		return w.sub.Next(w.h.app.Ctx)
	}
	for {
		throttled := w.h.Conn().Throttled()
		ctx, cancel := context.WithTimeout(w.h.app.Ctx, w.Idle.Duration())
		d, err := w.sub.Next(ctx)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			return d, err
		}
		// The silence of a broker that is stalled or throttled does not mean that the group is done.
		if _, err := cbqsAsk[*cbqs.Group](w.h, &cbqs.GetGroup{LaneID: w.group.LaneID, GroupID: w.group.GroupID}); err != nil {
			return nil, err
		}
		if w.sub.Buffered() == 0 && throttled == w.h.Conn().Throttled() {
			return nil, nil
		}
	}
}

func (w *cbqsWorker) handle(d *cbqs.Delivery) error {
	var failure error
	if len(w.Command) > 0 {
		failure = w.run(d)
	} else {
		_, failure = w.h.app.Stdout.Write(w.format(w.h.app, d))
	}
	var answer cbqs.RequestBody = &cbqs.Ack{Lease: *d.Lease}
	if failure != nil {
		answer = &cbqs.Nack{Lease: *d.Lease}
	}
	// The work is done, so send the answer even after a signal.
	ctx, cancel := context.WithTimeout(context.Background(), w.Timeout.Duration())
	defer cancel()
	_, err := w.h.Do(ctx, answer)
	var exited *exec.ExitError
	switch late := errors.Is(err, cbqs.LeaseStale) || errors.Is(err, cbqs.DeliveryTerminal); {
	case failure != nil && !errors.As(failure, &exited):
		return failure
	case err != nil && !late:
		return fmt.Errorf("the record was handled, but may be delivered again: %w", err)
	case failure != nil:
		w.failed++
		w.h.note("record %d: %s: %v", d.Sequence, w.Command[0], failure)
	case late:
		w.failed++
		w.h.note("record %d: the acknowledgement came too late; a lease of this group lasts at most %v: %v",
			d.Sequence, time.Duration(w.group.MaxVisibilityMS)*time.Millisecond, err)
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
