package cotalcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type HistoryCmd struct {
	clientFlags
	flags.OutputFlag
	Channel string         `arg:"" help:"A channel, or a pattern such as 'team.>'."`
	Since   flags.WaitFlag `help:"Only messages stored within this time, such as 2h." placeholder:"DURATION"`
}

func (HistoryCmd) Help() string {
	return "Prints one message a line, oldest first; with -o json, one JSON object a line. A space keeps the last 1,000 messages of " +
		"each sender in each channel. The exit code is 3 if the channel is outside the principal's read ACL.\n\n" +
		app.Examples("cotalctl history --creds bob.creds team.backend")
}

func (c *HistoryCmd) Run(a *app.App) error {
	channel := strings.TrimPrefix(c.Channel, "#")
	if err := checkChannel(channel); err != nil {
		return exit.Usage(err, "cotalctl history --help")
	}
	var since time.Time
	if a.Given["since"] {
		since = a.Now().Add(-c.Since.Duration())
	}
	conn, err := c.connect(a)
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithCancel(a.Ctx)
	defer cancel()
	silence := time.AfterFunc(c.Timeout.Duration(), cancel) // the timeout bounds each answer, not the whole history
	defer silence.Stop()
	for m, err := range conn.History(ctx, channel, since) {
		if !silence.Stop() && a.Ctx.Err() == nil {
			err = ep.Refuse(ep.DeadlineExceeded, "the history of %s did not arrive in time", channel)
		}
		if err != nil {
			return clientError(err)
		}
		line := messageText(m)
		if c.JSON() {
			line = app.JSONLine(messageJSON(m))
		}
		if _, err := fmt.Fprintln(a.Stdout, line); err != nil {
			return err
		}
		silence.Reset(c.Timeout.Duration())
	}
	return nil
}

// checkChannel is [ep.CheckChannel] for a command line.
func checkChannel(channel string) error {
	if refusal, ok := errors.AsType[*ep.Error](ep.CheckChannel(channel)); ok {
		return errors.New(refusal.Message)
	}
	return nil
}

func messageText(m *cotal.Message) string { return messageOrigin(m) + messageBody(m) }

// messageOrigin says where a message was sent, and by whom. It shows the sender's authenticated id, never the name that the message claims.
func messageOrigin(m *cotal.Message) string {
	to := map[wire.DeliveryKind]string{wire.DeliveryChannel: "#" + m.Channel, wire.DeliveryDM: "@" + wire.ShortID(m.To), wire.DeliveryAnycast: "%" + m.ToService}
	return textfmt.Clean(to[m.Kind] + " " + wire.ShortID(m.From.ID) + ":")
}

// messageBody has a space before each part.
func messageBody(m *cotal.Message) string {
	words := []string{""}
	for _, p := range m.Parts {
		switch p.Kind {
		case wire.PartText:
			words = append(words, p.Text)
		case wire.PartData:
			words = append(words, app.ResultText(p.Data))
		case wire.PartArtifact:
			words = append(words, "[artifact "+p.Artifact.Name+" "+p.Artifact.Digest+"]")
		}
	}
	return textfmt.Clean(strings.Join(words, " "))
}

// received is the JSON form of a message.
type received struct {
	Schema string `json:"schema"`
	Event  string `json:"event,omitzero"`
	Ref    uint64 `json:"ref,omitzero"`
	wire.CotalMessage
	Kind       wire.DeliveryKind `json:"kind"`
	Historical bool              `json:"historical"`
	Text       string            `json:"text"`
}

func messageJSON(m *cotal.Message) received {
	r := received{Schema: "cotalctl/message/v1", CotalMessage: m.CotalMessage, Kind: m.Kind, Historical: m.Historical, Text: m.Text()}
	r.Parts = slices.DeleteFunc(append([]wire.Part{}, m.Parts...), func(p wire.Part) bool { return p.Validate() != nil })
	return r
}
