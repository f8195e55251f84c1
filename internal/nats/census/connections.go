package census

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

// Connection is a client or leaf node as a server lists it.
type Connection struct {
	Server, Cluster, Release string `json:"-"` // the id, the cluster and the version of its server

	CID           uint64
	Kind          string
	Start         time.Time
	Stop          time.Time     // zero unless it has closed
	Age           time.Duration `json:"-"`             // by the server's clock
	Active        time.Time     `json:"last_activity"` // when it last sent or got a message
	Idle          time.Duration `json:"-"`             // since then
	Sent          int64         `json:"in_msgs"`       // messages that it has published
	JWT           string        // "" for a bearer token, and after an auth callout
	Account       string        // "" for the global account
	Issuer        string        `json:"issuer_key"`
	User          string        `json:"authorized_user"`
	Name          string        `json:"name_tag"`
	Client        string        `json:"name"` // for a leaf node, the name of its server
	IP            string
	Type          string // of a client: nats, websocket or mqtt
	Tags          []string
	Subscribed    int      `json:"subscriptions"`
	Subjects      []string `json:"subscriptions_list"`
	Subscriptions []struct {
		Subject string
		Queue   string `json:"qgroup"`
	} `json:"subscriptions_list_detail"`
}

// Entries returns the Subscriptions.
func (c Connection) Entries() (all []subject.Entry) {
	for _, s := range c.Subscriptions {
		all = append(all, subject.Entry{Pattern: subject.Pattern(s.Subject), Queue: s.Queue})
	}
	return all
}

// LeafNode is the [Connection.Kind] of either end of a leaf node connection.
const LeafNode = "Leafnode"

// The subjects of [Audience.Connections].
const (
	AllConnections = sysapi.Ping + connz           // for a system user
	OwnConnections = "$SYS.REQ.ACCOUNT.PING.CONNZ" // for any user, about its account
)

// Connections lists the connections that the options of CONNZ select; see [ReadPages]. With an error, it returns those that it has.
func (a Audience) Connections(ctx context.Context, subject string, options map[string]any) ([]Connection, error) {
	options = maps.Clone(options)
	options["limit"] = PageSize
	names := map[string]string{}
	return ReadPages(PageSize, func(offset int, awaited []string) (map[string][]Connection, error) {
		if awaited != nil {
			a.Servers = map[string]string{}
		}
		for _, id := range awaited {
			a.Servers[id] = names[id]
		}
		options["offset"] = offset
		answers, err := a.Ask(ctx, subject, options)
		err = cmp.Or(err, a.Silent(answers))
		pages := map[string][]Connection{}
		for _, answer := range sorted.Values(answers) {
			page, _, unread := answer.Page()
			err = cmp.Or(err, unread)
			names[answer.Server.ID] = answer.Server.Name
			pages[answer.Server.ID] = page
		}
		return pages, err
	})
}

// Page reads an answer to CONNZ. now is the time of the server's clock.
func (a Answer) Page() (page []Connection, now time.Time, err error) {
	if a.Error != nil {
		return nil, now, fmt.Errorf("server %s refused: %s", a.Server.Name, a.Error.Description)
	}
	var d struct {
		Now         time.Time
		Connections []Connection
	}
	if err := json.Unmarshal(a.Data, &d); err != nil {
		return nil, now, fmt.Errorf("the answer of server %s: %w", a.Server.Name, err)
	}
	for _, c := range d.Connections {
		c.Server = a.Server.ID
		c.Cluster = a.Server.Cluster
		c.Release = a.Server.Version
		c.Age = d.Now.Sub(c.Start)
		c.Idle = d.Now.Sub(c.Active)
		page = append(page, c)
	}
	return page, d.Now, nil
}
