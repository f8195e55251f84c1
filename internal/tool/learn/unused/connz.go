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

	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

const (
	pageSize = 256
	// The server remembers the subscriptions that a connection had when it closed. The last to close come first, so none moves to an earlier page.
	askClosed = `{"auth":true,"subscriptions_detail":true,"state":1,"sort":"stop","limit":%d,"offset":%d}`
	askOpen   = `{"auth":true,"subscriptions_detail":true,"limit":%d,"offset":%d}`
)

// poller polls the servers for the account's connections, and notices a server that comes or goes.
type poller struct {
	answers   *nats.Subscription // nil if the watcher may not request CONNZ
	servers   map[string]*member // keyed by server id, which changes at a restart
	expected  int
	cluster   string // the first name of a cluster that was seen
	polls     int
	request   int          // the number of the last request, which is the last token of its reply subject
	direct    []*nats.Conn // a connection to each server; see askEach
	askedEach bool
	pages     map[string][]census.Connection // the answers to that request, by server id
}

type member struct {
	name      string
	since     time.Time // time of the server's first answer, by its own clock
	polled    time.Time // the last close that an earlier poll has seen there
	answered  int       // the last request that the server answered
	fromStart bool      // true if the server answered the first request
	missed    bool      // timed out; do not wait for it until it answers again
}

// readClusters works out how many servers must answer at least, and whether the cluster's routes may hide subjects from the watcher. In a
// cluster the default is 2, or the number of routes in a given configuration if that is greater.
func (w *Watcher) readClusters(s *input.Input) {
	c := &w.poller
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

func (w *Watcher) startPolling() (err error) {
	w.poller.servers = map[string]*member{}
	if w.self.may.CanPublish(census.OwnConnections).Allowed {
		w.poller.answers, err = w.nc.ChanSubscribe(w.inbox+".*", w.msgs)
	}
	return err
}

func (w *Watcher) poll() {
	c := &w.poller
	if c.answers == nil {
		return
	}
	c.polls++
	_, err := census.ReadPages(pageSize, func(offset int, _ []string) (map[string][]census.Connection, error) {
		w.broadcast(fmt.Appendf(nil, askOpen, pageSize, offset)) // it records a silent server
		return c.pages, nil
	})
	if err != nil {
		w.gap(err.Error())
	}
	w.pollClosed()
}

// pollClosed reads the connections that have closed since the last poll.
func (w *Watcher) pollClosed() {
	c := &w.poller
	latest := map[string]time.Time{}
	for offset, more := 0, true; more; offset += pageSize {
		w.broadcast(fmt.Appendf(nil, askClosed, pageSize, offset))
		more = false
		for id, page := range c.pages {
			if offset == 0 && len(page) > 0 {
				latest[id] = page[0].Stop
			}
			more = more || len(page) == pageSize && page[pageSize-1].Stop.After(c.servers[id].polled)
		}
	}
	for id, stop := range latest {
		c.servers[id].polled = stop
	}
}

// broadcast sends a request to all servers, and waits for the servers that answered the previous request.
func (w *Watcher) broadcast(body []byte) {
	c := &w.poller
	c.request++
	c.pages = map[string][]census.Connection{}
	reply := w.inbox + "." + strconv.Itoa(c.request)
	if sysapi.Send(w.nc, census.OwnConnections, reply, body) != nil {
		w.gap(connectionLost)
		return
	}
	askDirect := func() {
		for _, nc := range c.direct {
			named := sysapi.ToServer(nc.ConnectedServerName(), body)
			_ = sysapi.Send(nc, census.OwnConnections, reply, named) // its server then counts as silent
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
	w.poller.askedEach = true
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
			w.poller.direct = append(w.poller.direct, nc)
		}
	}
}

func (c *poller) awaited() (names []string) {
	for _, s := range c.servers {
		if !s.missed && s.answered < c.request {
			names = append(names, s.name)
		}
	}
	slices.Sort(names)
	return names
}

func (w *Watcher) answered(m *nats.Msg) {
	var a census.Answer
	request, err := strconv.Atoi(strings.TrimPrefix(m.Subject, w.inbox+"."))
	if err != nil || json.Unmarshal(sysapi.Body(m), &a) != nil || a.Data == nil {
		return // the server then counts as silent
	}
	page, now, err := a.Page()
	if err != nil {
		return // likewise
	}
	c := &w.poller
	if c.cluster = cmp.Or(c.cluster, a.Server.Cluster); a.Server.Cluster != "" && a.Server.Cluster != c.cluster {
		w.stopTaps(gateways)
	}
	s := c.servers[a.Server.ID]
	if s == nil {
		s = &member{name: a.Server.Name, since: now, polled: now}
		c.servers[a.Server.ID] = s
	}
	s.answered, s.missed, s.fromStart = max(s.answered, request), false, s.fromStart || request == 1
	if request == c.request {
		c.pages[a.Server.ID] = page
	}
	for _, conn := range page {
		switch {
		case conn.Client == w.nc.Opts.Name, !conn.Stop.IsZero() && conn.Stop.Before(s.since):
		case conn.Kind == census.LeafNode:
			w.gap("a leaf node is connected, which may hide messages")
			w.stopTaps(perhapsGateways)
		default:
			for _, sub := range conn.Subscriptions {
				w.grants.subscribed(conn.User, sub.Subject, sub.Queue)
			}
		}
	}
}

// countServers records a gap in the watch for servers that were unreachable at the start, or for the whole watch.
func (w *Watcher) countServers() {
	c := &w.poller
	for _, id := range slices.Sorted(maps.Keys(c.servers)) {
		if s := c.servers[id]; !s.fromStart {
			w.gap("server " + s.name + " joined during the watch")
		}
	}
	if n := len(c.names()); c.expected > 1 && n < c.expected {
		w.gap(fmt.Sprintf("%d of at least %d servers answered", n, c.expected))
	}
}

func (c *poller) names() []string {
	names := []string{}
	for _, s := range c.servers {
		names = append(names, s.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
