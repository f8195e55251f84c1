package aepcmd

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/wire/aep"
)

type aepTailCmd struct {
	aepSelectFlags
	flags.OutputFlag
	All   bool `help:"First replay every session that the endpoint holds."`
	Count uint `short:"n" help:"Exit after this many events." placeholder:"N"`
}

func (aepTailCmd) Help() string {
	return "Prints each event once, on one line; with -o json, as JSONL exactly as it was stored. When the connection is lost " +
		"it resumes where it was. Ctrl-C stops it. The exit code is 3 if the login is refused, or a file has a line that is not an event. " +
		"In the folder of cotalctl aep serve it needs no token: it uses admin.token.\n\n" +
		app.Examples("cotalctl aep tail --type 'attention.*' --severity notice")
}

// errCounted ends a tail that has printed its --count.
var errCounted = errors.New("enough events")

func (c *aepTailCmd) Run(a *app.App) error {
	request, err := c.request(a)
	switch {
	case err != nil:
		return err
	case c.All && len(c.From) > 0:
		return exit.Usage(errors.New("--all and --from cannot be used together"), "")
	case a.Given["count"] && c.Count == 0:
		return exit.Usage(errors.New("--count must be at least 1"), "")
	}
	request.All = c.All
	request.Opened = func() { fmt.Fprintln(a.Stderr, "cotalctl: connected") }
	jsonl, printed := aep.NewWriter(a.Stdout), uint(0)
	missing, err := c.read(a, request, func(e *aep.Event) (err error) {
		if c.JSON() {
			err = jsonl.Write(e)
		} else {
			_, err = fmt.Fprintln(a.Stdout, aepEventText(e))
		}
		if printed++; err == nil && printed == c.Count {
			return errCounted
		}
		return err
	})
	if err != nil && err != errCounted && a.Ctx.Err() == nil {
		return err
	}
	return app.FindingsIf(missing && len(c.File) > 0)
}

// aepEventText formats an event: time, agent, session with position, severity, type, subject and the start of the payload.
func aepEventText(e *aep.Event) string {
	session := "-"
	if e.Session != "" {
		session = aepWord(e.Session)
	}
	if e.Sequenced {
		session += fmt.Sprintf(":%d:%d", e.Epoch, e.Seq)
	}
	words := []string{e.Timestamp().Local().Format(time.DateTime), aepWord(e.Agent), session, e.Severity.String(), aepWord(e.Type)}
	if e.Subject != "" {
		words = append(words, aepWord(e.Subject))
	}
	if e.Data != nil {
		words = append(words, aepShort(string(e.Data), 200))
	}
	return textfmt.Clean(strings.Join(words, " "))
}

// aepWord shortens an agent's text, and quotes it if it could be mistaken for several columns.
func aepWord(text string) string {
	if text = aepShort(text, 80); strings.ContainsAny(text, ` "\`) {
		return strconv.Quote(text)
	}
	return text
}

func aepShort(text string, runes int) string {
	if short := fmt.Sprintf("%.*s", runes, text); len(short) < len(text) {
		return short + "…"
	}
	return text
}
