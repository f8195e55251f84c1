package state

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/git"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
)

// Checkout is a policy or contract that a run is about to apply, to any target.
type Checkout struct {
	File    string            // "" for a version that the target itself has kept
	Text    []byte            // of a policy
	Texts   map[string][]byte // of a contract, whose folder File is
	Same    bool              // it is the text in force
	Replace bool              // accept it without a check
	// Strict also refuses what may be old, and not only what is known to be. That is for a policy in a shared state.
	Strict bool
	// Reverts reports whether it says the same as the version before the applied one, as after a commit for another environment. It may be nil.
	Reverts func() bool
	// AdmitsUsers reports whether it adds or changes a user, other than one of a change that --previous has undone. It may be nil.
	AdmitsUsers func() bool
	// Undoes reports whether it takes back a change that came with a commit which it lacks. atFork reads a file, by its name or "" for
	// the main one, as it was when the two histories parted; the text is nil if that is unknown. If atFork is nil, any change counts.
	Undoes func(atFork func(name string) []byte) bool
}

const (
	replaceHint = "; --replace applies it as it is"
	maxBehind   = 32
)

var (
	errNoRepository = errors.New("is not in a git repository")
	errShallow      = errors.New("is in a shallow clone, which does not show its last change")
)

// position is what git knows of a checkout.
type position struct {
	Checkout
	tracked
	ctx     context.Context
	id      string // the last commit that touched it
	shallow bool
	unknown bool   // no commit has it, as if it is generated, so it is as old as its checkout
	edited  string // a file that is not as committed, or ""
}

// Follow refuses a checkout that would undo the commit which was last applied. It returns the record for after the run, and a doubt that
// the plan must show, or "".
func (c Checkout) Follow(ctx context.Context, was target.Commit) (next target.Commit, doubt string, err error) {
	if c.File == "" {
		return c.departing(was), "", nil
	}
	p, err := c.find(ctx)
	switch {
	case ctx.Err() != nil:
		return was, "", ctx.Err()
	case err == nil:
		return p.follow(was)
	case c.Same || was.ID == "":
		return was, "", nil
	case c.Replace:
	case c.Strict:
		return was, "", refuseFile(c.File, fmt.Errorf("%w, so it may be an old version (%w)", errNoRepository, err), "apply it from a clone")
	default:
		doubt = fmt.Sprintf("was last applied from commit %.12s, and git cannot tell whether this version is older", was.ID)
	}
	return c.departing(was), doubt, nil
}

// departing returns the record for a text that no commit stands for.
func (c Checkout) departing(was target.Commit) target.Commit {
	was.Departed = was.Departed || !c.Same
	return was
}

func refuseFile(file string, why error, hint string) error {
	return exit.Refused(fmt.Errorf("%s %w; nothing was changed", show.Path(file), why), hint+replaceHint)
}

func (c Checkout) find(ctx context.Context) (p position, err error) {
	p = position{Checkout: c, tracked: track(c.File, c.Text), ctx: ctx}
	if c.Texts != nil {
		p.tracked = trackContract(c.File, c.Texts)
	}
	if !c.Strict && git.Root(p.folder) == "" {
		return p, errNoRepository
	}
	shallow, err := p.git("rev-parse", "--is-shallow-repository")
	if err != nil {
		return p, err
	}
	p.shallow = shallow == "true"
	p.edited = p.uncommitted(ctx)
	if p.id, err = p.commits(ctx, "-1"); p.id == "" {
		p.unknown = true
		p.id, err = p.git("rev-parse", "--verify", "HEAD")
	}
	if c.Strict && p.edited != "" { // there may be no commit at all
		return p, nil
	}
	return p, err
}

func (p position) git(args ...string) (string, error) {
	return gitIn(p.folder).Text(p.ctx, nil, args...)
}

