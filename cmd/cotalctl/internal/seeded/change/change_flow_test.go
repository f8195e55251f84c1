//go:build integration

package change

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// Counts with a special meaning.
const (
	flowQuestions     = "--at questions"
	flowDisagreements = "--at disagreements"
)

// TestChangeFlow renames, splits, removes and reverts while services are connected, in each target of apply. who-can --at must agree with
// what the clients could do after each step. The plan must name who gains or loses new messages while its lines stay, the live
// subscriptions that end, and the requests to a service that a stream begins to acknowledge. A backlog keeps its reader while the stores
// cannot be read. TestJudge follows the stored messages. The test takes the flags of TestChange, but shrinks nothing.
//
//	go test -tags integration ./cmd/cotalctl/internal/seeded/change -run 'TestChangeFlow$' -v -changes 340 -keep-going
func TestChangeFlow(t *testing.T) {
	t.Parallel()
	if *changeCount > 100 {
		defer debug.SetGCPercent(debug.SetGCPercent(400))
	}
	counts := map[string]int{flowDisagreements: 0}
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
	for _, name := range []string{flowQuestions, "messages processed", "changes that need consent"} {
		if counts[name] == 0 {
			t.Errorf("%s: got 0, want some", name)
		}
	}
}

// flowWorld is one history of TestChangeFlow.
type flowWorld struct {
	*changeWorld
	dice             *flowDice
	seed             uint64
	policy, previous flowPolicy
	leavers          []string // the users and profiles that a refused run took out of previous, before its change was forced
	leftovers        bool     // the last run has named some

	clients []*flowClient
	barred  map[[2]string]bool // the users who are revoked by hand, by the profile's first name and their own
	answers []flowAnswer
	reached flowReach // under the policy in force
}

// flowChange is a run of apply.
type flowChange struct {
	kind string
	next flowPolicy
	args []string // nil applies the file
}

func flowPlay(base *changeWorld, seed uint64) {
	d := base.newDice(seed)
	w := &flowWorld{changeWorld: base, dice: &flowDice{changeDice: d}, seed: seed, barred: map[[2]string]bool{}}
	w.begin()
	for end := w.counts["changes"] + changesPerHistory; w.counts["changes"] < end; {
		w.manageUsers()
		w.traffic()
		if w.extra.chance(10) {
			w.removeReaderUnseen()
		}
		w.listen()
		switch {
		case w.extra.chance(15):
			w.change(flowChange{kind: "change the exports", next: w.policy.withOtherExports(w.extra)})
		case w.leftovers && d.chance(20):
			w.deleteLeftovers()
		case w.previous.Accounts != nil && d.chance(12):
			w.change(w.revert())
		default:
			w.edit()
		}
	}
	w.compareAnswers()
	if w.extra.chance(60) {
		w.editRequests()
	}
}

func (w *flowWorld) begin() {
	w.policy = w.dice.firstPolicy()
	w.policy.Writers = !w.basic
	if w.extra.chance(40) {
		w.policy = w.policy.withOtherExports(w.extra)
	}
	w.note("the policy is:%s", changeDiff("", w.policy.yaml()))
	if w.target.server == nil {
		w.invoke(w.fileArgs(w.policy))
		w.target.startSpace()
	}
	w.reapply()
	w.connectOutsiders()
	w.admit()
	w.reached = w.reach()
	w.startServices()
	w.observe()
}

// edit makes a change, and may revert it.
func (w *flowWorld) edit() {
	kind, next := w.dice.nextPolicy(w.policy, flowEdits, flowEdits, flowEdits, flowHandovers)
	if w.extra.chance(10) && len(next.Accounts) == len(w.policy.Accounts) {
		next = next.withOtherExports(w.extra)
	}
	w.change(flowChange{kind: kind, next: next})
	if w.dice.chance(25) {
		w.change(w.revert())
	}
}

// revert uses the old file if --previous, which lets no leaver return, would give a policy that the services cannot work with.
func (w *flowWorld) revert() flowChange {
	stored := changeCopy(w.previous)
	stored.Services = slices.DeleteFunc(stored.Services, func(s flowService) bool { return slices.Contains(w.leavers, s.Name) })
	lacksUser := slices.ContainsFunc(stored.Services, func(s flowService) bool { return slices.Contains(w.leavers, s.Name+".main") })
	lacksWriter := slices.Contains(w.leavers, "writer_two")
	workable := stored.valid() && !lacksUser && !lacksWriter
	if w.dice.chance(50) && workable {
		return flowChange{"revert by --previous", stored, w.applyArgs("--previous")}
	}
	return flowChange{"revert by the old file", w.previous, nil}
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
	w.noteEdit("the file is edited", p)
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
	if _, found := workLeft(plan.Items); found || plan.code != 0 {
		w.stop(kind, "the policy is no longer in force")
	}
}
