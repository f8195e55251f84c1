package assess

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
)

// asBefore reports whether the run takes back the last change, and the stream has got no message since that. The copies in a removed
// stream without subjects of its own do not count.
func (b *backlog) asBefore() bool {
	if b.change.Reverts.IsZero() {
		return false
	}
	return b.Newest.Before(b.change.Reverts) || b.Ownership == jsplan.Dropped && b.onlyOldCopies()
}

// onlyOldCopies reports whether all messages come from other streams, which keep them and have got none since the change.
func (b *backlog) onlyOldCopies() bool {
	origins, _ := b.Actual["sources"].([]any)
	if mirror := b.Actual["mirror"]; mirror != nil {
		origins = []any{mirror}
	}
	for _, origin := range origins {
		config, _ := origin.(map[string]any)
		unchanged := func(s *Store) bool {
			isOrigin := s.Account == b.Account && s.Stream == config["name"]
			return isOrigin && s.Actual["retention"] == limits && s.Newest.Before(b.change.Reverts)
		}
		if !slices.ContainsFunc(b.change.Stores, unchanged) {
			return false
		}
	}
	return len(origins) > 0 && len(b.Actual.Patterns("subjects")) == 0
}

// restores reports whether a revert leaves the messages of a consumer as they were before the change. If subjects return to other
// consumers, none of them may have moved on. deletes means that the stream drops what those do not wait for, which is never risked.
func (b *backlog) restores(c *jsplan.ConsumerInfo, deletes bool) bool {
	if !b.asBefore() {
		return false
	}
	for _, line := range b.after.all {
		gains := resources.Uncovered(line.Reach(), Reach(b.before.byName[line.Name])) != ""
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
func (b *backlog) idle(c *jsplan.ConsumerInfo) bool {
	last := c.Delivered.At
	return c.Delivered.Count == 0 || !last.IsZero() && last.Before(b.change.Reverts)
}

// stoodStill reports whether the consumer of a line seems to be where it was at the change. A pull that finds nothing moves it on too.
func (b *backlog) stoodStill(line Line) bool {
	made := b.made[line.Name]
	if made == nil {
		return true
	}
	pullsInVain := made.Pending == 0 && made.Pulls > 0
	return b.idle(made.ConsumerInfo) && !pullsInVain
}
