package watch

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
)

// watchRound is the result of one round: an error, or the status on n1 of the check id (default D004).
type watchRound struct {
	status doctor.Status
	err    error
	id     string
}

func answerReport(a watchRound) *doctor.Report {
	server := "n1"
	return &doctor.Report{Schema: doctor.ReportSchema, ExpectedServers: 1, Servers: []doctor.ReportServer{{ID: "N", Name: server, Version: "2.15.3"}},
		Checks: []doctor.Result{{ID: cmp.Or(a.id, "D004"), Title: "max_control_line", Status: a.status, Server: &server, Got: "g", Want: "w"}}}
}

// watchAll runs a watcher with one answer per round, 5 s apart on synctest's clock, and cancels the round after the last.
func watchAll(t *testing.T, answers []watchRound, show func(*View) error) error {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ticker := time.NewTicker(5 * time.Second)
	defer ticker.Stop()
	start, n := time.Now(), 0
	w := &Watcher{Ticks: ticker.C, Now: func() time.Time { return time.Now().UTC() }, Show: show, Round: func(ctx context.Context) (*doctor.Report, error) {
		if d := time.Since(start); d != time.Duration(n)*5*time.Second {
			t.Errorf("round %d after %v", n, d)
		}
		if n == len(answers) {
			cancel() // like a signal during a round
			return nil, ctx.Err()
		}
		a := answers[n]
		n++
		if a.err != nil {
			return nil, a.err
		}
		return answerReport(a), nil
	}}
	return w.Run(ctx)
}

var gone = exit.Failed(errors.New("server nats://x: no server is reachable"), "check --server")

func TestWatchLines(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name    string
		answers []watchRound
		want    []string
		code    int
	}{
		{"nothing changes", []watchRound{{status: doctor.Pass}, {status: doctor.Pass}, {status: doctor.Pass}}, []string{"00:00:00Z FIT: 1 check passed on 1 server"}, 0},
		{"fails and recovers", []watchRound{{status: doctor.Pass}, {status: doctor.Fail}, {status: doctor.Fail}, {status: doctor.Pass}}, []string{
			"00:00:00Z FIT: 1 check passed on 1 server",
			"00:00:05Z NOT FIT: 1 check failed on n1; failed: D004 max_control_line on n1",
			"00:00:15Z FIT: 1 check passed on 1 server; recovered: D004 max_control_line on n1 (failed since 2000-01-01T00:00:05Z)",
		}, 0},
		{"fails", []watchRound{{status: doctor.Pass}, {status: doctor.Fail}}, []string{"00:00:00Z FIT: 1 check passed on 1 server",
			"00:00:05Z NOT FIT: 1 check failed on n1; failed: D004 max_control_line on n1"}, 3},
		{"one for another", []watchRound{{status: doctor.Fail}, {status: doctor.Fail, id: "D009"}}, []string{"00:00:00Z NOT FIT: 1 check failed on n1; failed: D004 max_control_line on n1",
			"00:00:05Z NOT FIT: 1 check failed on n1; failed: D009 max_control_line on n1; no longer listed: D004 max_control_line on n1 (failed since 2000-01-01T00:00:00Z)"}, 3},
		{"cannot look", []watchRound{{status: doctor.Skip}}, []string{"00:00:00Z UNKNOWN: 1 check could not run on n1; could not run: D004 max_control_line on n1"}, 1},
		{"lost and back", []watchRound{{status: doctor.Fail}, {err: gone}, {err: gone}, {status: doctor.Fail}}, []string{
			"00:00:00Z NOT FIT: 1 check failed on n1; failed: D004 max_control_line on n1",
			"00:00:05Z LOST: server nats://x: no server is reachable; hint: check --server",
			"00:00:15Z NOT FIT: 1 check failed on n1",
		}, 3},
		{"lost", []watchRound{{status: doctor.Fail}, {err: gone}}, []string{"00:00:00Z NOT FIT: 1 check failed on n1; failed: D004 max_control_line on n1",
			"00:00:05Z LOST: server nats://x: no server is reachable; hint: check --server"}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			var out bytes.Buffer
			err := watchAll(t, tt.answers, (&Lines{Out: &out}).Show)
			got := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
			for i, line := range got {
				got[i] = strings.TrimPrefix(line, "2000-01-01T")
			}
			if diff := gocmp.Diff(tt.want, got); diff != "" || (err == nil) != (tt.code == 0) || err != nil && jobs.CodeOf(err) != tt.code {
				t.Errorf("%s: %v, want code %d: %s", tt.name, err, tt.code, diff)
			}
		})
	}
	synctest.Test(t, func(t *testing.T) {
		if err := watchAll(t, []watchRound{{err: gone}}, nil); !errors.Is(err, gone) {
			t.Errorf("a first round without a report: got %v, want its error", err)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		full := errors.New("full")
		if err := watchAll(t, []watchRound{{status: doctor.Pass}}, func(*View) error { return full }); !errors.Is(err, full) {
			t.Errorf("nobody reads: got %v", err)
		}
	})
}