func (p position) follow(was target.Commit) (next target.Commit, doubt string, err error) {
	if p.Strict && (p.shallow || p.edited != "") {
		return p.departing(was), "", p.checkCommitted()
	}
	follows, unchanged := p.compare(was)
	newest := cmp.Or(was.Left, &was)
	skipped := was.Left != nil && p.id != was.ID && p.id != newest.ID && p.isOlder(*newest)
	follows = follows && !skipped
	older := skipped || !follows && p.isOlder(was)
	assumed := !follows && !older && (p.shallow || p.unknown) // by its date
	stale := !follows && !assumed
	supersedes := !stale && was.Departed && p.edited == "" // a commit takes the place of a text without one
	returns := supersedes && (unchanged || p.Reverts != nil && p.Reverts())
	amended := p.Same && stale && !older && was.Departed && p.edited == "" && !p.Strict // it has committed what was applied without one
	switch {
	case p.Replace, amended:
	case p.Same && (stale || returns):
		return was, "", nil
	case stale && (p.Strict || p.undoes(was, older)):
		return was, "", exit.Refused(fmt.Errorf("this checkout %w: %s was last applied from commit %.12s, which it lacks; nothing was changed",
			target.ErrOutdated, show.Path(p.File), newest.ID),
			"pull; if you mean to go back, or that commit was changed on its way here,"+replaceHint[1:])
	case older && p.edited != "":
		return p.departing(was), "", nil
	case older:
		return was, "", nil
	case returns && p.Strict:
		return was, "", refuseFile(p.File, errors.New("was replaced by --previous, --as-found or --replace, and has not changed since"),
			"commit the policy that should be in force")
	case returns && unchanged && p.AdmitsUsers != nil && p.AdmitsUsers():
		return was, "", refuseFile(p.File, fmt.Errorf("%w: a version with other users was applied without a commit", target.ErrOutdated),
			"pull, or commit the policy that should be in force")
	case returns:
		doubt = "undoes a version that was applied without a commit"
	case supersedes && !p.Same && p.undoes(was, false):
		doubt = "may undo a version that was applied without a commit"
	case assumed && !p.Same && p.undoes(was, false):
		doubt = fmt.Sprintf("may undo commit %.12s, and git cannot tell whether this version has its changes", was.ID)
	}
	next = was
	if was.ID != p.id {
		next = p.describe()
	}
	if was.ID != p.id && was.ID != "" && (!stale || amended) {
		for _, id := range append([]string{was.ID}, was.Behind...) {
			next.Behind = slice.AppendNew(next.Behind, id)
		}
		next.Behind = next.Behind[:min(len(next.Behind), maxBehind)]
	}
	if older {
		next.Left = newest
	}
	next.Departed = p.edited != ""
	return next, doubt, nil
}

// checkCommitted refuses a shallow clone even if the policy is unchanged, so that a job's first run shows the fault.
func (p position) checkCommitted() error {
	switch {
	case p.Replace:
	case p.shallow:
		return refuseFile(p.File, errShallow, "run git fetch --unshallow, or check out with fetch-depth: 0")
	case !p.Same:
		return refuseFile(p.edited, errors.New("has changes that are not committed, so the next run from git would undo them"), "commit it")
	}
	return nil
}

// compare reports whether the checkout has the commit that was last applied, or one that has replaced it, and whether it has no later text.
func (p position) compare(was target.Commit) (follows, unchanged bool) {
	if was.ID == "" || was.ID == p.id {
		return true, was.ID == p.id
	}
	p.include = was.Include
	if has := p.has(was.ID); has || p.shallow { // in a shallow clone, every commit seems to have touched the policy
		return has, was.Departed && (p.shallow || p.precedes(p.id, was.ID)) && p.textAt(p.ctx, "HEAD") == was.Text
	}
	if !p.Strict && p.hasAmendmentOf(was.ID) {
		return true, false
	}
	commits, _ := p.bringing(p.ctx, was.Text, was.At) // without a history it does not follow
	replaces := func(id string) bool { return !slices.Contains(was.Earlier, id) }
	return slices.ContainsFunc(commits, replaces), p.textAt(p.ctx, "HEAD") == was.Text
}

// hasAmendmentOf reports whether git commit --amend has replaced a commit by one that the checkout has. Only the clone that did so knows it.
func (p position) hasAmendmentOf(commit string) bool {
	const most = "256"
	reflog, _ := p.git("log", "--walk-reflogs", "--max-count="+most, "--format=%H %gs", "HEAD") // a clone may keep none
	latest := commit
	before := ""
	for _, line := range slices.Backward(strings.Split(reflog, "\n")) {
		id, action, _ := strings.Cut(line, " ")
		if before == latest && strings.HasPrefix(action, "commit (amend):") {
			latest = id
		}
		before = id
	}
	return latest != commit && p.has(latest)
}

func (p position) has(commit string) bool {
	return p.precedes(commit, "HEAD") || p.shallow && slices.Contains(p.parents(), commit)
}

