//go:build integration

package change

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file runs apply as an operator does, and checks what must hold after each exit code.

// changeResult is what one run of apply says.
type changeResult struct {
	Items      []changeItem
	Reissue    []json.RawMessage
	Undone     []string
	Leftovers  []string
	Disconnect []string
	Removed    []string
	Applied    bool
	code       int
	stderr     string
}

type changeItem struct{ Mark, Kind, Name, Text, Measured, Effect, Consent, Reaches, Stops string }

func (i changeItem) needsForce() bool {
	return slices.Contains([]string{"deletes", "widens", "revokes"}, i.Effect)
}

// changeCanDeleteConsumers reports whether apply has --delete-consumers, and with it --adopt STREAM/CONSUMER.
var changeCanDeleteConsumers = sync.OnceValue(func() bool {
	var help strings.Builder
	root.Run([]string{"apply", "--help"}, strings.NewReader(""), &help, io.Discard)
	return strings.Contains(help.String(), changeDeleteConsumers)
})

func (i changeItem) aboutStore() bool {
	return slices.Contains([]string{"stream", "bucket", "object store", "consumer"}, i.Kind)
}

// objects reports whether the item can be the reason for exit 3.
func (i changeItem) objects() bool {
	return !slices.Contains([]string{"note", "change", "repair"}, i.Effect)
}

// consumers returns the consumers to which the run objects, as STREAM/NAME.
func (r changeResult) consumers() (names []string) {
	for _, i := range r.Items {
		if i.Kind == "consumer" && i.objects() {
			names = append(names, i.Name)
		}
	}
	return names
}

// changeNames reports whether a list of a plan has the stream or consumer. A plan calls a bucket by its own name or by its stream's.
func changeNames(list []string, name string) bool {
	return slices.Contains(list, name) || slices.Contains(list, strings.TrimPrefix(name, "KV_"))
}

func (r changeResult) String() string {
	text := fmt.Sprintf("exit %d", r.code)
	for _, i := range r.Items {
		if i.Mark == "!" || i.Text != "" {
			text += fmt.Sprintf("\n      %s %s %s: %s [%s]", i.Mark, i.Kind, i.Name, cmp.Or(i.Measured, i.Text), i.Effect)
		}
	}
	if len(r.Removed) > 0 {
		text += fmt.Sprint("\n      removed: ", r.Removed)
	}
	for line := range strings.Lines(r.stderr) {
		if !strings.Contains(line, "--signal reload") {
			text += "\n      " + strings.TrimSpace(line)
		}
	}
	return text
}

// writePolicy returns the name of the file.
func (w *changeWorld) writePolicy(text string) string {
	file, long := filepath.Join(w.target.dir, "policy.yaml"), time.Now().Add(-time.Minute)
	natstest.OK(w.target, os.WriteFile(file, []byte(text), 0o600))
	natstest.OK(w.target, os.Chtimes(file, long, long)) // cotalctl waits for a file that was just written
	return file
}

func (w *changeWorld) run(p changePolicy, flags ...string) changeResult {
	file := w.writePolicy(p.yaml())
	args := slices.Concat([]string{"apply", file, "-o", "json", "--out", w.out(), "--timeout", rig.Patience.String()}, w.target.where(p), flags)
	start := time.Now()
	code, stdout, stderr := w.target.command(args...)
	w.counts[changeApplyTime] += int(time.Since(start).Microseconds())
	r := changeResult{code: code, stderr: stderr}
	if stdout != "" {
		natstest.OK(w.target, json.Unmarshal([]byte(stdout), &r))
	}
	return r
}

// apply applies a policy, and tries the retries while it exits with 3.
func (w *changeWorld) apply(a changeApply) {
	w.counts["changes"]++
	w.note("the policy is now:%s", changeDiff(w.written, a.Policy.yaml()))
	w.attempted, w.written = a.Policy, a.Policy.yaml()
	if w.target.server == nil {
		if w.createSpace(a.Policy); w.target.server == nil {
			return
		}
	}
	flags := []string{"--yes"}
	r := w.applyOnce(a.Policy, flags)
	for _, retry := range a.Retries {
		more, useful := w.prepare(retry, a.Policy, r)
		if useful {
			flags = append(flags, more...)
			w.counts["retries: "+retry]++
			r = w.applyOnce(a.Policy, flags)
		}
	}
	if r.code == 0 {
		w.counts["changes that end in force"]++
	}
}

// createSpace makes the space directory, without which no server can start.
func (w *changeWorld) createSpace(p changePolicy) {
	r := w.run(p, "--yes")
	w.note("apply --yes --offline: %s", r)
	if len(w.target.accountFiles()) == 0 {
		w.counts["invalid policies: "+changeReason(r.stderr)]++
		return
	}
	if r.code != 0 && r.code != 3 {
		w.failHalfway(r)
	}
	w.target.startSpace()
	w.connectOutsiders()
	w.collectCredentials(p)
}

func (w *changeWorld) failHalfway(r changeResult) {
	w.fail(fmt.Sprintf("exit %d after a change: %s", r.code, changeReason(r.stderr)), "the target is neither as before nor as the policy says")
}

