package census

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
)

// AgreeTime is how long servers may differ after an election, a change of the peers or a write.
const AgreeTime = 10 * time.Second

// Disagreement says how servers that share a meta group differ about it, or returns "". A server without a leader has only guessed the
// group's size, and does not count.
func (c *Census) Disagreement() string {
	for _, servers := range c.metaGroups() {
		views := slice.Group(slice.Filter(servers, hasLeader), func(s *Server) string { return fmt.Sprintf("%d servers, led by %s", s.Group.Size, s.Group.Leader) })
		var said []string
		for _, view := range sorted.Keys(views) {
			said = append(said, "on "+textfmt.Some(sorted.Set(sorted.Values(Names(views[view]))), mostNamed)+" JetStream has "+view)
		}
		if len(said) > 1 {
			return strings.Join(said, "; ")
		}
	}
	return ""
}

// Settling reports whether a meta group is changing, so that a disagreement may be hidden for the moment. Only some of its servers have a
// leader then, or the leader counts fewer than follow it. Two groups that have met pass through both states.
func (c *Census) Settling() bool {
	return slices.ContainsFunc(c.metaGroups(), func(servers []*Server) bool {
		led := slice.Filter(servers, hasLeader)
		return len(led) > 0 && (len(led) < len(servers) || led[0].Group.Size < len(led))
	})
}

// metaGroups returns the servers that should share a meta group.
func (c *Census) metaGroups() [][]*Server {
	peers := slice.Filter(c.Servers, func(s *Server) bool { return s.Group != nil })
	return sorted.Values(slice.Group(peers, func(s *Server) string {
		if c.Far(s) { // a cluster of leaf nodes can have a group of its own
			return s.Group.Domain + " " + s.Cluster
		}
		return s.Group.Domain
	}))
}

func hasLeader(s *Server) bool { return s.Group.Leader != "" }

// SaveOrphans says what to do about streams that a server has, and that its cluster does not know.
const SaveOrphans = "to keep the messages, stop that server now, and copy its store: see cotalctl explain cluster#from-one-server-to-three"

// Copy is what one server has of a stream.
type Copy struct {
	Server         string
	Leads          bool // by its own account
	Follows        bool // the leader says that it lacks nothing
	Messages       uint64
	First, Last    uint64
	Oldest, Newest time.Time // of those two messages; Newest is zero in a mirror, which keeps the times of its origin
}

// Divergence says how copies of a stream differ in a way that catching up does not explain, or returns "". The second result is the server
// that differs from the leader. Replicas trail a busy leader, so their ends count only once the stream has been idle for [AgreeTime].
func Divergence(copies []Copy, now time.Time) (how, server string) {
	at := slices.IndexFunc(copies, func(c Copy) bool { return c.Leads })
	if at < 0 {
		return "", ""
	}
	leader := copies[at]
	for _, c := range slice.Filter(copies, func(c Copy) bool { return !c.Leads }) {
		ahead := leader
		if c.Last > leader.Last {
			ahead = c
		}
		idle := ahead.Newest.Unix() > 0 && now.Sub(ahead.Newest) > AgreeTime
		dated := min(c.Messages, leader.Messages) > 0 && min(c.Oldest.Unix(), leader.Oldest.Unix()) > 0
		switch {
		case idle && (c.Last > leader.Last || c.Last < leader.Last && c.Follows):
			return fmt.Sprintf("its last message is number %d on %s, and %d on the leader %s", c.Last, c.Server, leader.Last, leader.Server), c.Server
		case c.First == leader.First && dated && !c.Oldest.Equal(leader.Oldest):
			return fmt.Sprintf("its message %d on %s is not that of the leader %s", c.First, c.Server, leader.Server), c.Server
		}
	}
	return "", ""
}

// Beliefs is what the servers of one broker say of JetStream, each for itself.
type Beliefs struct {
	Disagreement string                 // see [Census.Disagreement]
	Holders      map[[2]string][]string // the servers that have a copy, by account and stream
	Diverged     map[[2]string]string   // see [Divergence]; by the same keys

	settling bool // see [Census.Settling]
}

// Comparison says what to ask the servers behind a connection of the system account.
type Comparison struct {
	Conn     *nats.Conn
	Servers  []string          // the names of those that must answer
	Accounts map[string]string // the keys of those whose streams are compared, by the names that the result uses
}

