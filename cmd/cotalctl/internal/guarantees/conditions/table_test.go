//go:build integration && unix

package conditions

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/condition"
)

// TestEachKindInEachCondition runs a command of each kind in each condition, each time on a fresh copy of the deployment.
func TestEachKindInEachCondition(t *testing.T) {
	t.Parallel()
	for k := range condition.Kind(condition.Kinds) {
		if commands[k].line == "" {
			t.Fatalf("kind %d has no command: add one to commands", k)
		}
	}
	for c := range condition.Condition(condition.Count) {
		t.Run(c.String(), func(t *testing.T) {
			t.Parallel()
			in, known := states[c]
			if !known {
				t.Fatal("the condition has no set-up: add one to states")
			}
			fresh := func(t *testing.T) *site {
				s := newSite(t)
				in.enter(s)
				return s
			}
			if !in.anew {
				fresh = fresh(t).freeze()
			}
			for k := range condition.Kind(condition.Kinds) {
				if reason := in.noSuch[k]; reason != "" {
					t.Logf("%s cannot arise: %s", commands[k].name, reason)
					continue
				}
				t.Run(commands[k].name, func(t *testing.T) { cell{fresh(t), c, k, in}.check() })
			}
			t.Run("doctor", func(t *testing.T) { cell{site: fresh(t), condition: c, state: in}.checkDoctor() })
		})
	}
}

// cell is a pair of a condition and a kind, with a deployment in that condition.
type cell struct {
	*site
	condition condition.Condition
	kind      condition.Kind
	state
}

func (c cell) check() {
	command := commands[c.kind]
	line := cmp.Or(c.lines[c.kind], command.line)
	if command.prepare != nil {
		line += " " + command.prepare(c.site)
	}
	run := c.run
	if c.ownBroker && c.kind == condition.Broker { // broker config goes to no broker
		run = func(string) result { return c.runBroker() }
	} else if c.ownBroker {
		c.startOwn()
	}
	rule := condition.RuleOf(c.condition, c.kind)
	if c.condition == condition.Superseded && c.kind == condition.Stores { // a policy has no principals, and provision scoped changes an account
		rule = condition.Refuse
	}
	if rule == condition.Refuse || rule == condition.RefuseWork {
		c.checkRefusal(line, rule)
		return
	}
	r := run(line)
	switch rule {
	case condition.FailAfter:
		c.want(r, 3, true)
	case condition.Warn, condition.WarnAfter:
		c.want(r, 0, true)
	case condition.Repair, condition.Ignore:
		c.want(r, 0, false)
	default:
		c.Fatalf("the rule %c has no check", rule)
	}
	if command.done != nil {
		command.done(c.site, r)
	}
	if c.fromFile && c.kind == condition.Apply { // the first apply replaces the keys that sign users, as its plan says
		c.mintUsers()
	}
	if c.condition != condition.Migrating { // the move has shut the accounts
		c.wantLogin(bystander, true)
	}
	if rule == condition.Repair {
		c.wantEnded()
	}
}

func (c cell) checkRefusal(line string, rule condition.Rule) {
	worked := c.condition != condition.Migrating
	c.wantLogin(leaver, worked)
	before := c.trust()
	if rule == condition.RefuseWork {
		c.want(c.run(line+" --plan"), 0, true)
	}
	c.want(c.run(line), 3, true)
	if diff := gocmp.Diff(before, c.trust()); diff != "" {
		c.Errorf("accounts, keys and credentials (-before +after):\n%s", diff)
	}
	c.wantLogin(leaver, worked)
	c.wantLogin(bystander, worked)
}

// want checks an exit code, and whether the command has spoken of the condition.
func (c cell) want(r result, code int, speaks bool) {
	c.Helper()
	if r.code != code {
		c.Fatalf("want exit %d of %s", code, r)
	}
	said := r.stderr
	if c.kind == condition.Apply {
		said += r.stdout // the plan
	}
	about := regexp.MustCompile(c.says)
	if speaks && !about.MatchString(said) {
		c.Errorf("want a message that matches %q from %s", c.says, r)
	}
	for line := range strings.Lines(said) {
		isNote := strings.HasPrefix(line, "cotalctl: note:") // it says what the command has done
		ofTarget := strings.Contains(line, c.path("T/"))     // the target of a move has conditions of its own
		if !speaks && !isNote && !ofTarget && about.MatchString(line) {
			c.Errorf("want no warning that matches %q from %s", c.says, r)
		}
	}
}

func (c cell) wantEnded() {
	c.Helper()
	if c.ended != nil {
		c.ended(c.site)
	}
	names, r := c.doctor()
	if slices.Contains(names, c.condition.String()) || regexp.MustCompile(c.says).MatchString(r.stderr) {
		c.Errorf("the condition still holds: %s", r)
	}
	if r.stdout == "" && !c.unnamed {
		c.Errorf("want a report of %s", r)
	}
}

func (c cell) checkDoctor() {
	if c.ownBroker {
		c.startOwn()
	}
	unnamed := c.unnamed
	c.unnamed = unnamed || c.offline
	names, r := c.doctor()
	c.unnamed = unnamed
	if c.offline {
		c.want(r, 1, true)
	} else if diff := gocmp.Diff([]string{c.condition.String()}, names); diff != "" {
		c.Errorf("conditions (-want +got):\n%s%s", diff, r)
	}
	c.remedy(c.site)
	c.wantEnded()
}
