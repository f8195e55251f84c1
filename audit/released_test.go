package audit_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/audit/rego"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/matrix"
)

var recordReleased = flag.Bool("record-released", false, "write the missing records of testdata/released; for a checkout of the release only")

// releasedCorrections lists the recorded findings that were wrong and are deliberately no longer reported as they were.
// The key is the run and the first 12 digits of the fingerprint, as a failure prints it; the value is the reason.
var releasedCorrections = map[string]string{
	"conf dd1d923cd539":      "A067: the server does not start with JetStream in the system account, which is A068",
	"users 43a4ee4feefc":     "A006: > is no name of a consumer",
	"store 7690b3bbac4d":     mappedOntoGrant,
	"store 8c494b3852a1":     mappedOntoGrant,
	"conf 24d9ca27c979":      mappedOntoGrant,
	"app-users 2d2f405173a9": idleDeny,
	"app-users 7fc7ebcf9df4": idleDeny,
	"app-users 0c4fd6359bf9": idleDeny,
	"cotal fb9bc35eb1d8":     idleDeny,
	"cotal 5d4c0a552a7d":     idleDeny,
	"cotal 2d29002589ec":     idleDeny,
	"cotal 2a72ef82c323":     idleDeny,
	"cotal c71cb71499f2":     idleDeny,
	"cotal 47ecc68b6974":     idleDeny,
	"cotal dc9bbbe1d19e":     idleDeny,
	"cotal 211bb3bc4cd0":     idleDeny,
	"cotal a6eea7649a8a":     idleDeny,
}

const (
	mappedOntoGrant = "A040: the message lands where the user may publish anyway"
	idleDeny        = "A011: the missing deny would withhold nothing"
)

// releasedRun is one audit of files in testdata/released. Its records are NAME.tsv and NAME.baseline.json.
type releasedRun struct {
	name, contract       string
	paths                []string // empty to audit the contract itself
	provisioned          []string
	controlLine          int
	rules, guessContract bool
}

var releasedRuns = []releasedRun{
	{name: "users", paths: []string{"users", "sets"}, rules: true},
	{name: "store", paths: []string{"store", "trust"}},
	{name: "conf", paths: []string{"conf"}},
	{name: "contract", contract: "app", rules: true},
	{name: "app-users", contract: "app", paths: []string{"app-users", "sets"}, rules: true},
	{name: "app-conf", contract: "app", paths: []string{"conf/accounts.conf", "conf/guest.conf"}},
	{name: "cotal", contract: "cotal-v0.5", paths: []string{"cotal"}},
	{name: "guessed", contract: "cotal-v0.5", paths: []string{"sets/other.json"}, guessContract: true},
	{name: "long-connect", paths: []string{"users/bearer.jwt", "conf/short-line.conf"}, controlLine: 512},
	{name: "provisioned", paths: []string{"made"}, provisioned: []string{"made/operator.jwt", "made/account.jwt"}},
	{name: "stale", paths: []string{"users/bearer.jwt"}},
}

// releasedFinding is one line of a record. Its state is "known" (to the baseline), "waived" or "open".
type releasedFinding struct{ fingerprint, state, code, severity, file, subject, entry, message string }

func (f releasedFinding) String() string {
	return strings.Join([]string{f.fingerprint, f.state, f.code, f.severity, f.file, f.subject, f.entry, f.message}, "\t")
}

// TestReleasedFindings checks that the SARIF fingerprints, baselines, waivers and rules of commit 245399c still work.
// New findings and reworded messages are allowed.
func TestReleasedFindings(t *testing.T) {
	t.Parallel()
	dir, err := filepath.Abs("testdata/released")
	Must(t, err)
	for _, run := range releasedRuns {
		t.Run(run.name, func(t *testing.T) {
			table := filepath.Join(dir, run.name+".tsv")
			today := run.findings(t, dir)
			if *recordReleased {
				recordOnce(t, table, releasedLines(today))
			}
			run.compare(t, readReleased(t, table), today)
		})
	}
	for key, reason := range releasedCorrections {
		if reason == "" || !slices.ContainsFunc(releasedRuns, func(r releasedRun) bool { return strings.HasPrefix(key, r.name+" ") }) {
			t.Errorf("correction %q needs the name of a run and a reason", key)
		}
	}
}

func (run releasedRun) compare(t *testing.T, recorded, today []releasedFinding) {
	corrected := map[string]bool{}
	for _, old := range recorded {
		if slices.ContainsFunc(today, func(f releasedFinding) bool { return f.fingerprint == old.fingerprint }) &&
			!slices.ContainsFunc(today, func(f releasedFinding) bool { return f.fingerprint == old.fingerprint && f.state != old.state }) {
			continue
		}
		if run.succeeded(t, old, today) {
			continue
		}
		key := run.name + " " + old.fingerprint[:12]
		if _, corrected[key] = releasedCorrections[key]; corrected[key] {
			continue
		}
		similar := slices.DeleteFunc(slices.Clone(today), func(f releasedFinding) bool {
			return f.fingerprint != old.fingerprint && (f.code != old.code || f.file != old.file)
		})
		t.Errorf("%q is gone or no longer %s. Recorded:\n%s\nToday, of that code and file:\n%s", key, old.state, old, releasedLines(similar))
	}
	for _, f := range today {
		if run.name == "cotal" && f.state == "open" && f.severity != audit.Note {
			t.Errorf("the released baseline does not accept:\n%s", f)
		}
	}
	for key := range releasedCorrections {
		if strings.HasPrefix(key, run.name+" ") && !corrected[key] {
			t.Errorf("correction %q is not needed: remove it", key)
		}
	}
}