func (p position) precedes(a, b string) bool {
	_, err := p.git("merge-base", "--is-ancestor", "--", a, b)
	return err == nil
}

// parents works in a shallow clone too.
func (p position) parents() (ids []string) {
	object, _ := p.git("cat-file", "commit", p.id)
	header, _, _ := strings.Cut(object, "\n\n")
	for line := range strings.SplitSeq(header, "\n") {
		if id, is := strings.CutPrefix(line, "parent "); is {
			ids = append(ids, id)
		}
	}
	return ids
}

// isOlder tells a checkout from before a commit from one of another branch.
func (p position) isOlder(was target.Commit) bool {
	byDate := (p.shallow || p.unknown) && p.committedAt("HEAD") < was.At
	return byDate || slices.Contains(was.Behind, p.id) || p.precedes(p.id, was.ID)
}

func (p position) undoes(was target.Commit, older bool) bool {
	if older && p.edited == "" {
		return p.Undoes(nil)
	}
	return p.Undoes(p.reader(p.fork(was)))
}

// reader reads the files of a commit, as for [Checkout.Undoes].
func (p position) reader(commit string) func(name string) []byte {
	return func(name string) []byte {
		text, err := gitIn(p.folder).Bytes(p.ctx, nil, "cat-file", "blob", "--end-of-options", commit+":./"+cmp.Or(name, p.name))
		if commit == "" || err != nil {
			return nil
		}
		return text
	}
}

// IsCommitted reports whether the text is that of the checkout's commit.
func (c Checkout) IsCommitted(ctx context.Context) bool {
	p, err := c.find(ctx)
	return err == nil && p.edited == ""
}

// Since returns a reader for a commit, and for some of its descendants that have changed the policy.
func (c Checkout) Since(ctx context.Context, commit string) []func(name string) []byte {
	p, err := c.find(ctx)
	if err != nil {
		return nil
	}
	later, _ := p.commits(ctx, "--max-count="+strconv.Itoa(maxBehind), "--ancestry-path", "--end-of-options", "^"+commit) // a shallow clone may lack it
	return slice.Map(append(strings.Fields(later), commit), p.reader)
}

// fork returns the last commit that the checkout shares with the applied one, or "". A clone of one branch has only the record to go by.
func (p position) fork(was target.Commit) string {
	if id, err := p.git("merge-base", "--", was.ID, "HEAD"); err == nil {
		return id
	}
	if at := slices.IndexFunc(was.Behind, p.has); at >= 0 {
		return was.Behind[at]
	}
	return ""
}

// describe returns the record of the checkout. If git fails, only the descendants of its commit will follow it.
func (p position) describe() target.Commit {
	record := target.Commit{ID: p.id, Text: p.textAt(p.ctx, "HEAD"), Include: p.include, At: p.committedAt(p.id), Behind: p.parents()}
	commits, err := p.bringing(p.ctx, record.Text, record.At)
	if err != nil {
		return target.Commit{ID: p.id}
	}
	history, _ := p.commits(p.ctx, "--skip=1", "--max-count="+strconv.Itoa(maxBehind/2)) // a branch may start at one that was never applied
	for id := range strings.FieldsSeq(history) {
		record.Behind = slice.AppendNew(record.Behind, id)
	}
	record.Earlier = slices.DeleteFunc(commits, func(other string) bool { return other == p.id })
	return record
}

// committedAt returns the date of a commit in Unix seconds, or 0.
func (p position) committedAt(id string) int64 {
	listed, _ := p.git("rev-list", "-1", "--timestamp", id)
	seconds, _, _ := strings.Cut(listed, " ")
	at, _ := strconv.ParseInt(seconds, 10, 64)
	return at
}

// Commit returns the commit of a policy from the state's header, where version 1.0 reads and writes it. The session may be nil.
func (s *Session) Commit(policy string) (c target.Commit, known bool) {
	if s != nil {
		c, known = s.next.Commits[policy]
	}
	return c, known
}

// SetCommit changes it with the next save. The session may be nil.
func (s *Session) SetCommit(policy string, c target.Commit) {
	if s == nil || c.ID == "" && !c.Departed {
		return
	}
	all := map[string]target.Commit{}
	maps.Copy(all, s.next.Commits)
	all[policy] = c
	s.next.Commits = all
}
