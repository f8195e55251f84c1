package learncmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/tool/learn"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
	"github.com/cotalctl/cotalctl/internal/tool/learn/tracelog"
)

const logHint = "name a log of nats-server; to watch a program: cotalctl learn -- PROGRAM"

// readLog learns from the logs of a server.
func (c *LearnCmd) readLog(a *app.App) error {
	var again []string
	for _, user := range c.User {
		again = append(again, "--user", show.Arg(user))
	}
	for _, path := range c.Args {
		again = append(again, show.Arg(path))
	}
	l, err := c.openLesson("", strings.Join(again, " "))
	if err != nil {
		return err
	}
	l.askRefused = !slices.Contains(c.Grant, learn.Refused)
	rec := l.newRecord(c.Profile)
	reader := tracelog.NewReader(rec, c.User...)
	var first firstLine
	for _, path := range c.Args {
		if err := feedLog(a, reader, path, &first); err != nil {
			return exit.Failed(fmt.Errorf("read the log: %w", err), logHint)
		}
		if a.Ctx.Err() != nil {
			rec.MarkPartial("reading was interrupted")
			break
		}
	}
	l.source.Log = first.digest()
	summary := reader.Close()
	seen := rec.Seen()
	if err := c.refuseLog(summary, seen); err != nil {
		return err
	}
	c.describeLog(a.Stderr, summary, seen)
	a.Resume()
	return l.finish(a, seen)
}

// feedLog reads through a pipe, so that Ctrl-C ends the wait for a log that is still being written.
func feedLog(a *app.App, reader *tracelog.Reader, path string, copied io.Writer) error {
	from, to := io.Pipe()
	defer from.Close()
	defer context.AfterFunc(a.Ctx, func() { to.Close() })()
	go func() { to.CloseWithError(copyLog(to, path, a.Stdin)) }()
	if path == source.StdinPath {
		return reader.Read("stdin", io.TeeReader(from, copied))
	}
	return reader.Read(show.Path(path), io.TeeReader(from, copied))
}

func copyLog(to io.Writer, path string, from io.Reader) error {
	if path != source.StdinPath {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		from = f
	}
	_, err := io.CopyBuffer(to, struct{ io.Reader }{from}, make([]byte, 256<<10)) // hide WriteTo, which would ignore the buffer
	return err
}

// refuseLog fails if the logs contain nothing to learn, or would merge the permissions of several users by accident.
func (c *LearnCmd) refuseLog(s tracelog.Summary, seen record.Seen) error {
	switch {
	case s.Logged == 0:
		return exit.Failed(partialError(seen, "found no log line of nats-server in "+textfmt.Count(s.Lines, "line")), logHint)
	case s.Traced+s.Violations == 0 && s.Others > 0:
		return exit.Failed(partialError(seen, "the log has no operation of "+strings.Join(c.User, " or ")), "its users: "+s.Users())
	case s.Traced+s.Violations == 0:
		return exit.Failed(partialError(seen, "the log has no traced operation and no permissions violation"),
			"set trace: true in the server's configuration, reload it, and restart the program")
	case c.Profile != "" && len(c.User) == 0 && s.SeveralUsers():
		return exit.Usage(fmt.Errorf("--profile %s would cover several users: %s", c.Profile, s.Users()), "choose among them with --user NAME")
	}
	return nil
}

func (c *LearnCmd) describeLog(w io.Writer, s tracelog.Summary, seen record.Seen) {
	connections, operations := seen.Totals()
	fmt.Fprintf(w, "read %s: %s, %s\n", textfmt.Count(s.Lines, "line"), textfmt.Count(connections, "connection"),
		textfmt.Count(operations, "operation"))
	if s.Traced == 0 {
		fmt.Fprintln(w, "cotalctl: note: the log has no trace, so it shows neither what was allowed nor what would follow a refusal")
	}
	if c.Check {
		return
	}
	if s.CutAnswers {
		fmt.Fprintln(w, "cotalctl: note: the log lacks the payloads of replies, so a publish to a stream may appear as a request")
	}
	if s.MQTT {
		fmt.Fprintln(w, "cotalctl: note: the server logs the names of MQTT clients unescaped, so such a client can forge log lines")
	}
	if s.Resumed > 0 {
		fmt.Fprintf(w, "cotalctl: warning: the log lacks the topics of %s; it shows them once the client has stopped\n",
			textfmt.Count(s.Resumed, "resumed MQTT session"))
	}
	warnSharedNames(w, seen)
	if s.Violations > 0 {
		fmt.Fprintln(w, "cotalctl: warning: the server refused these attempts, perhaps rightly; grant only those that you want:")
		listRefused(w, seen)
	}
}

func listRefused(w io.Writer, seen record.Seen) {
	for _, p := range seen.Programs {
		who := strings.TrimSpace(p.User + " " + p.Name)
		if who != "" {
			who += ": "
		}
		for _, op := range p.Operations {
			if op.Refused > 0 {
				what := strings.TrimSpace(fmt.Sprintln(op.Kind, op.Subject, op.Queue))
				fmt.Fprintf(w, "  %s, %s\n", textfmt.Clean(who+what), textfmt.Count(op.Refused, "time"))
			}
		}
	}
}

// warnSharedNames warns of users that may end up in one profile, because a client chooses its own name.
func warnSharedNames(w io.Writer, seen record.Seen) {
	users := map[string][]string{}
	for _, p := range seen.Programs {
		users[p.Name] = append(users[p.Name], p.User)
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		if name != "" && len(users[name]) > 1 {
			fmt.Fprintf(w, "cotalctl: warning: the users %s have the same client name, %s, and may share a profile; --user separates them\n",
				textfmt.Clean(textfmt.Some(users[name], 5)), textfmt.Clean(name))
		}
	}
}