// succeeded reports whether a recorded finding is still there, in the same state, with the code of an invariant that has replaced its own.
func (run releasedRun) succeeded(t *testing.T, old releasedFinding, today []releasedFinding) bool {
	if !slices.Contains(matrix.EmbeddedNames(), run.contract) {
		return false
	}
	c, err := matrix.Embedded(run.contract)
	Must(t, err)
	var states []string
	for _, f := range today {
		replaces := func(inv *contract.Invariant) bool { return inv.Code == f.code && slices.Contains(inv.Was, old.code) }
		same := f.file == old.file && f.subject == old.subject && f.entry == old.entry && f.severity == old.severity
		if same && slices.ContainsFunc(c.Invariants, replaces) {
			states = append(states, f.state)
		}
	}
	return slices.Equal(slices.Compact(states), []string{old.state})
}

func (run releasedRun) config(t *testing.T, dir string) audit.Config {
	cfg := audit.Config{Now: time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC), ControlLine: run.controlLine, Unnamed: run.guessContract}
	var err error
	if slices.Contains(matrix.EmbeddedNames(), run.contract) {
		cfg.Contract, err = matrix.Embedded(run.contract)
	} else if run.contract != "" {
		cfg.Contract, err = matrix.LoadDir(filepath.Join(dir, run.contract))
	}
	Must(t, err)
	if run.rules {
		cfg.Rules, err = rego.New(t.Context(), rego.Config{Dirs: []string{filepath.Join(dir, "rules")}})
		Must(t, err)
	}
	for _, file := range run.provisioned {
		token, err := os.ReadFile(filepath.Join(dir, file))
		Must(t, err)
		cfg.Provisioned = append(cfg.Provisioned, string(token))
	}
	return cfg
}

// findings runs the audit and applies the recorded baseline.
func (run releasedRun) findings(t *testing.T, dir string) []releasedFinding {
	cfg := run.config(t, dir)
	var paths []string
	for _, path := range run.paths {
		paths = append(paths, filepath.Join(dir, path))
	}
	var report *audit.Report
	var err error
	if len(paths) == 0 {
		report, err = audit.Contract(cfg)
	} else {
		report, err = audit.Paths(cfg, paths)
	}
	Must(t, err)
	file := filepath.Join(dir, run.name+".baseline.json")
	if *recordReleased {
		baseline, err := report.NewBaseline(file, audit.Note)
		Must(t, err)
		var text strings.Builder
		Must(t, baseline.Write(&text))
		recordOnce(t, file, text.String())
	}
	baseline, err := audit.ReadBaseline(file, audit.AllRules(cfg.Contract, cfg.Rules)...)
	Must(t, err)
	report.Known(baseline)
	var log bytes.Buffer
	Must(t, report.Write(&log, audit.Render{Format: audit.FormatSARIF, Dir: dir, Notes: true}))
	return releasedFromSARIF(t, log.Bytes())
}

func releasedFromSARIF(t *testing.T, data []byte) (out []releasedFinding) {
	type location struct {
		PhysicalLocation struct{ ArtifactLocation struct{ URI string } }
	}
	type result struct {
		RuleID, Level       string
		Message             struct{ Text string }
		Locations           []location
		PartialFingerprints map[string]string
		Suppressions        []struct{ Kind string }
		Properties          struct{ Subject, Entry string }
	}
	var log struct{ Runs []struct{ Results []result } }
	Must(t, json.Unmarshal(data, &log))
	for _, r := range log.Runs[0].Results {
		state := "open"
		for _, s := range r.Suppressions {
			state = map[string]string{"inSource": "waived", "external": "known"}[s.Kind]
		}
		message := strings.TrimSuffix(strings.TrimPrefix(r.Message.Text, r.Properties.Subject+": "), ".")
		message, _, _ = strings.Cut(message, "; entry ")
		message, _, _ = strings.Cut(message, "; for example ")
		out = append(out, releasedFinding{r.PartialFingerprints["cotalctl/v2"], state, r.RuleID, r.Level,
			r.Locations[0].PhysicalLocation.ArtifactLocation.URI, r.Properties.Subject, r.Properties.Entry, message})
	}
	return out
}

func readReleased(t *testing.T, file string) (out []releasedFinding) {
	data, err := os.ReadFile(file)
	Must(t, err)
	for line := range strings.SplitSeq(strings.TrimSuffix(string(data), "\n"), "\n") {
		c := strings.Split(line, "\t")
		if len(c) != 8 {
			t.Fatalf("%s: got %d columns, want 8: %q", file, len(c), line)
		}
		out = append(out, releasedFinding{c[0], c[1], c[2], c[3], c[4], c[5], c[6], c[7]})
	}
	return out
}

func releasedLines(list []releasedFinding) string {
	var text strings.Builder
	for _, f := range list {
		text.WriteString(f.String() + "\n")
	}
	return text.String()
}

// recordOnce writes a record unless it exists.
func recordOnce(t *testing.T, file, text string) {
	if _, err := os.Stat(file); err != nil {
		Must(t, os.WriteFile(file, []byte(text), 0o644))
	}
}
