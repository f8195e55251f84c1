package audit_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

func day(t testing.TB, text string) time.Time {
	t.Helper()
	d, err := time.Parse(time.DateOnly, text)
	Must(t, err)
	return d
}

// waivedContract returns a contract with two violations: the row POST breaks a never invariant, and the profile scanner breaks a lifetime
// invariant.
func waivedContract(t testing.TB, row, top *contract.Waiver) *contract.Contract {
	t.Helper()
	c := AppContract(t)
	c.Invariants = []*contract.Invariant{
		{Code: "T201", Kind: audit.KindNever, Severity: audit.Error, Cite: "§", Families: []contract.Template{Tmpl(t, "{P}.talk.>")},
			Profiles: []string{"worker"}},
		{Code: "T202", Kind: audit.KindLifetime, Severity: audit.Error, Cite: "§", Class: contract.LifetimeNone, By: []string{"writer"}},
	}
	for _, r := range c.Rows {
		if row != nil && (r.ID == "POST" || r.ID == "HEAR") {
			r.Waivers = []*contract.Waiver{row}
		}
	}
	if top != nil {
		c.Waivers = []*contract.Waiver{top}
	}
	return c
}

// said lists the codes of the open and the waived findings, each once.
func said(r *audit.Report) string {
	var out []string
	for i := range r.Findings {
		f := &r.Findings[i]
		if f.Code == "A100" || IsDeputy(f.Code) || IsDeclared(*f) || IsGap(*f) {
			continue
		}
		text := f.Code
		if f.Waived != nil {
			text += " waived " + f.Waived.Until
		}
		out = append(out, text)
	}
	slices.Sort(out)
	return strings.Join(slices.Compact(out), ", ")
}

func TestWaivers(t *testing.T) {
	t.Parallel()
	at := time.Date(2031, 5, 10, 23, 59, 59, 0, time.UTC)
	row := func(code, until string) *contract.Waiver {
		return &contract.Waiver{Pos: problem.Pos{File: "rows.yaml", Line: 2, Col: 9}, Code: code, Reason: "soon", Until: day(t, until)}
	}
	about := func(code, name, until string) *contract.Waiver {
		w := row(code, until)
		w.About = name
		return w
	}
	cases := []struct {
		name     string
		row, top *contract.Waiver
		now      time.Time
		want     string
		errors   int
	}{
		{"none", nil, nil, at, "T201, T202", 3},
		{"a row's", row("T201", "2031-06-01"), nil, at, "T201 waived 2031-06-01, T202", 1},
		{"on its last day", row("T201", "2031-05-10"), nil, at, "T201 waived 2031-05-10, T202", 1},
		{"expired", row("T201", "2031-05-09"), nil, at, "A080, T201, T202", 5},
		{"of another code", row("T299", "2031-06-01"), nil, at, "A081, T201, T202", 3},
		{"of what is about no row", row("T202", "2031-06-01"), nil, at, "A081, T201, T202", 3},
		{"more than a year", row("T201", "2032-05-12"), nil, at, "A083, T201 waived 2032-05-12, T202", 1},
		{"a year", row("T201", "2032-05-10"), nil, at, "T201 waived 2032-05-10, T202", 1},
		{"of what could not be judged", row("A013", "2031-06-01"), nil, at, "A081, T201, T202", 3},
		{"of a waiver", row("A080", "2031-06-01"), nil, at, "A081, T201, T202", 3},
		{"of credentials alone", row("A008", "2031-06-01"), nil, at, "T201, T202", 3},
		{"a profile's", nil, about("T202", "scanner", "2031-06-01"), at, "T201, T202 waived 2031-06-01", 2},
		{"another profile's", nil, about("T202", "worker", "2031-06-01"), at, "A081, T201, T202", 3},
		{"a profile's, of rows", nil, about("T201", "worker", "2031-06-01"), at, "A081, T201, T202", 3},
		{"a profile's, expired", nil, about("T202", "scanner", "2031-01-01"), at, "A080, T201, T202", 4},
		{"both", row("T201", "2031-06-01"), about("T202", "scanner", "2031-06-02"), at, "T201 waived 2031-06-01, T202 waived 2031-06-02", 0},
		{"no clock", row("T201", "2031-06-01"), about("T202", "scanner", "2031-01-01"), time.Time{}, "T201, T202", 3},
	}
	for _, tt := range cases {
		r, err := audit.Contract(audit.Config{Contract: waivedContract(t, tt.row, tt.top), Now: tt.now})
		Must(t, err)
		got := fmt.Sprintf("%s; %d errors", said(r), r.Errors())
		if want := fmt.Sprintf("%s; %d errors", tt.want, tt.errors); got != want {
			t.Errorf("%s: got %s, want %s", tt.name, got, want)
		}
		for _, f := range r.Findings {
			if strings.HasPrefix(f.Code, "A08") && (f.File != "rows.yaml" || f.Line != 2 || f.Hint == "") {
				t.Errorf("%s: not at the waiver: %+v", tt.name, f)
			}
		}
	}
}

