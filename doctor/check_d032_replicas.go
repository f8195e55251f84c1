package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// Limits for a healthy replica. A busy replica always lags by a few operations, and a restarted one catches up. A stuck one falls further
// behind.
const (
	maxLag     = 1000             // counted in operations
	maxSilence = 10 * time.Second // time since the leader last heard from a replica; heartbeats come every second
)

var wantReplicas = fmt.Sprintf("a leader, and every replica within %d operations of it", maxLag)

const hintMoving = "run again: the leader may have been changing; if this stays, a server is down"

// groupState is the health of the Raft group of a stream or consumer.
type groupState struct {
	faults []string
	away   skipReason // set if another check reports the cause
	behind string     // a server whose copy does not follow the leader
	short  bool       // fewer servers hold it than it has replicas
}

// judgeReplicas (D032) checks that every stream has a leader and enough healthy replicas, which have the same messages.
func judgeReplicas(j *judging) []Result {
	return j.perStore(wantReplicas, func(h *seenAccount, streams []*seenStream) finding {
		f, n := finding{unseen: h.unseen}, len(streams)
		var away, doubted []string
		for _, s := range streams {
			state, server := h.replicas(s)
			how, differing := j.divergence(s)
			orphan := slices.IndexFunc(s.copies, func(c replica) bool { return c.Orphan })
			switch {
			case orphan >= 0:
				f.rows = append(f.rows, Result{Object: h.streamObject(s.name), Status: Fail, Server: at(s.copies[orphan].server),
					Got: "the cluster does not know this copy, so the server deletes it about 30 s after it has joined", Hint: census.SaveOrphans})
			case how != "":
				f.rows = append(f.rows, Result{Object: h.streamObject(s.name), Status: Fail, Server: at(server), Got: "its replicas differ: " + how,
					Hint: "one copy lacks messages, or has others: copy the servers' stores now, and find out which is right. If it is the " +
						"leader's, stop " + differing + ", move this stream's folder out of its store, and start it; cotalctl explain D032 has the other case"})
			case len(state.faults) > 0:
				f.rows = append(f.rows, Result{Object: h.streamObject(s.name), Status: Fail, Server: at(server), Got: strings.Join(state.faults, "; "),
					Hint: j.hintReplicas(h, s, state)})
			case state.away.why != "":
				away = append(away, s.name)
				f.unseen = cmp.Or(f.unseen, state.away)
			case j.mayHaveRestarted(s):
				doubted = append(doubted, s.name)
			}
		}
		if len(doubted) > 0 {
			f.rows = append(f.rows, Result{Object: labeled("account", h.account), Status: Pass, Want: "messages that outlive their server",
				Got:  "one replica, and no message from before a server started: " + list(doubted, maxPlaces),
				Hint: hintRestarted})
		}
		if len(away) > 0 {
			f.unseen.why = fmt.Sprintf("%s of %d could not be checked (%s): %s", textfmt.Count(len(away), "stream"), n, list(away, maxPlaces), f.unseen.why)
		}
		if n > 0 { // otherwise D030 reports the missing streams
			f.got = textfmt.Count(n, "stream") + " with a leader and current replicas"
		}
		return f
	})
}

const hintRestarted = "if its server was lost or wiped, the cluster has started such a stream again, empty: " +
	"restore a backup if messages are missing, and give the stream three replicas"

// mayHaveRestarted reports whether a stream with one replica may have lost its messages. If its server is wiped or replaced, the cluster
// creates it again, empty and with the old creation time. Only a message from before that server's start rules this out.
func (j *judging) mayHaveRestarted(s *seenStream) bool {
	if len(s.copies) != 1 {
		return false
	}
	only := s.copies[0]
	holder := slice.Find(j.view.members, func(m *member) bool { return m.Name == only.server })
	lasting := only.Config["storage"] != "memory" && resources.Number(only.Config["num_replicas"]) <= 1
	if holder == nil || !lasting || only.Created.IsZero() {
		return false
	}
	return slices.ContainsFunc(j.view.members, func(m *member) bool {
		if m.varz == nil || m.Cluster != holder.Cluster {
			return false
		}
		hasOlder := only.Messages > 0 && only.Oldest.Before(m.varz.Start)
		return only.Created.Before(m.varz.Start) && !hasOlder
	})
}

