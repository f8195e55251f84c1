// Package target is what the targets of apply share: the request, the steps of a run, streams and buckets, the files of credentials,
// and the copies of the last two policies. The targets are a directory of this tool (internal/space), an nsc store (../nsc) and a plain
// server configuration (../conf).
package target

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/source"
)

// Target is a place that a policy can be put into.
type Target interface {
	// Home is the folder that holds one State for each policy. It need not exist.
	Home() string
	// Plan compares the policy with the target and its servers. The target stays locked until the rollout is closed.
	Plan(Request) (Rollout, error)
}

// Rollout is one run against a target.
type Rollout interface {
	Plan() *apply.Plan
	// Apply carries out a pending plan, in an order that lets the next run finish a killed one.
	Apply() error
	// Conclude names the servers in a plan that was applied or has nothing to do. It fails if one of them lacks the policy.
	Conclude() error
	Close()
}

// Request asks for a policy to be put into force.
type Request struct {
	Policy    *contract.Contract
	Text      []byte   // that Policy was loaded from
	Returning bool     // it is the previous policy of the target
	Adopt     []string // streams to take over, see Adopted
	Out       Out
	Renew     []string // users, or profiles, whose credentials are replaced
	Force     bool     // a profile in Renew includes its users who were revoked by hand, and lost records are started again
	PlanOnly  bool     // nothing may be written

	Server  string        // URLs; "" is the target's own
	Servers int           // how many there must be; 0 if the user did not say
	Offline bool          // no server is asked or told
	Creds   string        // file of a system credential; "" is the target's own
	Options []nats.Option // of every connection, beside its credential
	Timeout time.Duration // longest wait for a server or a lock

	Context context.Context
	Now     func() time.Time
	Rand    io.Reader
	Notes   io.Writer               // for what the user must read while the run waits
	Wrote   func(step string) error // see Step; may be nil
}

// Step reports a write or another finished step. Tests return an error here to stop the run as a kill would.
func (r Request) Step(name string) error {
	if r.Wrote == nil {
		return nil
	}
	return r.Wrote(name)
}

// InTurn runs steps until one fails.
func InTurn(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// CheckRenew refuses a name after --renew that stands for no listed user.
func CheckRenew(names []string, c *contract.Contract) error {
	var known []string
	for _, u := range c.Users {
		known = append(known, u.Name, u.Profile)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return exit.Usage(fmt.Errorf("--renew, got %q, want a user or profile that is listed under users", name),
				cmp.Or(source.Suggest(name, known), "a user is named with its profile, as in web.alice"))
		}
	}
	return nil
}
