package target

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
)

// environmentIn returns the environment of the first of some stored versions that has one, or "".
func (s State) environmentIn(versions ...string) string {
	for _, name := range versions {
		text, _ := s.Read(name) // the plan reports a record that cannot be read
		if environment := policyfiles.StoredFor(text); environment != "" {
			return environment
		}
	}
	return ""
}

// Environment returns the environment that the policy was applied for, or "". It outlasts going back to a version without environments.
func (s State) Environment() string { return s.environmentIn(appliedFile, returningFile, previousFile) }

// Recall chooses the environment that a target remembers, if the policy needs one, and says so. notes may be nil.
func Recall(home string, files *policyfiles.Files, notes io.Writer) *policyfiles.Files {
	if !policyfiles.Undecided(files) || !filepath.IsLocal(files.Name()) {
		return files
	}
	name := State{Home: home, Policy: files.Name()}.Environment()
	if !slices.Contains(files.Environments(), name) {
		return files
	}
	if notes != nil {
		fmt.Fprintf(notes, "cotalctl: note: using environment %s, which %s remembers\n", name, show.Path(home))
	}
	return files.In(name)
}

// ErrOtherEnvironment is in the error of [CheckEnvironment].
var ErrOtherEnvironment = errors.New("belongs to environment")

// CheckEnvironment refuses a policy for another environment than that of the target. A policy that is new there is compared with the
// others. A version that the target itself has kept is always accepted.
func CheckEnvironment(home string, req Request) error {
	if req.Kept != "" {
		return nil
	}
	next := contract.EnvironmentOf(req.Policy)
	own := State{Home: home, Policy: req.Policy.Name}
	was := own.environmentIn(appliedFile)
	if was == "" && next != "" {
		was = own.Environment()
		others, _ := Policies(home) // the plan reports a home that cannot be read
		for i := 0; was == "" && i < len(others); i++ {
			was = State{Home: home, Policy: others[i]}.environmentIn(appliedFile)
		}
	}
	return req.accept("this target", was)
}

// Accept is [CheckEnvironment] for a file or folder that was written for an environment, or for "".
func (req Request) Accept(path, was string) error { return req.accept(show.Path(path), was) }

func (req Request) accept(name, was string) error {
	next := contract.EnvironmentOf(req.Policy)
	if was == "" || was == next || was == req.LeaveEnvironment {
		return nil
	}
	what := "not " + next
	if next == "" {
		what = "and this version of " + req.Policy.Name + " has no environments"
	}
	return exit.Refused(fmt.Errorf("%s %w %s, %s; nothing was changed", name, ErrOtherEnvironment, was, what),
		"give each environment its own --dir, --nsc or --conf, in a folder of its own; only if this one should no longer be "+was+
			", add --leave-env "+was)
}

// folderMark is the file that says for which environment a folder has copies of a policy's credentials. Their names are the same in all.
func (req Request) folderMark(folder string) string {
	return filepath.Join(folder, ".cotalctl-"+req.Policy.Name+".environment")
}

// CheckFolder refuses such a folder of another environment. With a version that a target has kept, its folders go back too.
func (req Request) CheckFolder(home, folder string) error {
	if req.Kept != "" {
		req.LeaveEnvironment = cmp.Or(req.LeaveEnvironment, State{Home: home, Policy: req.Policy.Name}.Environment())
	}
	was, _ := ReadFile(req.folderMark(folder)) // a new folder has none
	if err := req.Accept(folder, strings.TrimSpace(string(was))); err != nil {
		return exit.Refused(errors.Unwrap(err), "give each environment its own --out and --manifests; if it was renamed, add --leave-env "+
			strings.TrimSpace(string(was)))
	}
	return nil
}

// MarkFolder notes the environment in such a folder.
func (req Request) MarkFolder(folder string) error {
	was, _ := ReadFile(req.folderMark(folder))
	name := contract.EnvironmentOf(req.Policy)
	if strings.TrimSpace(string(was)) == name {
		return nil
	}
	return files.Replace(req.folderMark(folder), []byte(name+"\n"))
}
