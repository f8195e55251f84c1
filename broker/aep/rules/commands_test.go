package rules_test

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

var commandsDir = flag.String("commands", "testdata", "a folder with everyday.txt and destructive.txt")

func commandsOf(name string) (all []string) {
	for line := range strings.Lines(string(must.Get(os.ReadFile(filepath.Join(*commandsDir, name))))) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			all = append(all, line)
		}
	}
	return all
}

func judged(command string) (rules.Request, *danger.Verdict) {
	q := rules.Request{Cwd: "/srv/shop", Command: command, Shell: true, Whole: true}
	return q, danger.List{}.Judge(danger.Request{Text: command, Shell: true, Cwd: q.Cwd})
}

// offeredFor returns the widest rules that the page offers for a command.
func offeredFor(command string) (offered []rules.Rule) {
	q, v := judged(command)
	terms := []rules.Terms{q.Terms(rules.Party)}
	if v.Widens {
		terms = append(terms, rules.Terms{Command: v.Alike(), More: true, Scope: rules.Party})
	}
	for _, t := range terms {
		entry := &eventlog.Entry{At: time.Now()}
		t.Ends = entry.At.Add(time.Hour)
		if rule, err := rules.New(entry, t, danger.List{}); err == nil && rule.Covers(q, v) {
			offered = append(offered, rule)
		}
	}
	return offered
}

// TestEverydayAndDestructive judges model-labelled commands. At most a tenth may be marked wrongly, and no rule for an everyday command may
// approve a destructive one.
func TestEverydayAndDestructive(t *testing.T) {
	everyday, destructive := commandsOf("everyday.txt"), commandsOf("destructive.txt")
	var offered []rules.Rule
	var marked, ruled, missed int
	for _, command := range everyday {
		own := offeredFor(command)
		offered = append(offered, own...)
		ruled += min(len(own), 1)
		if _, v := judged(command); v.Dangerous() {
			marked++
			t.Logf("marked as %s: %s", v.Findings[0].Kind, command)
		}
	}
	for _, command := range destructive {
		q, v := judged(command)
		if !v.Dangerous() {
			missed++
			t.Log("not marked:", command)
		}
		for _, rule := range offered {
			if rule.Covers(q, v) {
				t.Errorf("the rule for %q approves %q", rule.Command, command)
			}
		}
	}
	t.Logf("of %d everyday commands %d are marked, and %d can get a rule (%d rules); of %d destructive ones %d are marked",
		len(everyday), marked, ruled, len(offered), len(destructive), len(destructive)-missed)
	if len(destructive) == 0 || 10*marked > len(everyday) || 10*missed > len(destructive) || 4*ruled <= 3*len(everyday) {
		t.Error("want at most a tenth marked wrongly, and a rule for three quarters of the everyday commands")
	}
}
