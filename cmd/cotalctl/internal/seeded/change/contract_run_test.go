//go:build integration

package change

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file runs provision space as an operator does: first without consent, and then with the consent that it asks for.

type contractItem struct{ Mark, Kind, Name, Text, Measured, Effect, Consent, Reaches string }

func (i contractItem) needsForce() bool { return changeItem{Effect: i.Effect}.needsForce() }

type contractAction struct{ Action string }

// contractResult is what one run says.
type contractResult struct {
	Items   []contractItem
	Actions []contractAction
	code    int
	stderr  string
}

func (r contractResult) harms() []contractItem { return slice.Filter(r.Items, contractItem.needsForce) }

func (r contractResult) consents() []string {
	return sorted.Set(slice.Map(r.harms(), func(i contractItem) string { return "--force-only=" + i.Consent }))
}

func (r contractResult) lacksOnlyConsent() bool {
	return r.code == 3 && len(r.harms()) > 0 && !slices.Contains(r.Actions, contractAction{"refuse"})
}

var contractNamesAndNumbers = regexp.MustCompile(`\S*(_main|[\d/{])\S*|\b[A-Z]{2,}\b`)

// reason returns the start of the error, without the names and numbers of the history.
func (r contractResult) reason() string {
	_, text, _ := strings.Cut(r.stderr, "error: ")
	text, _, _ = strings.Cut(text, "\n")
	return fmt.Sprintf("%.90s", contractNamesAndNumbers.ReplaceAllString(text, "_"))
}

func (r contractResult) String() string {
	text := fmt.Sprintf("exit %d", r.code)
	for _, i := range r.Items {
		text += fmt.Sprintf("\n      %s %s %s: %s [%s] %s", i.Mark, i.Kind, i.Name, cmp.Or(i.Measured, i.Text), i.Effect, i.Consent)
	}
	for line := range strings.Lines(r.stderr) {
		text += "\n      " + strings.TrimSpace(line)
	}
	return text
}

// provision runs the command, and checks that a plan, a refusal and a failure change nothing.
func (w *contractWorld) provision(before contractState, flags ...string) (r contractResult) {
	facts := w.facts(before)
	var stdout string
	r.code, stdout, r.stderr = w.command(slices.Concat([]string{"provision", "space", contractSpace, "-o", "json"}, w.flags, flags)...)
	if stdout != "" {
		natstest.OK(w, json.Unmarshal([]byte(stdout), &r))
	}
	w.note("provision space %s: %s", strings.Join(flags, " "), r)
	w.counts[fmt.Sprint("exit ", r.code)]++
	if r.code == 0 && !slices.Contains(flags, "--plan") {
		return r
	}
	now := w.facts(w.state())
	for _, name := range sorted.Set(sorted.Keys(facts), sorted.Keys(now)) {
		if facts[name] != now[name] {
			w.stop("a plan or an unsuccessful run changes something", "%s: %s → %s", name, facts[name], now[name])
		}
	}
	return r
}

// change tries to apply a version, and judges the result. It returns what apply does.
func (w *contractWorld) change(next contractVersion, state contractState) *contractResult {
	before := w.observe(state)
	plan := w.apply(next, state)
	if plan != nil {
		w.judge(*plan, before, w.observe(w.state()))
	}
	return plan
}

// apply returns the plan of the run without consent, or nil if no consent can apply the version.
func (w *contractWorld) apply(next contractVersion, state contractState) *contractResult {
	changed := next.changedFrom(w.applied)
	w.counts["changes"]++
	w.note("edit:%s", changed)
	w.write(next)
	first := w.firstRun(state)
	switch {
	case first.lacksOnlyConsent():
		w.consent(state, first)
	case first.code != 0:
		w.checkRefusal(changed, first)
		return nil
	case len(first.harms()) > 0:
		w.fail("a run with a harm exits with 0 without consent", "%v", first.harms())
	}
	w.counts[contractApplied]++
	w.earlier = append(w.earlier, w.applied)
	w.applied = next
	w.renewLogins()
	return &first
}

// firstRun runs without consent, sometimes after a plan.
func (w *contractWorld) firstRun(state contractState) contractResult {
	if !w.dice.chance(10) {
		return w.provision(state)
	}
	plan := w.provision(state, "--plan")
	run := w.provision(state)
	if plan.code == 0 && run.code != 0 && !run.lacksOnlyConsent() {
		w.fail("--plan passes a change that cannot be made", "exit %d", run.code)
	}
	if !slices.Equal(plan.consents(), run.consents()) {
		w.fail("--plan asks for another consent than the run", "got %v, want %v", plan.consents(), run.consents())
	}
	return run
}

// consent agrees to all harms but one, which must not be enough, and then to all.
func (w *contractWorld) consent(state contractState, refused contractResult) {
	flags := refused.consents()
	for word, items := range slice.Group(refused.harms(), func(i contractItem) string { return i.Consent }) {
		stores := sorted.Set(slice.Map(items, func(i contractItem) string { return strings.Split(i.Name, "/")[0] }))
		if word == "" || len(stores) > 1 {
			w.stop("a harm has no consent of its own", "%q stands for %v", word, stores)
		}
	}
	omitted := w.dice.Int() % len(flags)
	if len(flags) > 1 {
		w.counts["runs with consent to all harms but one"]++
		if w.provision(state, slices.Concat(flags[:omitted], flags[omitted+1:])...).code != 3 {
			w.stop("--force-only covers another harm", "%s was not given", flags[omitted])
		}
	}
	if w.dice.chance(25) {
		flags = []string{"--force"}
	}
	forced := w.provision(state, flags...)
	if forced.code != 0 {
		w.stop("consent to all harms is not enough: "+forced.reason(), "exit %d", forced.code)
	}
}

// checkRefusal is for a version that no consent can apply.
func (w *contractWorld) checkRefusal(changed contractVersion, r contractResult) {
	w.counts["refused: "+r.reason()]++
	if r.code != 3 {
		w.fail(fmt.Sprintf("exit %d in place of a refusal: %s", r.code, r.reason()), "%s", r.stderr)
	}
	aboutStore := func(p contractPart) bool {
		return p.kind == "store" || p.kind == "durable" || p == contractHasNotes || p == contractNotesFilter
	}
	if !slices.ContainsFunc(changed.parts(), aboutStore) {
		w.fail("an edit of rows or comments cannot be applied: "+r.reason(), "%s", changed)
	}
	same := func(a, b contractLogin) bool { return a.permissions == b.permissions }
	if !maps.EqualFunc(w.logins, w.mintAll(), same) {
		w.stop("mint gives other permissions after a refusal", "%s", changed)
	}
}
