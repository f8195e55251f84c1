//go:build integration

package traffic_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

const (
	userInfo = "$SYS.REQ.USER.INFO"
	// probeInbox is where the observers hear whether a request gets a reply.
	probeInbox = sharedInbox + ".probe."
	// A step stays far below these limits, unless messages travel in a loop. A message that is republished gets more headers each time.
	mostMessages    = 10_000
	mostHeaderBytes = 4096
)

var guestRights = rights{Pub: []string{"a.>"}, Sub: []string{"b.>"}}

// world is the running servers of one estate, with a connection for each user and observer.
type world struct {
	*setup
	subjects []string
	repeats  int // how often a message is sent; more than once if a mapping picks its destination at random

	hub, leaf *server.Server
	users     []*client
	observers []*client
	clients   []*client // all connections
	link      *link
	seen      atomic.Int64 // the messages that the observers got in this step
	looping   atomic.Bool
	err       error // the first reason why the run is worthless

	markers []*marker
	stored  map[string]map[string][]*marker // by stream and subject
	facts   facts
}

// run starts the servers, lets every user act, and returns the facts. It fails if the servers refuse the estate.
func run(t *testing.T, s *setup, subjects []string, scratch string) (facts, error) {
	e := s.estate
	w := &world{setup: s, subjects: subjects, repeats: 1, stored: map[string]map[string][]*marker{}, facts: facts{}}
	if strings.Contains(e.String(), `"Half":true`) {
		w.repeats = 6
	}
	dir := must.Get(os.MkdirTemp(scratch, ""))
	defer os.RemoveAll(dir)
	act := func(*testing.T) {
		defer w.stop()
		if w.fail(w.start(dir)); w.err == nil {
			w.readEverything()
			w.writeEverything()
		}
	}
	if e.Leaf != nil {
		act(t)
	} else {
		synctest.Test(t, act)
	}
	for f, found := range w.facts {
		// The server closes a connection that may have no subscription, but only after a moment. What it does until then is chance.
		if slices.ContainsFunc(w.logins, func(l login) bool { return l.id == f.user && l.rights.NoSubscriptions }) {
			w.facts[f] = evidence{found.way, true}
		}
	}
	return w.facts, w.err
}

func (w *world) fail(err error) {
	if w.err == nil {
		w.err = err
	}
}

// startServer starts a server without a client port. It returns the port for leaf nodes.
func startServer(conf, dir string) (*server.Server, int, error) {
	opts := &server.Options{}
	if err := opts.ProcessConfigString(conf); err != nil {
		return nil, 0, err
	}
	opts.DontListen, opts.NoLog, opts.NoSigs, opts.StoreDir = true, true, true, dir
	if opts.LeafNode.Port != 0 {
		opts.LeafNode.Port = -1
	}
	opts.LeafNode.Compression.Mode = server.CompressionOff
	s, err := server.NewServer(opts)
	if err != nil {
		return nil, 0, err
	}
	s.Start()
	return s, opts.LeafNode.Port, nil
}

func (w *world) start(dir string) (err error) {
	var port int
	if w.hub, port, err = startServer(w.conf, dir); err != nil {
		return err
	}
	if w.estate.Callout != nil {
		w.answerCallout()
	}
	if w.estate.Leaf != nil {
		if w.leaf, _, err = startServer(leafConf(w.estate, true, port), dir); err != nil {
			return err
		}
	}
	for _, l := range w.logins {
		if l.id == observer && !w.addObserver(l) {
			return fmt.Errorf("the server refuses account %s", l.account)
		}
	}
	if w.leaf != nil {
		if w.link, err = openLink(w); err != nil {
			return err
		}
	}
	for _, l := range w.logins {
		if l.id == observer {
			continue
		}
		if c := w.connect(l); c != nil {
			w.users = append(w.users, c)
		} else if l.profile != "" {
			return fmt.Errorf("the server refuses %s, which apply has listed", l.name)
		}
	}
	w.createStreams()
	return nil
}

func (w *world) connect(l login) *client {
	s := w.hub
	if l.account == leafAccount {
		s = w.leaf
	}
	c := connect(s, l)
	if c != nil {
		w.clients = append(w.clients, c)
	}
	return c
}

func (w *world) addObserver(l login) bool {
	c := w.connect(l)
	if c == nil {
		return false
	}
	c.setHandler(func(m message) bool {
		if (w.seen.Add(1) > mostMessages || len(m.header) > mostHeaderBytes) && !w.looping.Swap(true) {
			go w.hub.Shutdown()
		}
		return false
	})
	for _, s := range slices.Concat(w.subjects, []string{probeInbox + "*", adminInbox}) {
		c.subscribe(s, false)
	}
	w.observers = append(w.observers, c)
	return c.ping()
}

func (w *world) observerOf(account string) *client {
	return w.observers[slices.IndexFunc(w.observers, func(c *client) bool { return c.account == account })]
}

// answerCallout admits every user that the server asks about.
func (w *world) answerCallout() {
	c, issuer := w.connect(login{id: calloutUser, user: calloutUser}), accountKey(calloutUser)
	c.setHandler(func(m message) bool {
		request := must.Get(jwt.DecodeAuthorizationRequestClaims(m.data))
		user := jwt.NewUserClaims(request.UserNkey)
		user.Audience, user.UserPermissionLimits = w.estate.Accounts[0].ID, guestRights.claims()
		response := jwt.NewAuthorizationResponseClaims(request.UserNkey)
		response.Audience, response.Jwt = request.Server.ID, must.Get(user.Encode(issuer.KeyPair))
		token := must.Get(response.Encode(issuer.KeyPair))
		go fmt.Fprintf(c.conn, "PUB %s %d\r\n%s\r\n", m.reply, len(token), token)
		return true
	})
	c.subscribe(server.AuthCalloutSubject, false)
	c.ping()
}

// settle sends what the clients have buffered, and returns when every message that this causes has arrived.
func (w *world) settle() {
	if w.link != nil {
		w.fail(w.link.settle(w.clients))
	} else {
		for _, c := range w.clients {
			c.flush()
		}
		synctest.Wait()
	}
	if w.seen.Store(0); w.looping.Load() {
		w.fail(errors.New("messages travel in a loop"))
	}
	for _, c := range w.clients {
		if w.err != nil { // the remaining steps then have nothing to do
			c.take()
		}
	}
}

// passTime lets the server's timers run. The clock of a bubble does not wait.
func (w *world) passTime() {
	w.settle()
	time.Sleep(time.Second)
	w.settle()
}

// discard settles, and drops what all clients have received.
func (w *world) discard() {
	w.settle()
	for _, c := range w.clients {
		c.take()
	}
}

func (w *world) stop() {
	for _, s := range []*server.Server{w.leaf, w.hub} {
		if s != nil {
			s.Shutdown()
			s.WaitForShutdown()
		}
	}
	for _, c := range w.clients {
		c.conn.Close()
	}
	if w.estate.Leaf == nil {
		time.Sleep(time.Minute) // a bubble must not end while a goroutine of the server sleeps
	}
}
