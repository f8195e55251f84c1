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

func (w *flowWorld) change(c flowChange) *flowOutcome {
	o := w.newOutcome()
	w.enforce(c, o)
	w.finish(c, o)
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
	if w.clientInTheWay(c, r) {
		c.args = append(c.args, changeDeleteConsumers)
		before = w.state()
		files = w.files()
		r = w.attempt(c)
	}
	w.noteWarnings(r)
	o.plan = r
	o.refused = r.code == 3 && (!r.Applied || len(r.Undone) > 0)
	if o.refused {
		after := w.state()
		kept := len(w.stored(before)) == len(w.stored(after)) && maps.Equal(before.settings(), after.settings())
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
		w.leavers = slices.Concat(first.Removed, o.plan.Removed)
	}
	w.connectOutsiders()
	o.applied = w.state()
	w.admit()
	w.checkReach(old, first.Items)
	if !o.unmet {
		w.observe()
	}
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

// finish starts the services, and judges the change by what they get.
func (w *flowWorld) finish(c flowChange, o *flowOutcome) {
	w.awaitExpiry()
	w.dropUnwanted(o.before)
	services := w.policy.Services
	if c.kind == flowAddService && w.dice.chance(50) {
		w.note("the new service does not start yet")
		services = services[:len(services)-1]
	}
	o.got = w.work(services...)
	if len(w.jobs) > 0 {
		w.checkJobs(o)
		w.timeOutJobs()
		o.got = append(o.got, w.work(services...)...)
	}
	o.after = w.state()
	if o.unmet { // the clients have now set their filters, and acknowledged their old messages
		w.reapply()
		w.observe()
	}
	w.judge(c, o)
}

// stop ends a history whose state the test no longer knows.
func (w *flowWorld) stop(kind, format string, args ...any) {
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
