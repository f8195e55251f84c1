package estates_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// factsOfTheFile are the errors that need no probe, because they only restate the file.
var factsOfTheFile = []string{
	"A003", // connection types are missing or too wide
	"A008", // never expires
}

type totals struct {
	rows, jwt, sound, probes, errors, misses, falseErrors, falseWarnings atomic.Int32
}

func TestEstates(t *testing.T) {
	var n totals
	t.Cleanup(func() {
		t.Logf("model-labelled: %d rows (%d with JWTs, %d sound), %d probes, %d errors checked: %d misses, %d false errors, %d false warnings",
			n.rows.Load(), n.jwt.Load(), n.sound.Load(), n.probes.Load(), n.errors.Load(),
			n.misses.Load(), n.falseErrors.Load(), n.falseWarnings.Load())
	})
	rows := readRows()
	if len(rows) < 70 {
		t.Fatalf("only %d rows in testdata", len(rows))
	}
	for _, r := range rows {
		t.Run(r.name, func(t *testing.T) {
			if !strings.Contains(r.files["probes"], "env ") {
				t.Parallel()
			}
			c := comparison{estate: newEstate(t, r), n: &n, backed: map[int]bool{}, refuted: map[int]string{}}
			n.rows.Add(1)
			if len(c.jwts) > 0 {
				n.jwt.Add(1)
			}
			c.startErr = c.start()
			c.audit()
			for line := range strings.Lines(r.files["probes"]) {
				c.runLine(applying(strings.TrimSpace(line)))
			}
			c.checkFindings()
			c.checkPage()
		})
	}
}

// comparison has the audit's report on an estate and the probes' verdict on each finding, by index.
type comparison struct {
	*estate
	n          *totals
	findings   []audit.Finding
	auditErr   error
	text, json strings.Builder
	backed     map[int]bool
	refuted    map[int]string
}

// auditConfig tells the audit which server the probes run on.
func auditConfig() audit.Config { return audit.Config{Now: time.Now(), ServerVersion: server.VERSION} }

func (c *comparison) audit() {
	file, _ := c.setting("audit")
	report, err := audit.Paths(auditConfig(), []string{filepath.Join(c.dir, filepath.Join(file...))})
	if c.auditErr = err; err != nil && !strings.Contains(c.files["probes"], "=> rejected ") {
		c.t.Errorf("audit: %v", err)
	}
	if report == nil {
		return
	}
	c.findings = report.Findings
	c.check(errors.Join(report.WriteText(&c.text), report.WriteJSON(&c.json)))
	if strings.Contains(c.text.String()+c.json.String(), password) {
		c.t.Error("the report contains a password")
	}
	c.t.Cleanup(func() {
		if c.t.Failed() {
			for _, f := range c.findings {
				c.t.Logf("reported: %s %s %s: %s", f.Code, f.Severity, f.Subject, f.Message)
			}
		}
	})
}

// conditions are the facts that a line of probes can depend on.
var conditions = map[string]*serverfacts.Fact{
	"FinalStarAdmitsDeeper":   serverfacts.FinalStarAdmitsDeeper,
	"LimitsConnectSeparately": serverfacts.LimitsConnectSeparately,
}

// applying returns a line without its condition, or "" if that does not hold on the linked server.
func applying(line string) string {
	word, rest, _ := strings.Cut(line, " ")
	if word != "if" && word != "unless" {
		return line
	}
	name, rest, _ := strings.Cut(rest, ": ")
	if conditions[name].HoldsOn(server.VERSION) != (word == "if") {
		return ""
	}
	return rest
}

func (c *comparison) runLine(line string) {
	probe, expectations, ok := strings.Cut(line, " => ")
	words := strings.Fields(probe)
	if len(words) == 0 || slices.Contains([]string{"#", "-js", "sound", "env", "shared-env", "audit", "peer", "streams"}, words[0]) {
		return
	}
	c.n.probes.Add(1)
	c.wait = patience
	if words[0] == "fails" {
		c.wait = 200 * time.Millisecond // the server does not answer some malformed API subjects at all
	}
	result := "works"
	if err := c.probe(words[1:]...); err != nil {
		result, probe = "fails", fmt.Sprintf("%s (%v)", probe, err)
	}
	if result != words[0] {
		c.t.Fatalf("the server contradicts the row: %s", probe)
	}
	if ok {
		for expectation := range strings.SplitSeq(expectations, ", ") {
			if !c.meets(expectation, probe) {
				c.n.misses.Add(1)
				c.t.Errorf("miss: want %s, because: %s", expectation, probe)
			}
		}
	}
}

// meets marks the findings that an expectation backs or refutes. It returns false if an expected one is missing.
func (c *comparison) meets(expectation, probe string) bool {
	if word, ok := strings.CutPrefix(expectation, "says "); ok {
		return strings.Contains(c.json.String(), word)
	}
	if text, ok := strings.CutPrefix(expectation, "rejected "); ok {
		problems, _ := problem.In(c.auditErr)
		hinted := slices.ContainsFunc(problems, func(p *problem.Problem) bool { return strings.Contains(p.Hint, text) })
		return hinted || c.auditErr != nil && strings.Contains(c.auditErr.Error(), text)
	}
	expectation, absent := strings.CutPrefix(expectation, "no ")
	expectation, shown := strings.CutPrefix(expectation, "shown ")
	codes, name, _ := strings.Cut(expectation, " ")
	met := absent
	for i, f := range c.findings {
		switch {
		case !strings.Contains(codes, f.Code), name != "" && name != userOf(f):
		case absent:
			c.refuted[i] = probe
		default:
			c.backed[i] = true
			met = met || !shown || c.shows(f.Code)
		}
	}
	return met
}

// shows reports whether the text form has the code, or the check's title among the consequences of another finding.
func (c *comparison) shows(code string) bool {
	return strings.Contains(c.text.String(), code) || slices.ContainsFunc(audit.Checks(), func(check audit.Check) bool {
		return check.Code == code && strings.Contains(c.text.String(), check.Title)
	})
}

// checkFindings fails for every finding that a probe refutes and for every error that nothing backs.
func (c *comparison) checkFindings() {
	_, sound := c.setting("sound")
	if sound {
		c.n.sound.Add(1)
	}
	for i, f := range c.findings {
		why, count := c.refuted[i], &c.n.falseWarnings
		if f.Severity == audit.Error {
			c.n.errors.Add(1)
			count = &c.n.falseErrors
		}
		switch {
		case why != "", f.Severity != audit.Error:
		case sound:
			why = "the setup is sound"
		case !c.backed[i] && !slices.Contains(factsOfTheFile, f.Code):
			if err := c.tryWitness(f); err != nil {
				why = fmt.Sprintf("no probe backs it, nor its witness %s %q: %v", f.Dir, f.Witness, err)
			}
		}
		if why != "" {
			count.Add(1)
			c.t.Errorf("false %s: %s %s: %s", f.Severity, f.Code, f.Subject, why)
		}
	}
}
