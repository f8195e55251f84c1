package learn

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Result is a policy with learned lines. It admits every recorded operation that is not in Left.
type Result struct {
	Files       *policyfiles.Files
	Changes     []yamledit.Change
	Removed     []yamledit.Change // lines with a word of an earlier run
	Profiles    []Profile
	Questions   []Question // the unanswered questions
	Left        []Refusal
	Findings    []audit.Finding // errors and warnings of the audit that the old policy did not have
	Unenforced  []string        // the buckets whose new limits to some keys apply may refuse
	Notes       []string
	Shared      []Sharing
	Tightened   []string // the profiles that were as found
	AsFound     []string // the users that were seen, and stay as found
	Refined     []string // the profiles that lose their use line
	Loose       []Loose  // the profiles that have one
	Unconfirmed []Doubt
	Runs        Runs // what the next run needs
}

// Profile compares the grants of a profile with what its programs used.
type Profile struct {
	Name                      string
	New                       bool
	Set                       []string // placeholder values, as NAME=VALUE
	Grants, Unused, Wildcards int
}

// Added returns the new lines as YAML, under their sections and profiles.
func (r *Result) Added() []string { return asYAML(r.Changes) }

func asYAML(changes []yamledit.Change) []string {
	text := []byte("policy: added\n")
	for _, c := range changes {
		text, _ = yamledit.Apply(text, c) // each was applied to the policy before
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")[1:]
}

func (l *learner) note(format string, args ...any) {
	l.result.Notes = slice.AppendNew(l.result.Notes, fmt.Sprintf(format, args...))
}

func (q Question) String() string { return "open question: " + q.Profile + " " + q.Text }

// noteQuestions leaves each open question as a comment above its profile, and removes the comments of those that were answered.
func (l *learner) noteQuestions() error {
	answered := map[string]bool{}
	for q, answer := range l.answers {
		answered["# "+q.String()] = answer != Unanswered
	}
	var all []byte
	files := policyfiles.Rewrite(l.policy.Files, func(f policyfiles.File) (data []byte) {
		for line := range bytes.Lines(f.Data) {
			if !answered[string(bytes.TrimSpace(line))] {
				data = append(data, line...)
			}
		}
		all = append(all, data...)
		return data
	})
	var comments []yamledit.Change
	for _, q := range l.result.Questions {
		if !bytes.Contains(all, []byte(q.String())) {
			comments = append(comments, yamledit.Change{Path: []string{"profiles", q.Profile}, Comment: q.String()})
		}
	}
	var err error
	l.policy, err = l.changed(files, comments...)
	return err
}

// conclude checks every operation against the final policy and fills in the result.
func (l *learner) conclude() error {
	if err := l.waive(); err != nil {
		return err
	}
	if err := l.noteQuestions(); err != nil {
		return err
	}
	for _, p := range l.programs {
		if err := l.refresh(p); err != nil {
			return err
		}
		l.result.Left = append(l.result.Left, p.misfits(l.policy)...)
		for _, n := range slice.Filter(p.missing(p.needs), func(n *need) bool { return !n.expected }) {
			r := p.refusal(l.policy, n)
			why := cmp.Or(n.left, &problem.Problem{What: "no line of a policy grants it", Hint: "write it below rows: in the profile"})
			text := problem.Problem{What: why.What, Got: why.Got, Want: why.Want}
			if r.Why, r.Hint = text.Error(), why.Hint; r.Denied {
				r.Why, r.Hint = "the profile denies it", "cotalctl compile shows the deny and the row that it comes from"
			}
			l.result.Left = append(l.result.Left, r)
		}
		may, err := l.policy.permissions(p.Role)
		if err != nil {
			return err
		}
		l.count(p, may)
		l.describeSharing(p)
		l.describeLoose(p, may)
	}
	if l.result.Removed != nil || l.result.Refined != nil {
		if f := newFailure(l.policy.Contract, failures(l.old.Contract)); f != nil {
			return &problem.Problem{Pos: f.Pos, What: "with the finer lines, " + f.What,
				Hint: "write the line that this test needs, and run learn again"}
		}
	}
	l.rememberRuns()
	l.noteRollups()
	l.result.Files = l.policy.Files
	if l.old.Has(l.policy.Files) {
		return nil
	}
	if err := l.checkOtherEnvironments(); err != nil {
		return err
	}
	findings, err := l.audit()
	l.result.Findings = findings
	return err
}

// checkOtherEnvironments refuses lines that break an environment which the program did not run in.
func (l *learner) checkOtherEnvironments() error {
	for _, name := range l.policy.Files.Environments() {
		if name == l.policy.Files.Environment() {
			continue
		}
		old, err := Open(l.old.Files.In(name))
		if err != nil { // it was broken before
			continue
		}
		next, err := Open(l.policy.Files.In(name))
		broken := cmp.Or(problem.From(err)...)
		if err == nil {
			broken = newFailure(next.Contract, failures(old.Contract))
		}
		if broken != nil {
			return &problem.Problem{Pos: broken.Pos, What: "the new lines would break environment " + name + ": " + broken.What,
				Hint: "settle that by hand, or run learn with --env " + name}
		}
	}
	return nil
}

// count adds a profile's grant counts to the result, using the parameter values of its first program.
func (l *learner) count(first *program, may *subject.Permissions) {
	if slices.ContainsFunc(l.result.Profiles, func(p Profile) bool { return p.Name == first.Profile }) {
		return
	}
	all, sharing := &program{perms: may}, 0
	for _, p := range l.programs {
		if p.Profile == first.Profile {
			all.needs, sharing = append(all.needs, p.needs...), sharing+1
		}
	}
	out := Profile{Name: first.Profile, New: l.old.profile(first.Profile) == nil, Unused: len(all.unused())}
	if sharing > 1 && out.New {
		l.result.Notes = append(l.result.Notes,
			fmt.Sprintf("%d programs share profile %s, so each gets the grants of all", sharing, out.Name))
	}
	for g := range may.Allows(subject.Pub, subject.Sub) {
		if out.Grants++; !g.Pattern.IsLiteral() {
			out.Wildcards++
		}
	}
	for _, name := range sorted.Keys(first.Values) {
		if l.policy.profile(out.Name).TypeOf(name) == nil {
			continue
		}
		out.Set = append(out.Set, name+"="+first.Values[name])
		if !out.New && l.old.profile(out.Name).TypeOf(name) == nil {
			l.result.Notes = append(l.result.Notes,
				fmt.Sprintf("every user of profile %s now needs a value for {%s}; the inbox prefix is %s",
					out.Name, name, l.policy.profile(out.Name).Inbox.Source))
		}
	}
	l.result.Profiles = append(l.result.Profiles, out)
}

// unused returns the grants that no operation of the program matches.
func (p *program) unused() (grants []subject.Grant) {
	for g := range p.perms.Allows(subject.Pub, subject.Sub) {
		used := func(n *need) bool {
			return n.dir == g.Dir &&
				(g.Pattern.Matches(n.Example) || n.exact && n.Folds != nil && subject.Covers(subject.Pattern(n.Subject), g.Pattern))
		}
		if !slices.ContainsFunc(p.needs, used) {
			grants = append(grants, g)
		}
	}
	return grants
}

// audit returns the findings that the new lines cause. It fails if any profile does not compile.
func (l *learner) audit() (added []audit.Finding, _ error) {
	known := map[string]bool{}
	for _, p := range []*Policy{l.old, l.policy} {
		if p.Contract == nil {
			continue
		}
		report, err := audit.Contract(audit.Config{Contract: p.Contract, Space: p.Contract.Name, Now: l.Now, OnlyGrants: true})
		if err != nil {
			return nil, err
		}
		if err := report.Failed().Err(); err != nil {
			return nil, err
		}
		for _, f := range report.Findings {
			id := strings.Join([]string{f.Code, f.Subject, f.Entry, f.Message}, "\n")
			if p != l.old && !known[id] && f.Severity != audit.Note && f.Counts() {
				added = append(added, f)
			}
			known[id] = true
		}
	}
	return added, nil
}
