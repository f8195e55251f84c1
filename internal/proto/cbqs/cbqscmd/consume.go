package cbqscmd

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type cbqsConsumeCmd struct {
	Command []string `arg:"" optional:"" help:"With --group, after --: a command that gets each record on its standard input."`

	From   cbqsStartFlag  `default:"floor" help:"Where a cursor begins: floor, head or a sequence. Default: floor, the oldest retained record." placeholder:"START"`
	Lane   []uint64       `help:"Only these lanes, or the lane of the group. Default: those of the grant; for a group its only one, else 0." placeholder:"N"`
	Group  uint64         `help:"Take records from this group, and acknowledge each when its reader has taken it." placeholder:"N"`
	Follow bool           `short:"f" help:"Wait for new records. --from head implies it."`
	Count  uint64         `short:"n" help:"Exit after this many records." placeholder:"N"`
	Idle   flags.WaitFlag `default:"1s" help:"Without --follow, exit when the group delivers nothing for this long. Default: 1s." placeholder:"DURATION"`

	cbqsJSONFlag
	Raw       bool `help:"Print each payload as it is, and a newline. A terminal still gets it escaped."`
	NoNewline bool `help:"With --raw, print nothing between payloads."`
	cbqsSessionFlags
}

func (cbqsConsumeCmd) Help() string {
	return "It prints the sequence, the lane and the escaped payload of each record. A cursor changes nothing, and ends at the newest " +
		"record. A group shares its records among its consumers, and delivers each at least once. A command gets CBQS_SEQUENCE, CBQS_LANE " +
		"and CBQS_STREAM; if it exits 0 the record is acknowledged, else it comes again after the group's visibility time, and the exit " +
		"code is 3. A worker keeps the lease while its command runs, finishes it after SIGTERM, and connects again if its session ends. " +
		"Nothing here checks the provider's receipts: cotalctl cbqs verify does.\n\n" +
		app.Examples("cotalctl cbqs consume", "cotalctl cbqs consume --from 2 --output json", "cotalctl cbqs consume --group 1 -- wc -c")
}

// cbqsStartFlag is where reading starts: "floor" (the oldest retained record), "head" (new records only) or a sequence.
type cbqsStartFlag struct {
	cbqs.Start
	floor bool
}

// UnmarshalText parses "floor", "head" or a sequence.
func (f *cbqsStartFlag) UnmarshalText(text []byte) error {
	switch n, err := strconv.ParseUint(string(text), 10, 64); {
	case string(text) == "head":
		*f = cbqsStartFlag{}
	case string(text) == "floor":
		*f = cbqsStartFlag{Start: cbqs.At(1), floor: true}
	case err == nil && n > 0:
		*f = cbqsStartFlag{Start: cbqs.At(n)}
	default:
		return fmt.Errorf("the start must be floor, head or a sequence of at least 1, not %q", text)
	}
	return nil
}

// try calls open with the start position. For "floor" it retries: only a refusal reveals the oldest retained sequence, which may change.
func (f cbqsStartFlag) try(open func(cbqs.Start) error) error {
	err := open(f.Start)
	for range 20 {
		floor, tooOld := client.Floor(err)
		if !f.floor || !tooOld {
			break
		}
		err = open(cbqs.At(floor))
	}
	return err
}

func (c *cbqsConsumeCmd) misuse(a *app.App) string {
	switch grouped := a.Given["group"]; {
	case grouped && a.Given["from"]:
		return "--from is for a cursor; a group has its own start"
	case grouped && len(c.Lane) > 1:
		return "--group can be used with only one --lane"
	case !grouped && (len(c.Command) > 0 || a.Given["idle"]):
		return "a command and --idle need --group"
	case len(c.Command) > 0 && (c.json() || c.Raw):
		return "a command gets the payload as it is; --output json and --raw are for printing"
	case c.Raw && c.json():
		return "--raw cannot be used with JSON output"
	case c.NoNewline && !c.Raw:
		return "--no-newline needs --raw"
	case a.Given["count"] && c.Count == 0:
		return "--count must be at least 1"
	}
	return ""
}

func (c *cbqsConsumeCmd) Run(a *app.App) error {
	if problem := c.misuse(a); problem != "" {
		return exit.Usage(errors.New(problem), "cotalctl cbqs consume --help")
	}
	return c.withSession(a, func(h *cbqsHolder) error {
		if a.Given["group"] {
			return c.work(h)
		}
		return c.replay(h)
	})
}

// stopped reports whether err is the signal that ends --follow, which is no failure.
func (c *cbqsConsumeCmd) stopped(a *app.App, err error) bool {
	return c.Follow && a.Ctx.Err() != nil && errors.Is(err, context.Canceled)
}

// A cbqsCursor reads up to the sequence last, or endlessly.
type cbqsCursor struct {
	*cbqsHolder
	sub     *client.Subscription
	endless bool
	last    uint64
	left    uint64 // how many sequences up to last have not arrived, in all lanes
	sparse  bool   // only some lanes are read, so left may never reach 0
}

