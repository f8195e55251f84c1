package jobs

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/matrix"
)

// versions compares a policy with those that a target has had. It loads none until it is asked.
type versions struct {
	records target.State
	next    *contract.Contract
	applied func() *contract.Contract // nil if there is none
	changes func() map[string]string  // from applied to next
}

func newVersions(records target.State, next *contract.Contract) versions {
	v := versions{records: records, next: next}
	v.applied = sync.OnceValue(func() *contract.Contract {
		applied, _ := records.Applied() // the plan reports the error
		return applied
	})
	v.changes = sync.OnceValue(func() map[string]string { return changesOf(v.applied(), next) })
	return v
}

// changesOf returns the lines in which two policies differ, by their digests. There are none if either is nil.
func changesOf(from, to *contract.Contract) map[string]string {
	if from == nil || to == nil {
		return nil
	}
	lines := map[string]string{}
	for _, item := range append(apply.Diff(from, to), apply.UserDiff(from, to)...) {
		line := strings.TrimSpace(item.Mark + " " + item.Kind + " " + item.Name + " " + item.Text)
		lines[fmt.Sprintf("%.8x", sha256.Sum256([]byte(line)))] = line
	}
	return lines
}

// undoes implements [state.Checkout.Undoes]: the run has a change in common with going back to the version at the fork.
func (v versions) undoes(atFork func(name string) []byte) bool {
	if atFork == nil {
		return len(v.changes()) > 0
	}
	back := changesOf(v.applied(), v.rewritten(atFork))
	if back == nil { // whatever it removes may have come with such a commit
		if slices.ContainsFunc(sorted.Values(v.changes()), func(line string) bool { return !strings.HasPrefix(line, apply.Add) }) {
			return true
		}
		path, _ := v.records.Previous() // without one, nothing loads
		previous, _ := matrix.LoadFile(path)
		back = changesOf(v.applied(), previous)
	}
	return slices.ContainsFunc(sorted.Keys(back), func(digest string) bool { return v.changes()[digest] != "" })
}

// admitsUsers reports whether the run adds or changes a user, apart from some changes.
func (v versions) admitsUsers(except []string) bool {
	for digest, line := range v.changes() {
		_, excepted := slices.BinarySearch(except, digest)
		mark, rest, _ := strings.Cut(line, " ")
		if !excepted && mark != apply.Remove && strings.HasPrefix(rest, apply.KindUser+" ") {
			return true
		}
	}
	return false
}

// listedIn returns the names of a policy's users, sorted. The policy may be nil.
func listedIn(policy *contract.Contract) []string {
	if policy == nil {
		return nil
	}
	return sorted.Set(slice.Map(policy.Users, func(u contract.User) string { return u.Name }))
}

// split returns the names that a policy lists, and the others.
func split(policy *contract.Contract, names []string) (listed, others []string) {
	all := listedIn(policy)
	for _, name := range names {
		if _, is := slices.BinarySearch(all, name); is {
			listed = append(listed, name)
		} else {
			others = append(others, name)
		}
	}
	return listed, others
}

// rewritten returns the run's policy with other texts in its files, or nil if that is no policy.
func (v versions) rewritten(read func(name string) []byte) *contract.Contract {
	files := policyfiles.Of(v.next)
	main := policyfiles.List(files)[0].Name
	policy, _ := matrix.LoadPolicy(policyfiles.Rewrite(files, func(f policyfiles.File) []byte {
		if f.Name == main {
			return read("")
		}
		if text := read(f.Name); text != nil {
			return text
		}
		return []byte("{}") // the branch has added it
	}))
	return policy
}

// loggedCommits returns the last runs that have changed the policy from a commit, the newest first.
func loggedCommits(records target.State) []*changelog.Entry {
	const most = 32                            // git is asked about each
	log, _ := changelog.Read(records.Path("")) // it has what could be read
	runs := slice.Filter(log.Entries, func(e *changelog.Entry) bool {
		return e.Event == changelog.Apply && e.Commit != "" && e.Replaces != changelog.Digest(e.Policy)
	})
	slices.Reverse(runs)
	return runs[:min(len(runs), most)]
}
