package learncmd

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
	"github.com/cotalctl/cotalctl/internal/core/apply/found"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/learn"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// lesson compares the recorded operations, from the relay or from a log, with the policy, and extends the policy.
type lesson struct {
	*LearnCmd
	repeat  string // the arguments that repeat this recording, for use in hints
	holder  learn.Role
	policy  *learn.Policy
	judge   *learn.Judge
	answers *bufio.Reader // nil if no questions are asked

	askRefused bool            // see learn.Options
	host       string          // see learn.Options
	live       []subject.Entry // see learn.Options
	source     learn.Source
}

// openLesson checks the flags and the policy before anything is watched. program is the program's name if only one is watched, else "".
func (c *LearnCmd) openLesson(program, repeat string) (*lesson, error) {
	values, err := learn.ParseValues(c.Set)
	switch {
	case err != nil:
		return nil, exit.Usage(err, "write --set user=alice")
	case c.Profile != learn.Name(c.Profile):
		return nil, exit.Usage(fmt.Errorf("--profile %q is not a valid name", c.Profile),
			"write --profile "+cmp.Or(learn.Name(c.Profile), "app"))
	case c.Check && c.ListUser != "":
		return nil, exit.Usage(errors.New("--check writes nothing, so --list-user has no effect"), "remove one of them")
	case c.Check && c.Coarse:
		return nil, exit.Usage(errors.New("--check writes nothing, so --coarse has no effect"), "remove one of them")
	case c.Check && len(c.Grant) > 0:
		return nil, exit.Usage(errors.New("--check writes nothing, so --grant has no effect"), "remove one of them")
	}
	l := &lesson{LearnCmd: c, repeat: repeat, holder: learn.Role{Profile: cmp.Or(c.Profile, learn.Name(program)), Values: values, Guessed: c.Profile == ""}}
	if err := l.load(); err != nil {
		return nil, err
	}
	if c.Check && l.policy.Contract == nil {
		return nil, exit.Failed(fmt.Errorf("there is no policy to check in %s", c.Policy), "name one with --policy, or leave out --check")
	}
	if name := l.holder.Profile; c.Check && name != "" && l.policy.Contract.Profiles[name] == nil && !l.mayBeListed(name) {
		return nil, exit.Usage(fmt.Errorf("%s has no profile %s to check", c.Policy, name),
			"name one with --profile: "+textfmt.Some(contract.DeclaredProfiles(l.policy.Contract), 10))
	}
	if c.Coarse && (l.policy.Contract == nil || c.Profile != "" && l.policy.Had(c.Profile) == nil) {
		return nil, exit.Usage(learn.NoCeiling(cmp.Or(l.holder.Profile, c.Policy)), "")
	}
	if !c.Check {
		if _, err := l.readRuns(); err != nil {
			return nil, err
		}
		if err := policyfiles.Writable(l.policy.Files, l.holder.Profile); err != nil {
			return nil, exit.Failed(fmt.Errorf("cannot write %s: %w", show.Path(c.Policy), err),
				"change that, name another file with --policy, or use --check")
		}
	}
	return l, nil
}

// mayBeListed reports whether a program without a profile of its name may still be a user of the policy.
func (l *lesson) mayBeListed(name string) bool {
	c := l.policy.Contract
	stated := len(contract.AsFound(c)) > 0 || slices.ContainsFunc(c.Users, func(u contract.User) bool { return u.Login != "" })
	return contract.FoundProfile(c, name) != nil || stated && l.holder.Guessed
}

// otherNames returns what else the logins in a log are known by: from the server's configuration, and from this environment.
func (l *lesson) otherNames() (map[string][]string, error) {
	c, names := l.policy.Contract, map[string][]string{"": {"authorization token"}}
	if c == nil {
		return nil, nil
	}
	for _, pair := range os.Environ() {
		name, value, _ := strings.Cut(pair, "=")
		if value != "" {
			names[value] = append(names[value], "$"+name)
		}
	}
	path := cmp.Or(l.In, conf.AppliedTo(filepath.Dir(l.Policy), c.Name))
	if path == "" {
		return names, nil
	}
	estate, err := inventory.Read(inventory.Options{}, path)
	if err != nil {
		return nil, err
	}
	if l.In != "" && len(estate.Unread) > 0 {
		return nil, estate.Unread.Err()
	}
	for _, u := range estate.Users {
		if u.Set != nil {
			continue
		}
		known := found.Names(u)
		for _, name := range known {
			names[name] = known
		}
		if inventory.IsNoAuthUser(u) {
			names[""] = known
		}
	}
	return names, nil
}

// load reads the policy, unless it is unchanged since the last call.
func (l *lesson) load() error {
	data, err := source.ReadFileUpTo(l.Policy, source.MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Stat(filepath.Dir(l.Policy))
	}
	if err != nil {
		return exit.Failed(fmt.Errorf("policy %s: %w", l.Policy, err), "--policy names a YAML file in a directory that exists")
	}
	files := target.Recall(spacedir.Target{Dir: l.Watch.Dir}.Home(), policyfiles.Follow(l.Policy, data).In(l.Watch.Env), nil)
	if l.policy != nil && l.policy.Has(files) {
		return nil
	}
	if l.policy, err = learn.Open(files); err == nil && l.policy.Contract != nil {
		err = apply.Compiles(l.policy.Contract)
	}
	if err != nil {
		return err
	}
	if l.holder.Names, err = l.otherNames(); err != nil {
		return err
	}
	if l.judge, err = learn.NewJudge(l.policy, l.holder); err != nil {
		return exit.Usage(err, "")
	}
	return nil
}

