package state

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
)

// commit says where the applied version of a policy came from. A swap alone would let an old checkout undo a colleague's change.
type commit struct {
	ID string `json:"id"` // the last commit that touched a file of the policy
	// Departed means that another text was applied since, by --previous, --as-found or --replace. That commit must not silently undo it.
	Departed bool `json:"departed,omitempty"`

	// A squash or a rebase replaces the commit by another with the same text. But so does a revert, and a checkout from before that is old.
	Text    string   `json:"text,omitempty"`    // see [tracked.textAt]
	Include []string `json:"include,omitempty"` // what the policy included then
	Earlier []string `json:"earlier,omitempty"` // the commits before ID that had that text too
	At      int64    `json:"at,omitempty"`      // when ID was committed; its replacement is not older
}

// Checkout is a policy that a run is about to apply.
type Checkout struct {
	Policy        string
	File          string // "" for a version that the state itself has kept
	Text, Applied []byte // Applied is the text that was last applied, or nil
	Replace       bool   // accept it without a check
	// Reverts reports whether it says the same as the version before the applied one, as after a commit for another environment. It may be nil.
	Reverts func() bool
}

const replaceHint = "; --replace applies it as it is"

// Accept refuses a changed policy that is not committed, or whose checkout lacks the commit that was last applied. It notes the policy's
// commit for the next save.
func (s *Session) Accept(c Checkout) error {
	was := s.next.Commits[c.Policy]
	same := bytes.Equal(policyfiles.Plain(c.Text), policyfiles.Plain(c.Applied))
	policy := track(c.File, c.Text)
	now, err := s.commitOf(c.File, policy)
	inGit := !errors.Is(err, errNoRepository)
	if err == nil && c.File != "" {
		err = s.checkFollows(c, policy, was, now)
	}
	switch {
	case c.Replace && now != "", err == nil && c.File != "":
		if was.Departed = false; was.ID != now {
			was = s.describe(policy, now)
		}
	case errors.Is(err, errShallow) && !c.Replace: // even if the policy is unchanged, so that a job's first run shows the fault
		return err
	case same, !inGit && was.ID == "":
		return nil
	case c.Replace, c.File == "":
		was.Departed = true
	default:
		return err
	}
	s.next.Commits = maps.Clone(s.next.Commits)
	if s.next.Commits == nil {
		s.next.Commits = map[string]commit{}
	}
	s.next.Commits[c.Policy] = was
	return nil
}

var (
	errNoRepository = errors.New("is not in a git repository")
	errShallow      = errors.New("is in a shallow clone, which does not show its last change")
)

// commitOf returns the last commit that touched the policy. It fails unless its files are as committed.
func (s *Session) commitOf(file string, policy tracked) (string, error) {
	if file == "" {
		return "", nil
	}
	refuse := func(why error, hint string) (string, error) {
		return "", exit.Refused(fmt.Errorf("%s %w; nothing was changed", show.Path(file), why), hint+replaceHint)
	}
	switch shallow, err := git(s.ctx, policy.folder, nil, "rev-parse", "--is-shallow-repository"); {
	case err != nil:
		return refuse(fmt.Errorf("%w, so it may be an old version (%w)", errNoRepository, err), "apply it from a clone")
	case shallow == "true":
		return refuse(errShallow, "run git fetch --unshallow, or check out with fetch-depth: 0")
	}
	if changed := policy.uncommitted(s.ctx); changed != "" {
		file = changed
		return refuse(errors.New("has changes that are not committed, so the next run from git would undo them"), "commit it")
	}
	return policy.commits(s.ctx, "-1")
}

// describe returns the record of the last commit that touched a policy. If git fails, only the commit's descendants will be accepted.
func (s *Session) describe(policy tracked, id string) commit {
	record := commit{ID: id, Text: policy.textAt(s.ctx, "HEAD"), Include: policy.include, At: s.committedAt(policy.folder, id)}
	commits, err := policy.bringing(s.ctx, record.Text, record.At)
	if err != nil {
		return commit{ID: id}
	}
	record.Earlier = slices.DeleteFunc(commits, func(other string) bool { return other == id })
	return record
}

// committedAt returns the date of a commit in Unix seconds, or 0.
func (s *Session) committedAt(folder, id string) int64 {
	listed, _ := git(s.ctx, folder, nil, "rev-list", "-1", "--timestamp", id)
	seconds, _, _ := strings.Cut(listed, " ")
	at, _ := strconv.ParseInt(seconds, 10, 64)
	return at
}

// checkFollows refuses a checkout that has neither the commit that was last applied, nor one that has replaced it.
func (s *Session) checkFollows(c Checkout, policy tracked, was commit, now string) error {
	file := c.File
	policy.include = was.Include
	unchanged := was.ID == now
	if _, lacks := git(s.ctx, policy.folder, nil, "merge-base", "--is-ancestor", was.ID, "HEAD"); was.ID != "" && lacks != nil {
		commits, _ := policy.bringing(s.ctx, was.Text, was.At) // without a history it is refused
		replaces := func(id string) bool { return !slices.Contains(was.Earlier, id) }
		if !slices.ContainsFunc(commits, replaces) {
			return exit.Refused(fmt.Errorf("this checkout is out of date: %s was last applied from commit %.12s, which it lacks; nothing was changed",
				show.Path(file), was.ID), "pull; if that commit was changed on its way here,"+replaceHint[1:])
		}
		unchanged = policy.textAt(s.ctx, "HEAD") == was.Text
	}
	if was.Departed && (unchanged || c.Reverts != nil && c.Reverts()) {
		return exit.Refused(fmt.Errorf("%s was replaced by --previous, --as-found or --replace, and has not changed since; nothing was changed",
			show.Path(file)),
			"commit the policy that should be in force"+replaceHint)
	}
	return nil
}
