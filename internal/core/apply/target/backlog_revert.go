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

// restores reports whether a revert leaves the messages of a consumer as they were before the change. What the consumer has read since
// matters only if subjects return to another one.
func (b backlog) restores(c *provision.ConsumerInfo) bool {
	return b.asBefore() && (c.Delivered.At.Before(b.reverted()) || !b.somebodyGains())
}

func (b backlog) somebodyGains() bool {
	earlier := slice.Group(b.before, func(line apply.Consumer) string { return line.Name })
	return slices.ContainsFunc(b.after, func(line apply.Consumer) bool {
		return resources.Uncovered(line.Reach(), reachOf(earlier[line.Name])) != ""
	})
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
