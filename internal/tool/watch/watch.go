// Package watch repeats the doctor's checks, and shows what changes: as JSON, as lines for a log, or on a screen.
package watch

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// Watcher runs one round per tick and shows the result.
type Watcher struct {
	Round func(context.Context) (*doctor.Report, error)
	Ticks <-chan time.Time
	Now   func() time.Time
	Show  func(*View) error
	View
}

// View is the state to show after a round.
type View struct {
	rounds  int
	first   time.Time
	at      time.Time       // time of the last round
	report  *doctor.Report  // the most recent report
	seen    time.Time       // time of that report
	changes []doctor.Change // found in the last round
	history doctor.History
	lost    error // why the last round gave no report
	since   time.Time
}

// Run starts a round at once, then one per tick. It returns the error if the first round gives no report. A later failure counts as a lost
// connection, and the next round reconnects.
func (w *Watcher) Run(ctx context.Context) error {
	for {
		report, err := w.Round(ctx)
		if ctx.Err() != nil && err != nil && w.rounds > 0 { // an interrupted round says nothing about the cluster
			return exit.With(w.code())
		}
		if err != nil && (report != nil || w.rounds == 0) {
			return err
		}
		w.add(report, err)
		if err := w.Show(&w.View); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return exit.With(w.code())
		case <-w.Ticks:
		}
	}
}

func (w *Watcher) add(report *doctor.Report, err error) {
	w.rounds, w.at, w.changes = w.rounds+1, w.Now(), nil
	if w.rounds == 1 {
		w.first = w.at
	}
	if report != nil {
		w.report, w.seen, w.lost = report, w.at, nil
		w.changes = w.history.Add(report, w.at)
		return
	}
	if w.lost == nil {
		w.since = w.at
	}
	w.lost = err
}

// code is the exit code of the last round.
func (w *View) code() int {
	if w.lost != nil {
		return exit.CodeFailed
	}
	return w.report.ExitCode()
}

// why describes the lost connection in one line, with the hint.
func (w *View) why() string {
	l := show.ErrorLines(w.lost)[0]
	if l.Hint != "" {
		l.Text += "; hint: " + l.Hint
	}
	return problem.Redact(l.Text)
}

// clock formats a time for the screen.
func clock(t time.Time) string { return t.Format(time.TimeOnly) }

// JSON writes each report as one line. It reports a lost connection once, on standard error.
type JSON struct {
	Out, Err io.Writer
	told     string
}

// Show writes one round.
func (v *JSON) Show(w *View) error {
	if w.lost == nil {
		v.told = ""
		return w.report.Write(v.Out, doctor.Render{Format: doctor.FormatJSON, OneLine: true})
	}
	if why := w.why(); why != v.told {
		v.told = why
		fmt.Fprintf(v.Err, "cotalctl: lost: %s\n", why)
	}
	return nil
}

// Lines writes a line whenever the verdict or a finding changes.
type Lines struct {
	Out  io.Writer
	told string
}

// Show writes one round.
func (v *Lines) Show(w *View) error {
	var line string
	if w.lost != nil {
		line = "LOST: " + w.why()
	} else {
		line = w.report.Verdict()
	}
	if line == v.told && len(w.changes) == 0 {
		return nil
	}
	changes := w.changes
	if v.told == "" { // the first line lists all findings, not only their count
		changes = standing(w.report)
	}
	v.told = line
	news := doctor.DescribeChanges(changes, mostWatched, textfmt.Stamp)
	_, err := fmt.Fprintf(v.Out, "%s %s\n", textfmt.Stamp(w.at), strings.Join(append([]string{line}, news...), "; "))
	return err
}

// standing returns the checks that did not pass, in the form of changes.
func standing(r *doctor.Report) []doctor.Change {
	var out []doctor.Change
	for _, c := range r.Checks {
		if c.Status != doctor.Pass {
			out = append(out, doctor.Change{Result: c})
		}
	}
	slices.SortStableFunc(out, func(a, b doctor.Change) int { return strings.Compare(string(a.Result.Status), string(b.Result.Status)) })
	return out
}

// mostWatched bounds the names in one change, and mostNews the changes that stay on the screen.
const (
	mostWatched = 8
	mostNews    = 10
)

// Screen redraws the terminal with the last report and the recent changes.
type Screen struct {
	Out            io.Writer
	Every          time.Duration
	Verbose, Color bool
	Size           func() (columns, rows int)
	news           []string // the newest first
}

// redraw moves the cursor home and clears the screen. Writing it together with the text avoids flicker.
const redraw = "\x1b[H\x1b[2J"

// Show writes one round.
func (v *Screen) Show(w *View) error {
	columns, rows := v.Size()
	var b bytes.Buffer
	fmt.Fprintf(&b, "cotalctl doctor every %s, round %d at %s\n\n", v.Every, w.rounds, clock(w.at))
	if w.lost != nil {
		fmt.Fprintf(&b, "LOST since %s: %s\ntrying again every %s; what was seen at %s:\n\n", clock(w.since), w.why(), v.Every, clock(w.seen))
	}
	v.remember(w)
	if len(v.news) > 0 { // above the report, which may be longer than the screen
		fmt.Fprintf(&b, "changes, * in the last round:\n%s\n\n", strings.Join(v.news, "\n"))
	}
	err := w.report.Write(&b, doctor.Render{Verbose: v.Verbose, Color: v.Color, Width: columns, Since: w.standing})
	if err != nil {
		return err
	}
	_, err = io.WriteString(v.Out, redraw+fitted(b.String(), columns, rows))
	return err
}

// remember puts the changes of a round before those of earlier ones.
func (v *Screen) remember(w *View) {
	for i, line := range v.news {
		v.news[i] = "  " + strings.TrimPrefix(strings.TrimPrefix(line, "* "), "  ")
	}
	var fresh []string
	for _, line := range doctor.DescribeChanges(w.changes, mostWatched, clock) {
		fresh = append(fresh, "* "+clock(w.at)+" "+line)
	}
	v.news = append(fresh, v.news...)
	v.news = v.news[:min(len(v.news), mostNews)]
}

// standing returns the time at which a result got its current status. For a result of the first round, the real start is unknown.
func (w *View) standing(c doctor.Result) string {
	switch since := w.history.Since(c); {
	case since.IsZero():
		return ""
	case since.Equal(w.first):
		return "the first round"
	default:
		return clock(since)
	}
}

// fitted truncates text to the screen, and adds the number of omitted lines.
func fitted(text string, columns, rows int) string {
	used, kept := 0, 0
	for line := range strings.Lines(text) {
		used += max(1, (utf8.RuneCountInString(line)-1+columns-1)/columns) // the -1 excludes the line break
		if used <= rows-2 {
			kept += len(line)
		}
	}
	if used < rows { // the cursor needs a row below the last line
		return text
	}
	return text[:kept] + fmt.Sprintf("… and %d more lines\n", strings.Count(text[kept:], "\n"))
}
