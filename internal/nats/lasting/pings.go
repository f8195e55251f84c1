package lasting

import (
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

// ownPing is the interval at which a connection under [Pings] still pings on its own, in case only that connection is cut off.
const ownPing = time.Minute

// Pings lets a process's connections share the work of detecting a silent server. They take turns to ping it. If a ping times out, every
// connection pings, and leaves the server after two of its own intervals without a sign of life. It is safe for concurrent use.
type Pings struct {
	Every time.Duration // the ping interval per server, and the timeout for the reply

	mu      sync.Mutex
	servers map[string]*pinged // keyed by server id
}

type pinged struct {
	turn    <-chan time.Time // each tick goes to one connection
	doubted chan struct{}
	doubt   func()
	users   int
}

// Share is a nats.Option that adds a connection to p, unless it rarely pings or does not reconnect. It is one for [Options].
func (p *Pings) Share(o *nats.Options) error {
	patience := (quietIntervals - 1) * o.PingInterval
	if o.AllowReconnect && o.MaxPingsOut == pingsOfWatched && o.PingInterval < ownPing {
		o.PingInterval = ownPing
		o.ConnectedCB = func(nc *nats.Conn) { go p.watch(nc, patience) }
	}
	return nil
}

func (p *Pings) watch(nc *nats.Conn, patience time.Duration) {
	for changed := nc.StatusChanged(nats.CONNECTED, nats.RECONNECTING, nats.CLOSED); !nc.IsClosed(); {
		if id := nc.ConnectedServerId(); id == "" {
			<-changed
		} else if p.awaitDoubt(nc, id, changed) {
			leaveIfSilent(nc, patience)
		}
	}
}

// answers pings the server. It keeps its limit even if a blocked writer has the connection's lock.
func answers(nc *nats.Conn, limit time.Duration) bool {
	result := make(chan error, 1)
	go func() { result <- nc.FlushTimeout(limit) }()
	select {
	case err := <-result:
		return err == nil
	case <-time.After(limit):
		return false
	}
}

func leaveIfSilent(nc *nats.Conn, patience time.Duration) {
	if s := socketOf(nc); s != nil && s.ignoresPing(nc, patience) {
		s.abandon()
	}
}

// awaitDoubt pings the server on this connection's turns. It returns true if any ping fails, and false if the connection's status changes.
func (p *Pings) awaitDoubt(nc *nats.Conn, id string, changed <-chan nats.Status) bool {
	server, leave := p.join(id)
	defer leave()
	for {
		select {
		case <-changed:
			return false
		case <-server.doubted:
			return true
		case <-server.turn:
			if !answers(nc, p.Every) {
				server.doubt()
			}
		}
	}
}

func (p *Pings) join(id string) (_ *pinged, leave func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.servers[id]
	forget := func() {
		if p.servers[id] == s {
			delete(p.servers, id)
		}
	}
	if s == nil {
		s = &pinged{turn: time.Tick(p.Every), doubted: make(chan struct{})}
		s.doubt = sync.OnceFunc(func() {
			p.mu.Lock()
			defer p.mu.Unlock()
			forget()
			close(s.doubted)
		})
		if p.servers == nil {
			p.servers = map[string]*pinged{}
		}
		p.servers[id] = s
	}
	s.users++
	return s, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if s.users--; s.users == 0 {
			forget()
		}
	}
}
