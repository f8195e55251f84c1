package cbqscmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const (
	cbqsAppendOverhead = 12               // the bytes beside the payload that count toward the rate (§13)
	cbqsCaution        = 10 * time.Second // after RateLimited, records go one by one for this long
)

// A cbqsAppender sends records in rounds, and starts a round only when the last one is fully stored. The protocol has no conditional
// append, so a refusal inside a round could break the order; the appender paces itself to avoid one.
type cbqsAppender struct {
	*cbqsHolder
	lane    uint64
	window  int
	rate    uint64 // bytes per second: the grant's limit, or the stream's if readable
	stored  int
	largest int       // size of the largest record stored so far
	due     time.Time // when the next round may start
	limited time.Time // when RateLimited was last received
}

type cbqsOutcome struct {
	sequence uint64
	err      error
}

// unknown reports whether the record may have been stored: after no answer, Internal or an unknown code. The specification does not promise
// that those store nothing.
func (o cbqsOutcome) unknown() bool {
	var refusal *cbqs.Error
	return errors.Is(o.err, client.ErrUnanswered) || errors.As(o.err, &refusal) && (refusal.Code == cbqs.Internal || !refusal.Code.Known())
}

func (o cbqsOutcome) notStored() bool { return o.err != nil && !o.unknown() }

func (w *cbqsAppender) appendAll(records [][]byte) error {
	const firstPause = 250 * time.Millisecond
	for pause, progress := firstPause, time.Now(); len(records) > 0; {
		_ = retry.Sleep(w.app.Ctx, time.Until(w.due))
		if w.app.Ctx.Err() != nil {
			return w.interrupted()
		}
		outcomes := w.send(w.nextRound(records))
		stored, err := w.print(outcomes, records)
		if err != nil {
			return err
		}
		if records, outcomes = records[stored:], outcomes[stored:]; stored > 0 {
			pause, progress = firstPause, time.Now()
		}
		if len(outcomes) == 0 {
			continue
		}
		other := slices.ContainsFunc(outcomes, func(o cbqsOutcome) bool { return !errors.Is(o.err, cbqs.RateLimited) })
		if other || time.Since(progress) > w.timeout.Duration() {
			return w.failure(outcomes)
		}
		if w.limited.IsZero() {
			w.note("%v; waiting", outcomes[0].err)
		}
		w.limited, w.due, pause = time.Now(), time.Now().Add(pause), min(2*pause, 4*time.Second)
	}
	return nil
}

// nextRound picks at most a tenth of a second's worth of records, and sets when the following round is due. A record larger than any stored
// so far may be refused, so it is the last of its round.
func (w *cbqsAppender) nextRound(records [][]byte) [][]byte {
	most := min(w.window, len(records))
	if time.Since(w.limited) < cbqsCaution {
		most = 1
	}
	n, size := 1, uint64(len(records[0])+cbqsAppendOverhead)
	for ; n < most && len(records[n-1]) <= w.largest; n++ {
		more := uint64(len(records[n]) + cbqsAppendOverhead)
		if size+more > w.rate/10 {
			break
		}
		size += more
	}
	seconds := float64(size) / (0.9 * float64(max(w.rate, size)))
	w.due = time.Now().Add(time.Duration(seconds * float64(time.Second)))
	return records[:n]
}

// send sends a round. After a signal it waits 3 more seconds for the outcome of the records in flight.
func (w *cbqsAppender) send(round [][]byte) []cbqsOutcome {
	ctx, cancel := context.WithTimeout(context.Background(), w.timeout.Duration())
	defer cancel()
	defer context.AfterFunc(w.app.Ctx, func() { time.AfterFunc(3*time.Second, cancel) })()
	outcomes := make([]cbqsOutcome, 0, len(round))
	var calls []*client.Call
	var unsent error
	for _, record := range round {
		var call *client.Call
		if call, unsent = w.Send(ctx, &cbqs.Append{LaneID: w.lane, Payload: record}); unsent != nil {
			break
		}
		calls = append(calls, call)
	}
	for _, call := range calls {
		response, err := call.Wait(ctx)
		o := cbqsOutcome{err: err}
		if err == nil {
			o.sequence = response.(*cbqs.Appended).Sequence
		}
		outcomes = append(outcomes, o)
	}
	if unsent != nil {
		outcomes = append(outcomes, cbqsOutcome{err: unsent})
	}
	return outcomes
}

// print writes the sequences up to the first failure, and returns their number.
func (w *cbqsAppender) print(outcomes []cbqsOutcome, records [][]byte) (n int, err error) {
	var text []byte
	for ; n < len(outcomes) && outcomes[n].err == nil; n++ {
		text = fmt.Appendln(text, outcomes[n].sequence)
		w.largest = max(w.largest, len(records[n]))
	}
	w.stored += n
	_, err = w.app.Stdout.Write(text)
	return n, err
}

// failure prints the outcomes from the first failed record on, and returns the command's error.
func (w *cbqsAppender) failure(outcomes []cbqsOutcome) error {
	first, cause := w.stored+1, outcomes[0].err
	for len(outcomes) > 0 && outcomes[len(outcomes)-1].notStored() {
		outcomes = outcomes[:len(outcomes)-1]
	}
	for _, o := range outcomes {
		switch {
		case o.err == nil:
			fmt.Fprintln(w.app.Stdout, o.sequence)
		case o.unknown():
			fmt.Fprintln(w.app.Stdout, "?")
		default:
			fmt.Fprintln(w.app.Stdout, "-")
		}
	}
	rest := fmt.Sprintf("none is stored from record %d on", first+len(outcomes))
	switch {
	case slices.ContainsFunc(outcomes, cbqsOutcome.unknown):
		hint := "check with cotalctl cbqs consume, or send them again if your consumers drop duplicates"
		if errors.Is(cause, cbqs.Internal) {
			hint = "the broker has failed: ask the provider, whose log has the cause; then " + hint
		}
		return exit.Failed(fmt.Errorf("record %d: %v; it is unknown whether the records marked ? are stored; %s", first, cause, rest), hint)
	case len(outcomes) > 0:
		return exit.Refused(fmt.Errorf("record %d: %w; the records marked - are not stored, but later ones are; %s", first, cause, rest),
			"to send them again would change the order; --window 1 prevents this")
	}
	return fmt.Errorf("record %d: %w; it is not stored, nor any after it", first, cause)
}

func (w *cbqsAppender) interrupted() error {
	return exit.Failed(fmt.Errorf("interrupted; records stored: %d, and none after them", w.stored), "")
}
