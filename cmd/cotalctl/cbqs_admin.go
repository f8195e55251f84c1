package main

import (
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type cbqsJSONFlag struct {
	outputFlag
	JSON bool `name:"json" hidden:"" help:"The same as -o json."`
}

func (f cbqsJSONFlag) json() bool { return f.JSON || f.outputFlag.json() }

// print writes facts, which have the names that the specification gives them.
func (f cbqsJSONFlag) print(w io.Writer, schema string, facts []fact) error {
	if !f.json() {
		return writeFacts(w, facts)
	}
	document := map[string]any{"schema": schema}
	for _, fact := range facts {
		document[fact.name] = fact.value
	}
	return writeJSON(w, document)
}

// cbqsMillis is a duration above zero, in milliseconds.
type cbqsMillis uint64

// UnmarshalText reads it.
func (f *cbqsMillis) UnmarshalText(text []byte) error {
	d, ok := source.ParseDuration(string(text))
	if !ok || d < time.Millisecond {
		return fmt.Errorf("got %q, want 1ms or more, such as 30s or 7d", text)
	}
	*f = cbqsMillis(d.Milliseconds())
	return nil
}

// cbqsByteCount is a size above zero.
type cbqsByteCount uint64

// UnmarshalText reads it.
func (f *cbqsByteCount) UnmarshalText(text []byte) error {
	for unit, shift := range map[string]int{"": 0, "KiB": 10, "MiB": 20, "GiB": 30} {
		digits, ok := strings.CutSuffix(string(text), unit)
		if n, err := strconv.ParseUint(digits, 10, 64-shift); ok && err == nil && n > 0 {
			*f = cbqsByteCount(n << shift)
			return nil
		}
	}
	return fmt.Errorf("got %q, want a size above zero such as 4096, 64KiB or 1GiB", text)
}

// cbqsSet copies a flag that is given.
func cbqsSet[F, T ~uint16 | ~uint32 | ~uint64](field *T, flag *F) {
	if flag != nil {
		*field = T(*flag)
	}
}

type cbqsLaneCmd struct {
	Create cbqsLaneCreateCmd `cmd:"" help:"Create a lane, and print its id."`
	Close  cbqsLaneCloseCmd  `cmd:"" help:"End the appends to a lane, for good."`
	List   cbqsLaneListCmd   `cmd:"" help:"List the created lanes that the grant admits."`
}

type cbqsLaneCreateCmd struct{ cbqsSessionFlags }

func (cbqsLaneCreateCmd) Help() string {
	return "A lane is a part of a stream that a grant or a group can name. Lane 0 is always there.\n\n" + examples("cotalctl cbqs lane create")
}

func (c *cbqsLaneCreateCmd) Run(a *app) error {
	return c.withSession(a, func(h *cbqsHolder) error {
		created, err := cbqsAsk[*cbqs.LaneCreated](h, &cbqs.CreateLane{})
		if err == nil {
			fmt.Fprintln(a.stdout, created.LaneID)
		}
		return err
	})
}

type cbqsLaneCloseCmd struct {
	Lane uint64 `arg:"" help:"The lane's id."`
	cbqsSessionFlags
}

func (cbqsLaneCloseCmd) Help() string {
	return "Its records stay until retention drops them.\n\n" + examples("cotalctl cbqs lane close 1")
}

func (c *cbqsLaneCloseCmd) Run(a *app) error {
	return c.withSession(a, func(h *cbqsHolder) error {
		_, err := cbqsAsk[*cbqs.OK](h, &cbqs.CloseLane{LaneID: c.Lane})
		if err == nil {
			h.note("the lane %d is closed", c.Lane)
		}
		return err
	})
}

type cbqsLaneListCmd struct {
	cbqsJSONFlag
	cbqsSessionFlags
}

func (cbqsLaneListCmd) Help() string { return examples("cotalctl cbqs lane list") }

type cbqsLaneJSON struct {
	Lane   uint64      `json:"lane_id"`
	Status cbqs.Status `json:"status"`
}

func (c *cbqsLaneListCmd) Run(a *app) error {
	return c.withSession(a, func(h *cbqsHolder) error {
		lanes, err := h.lanes()
		if err != nil {
			return err
		}
		if c.json() {
			return c.print(a.stdout, "cotalctl/cbqs-lanes/v1", []fact{{"lanes", lanes}})
		}
		for _, lane := range lanes {
			status, _ := lane.Status.MarshalText() // the decoder admits no other
			fmt.Fprintf(a.stdout, "%d\t%s\n", lane.Lane, status)
		}
		return nil
	})
}

// lanes halves the page until the broker takes it: a grant gives no way to ask for the limit.
func (h *cbqsHolder) lanes() ([]cbqsLaneJSON, error) {
	const most = 1 << 17 // twice what the chain can allow
	lanes := []cbqsLaneJSON{}
	request := &cbqs.ListLanes{Limit: uint32(cbqs.DefaultParams().MaxLaneListPage)}
	for pages := 0; pages < most && len(lanes) < most; pages++ {
		page, err := cbqsAsk[*cbqs.Lanes](h, request)
		if errors.Is(err, cbqs.PageLimitInvalid) && request.Limit > 1 {
			request.Limit /= 2
			continue
		} else if err != nil {
			return nil, err
		}
		for _, lane := range page.Lanes {
			lanes = append(lanes, cbqsLaneJSON{lane.LaneID, lane.Status})
		}
		if request.AfterLaneID = page.NextAfterLaneID; request.AfterLaneID == nil {
			return lanes, nil
		}
	}
	return nil, exit.Failed(errors.New("the broker's list of lanes does not end"), "tell the provider")
}

type cbqsSettingsCmd struct {
	Show cbqsSettingsShowCmd `cmd:"" help:"Print the stream's settings, and the ceilings of its groups."`
	Set  cbqsSettingsSetCmd  `cmd:"" help:"Change some of the stream's settings."`
}

type cbqsSettingsShowCmd struct {
	cbqsJSONFlag
	cbqsSessionFlags
}

func (cbqsSettingsShowCmd) Help() string { return examples("cotalctl cbqs settings show") }

func (c *cbqsSettingsShowCmd) Run(a *app) error {
	return c.withSession(a, func(h *cbqsHolder) error {
		s, err := cbqsAsk[*cbqs.Settings](h, &cbqs.GetStreamSettings{})
		if err != nil {
			return err
		}
		return c.printSettings(a.stdout, s)
	})
}

func (f cbqsJSONFlag) printSettings(w io.Writer, s *cbqs.Settings) error {
	return f.print(w, "cotalctl/cbqs-settings/v1", []fact{
		{"retention_ms", s.Settings.RetentionMS},
		{"retained_bytes_limit", s.Settings.RetainedBytesLimit},
		{"max_message_bytes", s.Settings.MaxMessageBytes},
		{"max_append_bytes_per_sec", s.Settings.MaxAppendBytesPerSec},
		{"max_delivered_bytes_per_sec", s.Settings.MaxDeliveredBytesPerSec},
		{"group_max_visibility_ms", s.GroupCeilings.MaxVisibilityMS},
		{"group_max_attempts", s.GroupCeilings.MaxAttempts},
		{"group_max_in_flight", s.GroupCeilings.MaxInFlight},
	})
}

type cbqsSettingsSetCmd struct {
	Retention     *cbqsMillis    `help:"How long records are kept, such as 36h or 7d." placeholder:"DURATION"`
	RetainedBytes *cbqsByteCount `help:"How many bytes of records and receipts are kept, such as 512MiB." placeholder:"SIZE"`
	MessageBytes  *cbqsByteCount `name:"max-message-bytes" aliases:"message-bytes" help:"The largest payload." placeholder:"SIZE"`
	AppendRate    *cbqsByteCount `help:"Bytes a second that all producers may append." placeholder:"SIZE"`
	DeliveredRate *cbqsByteCount `help:"Bytes a second that the broker sends to all holders." placeholder:"SIZE"`
	Yes           bool           `help:"Lower --retention or --retained-bytes, which drops records at once and for good."`
	cbqsJSONFlag
	cbqsSessionFlags
}

func (cbqsSettingsSetCmd) Help() string {
	return "It reads the settings, changes those that are named, writes all back and prints them.\n\n" +
		examples("cotalctl cbqs settings set --max-message-bytes 64KiB")
}

func (c *cbqsSettingsSetCmd) Run(a *app) error {
	const hint = "cotalctl cbqs settings set --help"
	switch {
	case c.Retention == nil && c.RetainedBytes == nil && c.MessageBytes == nil && c.AppendRate == nil && c.DeliveredRate == nil:
		return exit.Usage(errors.New("no setting is named"), hint)
	case c.MessageBytes != nil && *c.MessageBytes > math.MaxUint32:
		return exit.Usage(errors.New("--max-message-bytes: want less than 4GiB"), hint)
	}
	return c.withSession(a, func(h *cbqsHolder) error {
		current, err := cbqsAsk[*cbqs.Settings](h, &cbqs.GetStreamSettings{})
		if err != nil {
			return err
		}
		old, s := current.Settings, &current.Settings
		cbqsSet(&s.RetentionMS, c.Retention)
		cbqsSet(&s.RetainedBytesLimit, c.RetainedBytes)
		cbqsSet(&s.MaxMessageBytes, c.MessageBytes)
		cbqsSet(&s.MaxAppendBytesPerSec, c.AppendRate)
		cbqsSet(&s.MaxDeliveredBytesPerSec, c.DeliveredRate)
		if !c.Yes && (s.RetentionMS < old.RetentionMS || s.RetainedBytesLimit < old.RetainedBytesLimit) {
			return exit.Refused(errors.New("to keep less drops records at once and for good; nothing is changed"), "add --yes if you mean it")
		}
		if _, err := cbqsAsk[*cbqs.OK](h, &cbqs.SetStreamSettings{Settings: *s}); err != nil {
			return err
		}
		return c.printSettings(a.stdout, current)
	})
}
