package unused

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

const (
	connz    = "$SYS.REQ.ACCOUNT.PING.CONNZ"
	pageSize = 256
	// The server remembers the subscriptions that a connection had when it closed.
	askClosed = `{"auth":true,"subscriptions_detail":true,"state":1,"sort":"stop","limit":%d}`
	askOpen   = `{"auth":true,"subscriptions_detail":true,"limit":%d,"offset":%d}`
)

// census polls the servers for the account's connections, and notices a server that comes or goes.
type census struct {
	answers   *nats.Subscription // nil if the watcher may not request CONNZ
	servers   map[string]*member // keyed by server id, which changes at a restart
	expected  int
	cluster   string // the first name of a cluster that was seen
	polls     int
	request   int          // the number of the last request, which is the last token of its reply subject
	direct    []*nats.Conn // a connection to each server; see askEach
	askedEach bool
	total     int // the highest connection count in the answers to that request
}

type member struct {
	name      string
	since     time.Time // time of the server's first answer, by its own clock
	answered  int       // the last request that the server answered
	fromStart bool      // true if the server answered the first request
	missed    bool      // timed out; do not wait for it until it answers again
}

type connzAnswer struct {
	Server struct{ ID, Name, Cluster string }
	Data   *struct {
		Now         time.Time
		Total       int
		Connections []struct {
			Kind, Name string
			Stop       *time.Time
			User       string                             `json:"authorized_user"`
			Subs       []struct{ Subject, Qgroup string } `json:"subscriptions_list_detail"`
		}
	}
}

// readClusters works out how many servers must answer at least, and whether the cluster's routes may hide subjects from the watcher. In a
// cluster the default is 2, or the number of routes in a given configuration if that is greater.
func (w *Watcher) readClusters(s *input.Input) {
	c := &w.census
	if c.cluster = w.nc.ConnectedClusterName(); c.cluster != "" {
		c.expected = 2
	}
	if s.Estate != nil {
		for _, server := range s.Estate.Servers {
			if server.Conf.Root.Get("gateway") != nil {
				w.stopTaps(gateways)
			}
			cluster := server.Conf.Root.Get("cluster")
			c.expected = max(c.expected, len(cluster.Get("routes").Items()))
			if cluster.Get("permissions") != nil || cluster.Get("authorization", "permissions") != nil {
				w.gap("the cluster's routes have permissions, which may hide messages")
			}
		}
	}
	if w.opts.Servers > 0 {
		c.expected = w.opts.Servers
	}
}

func (w *Watcher) startCensus() (err error) {
	w.census.servers = map[string]*member{}
	if w.self.may.CanPublish(connz).Allowed {
		w.census.answers, err = w.nc.ChanSubscribe(w.inbox+".*", w.msgs)
	}
	return err
}

func (w *Watcher) poll() {
	c := &w.census
	if c.answers == nil {
		return
	}
	c.polls++
	for offset := 0; offset == 0 || offset < c.total; offset += pageSize {
		w.broadcast(fmt.Appendf(nil, askOpen, pageSize, offset))
	}
	w.broadcast(fmt.Appendf(nil, askClosed, pageSize))
}

// broadcast sends a request to all servers, and waits for the servers that answered the previous request.
func (w *Watcher) broadcast(body []byte) {
	c := &w.census
	c.request, c.total = c.request+1, 0
	reply := w.inbox + "." + strconv.Itoa(c.request)
	if sysapi.Send(w.nc, connz, reply, body) != nil {
		w.gap(connectionLost)
		return
	}
	askDirect := func() {
		for _, nc := range c.direct {
			named := sysapi.ToServer(nc.ConnectedServerName(), body)
			_ = sysapi.Send(nc, connz, reply, named) // its server then counts as silent
		}
	}
	askDirect()
	timeout := time.After(w.opts.Timeout)
	for len(c.awaited()) > 0 || c.request == 1 && len(c.servers) < max(1, c.expected) {
		select {
		case m := <-w.msgs:
			w.receive(m)
		case <-timeout:
			if w.drain(); !c.askedEach {
				w.askEach()
				askDirect()
				timeout = time.After(w.opts.Timeout)
				continue
			}
			for _, name := range c.awaited() {
				w.gap("server " + name + " did not answer")
			}
			for _, s := range c.servers {
				s.missed = s.answered < c.request
			}
			return
		}
	}
}

// askEach connects to each server, so that it can be asked by name. After a reload, a request gets only the first of its answers.
func (w *Watcher) askEach() {
	w.census.askedEach = true
	own, _ := url.Parse(w.nc.ConnectedUrl()) // nats.go has parsed it
	for _, address := range w.nc.Servers() {
		other, err := url.Parse(address)
		if err != nil {
			continue
		}
		o := w.nc.Opts
		other.User = own.User
		o.Url, o.Servers, o.AllowReconnect, o.ClosedCB, o.AsyncErrorCB = other.String(), nil, false, nil, func(*nats.Conn, *nats.Subscription, error) {}
		if nc, err := o.Connect(); err == nil {
			w.census.direct = append(w.census.direct, nc)
		}
	}
}

func (c *census) awaited() (names []string) {
	for _, s := range c.servers {
		if !s.missed && s.answered < c.request {
			names = append(names, s.name)
		}
	}
	slices.Sort(names)
	return names
}

func (w *Watcher) answered(m *nats.Msg) {
	var a connzAnswer
	request, err := strconv.Atoi(strings.TrimPrefix(m.Subject, w.inbox+"."))
	if err != nil || json.Unmarshal(sysapi.Body(m), &a) != nil || a.Data == nil {
		return // the server then counts as silent
	}
	c := &w.census
	if c.cluster = cmp.Or(c.cluster, a.Server.Cluster); a.Server.Cluster != "" && a.Server.Cluster != c.cluster {
		w.stopTaps(gateways)
	}
	s := c.servers[a.Server.ID]
	if s == nil {
		s = &member{name: a.Server.Name, since: a.Data.Now}
		c.servers[a.Server.ID] = s
	}
	s.answered, s.missed, s.fromStart = max(s.answered, request), false, s.fromStart || request == 1
	if request == c.request {
		c.total = max(c.total, a.Data.Total)
	}
	for _, conn := range a.Data.Connections {
		switch {
		case conn.Name == w.nc.Opts.Name, conn.Stop != nil && conn.Stop.Before(s.since):
		case conn.Kind == "Leafnode":
			w.gap("a leaf node is connected, which may hide messages")
			w.stopTaps(perhapsGateways)
		default:
			for _, sub := range conn.Subs {
				w.grants.subscribed(conn.User, sub.Subject, sub.Qgroup)
			}
		}
	}
}

// countServers records a gap in the watch for servers that were unreachable at the start, or for the whole watch.
func (w *Watcher) countServers() {
	c := &w.census
	for _, id := range slices.Sorted(maps.Keys(c.servers)) {
		if s := c.servers[id]; !s.fromStart {
			w.gap("server " + s.name + " joined during the watch")
		}
	}
	if n := len(c.names()); c.expected > 1 && n < c.expected {
		w.gap(fmt.Sprintf("%d of at least %d servers answered", n, c.expected))
	}
}

func (c *census) names() []string {
	names := []string{}
	for _, s := range c.servers {
		names = append(names, s.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
