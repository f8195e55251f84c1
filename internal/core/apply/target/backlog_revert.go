package target

import (
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// asBefore reports whether the run takes back the last change, and the stream has got no message since that. The copies in a removed
// stream without subjects of its own do not count.
func (b backlog) asBefore() bool {
	if b.reverted().IsZero() {
		return false
	}
	return b.store.Newest.Before(b.reverted()) || b.store.Ownership == provision.Dropped && b.onlyOldCopies()
}

// onlyOldCopies reports whether all messages come from other streams, which keep them and have got none since the change.
func (b backlog) onlyOldCopies() bool {
	origins, _ := b.store.Actual["sources"].([]any)
	if mirror := b.store.Actual["mirror"]; mirror != nil {
		origins = []any{mirror}
	}
	for _, origin := range origins {
		config, _ := origin.(map[string]any)
		unchanged := func(a provision.Action) bool {
			isOrigin := a.Store != nil && a.Account == b.account && a.Name == config["name"]
			return isOrigin && a.Store.Actual["retention"] == "limits" && a.Store.Newest.Before(b.reverted())
		}
		if !slices.ContainsFunc(b.steps.Actions, unchanged) {
			return false
		}
	}
	return len(origins) > 0 && len(b.store.Actual.Patterns("subjects")) == 0
}

// restores reports whether a revert leaves the messages of a consumer as they were before the change. If subjects return to other
// consumers, none of them may have moved on. deletes means that the stream drops what those do not wait for, which is never risked.
func (b backlog) restores(c *provision.ConsumerInfo, deletes bool) bool {
	if !b.asBefore() {
		return false
	}
	earlier := slice.Group(b.before, func(line apply.Consumer) string { return line.Name })
	for _, line := range b.after {
		gains := resources.Uncovered(line.Reach(), reachOf(earlier[line.Name])) != ""
		if !gains || line.Names(c.Name) {
			continue
		}
		if deletes || !b.idle(c) || !b.stoodStill(line) {
			return false
		}
	}
	return true
}

// idle reports whether a consumer has delivered nothing since the change. A server forgets the time of the last delivery when it restarts.
func (b backlog) idle(c *provision.ConsumerInfo) bool {
	last := c.Delivered.At
	return c.Delivered.Count == 0 || !last.IsZero() && last.Before(b.reverted())
}

// stoodStill reports whether the consumer of a line seems to be where it was at the change. A pull that finds nothing moves it on too.
func (b backlog) stoodStill(line apply.Consumer) bool {
	made := b.made(line)
	if made == nil {
		return true
	}
	pullsInVain := made.info.Pending == 0 && made.info.Pulls > 0
	return b.idle(&made.info) && !pullsInVain
}

// revertedAt returns when the change was made that this run takes back. It is zero if it takes none back, or the log does not tell.
func (s *Stores) revertedAt() (at time.Time) {
	if !s.state.Reverts(s.req.Policy) {
		return at
	}
	log, _ := changelog.Read(s.state.Path(""))
	for _, e := range slices.Backward(log.Entries) {
		switch e.Policy {
		case "":
		case changelog.Text(s.history.applied):
			at = e.At()
		default:
			return at
		}
	}
	return time.Time{}
}
