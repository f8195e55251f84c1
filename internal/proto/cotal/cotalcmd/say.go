package cotalcmd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type SayCmd struct {
	clientFlags
	flags.OutputFlag
	To   string   `arg:"" help:"A channel, @peer or %role. A peer is a name in the roster, or owner.actor."`
	Text []string `arg:"" help:"The text; - reads it from standard input."`

	Mention []string `help:"Name of a peer to wake; repeatable." placeholder:"NAME"`
	ReplyTo string   `help:"Id of the message that this one answers." placeholder:"ID"`
	Resend  string   `help:"Id of an attempt whose outcome is unknown. The message is then stored only once." placeholder:"ID"`
}

func (SayCmd) Help() string {
	return "Exits when the broker has stored the message, and prints nothing; -o json prints its id. " +
		"It warns of a role or a mention that nobody has. The exit code is 3 if the sender may not post there, or the peer is unknown or " +
		"retired.\n\n" +
		app.Examples("cotalctl say --creds alice.creds team.backend I rolled a 4", "cotalctl say --creds alice.creds @bob are you there")
}

func (c *SayCmd) Run(a *app.App) error {
	if _, err := draftTo(c.To); err != nil {
		return exit.Usage(err, "cotalctl say --help")
	}
	text := strings.Join(c.Text, " ")
	if text == source.StdinPath {
		data, err := a.Files.Text(text, source.MaxBytes)
		if err != nil {
			return err
		}
		text = strings.TrimSuffix(string(data), "\n")
	}
	if text == "" {
		return exit.Usage(errors.New("the text is empty"), "cotalctl say --help")
	}
	conn, err := c.connect(a)
	if err != nil {
		return err
	}
	defer conn.Close()
	id, err := c.post(a, conn, text)
	if err == nil && c.JSON() {
		return app.WriteJSON(a.Stdout, struct {
			Schema string `json:"schema"`
			ID     string `json:"id"`
		}{"cotalctl/say/v1", id})
	}
	failure := clientError(err)
	if coded, ok := errors.AsType[*exit.Error](failure); ok && mayResend(id, err) {
		coded.Hint = "it may be stored; to be sure, run this again within two minutes with --resend " + id
	}
	return failure
}

// mayResend reports whether a failed message may be stored under its id.
func mayResend(id string, err error) bool {
	failure, ok := errors.AsType[*cotal.Error](err)
	return ok && id != "" && failure.Outcome == ep.Unknown
}

func (c *SayCmd) post(a *app.App, conn *cotal.Conn, text string) (id string, err error) {
	d, err := draftTo(c.To)
	if err != nil {
		return "", err
	}
	d.text, d.mentions = text, c.Mention
	d.resend = c.Resend
	d.options = []cotal.SendOption{cotal.ReplyTo(c.ReplyTo)}
	id, warnings, err := (&peers{app: a, flags: c.clientFlags, conn: conn}).post(d)
	for _, warning := range warnings {
		fmt.Fprintln(a.Stderr, "cotalctl: warning:", textfmt.Clean(warning.Message))
	}
	return id, err
}

// draftTo parses #channel, @peer or %role, and returns an empty draft for it. The # may be left out.
func draftTo(word string) (draft, error) {
	if peer, ok := strings.CutPrefix(word, "@"); ok {
		if p, err := wire.ParsePrincipal(wire.FullID(peer)); err != nil || !wire.ValidOpenOwner(p.Owner) {
			return draft{}, fmt.Errorf("a peer must be owner.actor or a name such as bob, not %.140q", peer)
		}
		return draft{peer: peer}, nil
	} else if role, ok := strings.CutPrefix(word, "%"); ok {
		return draft{role: role}, wire.ValidateRole(role)
	}
	channel := strings.TrimPrefix(word, "#")
	return draft{channel: channel}, cmp.Or(wire.ValidateChannel(channel), checkChannel(channel))
}