func (j *judging) hintReplicas(h *seenAccount, s *seenStream, state groupState) string {
	switch {
	case state.short && len(state.faults) == 1:
		return "add a server with JetStream to the cluster: it then copies the stream by itself"
	case state.behind != "" && j.hasSpare(h.config(s.name)):
		return "restart " + state.behind + ", and see its log; if that does not help, this drops its copy and makes a new one from the leader's: " +
			j.inAccount(h, "stream", "cluster", "peer-remove", s.name, state.behind)
	case state.behind != "":
		return "restart " + state.behind + ", and see its log; if that does not help, stop it, move this stream's folder out of its store, and " +
			"start it: it then copies the leader's messages"
	}
	return "start the servers that are down, and see their logs"
}

// hasSpare reports whether JetStream has more servers than a stream has replicas. Only then can one be replaced.
func (j *judging) hasSpare(stream resources.Config) bool {
	return slices.ContainsFunc(j.view.members, func(m *member) bool {
		return m.varz != nil && m.varz.meta() != nil && int64(m.varz.meta().Size) > resources.Number(stream["num_replicas"])
	})
}

func (h *seenAccount) replicas(s *seenStream) (state groupState, leader string) {
	if why := s.offline(); why != "" {
		if len(h.gone)+len(h.off) > 0 {
			return groupState{away: h.unseen}, ""
		}
		return groupState{faults: []string{"offline: " + why}}, ""
	}
	st, leader := s.lead()
	if st == nil {
		return h.leaderless(s), ""
	}
	replicas := resources.Number(st.Config["num_replicas"])
	switch {
	case st.Group == nil && replicas <= 1 && h.usage != nil: // servers before 2.11 report no group outside a cluster
		return groupState{}, leader
	case st.Group != nil && st.Group.Leader == "":
		return groupState{faults: []string{"no leader"}}, ""
	}
	return h.group(st.Group, replicas), leader
}

// leaderless returns the state of a stream that no server claims to lead.
func (h *seenAccount) leaderless(s *seenStream) groupState {
	if len(h.gone) > 0 && s.leaderless() {
		if want := resources.Number(s.copies[0].Config["num_replicas"]); int64(len(s.copies)) <= want/2 {
			return groupState{faults: []string{fmt.Sprintf("no leader and no quorum: %d of its %d servers answered", len(s.copies), want)}}
		}
	}
	if h.unseen.why != "" {
		return groupState{away: h.unseen}
	}
	for _, c := range s.copies {
		if c.Group != nil && c.Group.Leader != "" {
			return groupState{away: skipReason{c.server + " names " + c.Group.Leader + " as its leader, but that server is not the leader", hintMoving}}
		}
	}
	return groupState{faults: []string{"no leader"}}
}

// group checks a Raft group by its leader's report. want is the expected number of servers, or 0 for any.
func (h *seenAccount) group(g *Group, want int64) groupState {
	var state groupState
	if g == nil {
		state.away = skipReason{"no server reported its replicas", "run again"}
		return state
	}
	for _, r := range g.Replicas {
		faults := len(state.faults)
		switch {
		case slices.Contains(h.gone, r.Name):
			state.away = skipReason{r.Name + " has not answered", hintFanOut}
		case slices.Contains(h.off, r.Name):
			state.away = skipReason{"JetStream is off on " + r.Name, "see D006"}
		case r.Offline:
			state.faults = append(state.faults, r.Name+" is offline")
		case r.Lag > maxLag:
			state.faults = append(state.faults, fmt.Sprintf("%s lags by %d operations", r.Name, r.Lag))
		case !r.Current && r.Active == 0:
			state.away = skipReason{"the leader has not heard from " + r.Name + " yet", hintMoving}
		case !r.Current && r.Active > maxSilence:
			state.faults = append(state.faults, fmt.Sprintf("%s was last heard %v ago", r.Name, r.Active.Round(time.Second)))
		}
		if len(state.faults) > faults {
			state.behind = r.Name
		}
	}
	if n := int64(len(g.Replicas)) + 1; n < want {
		state.short = true
		state.faults = append(state.faults, fmt.Sprintf("%d of %d servers hold it", n, want))
	}
	return state
}