// reload picks up edits made to the policy during the watch. If the file is now invalid or gone, it keeps the old policy and returns an
// error.
func (l *lesson) reload() error {
	next := *l
	if err := next.load(); err != nil {
		return err
	}
	if next.policy.Contract == nil && l.policy.Contract != nil {
		return exit.Failed(fmt.Errorf("%s was removed or emptied while learn ran", show.Path(l.Policy)), "restore it")
	}
	*l = next
	return nil
}

// newRecord returns the record to fill. If program is set, all connections belong to it.
func (l *lesson) newRecord(program string) *record.Record {
	keep := sorted.Values(l.holder.Values)
	if c := l.policy.Contract; c != nil && l.holder.Profile == "" {
		for _, u := range c.Users {
			keep = append(keep, sorted.Values(u.Values)...)
		}
	}
	return record.New(record.Options{Program: program, Keep: keep, Observe: l.judge.Observe})
}

// finish checks the recorded operations against the policy, or adds the lines that they need.
func (l *lesson) finish(a *app.App, seen record.Seen) error {
	if l.Check {
		return l.check(a, seen)
	}
	broken := l.reload()
	if !l.Yes && app.CanAnswer(a.Stdin) {
		l.answers = bufio.NewReader(a.Stdin)
	}
	name := strings.TrimSuffix(filepath.Base(l.Policy), filepath.Ext(l.Policy))
	if name == "policy" {
		name = l.holder.Profile
	}
	earlier, unread := l.readRuns()
	broken = cmp.Or(broken, unread)
	r, err := l.judge.Learn(a.Ctx, seen, learn.Options{Name: name, Host: l.host, Now: a.Now(), User: l.ListUser, AskRefused: l.askRefused,
		Tighten: l.holder.Profile != "" || len(l.User) > 0,
		Coarse:  l.Coarse, Live: l.live, Earlier: earlier, Source: l.source, AnyWord: slices.Contains(l.Grant, learn.Words),
		Ask: func(q learn.Question) learn.Answer { return l.decide(a, q) }})
	if err != nil {
		return err
	}
	l.noteUnusedValues(r)
	l.printResult(a, r, seen)
	if broken != nil {
		app.PrintLines(a.Stderr, "cotalctl: nothing was written; the result above is for "+l.Policy+" as it was at the start")
		return broken
	}
	changed := !l.policy.Has(r.Files) && !l.couldBreak(r, seen)
	if changed {
		if err := l.write(a, r); err != nil {
			return err
		}
	}
	if len(r.Profiles) > 0 && !l.couldBreak(r, seen) {
		l.writeRuns(a, r.Runs)
	}
	if l.JSON() {
		if err := app.WriteJSON(a.Stdout, l.document(r, seen, changed)); err != nil {
			return err
		}
	} else if changed {
		app.PrintLines(a.Stdout, "wrote "+l.changedFiles(r))
		a.Next("%s", l.nextStep(r, seen))
	}
	return learnExit(seen, needsDecision(r) || !l.Coarse && r.Loose != nil)
}

func (l *lesson) changedFiles(r *learn.Result) string {
	return cmp.Or(strings.Join(policyfiles.Changed(l.policy.Files, r.Files), ", "), l.Policy)
}

// couldBreak reports whether nothing may be written, because the lines would not serve a program that works today. A person who has
// answered every question decides alone.
func (l *lesson) couldBreak(r *learn.Result, seen record.Seen) bool {
	return len(r.Tightened)+len(r.Refined) > 0 && (len(seen.Partial) > 0 || r.Questions != nil || l.answers == nil && needsDecision(r))
}

func (l *lesson) write(a *app.App, r *learn.Result) error {
	if l.answers != nil && l.prompt(a, "write it?", !dangerous(r)) != learn.Yes {
		return cmp.Or(a.Ctx.Err(), exit.Refused(errors.New("not confirmed; nothing was written"), "answer y, or add --yes"))
	}
	if err := policyfiles.Save(l.policy.Files, r.Files); err != nil {
		return exit.Failed(fmt.Errorf("cannot write %s: %w", show.Path(l.Policy), err),
			"nothing was written; copy the lines above, or run it again")
	}
	return nil
}

func (l *lesson) decide(a *app.App, q learn.Question) learn.Answer {
	switch {
	case slices.Contains(l.Grant, q.Topic):
		return learn.Yes
	case l.answers == nil:
		return learn.Unanswered
	}
	return l.prompt(a, q.Profile+" "+q.Text, false)
}

// prompt asks until the answer is yes, no or empty. The end of the input and Ctrl-C leave the question unanswered.
func (l *lesson) prompt(a *app.App, question string, defaultYes bool) learn.Answer {
	choices, fallback := " [y/N] ", "n"
	if defaultYes {
		choices, fallback = " [Y/n] ", "y"
	}
	for a.Ctx.Err() == nil {
		fmt.Fprint(a.Stderr, textfmt.Escape(question)+choices)
		line, err := app.ReadAnswer(a.Ctx, l.answers)
		switch word := cmp.Or(line, fallback); {
		case err != nil:
			return learn.Unanswered
		case word == "y" || word == "yes":
			return learn.Yes
		case word == "n" || word == "no":
			return learn.No
		}
	}
	return learn.Unanswered
}