// Compare asks the servers about the meta group and the streams. It asks again for up to wait, while they differ, settle or are silent.
func (c Comparison) Compare(ctx context.Context, wait time.Duration) (Beliefs, error) {
	const pause = 500 * time.Millisecond
	for until := time.Now().Add(wait); ; {
		b, err := c.once(ctx)
		agree := err == nil && b.Disagreement == "" && len(b.Diverged) == 0 && !b.settling
		if agree || time.Now().After(until) || retry.Sleep(ctx, pause) != nil {
			return b, cmp.Or(ctx.Err(), err)
		}
	}
}

func (c Comparison) once(ctx context.Context) (b Beliefs, err error) {
	const failed = "cannot compare what the servers know of JetStream: %w"
	taken, err := Take(ctx, c.Conn, c.Conn.Opts.Timeout, time.Now)
	if err != nil {
		return b, fmt.Errorf(failed, err)
	}
	answered := sorted.Values(Names(taken.Servers))
	for _, name := range c.Servers {
		if !slices.Contains(answered, name) {
			return b, fmt.Errorf(failed, fmt.Errorf("server %s did not answer", name))
		}
	}
	b = Beliefs{Disagreement: taken.Disagreement(), Holders: map[[2]string][]string{}, Diverged: map[[2]string]string{}}
	b.settling = taken.Settling()
	for _, name := range sorted.Keys(c.Accounts) {
		err := b.addStreams(ctx, taken, c.Conn, name, c.Accounts[name])
		if err != nil && !errors.Is(err, whoami.ErrRefused) { // a login of the user's own may lack that
			return b, fmt.Errorf(failed, err)
		}
	}
	return b, nil
}

// streamDetail is a stream in an answer to JSZ.
type streamDetail struct {
	Name    string
	Config  struct{ Mirror *struct{} }
	Cluster struct {
		Leader   string
		Replicas []struct {
			Name    string
			Current bool
			Lag     uint64
		}
	}
	State struct {
		Messages uint64
		First    uint64    `json:"first_seq"`
		Last     uint64    `json:"last_seq"`
		Oldest   time.Time `json:"first_ts"`
		Newest   time.Time `json:"last_ts"`
	}
}

// addStreams adds what the servers in the connected one's domain have of an account.
func (b Beliefs) addStreams(ctx context.Context, c *Census, nc *nats.Conn, account, key string) error {
	near := slice.Filter(c.Servers, func(s *Server) bool { return s.JetStream && !c.Far(s) })
	if len(near) == 0 {
		return nil
	}
	audience := Audience{Conn: nc, Servers: Names(near), Wait: nc.Opts.Timeout, Census: c}
	answers, err := audience.Ask(ctx, sysapi.Ping+jsz, map[string]any{"account": key, "streams": true, "config": true})
	if err := cmp.Or(err, audience.Silent(answers)); err != nil {
		return err
	}
	copies := map[string][]Copy{}
	current := map[[2]string]bool{} // by stream and server
	var earliest time.Time
	for _, s := range near {
		var data struct {
			Now      time.Time
			Accounts []struct {
				Streams []streamDetail `json:"stream_detail"`
			} `json:"account_details"`
		}
		answer := answers[s.ID]
		switch {
		case answer.Spared:
			continue
		case answer.Error != nil:
			return fmt.Errorf("server %s has not listed its streams: %s", s.Name, answer.Error.Description)
		case json.Unmarshal(answer.Data, &data) != nil:
			return fmt.Errorf("server %s has listed its streams in an unknown form", s.Name)
		case len(data.Accounts) != 1: // it has no store of the account
			continue
		}
		if earliest.IsZero() || data.Now.Before(earliest) {
			earliest = data.Now
		}
		for _, d := range data.Accounts[0].Streams {
			one := Copy{Server: s.Name, Leads: d.Cluster.Leader == s.Name, Messages: d.State.Messages, First: d.State.First, Last: d.State.Last,
				Oldest: d.State.Oldest}
			if d.Config.Mirror == nil {
				one.Newest = d.State.Newest
			}
			copies[d.Name] = append(copies[d.Name], one)
			for _, r := range d.Cluster.Replicas {
				if one.Leads && r.Current && r.Lag == 0 {
					current[[2]string{d.Name, r.Name}] = true
				}
			}
		}
	}
	for stream, all := range copies {
		at := [2]string{account, stream}
		for i, one := range all {
			all[i].Follows = current[[2]string{stream, one.Server}]
			b.Holders[at] = append(b.Holders[at], one.Server)
		}
		if how, _ := Divergence(all, earliest); how != "" {
			b.Diverged[at] = how
		}
	}
	return nil
}
