// Package assess says what a change of a policy or contract does: who gains, what stops, and which messages come to harm. It reads no
// file and asks no server. What its [Snapshot] does not know counts as at risk.
//
// messages.go follows the stored messages, and flows.go the ways that new ones take. limits.go is about the settings of a store,
// vanished.go about one that is lost, calls.go and clients.go about what stops for a client, and rows.go about the grants of a contract.
package assess

import (
	"maps"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Change is a step from one version to the next, on the servers as they were seen.
type Change struct {
	Old, Next *Version // Old is nil before the first run
	Edited    bool     // the two may differ
	Snapshot
	Moment Moment
	// Revertible means that the command promises a way back, so that a setting which cannot be undone is a harm.
	Revertible bool

	// Reverts is when the change was made that this one takes back. It is zero if it takes none back.
	Reverts time.Time

	// Source is the text of the next policy. Without it, no advice can be tried.
	Source []byte

	applied *contract.Contract // the old policy, with the names that its profiles had
}

// Moment says how far a run had come when its snapshot was taken.
type Moment int

// The moments.
const (
	Planned Moment = iota // nothing has changed
	Granted               // the new grants are in force
	Done                  // so are the changes of the stores
)

// Harms is what a change does to stored messages.
type Harms struct {
	Items []apply.Item
	// GrantsNeedStores means that the new grants would do further harm if the stores were left as they are.
	GrantsNeedStores bool
	// Open are the questions whose answers would turn an upper bound into a figure.
	Open []Question
	// Troubles are those for which there may be an [Advice].
	Troubles map[Trouble]bool
}

// Harms measures the messages that are deleted, stranded or repeated.
func (c Change) Harms() Harms {
	asked := &inquiry{answers: c.Answers, troubles: map[Trouble]bool{}}
	h := Harms{Items: c.harms(asked)}
	h.Troubles = maps.Clone(asked.troubles)
	if c.Edited && slices.ContainsFunc(c.Stores, (*Store).Changing) {
		c.Stores = slice.Map(c.Stores, (*Store).Untouched)
		h.GrantsNeedStores = len(apply.Since(ofGrantsAlone(h.Items), ofGrantsAlone(c.harms(asked)))) > 0
	}
	h.Open = asked.open
	return h
}

func ofGrantsAlone(items []apply.Item) []apply.Item {
	return slice.Filter(items, func(i apply.Item) bool { return i.NeedsForce() && i.Phase() == apply.GrantPhase })
}

func (c Change) harms(asked *inquiry) (items []apply.Item) {
	if c.Edited || slices.ContainsFunc(c.Stores, (*Store).Changing) {
		items = newLedger(&c, asked).items()
	}
	if c.Moment != Done {
		items = append(items, c.vanished()...)
	}
	if c.Edited && c.Moment != Done {
		items = slices.Concat(items, c.uncounted(), c.uncountedReplays(), c.displaced(), c.vanishedForGood(), c.ofSessions())
	}
	return items
}
