package cotal

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	pollWait  = 10 * time.Second // duration of one long poll; below the default deadline
	pollBatch = 64
	closeWait = 2 * time.Second
)

// answer is the ack, nak or term for one item of a durable. If receipt is empty, nothing is sent.
type answer struct{ of, receipt, verdict string }

// start runs the goroutines that read the durables, until the connection ends.
func (r *receiver) start() {
	r.conn.onClose(r.running.Wait)
	answered := make(chan struct{})
	r.running.Go(func() { r.sendLater(); close(answered) })
	r.running.Go(func() { r.pump(ep.OfDirect, pollBatch, answered) })
	if !r.conn.noTasks {
		r.running.Go(func() { r.pump(ep.OfTasks, 1, answered) })
	}
	r.running.Go(func() {
		<-answered
		if r.asking.Load() > 0 {
			r.giveBack(ep.OfTasks)
		}
	})
}

// Task takes the next task of the principal's role. It returns nil if none comes within wait, which may be 0 to 10 s. Let it return: a task
// that arrives after the end of ctx is unavailable to the role for a minute, or until [Conn.Close]. Without a role the code is
// [ep.PermissionDenied]. See [NoTasks].
func (c *Conn) Task(ctx context.Context, wait time.Duration) (*Message, error) {
	r := c.messaging().receiver
	r.pumps.Do(r.start)
	r.asking.Add(1)
	page, err := c.readMessages(ctx, ep.Query{Of: ep.OfTasks, Max: 1, WaitMs: uint64(min(max(wait, 0), pollWait).Milliseconds())})
	if err == nil || ep.CodeOf(err) == ep.PermissionDenied {
		r.asking.Add(-1)
	}
	if err != nil || len(page.Items) == 0 {
		return nil, err
	}
	return r.admit(durableItem{page.Items[0], ep.OfTasks}), nil
}

// pump reads the durables of one kind. It has unacknowledged messages redelivered at its start (those of an earlier connection) and at its
// end (its own), so that they do not wait for ack_wait.
func (r *receiver) pump(of string, limit int, answered <-chan struct{}) {
	life, release, polled := r.conn.life, true, false
	for failures, warned := 0, false; life.Err() == nil; {
		if of == ep.OfTasks && !release { // fetch a task only on demand: a buffered task is unavailable to the role's other holders
			select {
			case <-r.demand:
			case <-life.Done():
				continue
			}
		}
		q := ep.Query{Of: of, Max: limit, WaitMs: uint64(pollWait.Milliseconds())}
		if release {
			q = ep.Query{Of: of, Release: true}
		}
		err := r.forward(life, q)
		polled = polled || !release // even a poll that failed may have taken messages
		switch {
		case err == nil:
			failures, warned, release = 0, false, false
			continue
		case of == ep.OfTasks && ep.CodeOf(err) == ep.PermissionDenied: // the principal has no role
			return
		case of != ep.OfDirect || warned || life.Err() != nil:
		case failures > 0, // a single failure is normal during a takeover or a reconnect
			r.conn.messaging().direct() && ep.CodeOf(err) == ep.Unavailable && r.conn.nc.IsConnected():
			warned = true
			r.notify(fmt.Errorf("direct messages and durable copies are delayed: %w", err))
		}
		failures, release = failures+1, release || of == ep.OfDirect // a lost answer may have contained items
		_ = retry.Sleep(life, backoff(failures-1))
	}
	<-answered
	if polled {
		r.giveBack(of)
	}
}

// giveBack ends the waiting requests of a connection that closes, and has what they took redelivered. If it fails, that takes ack_wait.
func (r *receiver) giveBack(of string) {
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	if r.conn.nc.IsConnected() {
		_, _ = r.conn.readMessages(ctx, ep.Query{Of: of, Release: true})
	}
}

// forward reads one page, and hands its items to the reader one by one.
func (r *receiver) forward(ctx context.Context, q ep.Query) error {
	page, err := r.conn.readMessages(ctx, q)
	for i := 0; i < len(page.Items) && err == nil; i++ {
		item := durableItem{page.Items[i], q.Of}
		if err = r.resolve(ctx, &item.Stored); err == nil {
			select {
			case r.durable <- item:
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
	}
	return err
}

// resolve fetches the message that a durable copy refers to. If the channel has dropped that message, or the principal may no longer read
// the channel, the item is treated as junk.
func (r *receiver) resolve(ctx context.Context, item *ep.Stored) error {
	origin, _ := wire.ParseSubject(item.Subject)
	if origin.Kind != wire.KindChat {
		return nil
	}
	if r.conn.messaging().direct() && r.conn.listsGrants() { // the channel may have been dropped since the copy was made (§7)
		readable, _, _ := r.conn.Channels(ctx) // it reads them from the JWT
		if !slices.ContainsFunc(readable, func(pattern string) bool { return ep.Covers(pattern, origin.Channel) }) {
			item.Data = nil
			return nil
		}
	}
	if len(item.Data) > 0 {
		return nil
	}
	page, err := r.conn.readMessages(ctx, ep.Query{Of: ep.OfChannel, Name: origin.Channel, After: item.Seq - 1, Max: 1})
	if ep.CodeOf(err) == ep.PermissionDenied {
		return nil
	} else if len(page.Items) == 1 && page.Items[0].Seq == item.Seq && page.Items[0].Subject == item.Subject {
		item.Data = page.Items[0].Data
	}
	return err
}

// answerLater queues the ack or term for a duplicate or an invalid message.
func (r *receiver) answerLater(a answer) {
	if a.receipt != "" {
		select {
		case r.later <- a:
		case <-r.conn.Done():
		}
	}
}

// sendLater sends queued verdicts in batches, and flushes the rest when the connection ends.
func (r *receiver) sendLater() {
	for {
		var first answer
		select {
		case first = <-r.later:
		case <-r.conn.Done():
		}
		ctx, cancel := context.WithTimeout(context.Background(), closeWait)
		_ = r.send(ctx, append(r.waitingAnswers(), first)...) // on failure the messages are redelivered and answered again
		if cancel(); first.receipt == "" {
			return
		}
	}
}

func (r *receiver) waitingAnswers() (all []answer) {
	for range len(r.later) {
		all = append(all, <-r.later)
	}
	return all
}

// send sends verdicts, and returns once the broker has them.
func (r *receiver) send(ctx context.Context, answers ...answer) error {
	for _, of := range []string{ep.OfDirect, ep.OfTasks} {
		q := ep.Query{Of: of}
		lists := map[string]*[]string{store.Ack: &q.Ack, store.Nak: &q.Nak, store.Term: &q.Term, store.InProgress: &q.Keep}
		for _, a := range answers {
			if a.of == of && a.receipt != "" {
				*lists[a.verdict] = append(*lists[a.verdict], a.receipt)
			}
		}
		if q.OnlyAnswers() {
			if _, err := r.conn.readMessages(ctx, q); err != nil {
				return err
			}
		}
	}
	return nil
}
