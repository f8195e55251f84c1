//go:build integration

package change

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// Counts with a special meaning.
const (
	flowHarmless      = "harmless changes"
	flowNeedless      = "harmless changes refused"
	flowUnmarked      = "messages harmed without a mark"
	flowQuestions     = "--at questions"
	flowDisagreements = "--at disagreements"
)

// TestChangeFlow renames, splits, removes and reverts while numbered messages wait for services, in each target of apply. After each change
// all services read what they can. A message that is lost, stranded or repeated must have a mark in the plan, whose figures must be true.
// At most 5 % of the harmless changes may need --force, and who-can --at must agree with what the clients could do after each step.
// A consumer that gains a subject gets its older messages, or the plan says that it passes them over. In the histories with an even seed,
// most changes hand subjects from one worker to another. The test takes the flags of TestChange, but shrinks nothing.
//
//	go test -tags integration ./cmd/cotalctl/internal/seeded/change -run 'TestChangeFlow$' -v -changes 340 -keep-going
func TestChangeFlow(t *testing.T) {
	t.Parallel()
	if *changeCount > 100 {
		defer debug.SetGCPercent(debug.SetGCPercent(400))
	}
	counts := map[string]int{flowNeedless: 0, flowUnmarked: 0, flowDisagreements: 0}
	findings := map[string]*changeFinding{}
	for _, target := range changeTargetNames {
		t.Run(target, func(t *testing.T) { flowExplore(t, target, counts, findings) })
	}
	for _, kind := range slices.Sorted(maps.Keys(findings)) {
		f := findings[kind]
		t.Errorf("\n=== %s\nseeds: %v\nagain: -run 'TestChangeFlow$/%s' -seed %d -changes 1\n%s\n", kind, f.seeds, f.target, f.seed, f.log)
	}
	flowReport(t, counts)
}

// flowChanges returns the number of changes for each target: those of -changes, or else two histories.
func flowChanges() int {
	n := 2 * changesPerHistory
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "changes" {
			n = *changeCount
		}
	})
	return n
}

func flowExplore(t *testing.T, target string, counts map[string]int, findings map[string]*changeFinding) {
	start := counts["changes"]
	for seed := cmp.Or(*changeSeed, tier.Seed()); counts["changes"]-start < flowChanges(); seed++ {
		if len(findings) > 0 && !*changeKeepGoing {
			t.Skip("stopped at the first failure")
		}
		for _, failure := range changePlay(t, target, counts, func(w *changeWorld) { flowPlay(w, seed) }) {
			f := cmp.Or(findings[failure.kind], &changeFinding{seeds: map[string][]uint64{}})
			findings[failure.kind] = f
			f.seeds[target] = append(f.seeds[target], seed)
			if f.kind == "" || len(failure.log) < len(f.log) {
				f.changeFailure, f.target, f.seed = failure, target, seed
			}
		}
		if counts["changes"] == start {
			t.Fatal("the target cannot be set up")
		}
	}
}

// flowSample is the number of harmless changes from which their share of refusals says something.
const flowSample = 300

// flowReport prints the counts of all targets, and fails if the histories proved nothing.
func flowReport(t *testing.T, counts map[string]int) {
	text := "in all:"
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		text += fmt.Sprintf("\n%7d %s", counts[name], name)
	}
	t.Log(text)
	if counts["changes"] < 6*changesPerHistory {
		return // a few histories need not meet everything
	}
	for _, name := range []string{flowHarmless, flowQuestions, "harmful changes", "figures compared: exact", "waiting messages that arrived"} {
		if counts[name] == 0 {
			t.Errorf("%s: got 0, want some", name)
		}
	}
	if counts[flowHarmless] >= flowSample && 20*counts[flowNeedless] > counts[flowHarmless] {
		t.Errorf("got %d of %d harmless changes refused, want at most 5 %%", counts[flowNeedless], counts[flowHarmless])
	}
}

// flowWorld is one history of TestChangeFlow.
type flowWorld struct {
	*changeWorld
	dice             *flowDice
	seed             uint64
	policy, previous flowPolicy
	leftovers        bool // the last run has named some

	messages []*flowMessage // by their number
	caughtUp map[int]int    // by service, how many messages had been published when it last read all that it could
	jobs     []flowJob
	clients  []*flowClient
	barred   map[[2]string]bool // the users who are revoked by hand, by the profile's first name and their own
	answers  []flowAnswer
}

