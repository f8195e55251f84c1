package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type cbqsAppendCmd struct {
	Records []string `arg:"" optional:"" name:"record" help:"The records. Default: each line of standard input."`
	File    string   `help:"Append this whole file as one record; - is standard input." placeholder:"FILE"`
	Lane    *uint64  `help:"The lane. Default: the grant's if it has one only, else 0." placeholder:"N"`
	Window  uint16   `default:"1024" help:"How many records may be on their way. With 1, none is ever stored after one that was not. Default: 1024." placeholder:"N"`
	cbqsSessionFlags
}

func (cbqsAppendCmd) Help() string {
	return "It prints the sequence of each record once that is durable, in the order of the input. It keeps below the stream's rate, " +
		"waits out RateLimited, and stops at any other failure. Then ? stands for a record that may be stored, and - for one that is " +
		"not stored while a later one may be. The exit code is 3 for a refusal, and 1 if an outcome is unknown.\n\n" +
		examples("cotalctl cbqs append hello", "seq 1000 | cotalctl cbqs append")
}

func (c *cbqsAppendCmd) Run(a *app) error {
	switch {
	case c.File != "" && len(c.Records) > 0:
		return exit.Usage(errors.New("--file and records, got both, want one"), "cotalctl cbqs append --help")
	case c.Window == 0:
		return exit.Usage(errors.New("--window: got 0, want 1 or more"), "cotalctl cbqs append --help")
	}
	return c.withSession(a, func(h *cbqsHolder) error {
		w := &cbqsAppender{cbqsHolder: h, lane: h.lane(c.Lane), window: int(c.Window), rate: h.Grant().MaxAppendBytesPerSec, largest: -1}
		if h.Grant().Authorize(&cbqs.GetStreamSettings{}) == nil {
			if s, err := cbqsAsk[*cbqs.Settings](h, &cbqs.GetStreamSettings{}); err == nil { // else the appends say what is wrong
				_, w.rate = h.Grant().Limits(s.Settings)
			}
		}
		chunks := make(chan [][]byte)
		read := make(chan error, 1)
		go func() { read <- c.read(a, chunks) }()
		for {
			select {
			case records := <-chunks:
				if err := w.appendAll(records); err != nil {
					return err
				}
			case err := <-read:
				if err != nil {
					return fmt.Errorf("record %d: %w", w.stored+1, err)
				}
				return nil
			case <-a.ctx.Done():
				return w.interrupted()
			}
		}
	})
}

// lane is that of a flag, or the default.
func (h *cbqsHolder) lane(flag *uint64) uint64 {
	if flag != nil {
		return *flag
	}
	if lanes := h.Grant().Lanes; lanes.Kind == cbqs.Exact {
		return lanes.IDs[0]
	}
	return 0
}

var errCBQSRecordSize = errors.New("it is larger than 1 MiB, which no stream takes")

// read sends the input in chunks of what is at hand.
func (c *cbqsAppendCmd) read(a *app, chunks chan<- [][]byte) error {
	if c.File == "" && len(c.Records) == 0 {
		return cbqsReadLines(a.stdin, chunks)
	}
	var records [][]byte
	for _, text := range c.Records {
		records = append(records, []byte(text))
	}
	if c.File != "" {
		in := a.stdin
		if c.File != source.StdinPath {
			file, err := os.Open(c.File)
			if err != nil {
				return err
			}
			defer file.Close()
			in = file
		}
		data, err := io.ReadAll(io.LimitReader(in, cbqs.MaxPayloadBytes+1))
		if err != nil {
			return err
		}
		if len(data) > cbqs.MaxPayloadBytes {
			return errCBQSRecordSize
		}
		records = [][]byte{data}
	}
	chunks <- records
	return nil
}

