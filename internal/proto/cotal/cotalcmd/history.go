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
	"github.com/cotalctl/cotalctl/internal/base/sorted"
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
		"each sender in each channel, and fewer of a sender that is beyond its share; a note says what is missing. " +
		"The exit code is 3 if the channel is outside the principal's read ACL.\n\n" +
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
	seen := postCounts{}
	for m, err := range conn.History(ctx, channel, since) {
		if !silence.Stop() && a.Ctx.Err() == nil {
			err = ep.Refuse(ep.DeadlineExceeded, "the history of %s did not arrive in time", channel)
		}
		if err != nil {
			return clientError(err)
		}
		seen.add(m)
		line := messageText(m)
		if c.JSON() {
			line = app.JSONLine(messageJSON(m))
		}
		if _, err := fmt.Fprintln(a.Stdout, line); err != nil {
			return err
		}
		silence.Reset(c.Timeout.Duration())
	}
	for _, note := range seen.missing(a.Ctx, conn, channel, since) {
		fmt.Fprintln(a.Stderr, "cotalctl: note:", note)
	}
	return nil
}

// keptPosts is how many posts CHAT keeps of one sender in one channel (§8).
const keptPosts = 1000

// postCounts counts the posts of a history, under a text such as "ada in #review".
type postCounts map[string]int

func (seen postCounts) add(m *cotal.Message) { seen[wire.ShortID(m.From.ID)+" in #"+m.Channel]++ }

// missing says what the history lacks.
func (seen postCounts) missing(ctx context.Context, conn *cotal.Conn, channel string, since time.Time) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	dropped, err := conn.DroppedPosts(ctx, channel)
	if err != nil {
		notes = append(notes, "it is unknown whether posts were dropped, because the services or the plane do not answer")
	}
	for _, d := range dropped {
		if until := time.UnixMilli(d.Until); until.After(since) {
			notes = append(notes, textfmt.Clean(fmt.Sprintf("the space has dropped %s of %s in %s, sent until %s, because they were too many or too large",
				textfmt.Count(d.Messages, "post"), wire.ShortID(d.Sender), strings.Replace(d.To, "#>", "several channels", 1), textfmt.Stamp(until))))
		}
	}
	for _, whose := range sorted.Keys(seen) {
		if seen[whose] >= keptPosts {
			notes = append(notes, "these are the newest 1,000 posts of "+whose+", and the space has dropped any earlier ones")
		}
	}
	return notes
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
