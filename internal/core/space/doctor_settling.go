package space

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// settlePause is the time between two rounds of the doctor on a cluster that is settling.
const settlePause = 500 * time.Millisecond

const awaitedCluster = "the cluster to form and elect its leaders"

// busyWait is the timeout of a second round, if the servers are large or busy and the user has set no limit.
const busyWait = 10 * time.Second

// GatherSettled calls gather until no server is joining the cluster and no election is under way, until enough accepts a snapshot, or until
// [retry.Limit] has passed. It returns the last snapshot. The probes of o.Active write to the servers, so they do not run while it waits.
func GatherSettled(ctx context.Context, nc *nats.Conn, o doctor.Options, gather func(doctor.Options) (*doctor.Snapshot, error),
	enough func(*doctor.Snapshot) bool) (*doctor.Snapshot, error) {
	const shortTimeout = doctor.DefaultTimeout
	limit := retry.Limit(ctx, o.Timeout)
	deadline := time.Now().Add(limit)
	endNotice := func() {} // ends the notice that the command is waiting, once announce has begun it
	defer func() { endNotice() }()
	announce := sync.OnceFunc(func() {
		endNotice = retry.Announce(ctx, awaitedCluster, limit.Round(time.Second))
	})
	var disagreedAt time.Time
	// mayAgree reports whether servers differ in a snapshot, and have not done so for long yet.
	mayAgree := func(s *doctor.Snapshot) bool {
		if !s.Disagrees() {
			return false
		}
		if disagreedAt.IsZero() {
			disagreedAt = time.Now()
		}
		return time.Since(disagreedAt) < census.AgreeTime
	}
	// repeat gathers until the cluster has settled or waiting must stop. A round may be repeated at once for two other reasons: with a
	// longer timeout if it asked for health and timed out (never a quick poll), and with the probes if it ran without them.
	repeat := func(o doctor.Options, quickPoll bool) (*doctor.Snapshot, error) {
		next := o                       // the options of the next round
		var unfinished *doctor.Snapshot // of a round that timed out, and is being repeated with a longer timeout
		for {
			began := time.Now()
			s, err := gather(next)
			if err != nil {
				return nil, err
			}
			took := time.Since(began)
			if unfinished != nil && len(s.Varz.Answers) == 0 { // a server still searches for a lost account of the round that timed out
				return unfinished, nil
			}
			longer := min(busyWait, time.Until(deadline))
			mayExtend := !quickPoll && o.Health != nil && longer > 2*next.Timeout
			if mayExtend && s.Unfinished() { // the time ran out while servers were answering
				next.Timeout, unfinished = longer, s
				continue
			}
			state := stateOf(s, o.Servers)
			agreeing := mayAgree(s)
			if agreeing && state == clusterSettled {
				state = clusterElecting
			}
			unsure := quickPoll && state == clusterElecting && took >= shortTimeout // the round timed out, so it may lack a leader's answer
			outOfTime := time.Until(deadline) < settlePause+took
			stopWaiting := unsure || outOfTime || !agreeing && enough(s)
			lacksProbes := next.Active != o.Active && s.Interrupted == ""
			switch {
			case stopWaiting && lacksProbes: // one last round, with the probes
				return gather(o)
			case state == clusterSettled && lacksProbes: // repeat the round with the probes; a new election may begin meanwhile
				next.Active = o.Active
				unfinished = nil
				continue
			case stopWaiting || state == clusterSettled:
				return s, nil
			}
			next.Active = nil
			announce()
			if err := retry.Sleep(ctx, settlePause); err != nil {
				return nil, err
			}
		}
	}
	const quickPoll, fullRound = true, false
	// gather waits out its timeout for a request that was lost to a late server or an election. So first poll with a short timeout.
	if o.Timeout > shortTimeout && jsapi.Clustered(nc) {
		brief := doctor.Options{Timeout: shortTimeout, Servers: o.Servers, Accounts: o.Accounts, TLS: o.TLS, Dial: o.Dial, Now: o.Now}
		if _, err := repeat(brief, quickPoll); err != nil {
			return nil, err
		}
	}
	return repeat(o, fullRound)
}

// clusterState says whether a JetStream cluster is still forming, so that waiting can help.
type clusterState int

const (
	clusterSettled  clusterState = iota // waiting cannot help; this includes a server that has left, because the doctor then fails anyway
	clusterJoining                      // the cluster has just started, and lacks a server
	clusterElecting                     // JetStream, a stream or a consumer has no leader that has heard from its peers
)

// routeTime is how long after its start a server may still be opening its routes. A server retries a route every second.
const routeTime = 3 * time.Second

// stateOf reads the state from a snapshot. stated is the number of servers that the user expects, or 0.
func stateOf(s *doctor.Snapshot, stated int) clusterState {
	metaMembers, size, leaderless := 0, 0, false // of JetStream's meta group; size is the largest that a member reports
	var answered []*census.Server
	justStarted := false
	for _, a := range s.Varz.Answers {
		if a.Data != nil && a.Data.Now.Sub(a.Data.Start) < routeTime {
			justStarted = true
		}
		server := &census.Server{Name: a.Server.Name}
		answered = append(answered, server)
		if a.Data == nil || a.Data.JetStream == nil || a.Data.JetStream.Meta == nil {
			continue
		}
		meta := a.Data.JetStream.Meta
		server.Group = &census.Group{Size: meta.Size, Peers: meta.Peers}
		server.Uptime = a.Data.Now.Sub(a.Data.Start)
		metaMembers++
		size = max(size, meta.Size)
		leaderless = leaderless || meta.Leader == ""
	}
	allAnswered := metaMembers > 0 && metaMembers >= size && len(answered) >= stated
	switch {
	case census.Forming(answered, stated):
		return clusterJoining
	case justStarted && !s.Meshed(): // some routes are still missing
		return clusterJoining
	case allAnswered && (leaderless || slices.ContainsFunc(s.Accounts, electingIn) || s.Health.Settling()):
		return clusterElecting
	}
	return clusterSettled
}

// electingIn reports whether a stream or a consumer of an account has no leader, or JetStream has refused a request only for now.
func electingIn(account doctor.AccountView) bool {
	hasLeader := map[[2]string]bool{} // by stream and consumer
	noteLeader := func(stream, consumer, server string, g *doctor.Group) {
		name := [2]string{stream, consumer}
		hasLeader[name] = hasLeader[name] || g.LedBy(server)
	}
	for _, a := range account.Streams.Answers {
		for _, stream := range cmp.Or(a.Data, &doctor.Jsz{}).Streams {
			noteLeader(stream.Name, "", a.Server.Name, stream.Group)
		}
	}
	for _, a := range account.Consumers.Answers {
		for _, stream := range cmp.Or(a.Data, &doctor.Consumerz{}).Streams {
			for _, c := range stream.Consumers {
				noteLeader(stream.Stream, c.Name, a.Server.Name, c.Group)
			}
		}
	}
	refused := func(s doctor.Inspected) bool {
		return s.Error != nil && (s.Error.Code == jsapi.CodeNotForAccount || jsapi.Transient(&jsapi.Error{Code: s.Error.Code}))
	}
	return slices.Contains(slices.Collect(maps.Values(hasLeader)), false) ||
		account.Inspection != nil && slices.ContainsFunc(account.Inspection.Streams, refused)
}
