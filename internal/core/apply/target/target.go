// Package target has the code that all targets of apply share: the request and the steps of a run (target.go), streams and buckets,
// credential files, and the stored copies of the last two policies. The targets are a space directory (../spacedir), an nsc store
// (../nsc) and a plain server configuration (../conf).
package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// ErrAccountGone says that the target lacks an account that the policy was applied to.
var ErrAccountGone = errors.New("that account is gone")

// Target is a place that a policy can be applied to.
type Target interface {
	// Home is the folder that holds one State for each policy. It need not exist.
	Home() string
	// Plan compares the policy with the target and its servers. The target stays locked until the rollout is closed.
	Plan(Request) (Rollout, error)
}

// Rollout is one run against a target.
type Rollout interface {
	Plan() *apply.Plan
	// Apply carries out a pending plan. If it is killed, the next run can finish the work.
	Apply() error
	// Conclude adds the servers' names to a plan that was applied or is empty. It fails if a server does not have the policy.
	Conclude() error
	// Holders returns the listed users that the plan leaves admitted. File is "" unless it has the user's current credential now.
	Holders() map[string]apply.Credential
	Close()
}

// Request asks for a policy to be applied.
type Request struct {
	LeaveEnvironment string // the target may change from this environment to another

	Policy    *contract.Contract
	Text      []byte   // the source of Policy
	Kept      string   // the target's own file that Text was read from, or ""
	KeptText  []byte   // what that file had; it differs from Text for --as-found
	Before    []byte   // the policy that undoes this run, if it takes over logins; see [found.Before]
	Returning bool     // true for --previous
	Adopt     []string // streams and consumers to take over, see Adopted
	Out       Out
	Folders   []Out    // those on this machine that earlier runs have delivered to
	Replace   bool     // the run may undo a newer one
	Renew     []string // users, or profiles, whose credentials are replaced
	Force     bool     // also renew users revoked by hand when Renew names their profile, and recreate lost records
	ForceOnly []string // see [apply.Consent]
	Interim   bool     // the run only removes who leaves by a refused one, and leaves the stores alone
	Shared    bool     // the target is a shared state
	PlanOnly  bool     // nothing may be written
	Checking  bool     // plan only what the servers enforce: no renewals and no credential files

	DeleteConsumers bool     // delete the consumers that violate the policy, unless they may be another program's
	Delete          []string // leftovers to delete
	AdoptLogins     []string // the values of --adopt-login, which the target fills in

	Server    string        // comma-separated URLs; "" uses the target's default
	Servers   int           // expected number of servers; 0 if not given
	Recalled  bool          // Servers was remembered, not stated in this run
	Forget    []string      // see [census.Memory.Forget]
	OwnLogins []string      // see [census.Memory.Declare]
	Offline   bool          // contact no server
	Creds     string        // path of a system credential; "" uses the target's default
	Options   []nats.Option // added to every connection
	Timeout   time.Duration // longest wait for a server or a lock

	Context context.Context
	Now     func() time.Time
	Rand    io.Reader
	Notes   io.Writer               // receives progress messages while the run waits
	Wrote   func(step string) error // see Step; may be nil
	Begins  func() error            // called before the first change, and maybe again; may be nil

	// Manifests returns a user's Secrets in the folders of earlier runs. It may be nil.
	Manifests func(user string) []Manifest
	// Disown keeps Out from being remembered, because it seems to belong to another deployment. It may be nil.
	Disown func()
}

// Step reports a write or another finished step. Tests return an error here to stop the run as a kill would.
func (r Request) Step(name string) error {
	if r.Wrote == nil {
		return nil
	}
	return r.Wrote(name)
}

// InTurn runs the steps in order, and stops at the first error.
func InTurn(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// Renews reports whether --renew names a user or its profile.
func (r Request) Renews(u contract.User) bool {
	return slices.Contains(r.Renew, u.Name) || slices.Contains(r.Renew, u.Profile)
}

// CheckRenew refuses a name after --renew that is neither a listed user nor the profile of one.
func CheckRenew(names []string, c *contract.Contract) error {
	var known []string
	for _, u := range c.Users {
		known = append(known, u.Name, u.Profile)
	}
	for _, f := range contract.AsFound(c) { // see WithFound
		known = append(known, f.Name, f.Profile)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return exit.Usage(fmt.Errorf("--renew %q is not a user or profile that is listed under users", name),
				cmp.Or(source.Suggest(name, known), "a user is named with its profile, as in web.alice"))
		}
	}
	return nil
}

// Roll returns what a run expects of the servers of a target that keeps its memory in apply's records.
func (r Request) Roll(m census.Memory) census.Roll {
	m, _, _ = m.Forget(r.Forget...)
	return census.Roll{Memory: m.Declare(r.OwnLogins...), Stated: census.Stated{Servers: r.Servers, Recalled: r.Recalled, AtLeast: true},
		Forgets: func(name string) string { return "apply with --forget-server " + show.Arg(name) },
		Exempts: func(leaf string) string { return "apply with --own-logins " + show.Arg(leaf) }}
}

// Report prints the notes of a coverage, and returns its error. With mustLast, a minority of the servers is an error too.
func (r Request) Report(c census.Coverage, mustLast bool) error {
	for _, note := range c.Notes {
		fmt.Fprintf(r.Notes, "cotalctl: note: %s\n", textfmt.Printable(note))
	}
	if c.Warning != "" {
		fmt.Fprintf(r.Notes, "cotalctl: warning: %s\n", c.Warning)
	}
	if mustLast && !r.PlanOnly {
		return c.AfterChange()
	}
	return c.Err()
}