// flowChange is a run of apply.
type flowChange struct {
	kind   string
	next   flowPolicy
	args   []string // nil applies the file
	undoes bool     // nothing was published since the change that it reverts, which needed no --force
}

// flowShortAge is the lowest max_age of a server.
const flowShortAge = 100 * time.Millisecond

func flowPlay(base *changeWorld, seed uint64) {
	d := &changeDice{Rand: rand.New(rand.NewPCG(seed, uint64(slices.Index(changeTargetNames, base.target.name))))}
	w := &flowWorld{changeWorld: base, dice: &flowDice{changeDice: d}, seed: seed, caughtUp: map[int]int{}, barred: map[[2]string]bool{}}
	w.dice.workers = seed%2 == 0
	w.begin()
	for end := w.counts["changes"] + changesPerHistory; w.counts["changes"] < end; {
		w.manageUsers()
		w.traffic()
		switch {
		case w.leftovers && d.chance(20):
			w.deleteLeftovers()
		case w.previous.Accounts != nil && d.chance(12):
			w.change(w.revert("later", false))
		default:
			w.edit()
		}
	}
	if d.chance(25) { // no message survives this, so it ends the history
		w.traffic()
		next := changeCopy(w.policy)
		next.Streams[0].Settings["max_age"] = flowShortAge.String()
		w.change(flowChange{kind: "set an age that all messages exceed", next: next})
	}
	w.compareAnswers()
}

func (w *flowWorld) begin() {
	w.policy = w.dice.firstPolicy()
	w.note("the policy is:%s", changeDiff("", w.policy.yaml()))
	if w.target.server == nil {
		w.invoke(w.fileArgs(w.policy))
		w.target.startSpace()
	}
	w.reapply()
	w.connectOutsiders()
	w.admit()
	w.work(w.policy.Services...)
	w.observe()
}

// edit makes a change, and may revert it before or after the services have used it.
func (w *flowWorld) edit() {
	kind, next := w.dice.nextPolicy(w.policy)
	c := flowChange{kind: kind, next: next}
	o := w.newOutcome()
	w.enforce(c, o)
	if !o.refused && w.dice.chance(15) {
		w.counts["edits that were reverted before a service read"]++
		c = w.revert("at once", true)
		w.enforce(c, o)
		o.undone = true
		w.finish(c, o)
		return
	}
	handover := slices.ContainsFunc(flowHandovers, func(e flowEditKind) bool { return e.kind == kind })
	if handover && w.dice.chance(35) {
		w.revertMidway(c, o)
		return
	}
	w.finish(c, o)
	if w.dice.chance(18) {
		back := w.change(w.revert("after the services have read", !o.refused))
		w.checkRecovery(o, back)
	}
}

func (w *flowWorld) revert(when string, undoes bool) flowChange {
	if w.dice.chance(50) {
		return flowChange{"revert by --previous, " + when, w.previous, w.applyArgs("--previous"), undoes}
	}
	return flowChange{"revert by the old file, " + when, w.previous, nil, undoes}
}

// deleteLeftovers runs the command that apply prints, at first without its --force. By then the file may have a harmful edit.
func (w *flowWorld) deleteLeftovers() {
	_, stdout, stderr := w.target.command(w.fileArgs(w.policy)...)
	printed := regexp.MustCompile(`(?m)^ +cotalctl (apply .* --delete .*)$`).FindStringSubmatch(stdout)
	if printed == nil {
		w.stop("no command deletes the leftovers", "%s%s", stdout, stderr)
		return
	}
	args := strings.Fields(printed[1])
	if !slices.Contains(args, "--stored") {
		w.fail("the printed command lacks --stored", "%s", printed[1])
	}
	if w.dice.chance(80) {
		w.spoilFile()
	}
	o := w.change(flowChange{kind: "the printed --delete", next: w.policy, args: flowWithout(args, changeForce)})
	if o.refused && !slices.Contains(args, changeForce) {
		w.fail("the printed command lacks --force", "%s", printed[1])
	}
	w.checkDeletion(args, o)
}

