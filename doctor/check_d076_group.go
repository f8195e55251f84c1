package doctor

import (
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// judgeGroup (D076) checks that all servers believe in the same meta group. If two sets of them have each formed one, every server can
// still name a leader, and seem healthy.
func judgeGroup(j *judging) []Result {
	const want = "the same size and leader on every server"
	if how := j.view.census.Disagreement(); how != "" {
		return []Result{{Status: Fail, Got: how, Want: want, Hint: hintTwoGroups}}
	}
	led := slice.Filter(j.view.census.Servers, func(s *census.Server) bool { return s.Group != nil && s.Group.Leader != "" })
	if len(led) < 2 {
		return nil
	}
	return []Result{{Status: Pass, Got: "the servers agree", Want: want}}
}

const hintTwoGroups = "the servers have formed two groups, as happens if routes or gateways list too few addresses, and the next cut can " +
	"delete streams: back them up now; cotalctl explain D076 has the repair"

// divergence returns [census.Divergence] of a stream.
func (j *judging) divergence(s *seenStream) (how, server string) {
	lead, _ := s.lead()
	if lead == nil || lead.Group == nil {
		return "", ""
	}
	copies := slice.Map(s.copies, func(c replica) census.Copy {
		follows := slices.ContainsFunc(lead.Group.Replicas, func(r Replica) bool { return r.Name == c.server && r.Current && r.Lag == 0 })
		one := census.Copy{Server: c.server, Leads: c.Stream == lead, Follows: follows, Messages: c.Messages, First: c.First, Last: c.Last,
			Oldest: c.Oldest}
		if c.Config["mirror"] == nil {
			one.Newest = c.Newest
		}
		return one
	})
	return census.Divergence(copies, j.earliestClock())
}

// earliestClock returns the time of the server whose clock is furthest behind.
func (j *judging) earliestClock() (now time.Time) {
	for _, m := range j.view.members {
		if m.varz != nil && (now.IsZero() || m.varz.Now.Before(now)) {
			now = m.varz.Now
		}
	}
	return now
}

// Disagrees reports whether the servers differ about JetStream's meta group or the messages of a stream, or whether that group is
// still settling. Both can last some seconds after a change.
func (s *Snapshot) Disagrees() bool {
	j := &judging{snap: s, view: newView(s)}
	accounts := slices.Clone(j.stores())
	for i := range s.Accounts {
		h := &seenAccount{streams: map[string]*seenStream{}}
		j.addStreams(h, &s.Accounts[i])
		accounts = append(accounts, h)
	}
	for _, h := range accounts {
		for _, stream := range h.streams {
			if how, _ := j.divergence(stream); how != "" {
				return true
			}
		}
	}
	return j.view.census.Disagreement() != "" || j.view.census.Settling()
}
