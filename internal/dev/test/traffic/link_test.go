//go:build integration

package traffic_test

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

const (
	linkInbox = sharedInbox + ".link."
	// linkTimeout is generous even for a loaded machine.
	linkTimeout = 30 * time.Second
)

// link waits for the messages between a hub and its leaf node. The link keeps messages and subscriptions in order, so when a sentinel has
// crossed it, so has everything that was sent before.
type link struct {
	ends     [2]*client // the observers on both sides
	arrivals chan string
	sent     int
}

func openLink(w *world) (*link, error) {
	l := &link{ends: [2]*client{w.observerOf(w.estate.Leaf.Hub), w.observerOf(leafAccount)}, arrivals: make(chan string, 1024)}
	for side, c := range l.ends {
		count, ownServer := c.handle, []string{`"name":"hub"`, `"name":"leaf"`}[side]
		c.setHandler(func(m message) bool {
			if m.via != linkInbox+c.account+".*" {
				return count(m)
			}
			if m.data == "" || strings.Contains(m.data, ownServer) { // a system request crosses the link, so both servers reply
				l.arrivals <- m.subject
			}
			return true
		})
		c.subscribe(linkInbox+c.account+".*", false)
		c.ping()
	}
	for start := time.Now(); time.Since(start) < linkTimeout; { // a sentinel is lost until the link is up
		if l.send(l.ends[0], l.ends[1], 2*time.Millisecond) && l.send(l.ends[1], l.ends[0], 2*time.Millisecond+time.Since(start)) {
			return l, nil
		}
	}
	return nil, errors.New("the leaf node does not connect")
}

func (l *link) sentinel(to *client) string {
	l.sent++
	return linkInbox + to.account + "." + strconv.Itoa(l.sent)
}

func (l *link) send(from, to *client, timeout time.Duration) bool {
	subject := l.sentinel(to)
	from.publish(subject, "", "")
	from.flush()
	return l.await(subject, timeout)
}

func (l *link) await(subject string, timeout time.Duration) bool {
	for expired := time.After(timeout); ; {
		select {
		case got := <-l.arrivals:
			if got == subject {
				return true
			}
		case <-expired:
			return false
		}
	}
}

func (l *link) settle(clients []*client) error {
	for _, c := range clients {
		if c.out.Len() > 0 {
			c.ping()
		}
	}
	for _, side := range []int{0, 1, 0} { // a request can cross the link, and its reply can cross it back
		from, to := l.ends[side], l.ends[1-side]
		subject := l.sentinel(from)
		from.publish(userInfo, subject, "") // a server sends all its own replies through one queue
		from.flush()
		if !l.await(subject, linkTimeout) || !l.send(from, to, linkTimeout) {
			return errors.New("a sentinel did not cross the leaf node's link")
		}
	}
	for _, c := range clients {
		c.ping()
	}
	return nil
}
