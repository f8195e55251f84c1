//go:build integration

package doctor_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// rig is a live broker with the doctor's options and expectations. Every check passes until a fault is injected.
type rig struct {
	t       *testing.T // the subtest of the current fault
	nc      *nats.Conn
	system  *natstest.Account
	app     *natstest.Account // an account of the space
	token   string            // overrides the account's own JWT
	opts    doctor.Options
	floors  doctor.Floors
	expect  doctor.Expect
	altered func(*doctor.Snapshot) // edits the snapshot before judging; may be nil
	forged  bool                   // another user answers too

	servers []*natstest.Server // set for in-process servers
	fleet   *natstest.Fleet    // set for separate processes
	hand    *hand              // edits the space; nil without a space
}

// injected is one fault, with the failures and skips that it must cause.
type injected struct {
	name, how string
	inject    func(s *rig) // undoes the fault in s.t.Cleanup, where possible
	fails     []string     // check, server and object of each row; * is any server
	skips     []string     // servers or objects that have skipped rows
	code      int          // exit code; 0 means 3
}

// stage is one kind of broker with the faults that are injected into it.
type stage struct {
	name, what string
	faults     []injected
}

func stages() []stage {
	return []stage{
		{"A cluster of three with a space", "three servers in one process that hold a provisioned space, each with a resolver of its own", clusterFaults()},
		{"Edited answers", "the same cluster, with a snapshot that is edited before it is judged, because no test server gives these answers", recordedFaults()},
		{"Stock servers", "three nats-server processes with their accounts in the configuration", processFaults()},
		{"A supercluster and a leaf node", "two clusters of two joined by gateways, and a leaf node of the system account", superFaults()},
		{"A supercluster and a leaf node of stock servers", "the same layout, run as five nats-server processes", superProcessFaults()},
	}
}

// report gathers and judges.
func (s *rig) report() *doctor.Report {
	s.t.Helper()
	snap := gather(s.t, s.nc, s.opts)
	if s.altered != nil {
		s.altered(snap)
	}
	r := doctor.Judge(snap, s.floors, s.expect)
	if diff := cmp.Diff(r, doctor.Judge(kept(s.t, snap), s.floors, s.expect)); diff != "" {
		s.t.Errorf("judged from its file, the snapshot gives another report: %s", diff)
	}
	return r
}

// kept writes a snapshot and reads it back.
func kept(t *testing.T, s *doctor.Snapshot) *doctor.Snapshot {
	t.Helper()
	var b bytes.Buffer
	if err := s.Write(&b); err != nil {
		t.Fatal(err)
	}
	back, err := doctor.ReadSnapshot(&b)
	if err != nil {
		t.Fatal(err)
	}
	return back
}

// awaitHealthy returns once nothing is wrong with the rig. A cluster that was healed needs a moment.
func (s *rig) awaitHealthy() {
	s.t.Helper()
	natstest.Await(s.t, func() string {
		r := s.report()
		if r.ExitCode() == 0 && r.Complete {
			return ""
		}
		return fmt.Sprintf("health before the fault: exit %d, %s", r.ExitCode(), text(s.t, r))
	})
}

// settled returns the first report in which no row says to run again.
func (s *rig) settled() (r *doctor.Report) {
	s.t.Helper()
	natstest.Await(s.t, func() string {
		r = s.report()
		for _, c := range r.Checks {
			if c.Status == doctor.Skip && strings.HasPrefix(c.Hint, "run again") {
				return c.ID + ": " + c.Hint
			}
			if s.forged && c.Status == doctor.Skip && strings.HasPrefix(c.Hint, "raise --timeout") { // a real server was late
				s.opts.Timeout *= 2
				return c.ID + ": " + c.Hint
			}
		}
		return ""
	})
	return r
}

// try injects each fault alone.
func (s *rig) try(t *testing.T, faults []injected) {
	t.Helper()
	for _, f := range faults {
		healthy := false
		t.Run(f.name, func(t *testing.T) {
			before := *s
			defer func() { *s = before }()
			s.t = t
			s.awaitHealthy()
			healthy = true
			f.inject(s)
			f.compare(t, s.settled())
		})
		if !healthy {
			return // a fault that was not undone would fail the following ones
		}
	}
}

