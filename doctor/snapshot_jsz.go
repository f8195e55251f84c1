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
}

// Group is one server's view of the Raft group of a stream or consumer. Only the leader's list of replicas is reliable.
type Group struct {
	Leader   string    `json:"leader"`   // server name, "" while there is none
	Replicas []Replica `json:"replicas"` // the other members, sorted by name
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
	ID       string `json:"server_id"`
	Disabled bool   `json:"disabled"`
	Accounts []struct {
		ID      string       `json:"id"`
		Store   uint64       `json:"storage"`
		Memory  uint64       `json:"memory"`
		Streams []streamData `json:"stream_detail"`
	} `json:"account_details"`
}

// streamData is a stream in a JSZ or STREAM.INFO answer.
type streamData struct {
	Name      string           `json:"name"`
	Config    resources.Config `json:"config"`
	Cluster   *groupData       `json:"cluster"`
	Consumers []consumerData   `json:"consumer_detail"`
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
	for _, a := range d.Accounts {
		for _, st := range a.Streams {
			if st.Name == "" || st.Config == nil {
				return d, "JSZ data has a stream without a name or without a configuration"
			}
			for _, c := range st.Consumers {
				if c.Name == "" || c.Config == nil {
					return d, "JSZ data has a consumer without a name or without a configuration"
				}
			}
		}
	}
	return d, ""
}

func (z *Jsz) decode(s Server, data []byte) string {
	d, why := readJsz(s, data)
	if why != "" {
		return why
	}
	*z = Jsz{Disabled: d.Disabled, Streams: []Stream{}}
	for _, a := range d.Accounts {
		z.Account, z.Store, z.Memory = a.ID, a.Store, a.Memory
		for _, st := range a.Streams {
			z.Streams = append(z.Streams, st.read())
		}
	}
	slices.SortFunc(z.Streams, func(a, b Stream) int { return cmp.Compare(a.Name, b.Name) })
	return ""
}

func (z *Consumerz) decode(s Server, data []byte) string {
	d, why := readJsz(s, data)
	if why != "" {
		return why
	}
	*z = Consumerz{Disabled: d.Disabled, Streams: []StreamConsumers{}}
	for _, a := range d.Accounts {
		z.Account = a.ID
		for _, st := range a.Streams {
			if len(st.Consumers) > 0 {
				z.Streams = append(z.Streams, StreamConsumers{st.Name, readConsumers(st.Consumers)})
			}
		}
	}
	slices.SortFunc(z.Streams, func(a, b StreamConsumers) int { return cmp.Compare(a.Stream, b.Stream) })
	return ""
}

func (d *streamData) read() Stream {
	return Stream{Name: d.Name, Config: d.Config, Group: d.Cluster.read()}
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
