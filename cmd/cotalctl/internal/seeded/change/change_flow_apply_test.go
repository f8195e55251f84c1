//go:build integration

package change

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file carries out one change of TestChangeFlow.

// flowOutcome is what a change has done to the stores.
type flowOutcome struct {
	before, applied changeState
	refused         bool // the run without consent
	unmet           bool // apply waits for a client
}

func (w *flowWorld) change(c flowChange) *flowOutcome {
	o := &flowOutcome{before: w.state()}
	w.enforce(c, o)
	w.startServices()
	if o.unmet { // the clients have now set their filters
		w.reapply()
		w.observe()
	}
	w.counts["changes"]++
	w.counts["changes: "+c.kind]++
	return o
}

// flowUnchanged matches the lines that changeDiff does not mark.
var flowUnchanged = regexp.MustCompile(`\n {8}.*`)

func (w *flowWorld) noteEdit(what string, next flowPolicy) {
	w.note("%s:%s", what, flowUnchanged.ReplaceAllString(changeDiff(w.policy.yaml(), next.yaml()), ""))
}

// enforce runs apply without consent, and with it after a refusal.
func (w *flowWorld) enforce(c flowChange, o *flowOutcome) {
	w.noteEdit(c.kind, c.next)
	if c.args == nil {
		c.args = w.fileArgs(c.next)
	}
	before := w.state()
	files := w.files()
	r := w.attempt(c)
	first := r
	if r.asksToDeleteConsumers() {
		c.args = append(c.args, changeDeleteConsumers)
		before = w.state()
		files = w.files()
		r = w.attempt(c)
	}
	plan := r
	o.refused = r.code == 3 && (!r.Applied || len(r.Undone) > 0)
	if o.refused {
		w.counts["changes that need consent"]++
		after := w.state()
		kept := before.messages() == after.messages() && maps.Equal(before.settings(), after.settings())
		revokes := len(r.Undone) > 0 || r.onlyRemoves() // a store does not hold up a revocation
		if !kept || !revokes && files != w.files() {
			w.fail("a refusal changes something", "%s", c.kind)
		}
		r = w.attempt(c, w.consent(r)...)
	} else if slices.ContainsFunc(r.Items, changeItem.needsForce) {
		w.fail("what needs --force is applied without it", "%s", c.kind)
	}
	o.unmet = r.code == 3 && r.Applied && slices.ContainsFunc(r.Items, func(i changeItem) bool { return i.Effect == "unmet" })
	if r.code != 0 && !o.unmet {
		w.stop("a change cannot be applied: "+changeReason(r.stderr), "%s", c.kind)
	}
	old := w.policy
	if c.next.yaml() != w.policy.yaml() {
		w.previous, w.policy = w.policy, c.next
		w.leavers = slices.Concat(first.Removed, plan.Removed)
	}
	w.connectOutsiders()
	o.applied = w.state()
	w.admit()
	w.checkReach(old, first.Items)
	if !o.unmet {
		w.observe()
	}
}

// asksToDeleteConsumers reports whether a step is refused because a client's consumer of a work queue still has its subjects.
func (r changeResult) asksToDeleteConsumers() bool {
	return slices.ContainsFunc(r.Items, func(i changeItem) bool { return strings.Contains(i.Text, "--delete-consumers deletes that one") })
}

// attempt runs apply once, and checks what that does to the clients.
func (w *flowWorld) attempt(c flowChange, flags ...string) changeResult {
	live := w.liveClients(c.next)
	r := w.invoke(slices.Concat(c.args, flags))
	w.checkLive(live, r)
	if r.onlyRemoves() {
		w.checkRemovals(c.next, r)
	}
	return r
}

// consent draws the flags with which a refused run is repeated.
func (w *flowWorld) consent(refused changeResult) []string {
	if w.extra.chance(50) {
		w.counts["refusals answered with --force-only"]++
		return w.consentTo(refused)
	}
	return []string{changeForce}
}

// stop ends a history whose state the test no longer knows.
func (w *changeWorld) stop(kind, format string, args ...any) {
	w.fail(kind, format, args...)
	panic(changeStopped{})
}

func (w *flowWorld) applyArgs(what string) []string {
	return append([]string{"apply", what, "--yes", "--out", w.out(), "--timeout", rig.Patience.String()},
		w.target.where(changePolicy{Accounts: w.policy.Accounts})...)
}

// fileArgs writes the policy's file, and returns the command that applies it.
func (w *flowWorld) fileArgs(p flowPolicy) []string { return w.applyArgs(w.writePolicy(p.yaml())) }

func (w *flowWorld) invoke(args []string) changeResult {
	code, stdout, stderr := w.target.command(slices.Concat(args, []string{"-o", "json"})...)
	r := changeResult{code: code, stderr: stderr}
	if stdout != "" {
		natstest.OK(w.target, json.Unmarshal([]byte(stdout), &r))
	}
	w.leftovers = len(r.Leftovers) > 0
	consent := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return !strings.HasPrefix(arg, changeForce) })
	w.note("apply %v: %s", consent, r)
	return r
}

// reapply applies the policy that is in force.
func (w *flowWorld) reapply() {
	if r := w.invoke(w.fileArgs(w.policy)); r.code != 0 {
		w.stop("the policy in force cannot be applied: "+changeReason(r.stderr), "exit %d", r.code)
	}
}