// compare checks that the report shows exactly this fault.
func (f injected) compare(t *testing.T, r *doctor.Report) {
	t.Helper()
	fails, skips := []string{}, map[string]bool{}
	for _, c := range r.Checks {
		who := where(c)
		switch c.Status {
		case doctor.Fail:
			fails = append(fails, strings.TrimSpace(c.ID+" "+who+" "+c.Object))
			if c.Hint == "" {
				t.Errorf("%s of %s has no hint", c.ID, who)
			}
		case doctor.Skip:
			if who == "-" {
				who = c.Object
			}
			skips[who] = true
			if len(f.fails) > 0 && !explained.MatchString(c.Hint) {
				t.Errorf("skip of %s names no other failure: %s", c.ID, c.Hint)
			}
		}
	}
	want := slices.Clone(f.fails)
	for i, row := range fails {
		if i < len(want) && strings.Contains(want[i], " * ") {
			fails[i] = anyServer.ReplaceAllString(row, "$1 * ")
		}
	}
	got := []string{}
	for who := range skips {
		got = append(got, who)
	}
	slices.Sort(got)
	if diff := cmp.Diff(append([]string{}, want...), fails); diff != "" {
		t.Errorf("failures: %s", diff)
	}
	if diff := cmp.Diff(append([]string{}, f.skips...), got); diff != "" {
		t.Errorf("skips: %s", diff)
	}
	if r.ExitCode() != f.exit() {
		t.Errorf("exit %d, want %d", r.ExitCode(), f.exit())
	}
	if t.Failed() {
		t.Log(text(t, r))
	}
}

var (
	explained = regexp.MustCompile(`\bsee D0\d\d\b`)
	anyServer = regexp.MustCompile(`^(D\d+) \S+ `)
)

func (f injected) exit() int {
	if f.code != 0 {
		return f.code
	}
	return 3
}

// missing shortens the timeout, because a gathering with a missing server always runs into it.
func (s *rig) missing() { s.opts.Timeout = 2 * time.Second }

// docs/reference/doctor-faults.md must list the faults that these tests inject.
// go test -tags integration ./doctor -run TestFaultTable -update rewrites it.
func TestFaultTable(t *testing.T) {
	var b bytes.Buffer
	b.WriteString("# Faults, and what the doctor says\n\n<!-- Generated: go test -tags integration ./doctor -run TestFaultTable -update -->\n\n" +
		"Each fault is injected into a broker on which every check passes. It must then be the only failure, on the server that has it.\n" +
		"The column \"could not run\" lists the skipped checks, each of which points to the failure that explains it.\n" +
		"`make soak` injects all of them.\n")
	n := 0
	for _, st := range stages() {
		fmt.Fprintf(&b, "\n## %s\n\n%s%s.\n\n| fault | injected by | fails | could not run | exit |\n|---|---|---|---|---|\n",
			st.name, strings.ToUpper(st.what[:1]), st.what[1:])
		for _, f := range st.faults {
			n++
			fmt.Fprintf(&b, "| %s | %s | %s | %s | %d |\n", f.name, f.how, failureLinks(f.fails), strings.Join(f.skips, ", "), f.exit())
		}
	}
	fmt.Fprintf(&b, "\n%d faults.\n", n)
	if n < 30 {
		t.Errorf("got %d faults, want at least 30", n)
	}
	golden(t, filepath.Join("..", "..", "docs", "reference", "doctor-faults.md"), b.Bytes())
}

// failureLinks formats failing rows for the table, linking each check to its page.
func failureLinks(rows []string) string {
	var out []string
	for _, row := range rows {
		id, rest, _ := strings.Cut(row, " ")
		rest = strings.TrimPrefix(strings.TrimPrefix(rest, "-"), "* ")
		out = append(out, strings.TrimSpace(fmt.Sprintf("[%s](../doctor/%s.md) %s", id, id, strings.TrimSpace(rest))))
	}
	return strings.Join(out, ", ")
}
