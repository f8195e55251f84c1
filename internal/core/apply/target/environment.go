package target

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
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
	if req.Kept != "" || was == "" || was == next || was == req.LeaveEnvironment {
		return nil
	}
	what := "not " + next
	if next == "" {
		what = "and this version of " + req.Policy.Name + " has no environments"
	}
	return exit.Refused(fmt.Errorf("%s %w %s, %s; nothing was changed", show.Path(home), ErrOtherEnvironment, was, what),
		"give each environment its own target, with --dir, --nsc or --conf; if this one should no longer be "+was+", add --leave-env "+was)
}
