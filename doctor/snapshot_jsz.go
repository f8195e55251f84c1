package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// Jsz lists the streams of one account that one server has.
type Jsz struct {
	Disabled bool     `json:"disabled"` // JetStream is off on the server
	Account  string   `json:"account"`  // public key, or "" where the server holds nothing of the account
	Streams  []Stream `json:"streams"`  // sorted by name

	// The bytes that the account uses on all servers, as far as this server has heard.
	Store  uint64 `json:"store,omitempty"`
	Memory uint64 `json:"memory,omitempty"`
}

// Stream is one copy of a stream.
type Stream struct {
	Name   string           `json:"name"`
	Config resources.Config `json:"config"`  // keyed by the server's JSON names
	Group  *Group           `json:"cluster"` // nil if the server reported none

	Messages uint64   `json:"messages,omitempty"`
	Bytes    uint64   `json:"bytes,omitempty"`
	Origins  []Origin `json:"origins,omitempty"` // its mirror or sources, which only the leader reports on
	Orphan   bool     `json:"orphan,omitempty"`  // the server is in a cluster that has not given it this stream

	// In a cluster, the first and the last message, their times, and when the cluster made the stream. A mirror and its origin have the
	// last message and its time on a single server too.
	First   uint64    `json:"first_seq,omitempty"`
	Last    uint64    `json:"last_seq,omitempty"`
	Oldest  time.Time `json:"first_ts,omitzero"`
	Newest  time.Time `json:"last_ts,omitzero"`
	Created time.Time `json:"created,omitzero"`
}

// Origin is the state of a stream's copying from another.
type Origin struct {
	Name   string        `json:"name"`
	Active time.Duration `json:"active"` // since it was last heard from; negative if never
	Error  string        `json:"error"`
}

// Group is one server's view of the Raft group of a stream or consumer. Only the leader's list of replicas is reliable.
type Group struct {
	Leader   string    `json:"leader"`   // server name, "" while there is none
	Replicas []Replica `json:"replicas"` // the other members, sorted by name
}

// LedBy reports whether the server leads the group and has heard from all other members. A nil group needs no leader.
func (g *Group) LedBy(server string) bool {
	unheard := func(r Replica) bool { return r.Offline || !r.Current && r.Active == 0 }
	return g == nil || g.Leader == server && !slices.ContainsFunc(g.Replicas, unheard)
}

// Replica is another member of a [Group].
type Replica struct {
	Name    string        `json:"name"` // server name
	Current bool          `json:"current"`
	Offline bool          `json:"offline"`
	Lag     uint64        `json:"lag"` // operations behind
	Active  time.Duration `json:"active_ns"`
}

// Consumer is one copy of a consumer.
type Consumer struct {
	Name       string           `json:"name"`
	Config     resources.Config `json:"config"`
	Pending    uint64           `json:"num_pending"`
	AckPending int              `json:"num_ack_pending"`
	Group      *Group           `json:"cluster"`
}

// push returns the deliver subject of a push consumer, or "".
func (c *Consumer) push() string {
	s, _ := c.Config["deliver_subject"].(string)
	return s
}

// PausedUntil returns when the consumer's last pause ends. It is the zero time if there was none.
func (c *Consumer) PausedUntil() time.Time {
	text, _ := c.Config["pause_until"].(string)
	until, _ := time.Parse(time.RFC3339, text)
	return until
}

func (c *Consumer) durable() bool {
	s, _ := c.Config["durable_name"].(string)
	return s != ""
}

// Consumerz lists the consumers of one account that one server has.
type Consumerz struct {
	Disabled bool              `json:"disabled"`
	Account  string            `json:"account"`
	Streams  []StreamConsumers `json:"streams"` // streams with a consumer on this server, sorted by name
}

// StreamConsumers are consumers of one stream.
type StreamConsumers struct {
	Stream    string     `json:"stream"`
	Consumers []Consumer `json:"consumers"` // sorted by name
}

// jszData is a JSZ answer as the server encodes it.
type jszData struct {
	ID       string        `json:"server_id"`
	Disabled bool          `json:"disabled"`
	Accounts []accountData `json:"account_details"`
	Meta     struct {
		Leader string `json:"leader"`
	} `json:"meta_cluster"`
}

// led reports whether the server is in a cluster, and knows its leader.
func (d *jszData) led() bool { return d.Meta.Leader != "" }

type accountData struct {
	ID         string       `json:"id"`
	Name       string       `json:"name"`
	Store      uint64       `json:"storage"`
	Memory     uint64       `json:"memory"`
	MostStore  uint64       `json:"reserved_storage"`
	MostMemory uint64       `json:"reserved_memory"`
	Streams    []streamData `json:"stream_detail"`
}

