// Package calloutsetup is what the targets of callout provision share: the request, the plan, and the keys and users of the service.
// The targets are those of apply: internal/core/apply/spacedir, internal/core/apply/nsc and internal/core/apply/conf. See docs/design/keys.md#keys-of-the-callout.
package calloutsetup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// The settings and subjects that an auth callout needs on a server.
const (
	ControlLine = 65536 // bytes; the default of 4096 leaves about 3,100 for a token
	AuthTimeout = 2     // seconds, which is the server's default

	Requests = "$SYS.REQ.USER.AUTH" // the service's only subscription
	Answers  = "$SYS._INBOX.>"      // the only subjects that the service publishes to
)

// Request holds the options of one run of callout provision. Its Policy field may hold any contract, not only a policy.
type Request struct {
	target.Request
	Space      string
	Topology   *contract.Topology
	Accounts   []string // the accounts that the rules use, sorted
	MQTT, Leaf bool     // true if a rule grants a profile that connects over MQTT, or as a leaf node
	Rotate     bool     // replace all keys of the service
	Admin      bool     // give the directory a key for cotalctl login
	Write      bool     // edit the server configuration
}

// Target is a space directory, nsc store or server configuration in which an auth callout can be set up.
type Target interface {
	// Home is as in [target.Target].
	Home() string
	// PlanCallout compares the request with the target, which stays locked until the rollout is closed.
	PlanCallout(Request) (Rollout, error)
}

// Rollout is one run against a target.
type Rollout interface {
	Plan() *Plan
	// Apply carries out a pending plan. If it is killed, the next run can finish the work.
	Apply() error
	// Conclude adds the servers' names to the plan. It fails if a reachable server does not have the callout.
	Conclude() error
	Close()
}

// Plan lists what a run changes. It never names a new key, so planning the same state twice gives the same Changes.
type Plan struct {
	Schema   string    `json:"schema"`
	Space    string    `json:"space"`
	Target   string    `json:"target"`
	Changes  []string  `json:"changes"`
	Notes    []string  `json:"notes"`
	Settings []Setting `json:"settings"` // edits that the user must make; filled once the keys are stored
	Applied  bool      `json:"applied"`
	Servers  []string  `json:"servers"` // the servers on which the callout is active
}

// Setting is a piece of text that the user must put into a server configuration.
type Setting struct {
	Where string   `json:"where"`
	Lines []string `json:"lines"`
}

// NewPlan returns a plan without changes.
func NewPlan(space, target string) *Plan {
	return &Plan{Schema: "cotalctl/callout-plan/v1", Space: space, Target: target,
		Changes: []string{}, Notes: []string{}, Settings: []Setting{}, Servers: []string{}}
}

// Change adds one line to the plan's list of changes. The line starts with +, - or ~.
func (p *Plan) Change(format string, args ...any) {
	p.Changes = append(p.Changes, show.Name(fmt.Sprintf(format, args...)))
}

// Note adds a message for the user to the plan.
func (p *Plan) Note(text string) { p.Notes = append(p.Notes, show.Name(text)) }

// Pending reports whether there is anything to apply.
func (p *Plan) Pending() bool { return len(p.Changes) > 0 }

// Lines returns the plan as lines of text.
func (p *Plan) Lines() []string {
	lines := slices.Clone(p.Changes)
	if !p.Pending() {
		lines = []string{"nothing to write"}
	}
	for _, note := range p.Notes {
		lines = append(lines, "! "+note)
	}
	return slices.Insert(lines, 0, "Plan for the callout of "+p.Space+" in "+p.Target+":")
}

// Outcome returns the lines to print after a run. next says what to do if no server has the callout.
func (p *Plan) Outcome(next string) (lines []string) {
	for _, s := range p.Settings {
		lines = append(append(lines, "", "# "+s.Where), s.Lines...)
	}
	if len(lines) > 0 {
		lines = append(lines, "")
	}
	if len(p.Servers) == 0 {
		return append(lines, "no server is known to have the callout: "+next)
	}
	return append(lines, "accounts and keys are applied on "+strings.Join(p.Servers, ", "))
}
