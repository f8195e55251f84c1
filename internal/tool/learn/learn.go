package learn

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// Limits of one run. Every attempt loads the whole policy.
const (
	maxAttempts  = 500
	maxQuestions = 50
)

// Options configure Learn.
type Options struct {
	Name string // name for a new policy; any text
	Host string // the name of the machine that the programs ran on, if it is known
	User string // a user to list under the programs' profile
	Ask  func(Question) Answer
	Now  time.Time // dates new waivers; if it is zero, none is written
	// AskRefused asks before granting an operation that a server refused. A log also contains attempts that should stay refused.
	AskRefused bool
	// Tighten replaces as_found in the profiles of the programs. Otherwise users as found stay so.
	Tighten bool
}

type learner struct {
	Options
	ctx         context.Context
	old, policy *Policy
	programs    []*program
	answers     map[Question]Answer
	failing     problem.Problems // the tests that the old policy fails
	attempts    int
	result      Result
}

// Learn returns the policy with the lines that the record needs. It writes no file. If a wildcard that the user has agreed to would cost a
// grant that the single words get, it leaves the questions about words open.
func (j *Judge) Learn(ctx context.Context, seen record.Seen, o Options) (*Result, error) {
	given, ask, widened := map[Question]Answer{}, o.Ask, false
	o.Ask = func(q Question) Answer {
		given[q] = ask(q)
		widened = widened || q.Topic == Words && given[q] == Yes
		return given[q]
	}
	wide, err := j.learn(ctx, seen, o)
	if err != nil || !widened || wide.Left == nil {
		return wide, err
	}
	maps.DeleteFunc(given, func(q Question, answer Answer) bool { return q.Topic == Words && answer == Yes })
	o.Ask = func(q Question) Answer { return given[q] }
	narrow, err := j.learn(ctx, seen, o)
	if err != nil || len(narrow.Left) > len(wide.Left) {
		return wide, err
	}
	for _, r := range wide.Left {
		if !slices.ContainsFunc(narrow.Left, func(n Refusal) bool { return n.Profile == r.Profile && n.Operation == r.Operation }) {
			narrow.Notes = append(narrow.Notes, "yes was not applied to the words, and --grant words will not help: "+r.Operation+
				" would then be refused: "+r.Why)
			return narrow, nil
		}
	}
	return wide, nil
}

func (j *Judge) learn(ctx context.Context, seen record.Seen, o Options) (*Result, error) {
	programs, err := j.programs(seen)
	if err != nil {
		return nil, err
	}
	l := &learner{Options: o, ctx: ctx, old: j.policy, policy: j.policy, programs: programs, answers: map[Question]Answer{}}
	if l.old.Contract != nil {
		l.failing = failures(l.old.Contract)
	}
	if err := l.tighten(); err != nil {
		return nil, err
	}
	if err := l.addProfiles(); err != nil {
		return nil, err
	}
	// addInbox runs twice: first because serve lines need the requesters' inboxes, and last because a new placeholder changes a private inbox.
	for _, step := range []func(*program){l.prepare, l.addAccount, l.addConnectionTypes, l.askRefused, l.askGrants, l.compareRuns,
		l.askInstances, l.askWords, l.openEnds, l.addCalls, l.addInbox, l.addServices, l.addRest, l.addInbox, l.leaveOwnStores} {
		for _, p := range programs {
			if err := cmp.Or(ctx.Err(), l.refresh(p)); err != nil {
				return nil, err
			}
			step(p)
		}
	}
	l.listUser()
	return &l.result, cmp.Or(ctx.Err(), l.conclude())
}

// addProfiles declares the profiles that are new, without lines.
func (l *learner) addProfiles() (err error) {
	for _, p := range l.programs {
		if l.policy.profile(p.Profile) != nil {
			continue
		}
		if l.attempts++; l.attempts > maxAttempts/2 {
			return &problem.Problem{What: fmt.Sprintf("the programs have more than %d different names", maxAttempts/2),
				Hint: "watch fewer programs, or give them one profile with --profile"}
		}
		data := l.policy.Data
		if l.policy.Contract == nil {
			data = l.newPolicy(string(data))
		}
		if l.policy, err = l.changed(data, yamledit.Change{Path: []string{"profiles", p.Profile}, Value: "{}"}); err != nil {
			return &problem.Problem{Pos: problem.Pos{File: l.old.File},
				What: "cannot add profile " + p.Profile + ": " + problem.From(err)[0].What,
				Hint: "choose another name with --profile, or a new file with --policy"}
		}
	}
	return nil
}