func TestWatchJSON(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out, errs bytes.Buffer
		err := watchAll(t, []watchRound{{status: doctor.Pass}, {err: gone}, {err: gone}, {status: doctor.Pass}, {err: gone}}, (&JSON{Out: &out, Err: &errs}).Show)
		if jobs.CodeOf(err) != exit.CodeFailed {
			t.Errorf("got %v", err)
		}
		lines := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
		for _, line := range lines {
			var r doctor.Report
			if err := json.Unmarshal([]byte(line), &r); err != nil || r.Schema != doctor.ReportSchema {
				t.Errorf("%s: %v", line, err)
			}
		}
		lost := "cotalctl: lost: server nats://x: no server is reachable; hint: check --server\n"
		if diff := gocmp.Diff(lost+lost, errs.String()); diff != "" || len(lines) != 2 {
			t.Errorf("%d lines: %s", len(lines), diff)
		}
	})
}

func TestWatchScreen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		v := &Screen{Out: &out, Every: 5 * time.Second, Size: func() (int, int) { return 100, 40 }}
		err := watchAll(t, []watchRound{{status: doctor.Fail}, {status: doctor.Pass}, {status: doctor.Fail}, {err: gone}, {err: gone}}, v.Show)
		if jobs.CodeOf(err) != exit.CodeFailed {
			t.Errorf("got %v", err)
		}
		frames := strings.Split(out.String(), redraw)[1:]
		if len(frames) != 5 {
			t.Fatalf("%d frames, want 5", len(frames))
		}
		for i, want := range [][]string{
			{"cotalctl doctor every 5s, round 1 at 00:00:00\n\nNOT FIT: ", "\nFAIL D004 max_control_line on n1: g (expected: w) (since the first round)\n"},
			{"changes, * in the last round:\n* 00:00:05 recovered: D004 max_control_line on n1 (failed since 00:00:00)\n\nFIT: "},
			{"* 00:00:10 failed: D004 max_control_line on n1\n  00:00:05 recovered: ", "(expected: w) (since 00:00:10)\n"},
			{"\nLOST since 00:00:15: server nats://x: no server is reachable; hint: check --server\ntrying again every 5s; what was seen at 00:00:10:\n",
				"\n  00:00:10 failed: ", "\nNOT FIT: "},
			{"round 5 at 00:00:20\n\nLOST since 00:00:15: "},
		} {
			for _, part := range want {
				if !strings.Contains(frames[i], part) {
					t.Errorf("frame %d: no %q in\n%s", i, part, frames[i])
				}
			}
		}
	})
}

// TestWatchScreenFits checks that no frame makes the terminal scroll.
func TestWatchScreenFits(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	for i := range 30 {
		fmt.Fprintf(&text, "line %d\n", i)
	}
	for _, tt := range []struct {
		text          string
		columns, rows int
		lines         int
		last          string
	}{
		{text.String(), 80, 40, 30, "line 29\n"},
		{text.String(), 80, 31, 30, "line 29\n"}, // the last row is the cursor's
		{text.String(), 80, 30, 29, "… and 2 more lines\n"},
		{text.String(), 80, 10, 9, "… and 22 more lines\n"},
		{text.String(), 4, 10, 5, "… and 26 more lines\n"}, // each line takes two rows
		{"", 80, 10, 0, ""},
	} {
		got := fitted(tt.text, tt.columns, tt.rows)
		if strings.Count(got, "\n") != tt.lines || !strings.HasSuffix(got, tt.last) {
			t.Errorf("%d × %d: got %d lines\n%s, want %d, the last %q", tt.columns, tt.rows, strings.Count(got, "\n"), got, tt.lines, tt.last)
		}
	}
}