func (c *cbqsConsumeCmd) openCursor(h *cbqsHolder) (*cbqsCursor, error) {
	source := &cbqs.CursorSource{Lanes: h.Grant().Lanes}
	if len(c.Lane) > 0 {
		source.Lanes = cbqs.ScopeOf(c.Lane...)
	}
	cursor := &cbqsCursor{cbqsHolder: h, endless: c.Follow, sparse: source.Lanes.Kind != cbqs.Any}
	ctx, cancel := h.patiently()
	defer cancel()
	err := c.From.try(func(start cbqs.Start) (err error) {
		source.Start = start
		cursor.sub, err = h.Subscribe(ctx, cbqs.OpenSubscription{Cursor: source})
		return err
	})
	if errors.Is(err, cbqs.VerbDenied) && h.Grant().Verbs&cbqs.VerbConsume != 0 {
		return nil, exit.Refused(err, "reading old records needs the verb replay; this grant can use --from head or --group")
	}
	if err != nil || c.Follow {
		return cursor, err
	}
	latest, err := h.Checkpoint(ctx, nil)
	if err == nil && latest.LastSequence >= source.Start.Sequence {
		cursor.last, cursor.left = latest.LastSequence, latest.LastSequence-source.Start.Sequence+1
	} else if errors.Is(err, cbqs.CheckpointNotFound) {
		err = nil
	}
	return cursor, err
}

// next returns the next record, or nil at the end. It counts records, because they arrive in order only within a lane (§11.3).
func (c *cbqsCursor) next() (*cbqs.Delivery, error) {
	if c.endless {
		return c.sub.Next(c.app.Ctx)
	}
	for moved, scanned := time.Now(), uint64(0); c.left > 0; {
		ctx, cancel := context.WithTimeout(c.app.Ctx, 50*time.Millisecond)
		d, err := c.sub.Next(ctx)
		cancel()
		switch {
		case err == nil && d.Sequence <= c.last:
			c.left--
			return d, nil
		case err != nil && !errors.Is(err, context.DeadlineExceeded):
			return nil, err
		case time.Since(moved) > c.timeout.Duration():
			return nil, exit.Failed(fmt.Errorf("the broker stopped before the sequence %d", c.last), "try again, or with a longer --timeout")
		case c.sparse && c.sub.Buffered() == 0:
			progress, err := cbqsAsk[*cbqs.CursorProgress](c.cbqsHolder, &cbqs.GetCursorProgress{SubscriptionID: c.sub.ID()})
			if err != nil || progress.ScannedThrough >= c.last && c.sub.Buffered() == 0 {
				return nil, err
			}
			if progress.ScannedThrough > scanned {
				moved, scanned = time.Now(), progress.ScannedThrough
			}
		}
	}
	return nil, nil
}

func (c *cbqsConsumeCmd) replay(h *cbqsHolder) error {
	c.Follow = c.Follow || !c.From.At
	cursor, err := c.openCursor(h)
	if err != nil {
		return err
	}
	if c.Follow {
		h.note("following the stream; press Ctrl-C to stop")
	}
	out := bufio.NewWriter(h.app.Stdout)
	defer out.Flush() // output.complete reports a failed write
	for n, last := uint64(0), uint64(0); c.Count == 0 || n < c.Count; n++ {
		if cursor.sub.Buffered() == 0 {
			if err := out.Flush(); err != nil {
				return err
			}
		}
		d, err := cursor.next()
		switch {
		case err != nil && !c.stopped(h.app, err) && n > 0:
			return fmt.Errorf("after the sequence %d: %w", last, err)
		case err != nil && !c.stopped(h.app, err):
			return err
		case d == nil:
			if n == 0 && err == nil {
				h.note("no records")
			}
			return nil
		}
		if _, err := out.Write(c.format(h.app, d)); err != nil {
			return err
		}
		last = d.Sequence
	}
	return nil
}

type cbqsRecordJSON struct {
	Schema   string  `json:"schema"`
	Sequence uint64  `json:"sequence"`
	Lane     uint64  `json:"lane"`
	Payload  []byte  `json:"payload"`
	Text     *string `json:"text,omitempty"` // if the payload is plain text
}

func (c *cbqsConsumeCmd) format(a *app.App, d *cbqs.Delivery) []byte {
	switch {
	case c.json():
		record := cbqsRecordJSON{Schema: "cotalctl/cbqs-record/v1", Sequence: d.Sequence, Lane: d.Header.LaneID}
		record.Payload = append([]byte{}, d.Payload...) // never null
		hidden := func(r rune) bool { return !unicode.IsGraphic(r) && !strings.ContainsRune("\t\r\n", r) }
		if text := string(d.Payload); utf8.ValidString(text) && !strings.ContainsFunc(text, hidden) {
			record.Text = &text
		}
		line, _ := json.Marshal(record) // no field can fail to marshal
		return append(line, '\n')
	case !c.Raw:
		return fmt.Appendf(nil, "%d\t%d\t%s\n", d.Sequence, d.Header.LaneID, cbqsPayloadText(d.Payload))
	case app.IsTerminal(a.Stdout):
		return fmt.Appendln(nil, cbqsPayloadText(d.Payload))
	case c.NoNewline:
		return d.Payload
	}
	return append(d.Payload, '\n')
}

// cbqsPayloadText escapes a payload, including backslashes and bidirectional controls, so that no two payloads look alike.
func cbqsPayloadText(payload []byte) string {
	quoted := strconv.Quote(string(payload))
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}