// spoilFile writes a harmful edit into the policy's file, and does not apply it.
func (w *flowWorld) spoilFile() {
	p := changeCopy(w.policy)
	s := &p.Services[w.dice.IntN(len(p.Services))]
	switch w.dice.IntN(4) {
	case 0:
		changePick(w.dice.changeDice, p.Streams...).Settings["max_msgs"] = "1"
	case 1:
		s.Lines = nil
	case 2:
		s.Users = []string{"other"}
	case 3:
		s.Subscribe = "news.*"
	}
	w.counts["harmful edits before the printed --delete"]++
	w.note("the file is edited:%s", flowUnchanged.ReplaceAllString(changeDiff(w.policy.yaml(), p.yaml()), ""))
	w.writePolicy(p.yaml())
}

// checkDeletion checks that a command has deleted what it names, and has changed no other store, consumer, grant or user.
func (w *flowWorld) checkDeletion(args []string, o *flowOutcome) {
	const kind = "the printed command changes what it does not name"
	now := o.applied.settings()
	for id, old := range o.before.settings() {
		_, name, _ := strings.Cut(id, " ")
		stream, _, _ := strings.Cut(name, "/")
		switch named := slices.Contains(args, name) || slices.Contains(args, stream); {
		case named && now[id] != "":
			w.fail("the printed command leaves something", "%s", name)
		case !named && now[id] != old:
			w.stop(kind, "%s: %s", name, changeDifferences(old, now[id]))
		}
	}
	plan := w.invoke(append(flowWithout(w.fileArgs(w.policy), "--yes"), "--plan"))
	emptiedAccount := slices.ContainsFunc(o.before, func(s changeStream) bool {
		return slices.Contains(args, s.name()) && !slices.Contains(w.policy.Accounts, s.account)
	})
	if _, found := w.workLeft(plan.Items, emptiedAccount); found || plan.code != 0 {
		w.stop(kind, "the policy is no longer in force")
	}
}

func (w *flowWorld) change(c flowChange) *flowOutcome {
	o := w.newOutcome()
	w.enforce(c, o)
	w.finish(c, o)
	return o
}

// flowUnchanged matches the lines that changeDiff does not mark.
var flowUnchanged = regexp.MustCompile(`\n {8}.*`)

// enforce runs apply without --force, and with it after a refusal.
func (w *flowWorld) enforce(c flowChange, o *flowOutcome) {
	w.note("%s:%s", c.kind, flowUnchanged.ReplaceAllString(changeDiff(w.policy.yaml(), c.next.yaml()), ""))
	if c.args == nil {
		c.args = w.fileArgs(c.next)
	}
	before := w.state()
	files := w.files()
	r := w.invoke(c.args)
	if w.clientInTheWay(c, r) {
		c.args = append(c.args, changeDeleteConsumers)
		before = w.state()
		files = w.files()
		r = w.invoke(c.args)
	}
	w.noteWarnings(r)
	o.plan = r
	o.refused = r.code == 3 && (!r.Applied || len(r.Undone) > 0)
	if o.refused {
		after := w.state()
		kept := len(w.stored(before)) == len(w.stored(after)) && maps.Equal(before.settings(), after.settings())
		if !kept || len(r.Undone) == 0 && files != w.files() { // a store does not hold up a revocation
			w.fail("a refusal changes something", "%s", c.kind)
		}
		r = w.invoke(append(c.args, changeForce))
	} else if slices.ContainsFunc(r.Items, changeItem.needsForce) {
		w.fail("what needs --force is applied without it", "%s", c.kind)
	}
	o.unmet = r.code == 3 && r.Applied && slices.ContainsFunc(r.Items, func(i changeItem) bool { return i.Effect == "unmet" })
	if r.code != 0 && !o.unmet {
		w.stop("a change cannot be applied: "+changeReason(r.stderr), "%s", c.kind)
	}
	if c.next.yaml() != w.policy.yaml() {
		w.previous, w.policy = w.policy, c.next
	}
	w.connectOutsiders()
	o.applied = w.state()
	w.admit()
	if !o.unmet {
		w.observe()
	}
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
	w.note("apply (forced: %t): %s", slices.Contains(args, changeForce), r)
	return r
}

// reapply applies the policy that is in force.
func (w *flowWorld) reapply() {
	if r := w.invoke(w.fileArgs(w.policy)); r.code != 0 {
		w.stop("the policy in force cannot be applied: "+changeReason(r.stderr), "exit %d", r.code)
	}
}