// prepare returns the flags of a retry, and whether the retry makes sense after the last run. --adopt also answers a note at exit 0.
func (w *changeWorld) prepare(retry string, p changePolicy, last changeResult) (flags []string, useful bool) {
	if retry == changeAdopt && (last.code == 0 || last.code == 3) {
		flags = w.adoptable(p, last)
		return flags, len(flags) > 0
	}
	switch {
	case last.code != 3:
		return nil, false
	case retry == changeForce:
		return []string{retry}, true
	case retry == changeForceOnly:
		flags = w.consentTo(last)
		return flags, len(flags) > 0
	case retry == changeDeleteConsumers:
		return []string{retry}, changeCanDeleteConsumers() && len(last.consumers()) > 0
	case retry == changeDeleteByHand:
		for _, s := range w.state() {
			for _, c := range s.consumers {
				if name := s.name() + "/" + c.Name; changeNames(last.consumers(), name) {
					w.note("the owner deletes %s", name)
					w.deleteConsumer(s, c.Name)
					useful = true
				}
			}
		}
		return nil, useful
	}
	return nil, true
}

// adoptable returns the --adopt flags that the last run suggests.
func (w *changeWorld) adoptable(p changePolicy, last changeResult) (flags []string) {
	for _, i := range last.Items {
		s, declared := p.store(i.Name)
		flag := changeAdopt + "=" + i.Name
		if strings.Contains(i.Text, changeAdopt) && !slices.Contains(flags, flag) &&
			(i.Kind == "consumer" && changeCanDeleteConsumers() || declared && s.managed()) {
			flags = append(flags, flag)
		}
	}
	return flags
}

func (w *changeWorld) applyOnce(p changePolicy, flags []string) changeResult {
	before, files := w.state(), w.files()
	live := w.liveLogins()
	r := w.run(p, flags...)
	w.note("apply %s: %s", strings.Join(flags, " "), r)
	w.counts[fmt.Sprint("exit ", r.code)]++
	w.connectOutsiders()
	after := w.state()
	old, now := before.settings(), after.settings()
	changed := files != w.files() || !maps.Equal(old, now)

	w.checkLive(live, r)
	for _, s := range before {
		if r.mayHarm(s, flags) {
			w.giveUp(s, after)
		} else {
			w.checkMessages(s, after)
		}
	}
	w.checkForeign(old, now, flags)
	for id := range old {
		if now[id] == "" {
			w.forget(id)
		}
	}
	if r.onlyRemoves() {
		w.checkRemovals(p, r)
	} else if r.code == 0 || changed {
		w.settled = false
		w.forced = w.forced || r.mayMoveUsers(flags)
		w.noteAttempt(p)
		w.granted = append(w.granted, p.Profiles...)
		w.collectCredentials(p)
	}
	switch {
	case r.code == 0:
		w.checkSuccess(p, r, after)
	case r.code == 3:
		w.checkRefusal(p, r, after, flags)
	case changed:
		w.failHalfway(r)
		w.connectAll(p)
	default:
		w.counts["invalid policies: "+changeReason(r.stderr)]++
	}
	return r
}

// changeReason returns the end of the first error message, without the names of the history.
func changeReason(stderr string) string {
	_, text, _ := strings.Cut(stderr, "error: ")
	text, _, _ = strings.Cut(text, "\n")
	if strings.Contains(text, "→") {
		return "the server stored other settings"
	}
	text, _, _ = strings.Cut(text, "; ")
	parts := strings.Split(text, ": ")
	return regexp.MustCompile(`\b(KV_)?([A-Cklp-su-z]|one|two|\d{1,2})\b|\S*[.{]\S+`).ReplaceAllString(parts[len(parts)-1], "_")
}

func (w *changeWorld) checkPlan(p changePolicy) {
	plan := w.run(p, "--plan")
	work, found := workLeft(plan.Items)
	if plan.code != 0 || found || len(plan.Reissue) > 0 {
		w.fail(strings.TrimSpace("--plan has work after exit 0: "+work.Kind+" "+work.Effect), "%s", plan)
	}
}

// workLeft returns the first work of a plan that follows an exit 0.
func workLeft(plan []changeItem) (work changeItem, found bool) {
	for _, i := range plan {
		if i.Effect != "note" {
			return i, true
		}
	}
	return changeItem{}, false
}

func (w *changeWorld) checkSuccess(p changePolicy, r changeResult, state changeState) {
	if !w.skipPlan {
		w.checkPlan(p)
	}
	w.noteSuccess(p)
	admitted := w.connectAll(p)
	w.checkLogins(p, admitted, w.forced)
	w.inForce, w.settled, w.forced = p, true, false
	w.granted = slices.Clone(p.Profiles)
	probe := changeProbe{changeWorld: w, policy: p, result: r, streams: state}
	probe.subjects(admitted)
	for _, leak := range probe.stores(admitted, true) {
		w.fail(leak.kind, "%s", leak.text)
		if leak.consumer != "" { // it would leak again after every later run
			w.note("(the test deletes %s/%s, which leaked)", leak.stream.name(), leak.consumer)
			w.deleteConsumer(leak.stream, leak.consumer)
		}
	}
}