func cbqsReadLines(in io.Reader, chunks chan<- [][]byte) error {
	r := bufio.NewReaderSize(in, cbqs.MaxPayloadBytes+len("\r\n"))
	var records [][]byte
	for {
		line, err := r.ReadSlice('\n')
		record, whole := bytes.CutSuffix(line, []byte("\n"))
		if whole {
			record = bytes.TrimSuffix(record, []byte("\r"))
		}
		if len(record) > cbqs.MaxPayloadBytes {
			err = errCBQSRecordSize
		} else if whole || err == io.EOF && len(record) > 0 {
			records = append(records, bytes.Clone(record))
		}
		if rest, _ := r.Peek(r.Buffered()); err != nil || !bytes.Contains(rest, []byte("\n")) {
			chunks <- records
			records = nil
		}
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

const (
	cbqsAppendOverhead = 12               // the bytes beside the payload that count toward the rate (§13)
	cbqsCaution        = 10 * time.Second // after RateLimited, records go one by one for this long
)

// A cbqsAppender sends records in rounds, and the next round only when all of the last are stored.
// The protocol has no way to say "only if the one before was stored", so it avoids refusals inside a round.
type cbqsAppender struct {
	*cbqsHolder
	lane    uint64
	window  int
	rate    uint64 // bytes a second, as far as the grant lets it be known
	stored  int
	largest int       // of the stored records
	due     time.Time // of the next round
	limited time.Time // of the last RateLimited
}

type cbqsOutcome struct {
	sequence uint64
	err      error
}

// unknown is also true for Internal and for codes of the future: the text does not say that they store nothing.
func (o cbqsOutcome) unknown() bool {
	var refusal *cbqs.Error
	return errors.Is(o.err, client.ErrUnanswered) || errors.As(o.err, &refusal) && (refusal.Code == cbqs.Internal || !refusal.Code.Known())
}

func (o cbqsOutcome) notStored() bool { return o.err != nil && !o.unknown() }

func (w *cbqsAppender) appendAll(records [][]byte) error {
	const firstPause = 250 * time.Millisecond
	for pause, progress := firstPause, time.Now(); len(records) > 0; {
		select {
		case <-time.After(time.Until(w.due)):
		case <-w.app.ctx.Done():
		}
		if w.app.ctx.Err() != nil {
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
		if other || time.Since(progress) > w.timeout.duration() {
			return w.failure(outcomes)
		}
		if w.limited.IsZero() {
			w.note("%v; waiting", outcomes[0].err)
		}
		w.limited, w.due, pause = time.Now(), time.Now().Add(pause), min(2*pause, 4*time.Second)
	}
	return nil
}

// nextRound takes a tenth of a second's bytes at most, and sets when the round after it is due.
// A record that is the largest so far may be too large, so it ends its round.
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

// send goes on for a moment after a signal, to learn what became of the records on their way.
func (w *cbqsAppender) send(round [][]byte) []cbqsOutcome {
	ctx, cancel := context.WithTimeout(context.Background(), w.timeout.duration())
	defer cancel()
	defer context.AfterFunc(w.app.ctx, func() { time.AfterFunc(3*time.Second, cancel) })()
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

// print writes the sequences up to the first failure, and returns how many those are.
func (w *cbqsAppender) print(outcomes []cbqsOutcome, records [][]byte) (n int, err error) {
	var text []byte
	for ; n < len(outcomes) && outcomes[n].err == nil; n++ {
		text = fmt.Appendln(text, outcomes[n].sequence)
		w.largest = max(w.largest, len(records[n]))
	}
	w.stored += n
	_, err = w.app.stdout.Write(text)
	return n, err
}

// failure accounts for the rest of a round, which begins with a record that failed.
func (w *cbqsAppender) failure(outcomes []cbqsOutcome) error {
	first, cause := w.stored+1, outcomes[0].err
	for len(outcomes) > 0 && outcomes[len(outcomes)-1].notStored() {
		outcomes = outcomes[:len(outcomes)-1]
	}
	for _, o := range outcomes {
		switch {
		case o.err == nil:
			fmt.Fprintln(w.app.stdout, o.sequence)
		case o.unknown():
			fmt.Fprintln(w.app.stdout, "?")
		default:
			fmt.Fprintln(w.app.stdout, "-")
		}
	}
	rest := first + len(outcomes)
	switch {
	case slices.ContainsFunc(outcomes, cbqsOutcome.unknown):
		return exit.Failed(fmt.Errorf("record %d: %v; it is unknown whether the records marked ? are stored; none is stored from %d on", first, cause, rest),
			"look with cotalctl cbqs consume, or send them again if your consumers drop duplicates")
	case len(outcomes) > 0:
		return exit.Refused(fmt.Errorf("record %d: %w; the records marked - are not stored, but later ones are; none is stored from %d on", first, cause, rest),
			"to send them again would change the order; --window 1 prevents this")
	}
	return fmt.Errorf("record %d: %w; it is not stored, nor any after it", first, cause)
}

func (w *cbqsAppender) interrupted() error {
	return exit.Failed(fmt.Errorf("interrupted; records stored: %d, and none after them", w.stored), "")
}