// A row's waiver covers the row's entries in a credential and no others. Auditing credentials never finds a waiver idle.
func TestWaiversOfCredentials(t *testing.T) {
	t.Parallel()
	at := Now()
	ahead, gone := at.AddDate(0, 1, 0), at.AddDate(0, -1, 0)
	w := &contract.Waiver{Code: "T201", Reason: "r", Until: ahead}
	c := waivedContract(t, w, &contract.Waiver{Code: "A011", About: "worker", Reason: "r", Until: ahead})
	never := User(t, c, "worker", Worker(), func(uc *jwt.UserClaims) { uc.Expires = 0 }, PubAllow("app.main.talk.bob.dev.ops"))
	date := ahead.Format(time.DateOnly)
	for _, tt := range []struct {
		name  string
		edit  func(*contract.Contract)
		claim *jwt.UserClaims
		want  string
	}{
		{"its rows", func(*contract.Contract) {}, User(t, c, "worker", Worker()), "T201 waived " + date},
		{"none of its rows", func(*contract.Contract) {}, User(t, c, "writer", map[string]any{}), ""},
		{"more than its rows", func(*contract.Contract) {}, never, "A008, A011, T201, T201 waived " + date + ", T202"},
		{"the profile's", func(c *contract.Contract) {
			c.Waivers = append(c.Waivers, &contract.Waiver{Code: "A008", About: "worker", Reason: "r", Until: ahead})
		}, never, "A008 waived " + date + ", A011, T201, T201 waived " + date + ", T202"},
		{"expired", func(*contract.Contract) { w.Until = gone }, User(t, c, "worker", Worker()), "A080, T201"},
		{"expired elsewhere", func(*contract.Contract) {}, User(t, c, "writer", map[string]any{}), ""},
	} {
		tt.edit(c)
		r, err := audit.Bytes(audit.Config{Contract: c, Now: at}, "u.jwt", Signed(t, tt.claim))
		Must(t, err)
		if got := said(r); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// Calling Waive again covers added findings, and reports no waiver twice.
func TestWaiveAgain(t *testing.T) {
	t.Parallel()
	at := time.Date(2031, 5, 10, 0, 0, 0, 0, time.UTC)
	cfg := audit.Config{Contract: waivedContract(t, &contract.Waiver{Code: "R001", Reason: "r", Until: day(t, "2031-06-01")}, nil), Now: at}
	r, err := audit.Contract(cfg)
	Must(t, err)
	if got := said(r); got != "A081, T201, T202" {
		t.Fatalf("got %s", got)
	}
	r.Findings = append(r.Findings, audit.Finding{Code: "R001", Severity: audit.Error, Subject: "worker", Rows: []string{"HEAR", "POST"}})
	r.Waive(cfg)
	first := said(r)
	r.Waive(cfg)
	if diff := cmp.Diff([]string{"R001 waived 2031-06-01, T201, T202", first}, []string{first, said(r)}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
