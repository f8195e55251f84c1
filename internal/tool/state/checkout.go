package state

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
)

// commit says where the applied version of a policy came from. A swap alone would let an old checkout undo a colleague's change.
type commit struct {
	ID string `json:"id"` // the last commit that touched the policy's file
	// Departed means that another text was applied since, by --previous, --as-found or --replace. That commit must not silently undo it.
	Departed bool `json:"departed,omitempty"`

	// A squash or a rebase replaces the commit by another with the same text. But so does a revert, and a checkout from before that is old.
	Text    string   `json:"text,omitempty"`    // the id of the file's blob, and its path
	Earlier []string `json:"earlier,omitempty"` // the commits before ID that had that text too
	At      int64    `json:"at,omitempty"`      // when ID was committed; its replacement is not older
}

// Checkout is a policy that a run is about to apply.
type Checkout struct {
	Policy        string
	File          string // "" for a version that the state itself has kept
	Text, Applied []byte // Applied is the text that was last applied, or nil
	Replace       bool   // accept it without a check
}

const replaceHint = "; --replace applies it as it is"

// Accept refuses a changed policy that is not committed, or whose checkout lacks the commit that was last applied. It notes the policy's
// commit for the next save.
func (s *Session) Accept(c Checkout) error {
	was, same := s.next.Commits[c.Policy], bytes.Equal(unixLines(c.Text), unixLines(c.Applied))
	now, err := s.commitOf(c)
	inGit := !errors.Is(err, errNoRepository)
	if err == nil && c.File != "" {
		err = s.checkFollows(c.File, was, now)
	}
	switch {
	case c.Replace && now != "", err == nil && c.File != "":
		if was.Departed = false; was.ID != now {
			was = s.describe(c.File, now)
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

// commitOf returns the last commit that touched the policy's file. It fails unless the file is as committed.
func (s *Session) commitOf(c Checkout) (string, error) {
	if c.File == "" {
		return "", nil
	}
	refuse := func(why error, hint string) (string, error) {
		return "", exit.Refused(fmt.Errorf("%s %w; nothing was changed", show.Path(c.File), why), hint+replaceHint)
	}
	folder, name := locate(c.File)
	switch shallow, err := git(s.ctx, folder, nil, "rev-parse", "--is-shallow-repository"); {
	case err != nil:
		return refuse(fmt.Errorf("%w, so it may be an old version (%w)", errNoRepository, err), "apply it from a clone")
	case shallow == "true":
		return refuse(errShallow, "run git fetch --unshallow, or check out with fetch-depth: 0")
	}
	committed, err := gitBytes(s.ctx, folder, nil, "cat-file", "blob", "HEAD:./"+name)
	if err != nil || !bytes.Equal(unixLines(committed), unixLines(c.Text)) {
		return refuse(errors.New("has changes that are not committed, so the next run from git would undo them"), "commit it")
	}
	return git(s.ctx, folder, nil, "rev-list", "-1", "HEAD", "--", name)
}

// describe returns the record of the last commit that touched a file. If git fails, only the commit's descendants will be accepted.
func (s *Session) describe(file, id string) commit {
	folder, name := locate(file)
	text, commits, err := s.history(folder, name)
	if err != nil {
		return commit{ID: id}
	}
	record := commit{ID: id, Text: text, At: s.committedAt(folder, id)}
	record.Earlier = slices.DeleteFunc(commits[text], func(other string) bool { return other == id })
	return record
}

// committedAt returns the date of a commit in Unix seconds, or 0.
func (s *Session) committedAt(folder, id string) int64 {
	listed, _ := git(s.ctx, folder, nil, "rev-list", "-1", "--timestamp", id)
	seconds, _, _ := strings.Cut(listed, " ")
	at, _ := strconv.ParseInt(seconds, 10, 64)
	return at
}

// history returns the committed text of a file, and for each of its texts the commits that brought it. See [commit.Text].
func (s *Session) history(folder, name string) (head string, commits map[string][]string, err error) {
	prefix, err := git(s.ctx, folder, nil, "rev-parse", "--show-prefix")
	if err != nil {
		return "", nil, err
	}
	listed, err := git(s.ctx, folder, nil, "rev-list", "--full-history", "--no-merges", "HEAD", "--", name)
	if err != nil {
		return "", nil, err
	}
	ids := append([]string{"HEAD"}, strings.Fields(listed)...)
	var asked []byte
	for _, id := range ids {
		asked = fmt.Appendf(asked, "%s:%s\n", id, prefix+name)
	}
	answer, err := git(s.ctx, folder, asked, "cat-file", "--batch-check=%(objectname)")
	blobs := strings.Split(answer, "\n")
	if err != nil || len(blobs) != len(ids) {
		return "", nil, cmp.Or(err, errors.New("the file's name has a line break"))
	}
	commits = map[string][]string{}
	for i := 1; i < len(ids); i++ {
		text := blobs[i] + " " + prefix + name
		commits[text] = append(commits[text], ids[i])
	}
	return blobs[0] + " " + prefix + name, commits, nil
}

// checkFollows refuses a checkout that has neither the commit that was last applied, nor one that has replaced it.
func (s *Session) checkFollows(file string, was commit, now string) error {
	folder, name := locate(file)
	unchanged := was.ID == now
	if _, lacks := git(s.ctx, folder, nil, "merge-base", "--is-ancestor", was.ID, "HEAD"); was.ID != "" && lacks != nil {
		head, commits, _ := s.history(folder, name) // without a history it is refused
		replaces := func(id string) bool { return !slices.Contains(was.Earlier, id) && s.committedAt(folder, id) >= was.At }
		if !slices.ContainsFunc(commits[was.Text], replaces) {
			return exit.Refused(fmt.Errorf("this checkout is out of date: %s was last applied from commit %.12s, which it lacks; nothing was changed",
				show.Path(file), was.ID), "pull; if that commit was changed on its way here,"+replaceHint[1:])
		}
		unchanged = head == was.Text
	}
	if was.Departed && unchanged {
		return exit.Refused(fmt.Errorf("%s was replaced by --previous, --as-found or --replace, and has not changed since; nothing was changed",
			show.Path(file)),
			"commit the policy that should be in force"+replaceHint)
	}
	return nil
}

// locate follows links, because git has the history of a text under the name of its own file.
func locate(file string) (folder, name string) {
	if resolved, err := filepath.EvalSymlinks(file); err == nil {
		file = resolved
	}
	return filepath.Dir(file), filepath.Base(file)
}

// unixLines undoes the conversion of line ends that git may make at a checkout.
func unixLines(text []byte) []byte { return bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")) }