// streams returns the copies of a server. If it is clustered, each should have a Raft group, even with one replica.
func (a *accountData) streams(clustered bool) []Stream {
	out := []Stream{}
	mirrored := map[string]bool{}
	for _, st := range a.Streams {
		mirrored[cmp.Or(st.Mirror, &originData{}).Name] = true
	}
	for _, st := range a.Streams {
		one := st.read()
		if st.Mirror != nil || mirrored[st.Name] {
			one.Last = st.State.Last
			one.Newest = st.State.Newest
		}
		one.Orphan = clustered && st.RaftGroup == ""
		out = append(out, one)
	}
	slices.SortFunc(out, func(a, b Stream) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

func (a *accountData) consumers() []StreamConsumers {
	out := []StreamConsumers{}
	for _, st := range a.Streams {
		if len(st.Consumers) > 0 {
			out = append(out, StreamConsumers{st.Name, readConsumers(st.Consumers)})
		}
	}
	slices.SortFunc(out, func(a, b StreamConsumers) int { return cmp.Compare(a.Stream, b.Stream) })
	return out
}

// streamData is a stream in a JSZ or STREAM.INFO answer.
type streamData struct {
	Name      string           `json:"name"`
	Config    resources.Config `json:"config"`
	Cluster   *groupData       `json:"cluster"`
	RaftGroup string           `json:"stream_raft_group"`
	Created   time.Time        `json:"created"`
	Consumers []consumerData   `json:"consumer_detail"`
	Mirror    *originData      `json:"mirror"`
	Sources   []*originData    `json:"sources"`
	State     struct {
		Messages uint64    `json:"messages"`
		Bytes    uint64    `json:"bytes"`
		First    uint64    `json:"first_seq"`
		Last     uint64    `json:"last_seq"`
		Oldest   time.Time `json:"first_ts"`
		Newest   time.Time `json:"last_ts"`
	} `json:"state"`
}

type originData struct {
	Name   string        `json:"name"`
	Active time.Duration `json:"active"`
	Error  *apiError     `json:"error"`
}

type groupData struct {
	Leader   string `json:"leader"`
	Replicas []struct {
		Name    string        `json:"name"`
		Current bool          `json:"current"`
		Offline bool          `json:"offline"`
		Lag     uint64        `json:"lag"`
		Active  time.Duration `json:"active"`
	} `json:"replicas"`
}

type apiError struct {
	Code        int    `json:"err_code"`
	Description string `json:"description"`
}

type consumerData struct {
	Name       string           `json:"name"`
	Config     resources.Config `json:"config"`
	Pending    uint64           `json:"num_pending"`
	AckPending int              `json:"num_ack_pending"`
	Cluster    *groupData       `json:"cluster"`
}

// readJsz reads the answer about one account.
func readJsz(s Server, data []byte) (d jszData, why string) {
	if err := resources.Unmarshal(data, &d); err != nil {
		return d, "JSZ data is not readable"
	}
	if why := misattributed("JSZ", d.ID, s); why != "" {
		return d, why
	}
	if len(d.Accounts) > 1 {
		return d, fmt.Sprintf("JSZ data covers %d accounts instead of one", len(d.Accounts))
	}
	return d, d.incomplete()
}

// incomplete returns what a stream or consumer lacks, or "".
func (d *jszData) incomplete() string {
	for _, a := range d.Accounts {
		for _, st := range a.Streams {
			if st.Name == "" || st.Config == nil {
				return "JSZ data has a stream without a name or without a configuration"
			}
			for _, c := range st.Consumers {
				if c.Name == "" || c.Config == nil {
					return "JSZ data has a consumer without a name or without a configuration"
				}
			}
		}
	}
	return ""
}

func (z *Jsz) decode(s Server, data []byte) string {
	d, why := readJsz(s, data)
	if why != "" {
		return why
	}
	*z = Jsz{Disabled: d.Disabled, Streams: []Stream{}}
	for _, a := range d.Accounts {
		z.Account, z.Store, z.Memory, z.Streams = a.ID, a.Store, a.Memory, a.streams(d.led())
	}
	return ""
}

func (z *Consumerz) decode(s Server, data []byte) string {
	d, why := readJsz(s, data)
	if why != "" {
		return why
	}
	*z = Consumerz{Disabled: d.Disabled, Streams: []StreamConsumers{}}
	for _, a := range d.Accounts {
		z.Account, z.Streams = a.ID, a.consumers()
	}
	return ""
}

func (d *streamData) read() Stream {
	s := Stream{Name: d.Name, Config: d.Config, Group: d.Cluster.read(), Messages: d.State.Messages, Bytes: d.State.Bytes}
	if d.RaftGroup != "" || s.Group != nil && len(s.Group.Replicas) > 0 {
		s.Created = d.Created
		s.First = d.State.First
		s.Last = d.State.Last
		s.Oldest = d.State.Oldest
		s.Newest = d.State.Newest
	}
	for _, o := range append(d.Sources, d.Mirror) {
		if o != nil {
			s.Origins = append(s.Origins, Origin{o.Name, o.Active, evidence(cmp.Or(o.Error, &apiError{}).Description)})
		}
	}
	slices.SortStableFunc(s.Origins, func(a, b Origin) int { return cmp.Compare(a.Name, b.Name) })
	return s
}

func readConsumers(in []consumerData) []Consumer {
	out := make([]Consumer, 0, len(in))
	for _, c := range in {
		out = append(out, Consumer{Name: c.Name, Config: c.Config, Pending: c.Pending, AckPending: c.AckPending, Group: c.Cluster.read()})
	}
	slices.SortFunc(out, func(a, b Consumer) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

func (d *groupData) read() *Group {
	if d == nil {
		return nil
	}
	g := &Group{Leader: d.Leader, Replicas: []Replica{}}
	for _, r := range d.Replicas {
		g.Replicas = append(g.Replicas, Replica(r))
	}
	slices.SortFunc(g.Replicas, func(a, b Replica) int { return cmp.Compare(a.Name, b.Name) })
	return g
}