// newPolicy returns a new policy that keeps the file's existing comments at the top.
func (l *learner) newPolicy(comments string) []byte {
	newline := "\n"
	if strings.Contains(comments, "\r\n") {
		newline = "\r\n"
	}
	if comments = strings.TrimSpace(comments); comments != "" {
		comments += newline
	}
	return []byte(comments + "policy: " + strings.ToLower(strings.ReplaceAll(cmp.Or(Name(l.Name), "learned"), "_", "-")) + newline)
}

func (l *learner) prepare(p *program) {
	for _, n := range p.needs {
		if n.screen(); !writable(n.Subject) && p.Values.placeholders(n.Subject, ".") != n.Subject {
			n.leave("a literal subject cannot have a placeholder", "leave out --set, and give this user a profile of its own")
		}
	}
}

// refresh compiles the program's profile again, since the lines of other profiles can change it.
func (l *learner) refresh(p *program) error {
	perms, err := l.policy.permissions(p.Role)
	if err == nil {
		p.perms = perms
	}
	return err
}

func (l *learner) changed(data []byte, changes ...yamledit.Change) (_ *Policy, err error) {
	for _, c := range changes {
		if data, err = yamledit.Apply(data, c); err != nil {
			return nil, err
		}
	}
	return Open(l.old.File, data)
}

// edit makes a change that grants no operation. If the policy would not load with it, conclude reports what the program then lacks.
func (l *learner) edit(c yamledit.Change) error {
	policy, err := l.changed(l.policy.Data, c)
	if err == nil {
		l.policy, l.result.Changes = policy, append(l.result.Changes, c)
	}
	return err
}

// draft is the policy with one more line.
type draft struct {
	policy  *Policy
	perms   *subject.Permissions
	changes []yamledit.Change
}

// try loads, compiles and tests the policy with a line.
func (l *learner) try(p *program, pr proposal) (d draft, err error) {
	if l.attempts++; l.attempts > maxAttempts || l.ctx.Err() != nil {
		return d, &problem.Problem{What: fmt.Sprintf("one run tries at most %d lines", maxAttempts),
			Hint: "write wildcards for such subjects, or run learn again"}
	}
	if d.changes, err = l.declare(p, pr.store); err != nil {
		return d, err
	}
	if pr.key == "inspect" && pr.store.name != "" { // that line does not say the kind, so only the key is unambiguous
		pr.value = scalar(l.key(p, pr.store))
	}
	if !pr.declareOnly {
		d.changes = append(d.changes, l.declareParams(p, pr.value)...)
		d.changes = append(d.changes,
			yamledit.Change{Path: []string{"profiles", p.Profile, pr.key}, Value: pr.value, Comment: pr.comment, Replace: pr.key == "inbox"})
	}
	if d.policy, err = l.changed(l.policy.Data, d.changes...); err != nil {
		return d, err
	}
	if d.perms, err = d.policy.permissions(p.Role); err != nil {
		return d, err
	}
	for _, f := range failures(d.policy.Contract) {
		if !slices.ContainsFunc(l.failing, func(old *problem.Problem) bool { return cmp.Or(old.About, old.What) == cmp.Or(f.About, f.What) }) {
			return d, &problem.Problem{What: f.What, Hint: "change the program, or the tests and users of the policy"}
		}
	}
	return d, nil
}

func failures(c *contract.Contract) problem.Problems {
	return append(problem.From(apply.CheckUsers(c)), problem.From(apply.RunTests(c))...)
}

// declareParams declares the new placeholders of a line whose values are not single tokens.
func (l *learner) declareParams(p *program, line string) (changes []yamledit.Change) {
	for _, name := range sorted.Keys(p.Values) {
		value, kind := p.Values[name], "dotted"
		if strings.Contains(value, ",") {
			kind = "list"
		}
		if strings.ContainsAny(value, ".,") && strings.Contains(line, "{"+name+"}") && l.policy.profile(p.Profile).TypeOf(name) == nil {
			changes = append(changes, yamledit.Change{Path: []string{"profiles", p.Profile, "params", name}, Value: kind})
		}
	}
	return changes
}

// propose adds a line to the policy if it allows an operation that is still refused.
func (l *learner) propose(p *program, pr proposal) (kept bool) {
	missing := p.missing(pr.needs)
	if missing == nil {
		return false
	}
	d, err := l.try(p, pr)
	if err != nil {
		for _, n := range missing {
			n.left = problem.From(err)[0]
		}
		if pr.store.name != "" {
			p.blocked[pr.store.name] = problem.From(err)[0]
		}
		return false
	}
	if !pr.declareOnly && len(refusedBy(d.perms, missing)) == len(missing) {
		return false
	}
	l.policy, p.perms = d.policy, d.perms
	l.result.Changes = append(l.result.Changes, d.changes...)
	return true
}
