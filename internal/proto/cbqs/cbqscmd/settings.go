package cbqscmd

import (
	"errors"
	"io"
	"math"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type cbqsSettingsCmd struct {
	Show cbqsSettingsShowCmd `cmd:"" next:"cbqs settings set" help:"Print the stream's settings, and the ceilings of its groups."`
	Set  cbqsSettingsSetCmd  `cmd:"" next:"cbqs settings show" help:"Change some of the stream's settings."`
}

type cbqsSettingsShowCmd struct {
	cbqsJSONFlag
	cbqsSessionFlags
}

func (cbqsSettingsShowCmd) Help() string { return app.Examples("cotalctl cbqs settings show") }

func (c *cbqsSettingsShowCmd) Run(a *app.App) error {
	return c.withSession(a, func(h *cbqsHolder) error {
		s, err := cbqsAsk[*cbqs.Settings](h, &cbqs.GetStreamSettings{})
		if err != nil {
			return err
		}
		return c.printSettings(a.Stdout, s)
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
	Yes           bool           `help:"Confirm a lower --retention or --retained-bytes, which deletes records at once and permanently."`
	cbqsJSONFlag
	cbqsSessionFlags
}

func (cbqsSettingsSetCmd) Help() string {
	return "It reads the settings, changes those that are named, writes all back and prints them.\n\n" +
		app.Examples("cotalctl cbqs settings set --max-message-bytes 64KiB")
}

func (c *cbqsSettingsSetCmd) Run(a *app.App) error {
	const hint = "cotalctl cbqs settings set --help"
	switch {
	case c.Retention == nil && c.RetainedBytes == nil && c.MessageBytes == nil && c.AppendRate == nil && c.DeliveredRate == nil:
		return exit.Usage(errors.New("no setting is named"), hint)
	case c.MessageBytes != nil && *c.MessageBytes > math.MaxUint32:
		return exit.Usage(errors.New("--max-message-bytes must be less than 4GiB"), hint)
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
			return exit.Refused(errors.New("a lower retention deletes records at once and permanently; nothing was changed"), "add --yes if you mean it")
		}
		if _, err := cbqsAsk[*cbqs.OK](h, &cbqs.SetStreamSettings{Settings: *s}); err != nil {
			return err
		}
		return c.printSettings(a.Stdout, current)
	})
}
