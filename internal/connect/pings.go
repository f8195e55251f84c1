package connect

import (
	"errors"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

// ownPing is how often a connection under [Pings] still pings by itself, in case it alone is cut off.
const ownPing = time.Minute

// Pings lets the connections of a process find a silent server together. They ping it in turn. If one gets no answer, each pings,
// and leaves after two of its own intervals, as it would have alone. It is safe for concurrent use.
type Pings struct {
	Every time.Duration // between two pings of a server, and the wait for the answer

	mu      sync.Mutex
	servers map[string]*pinged // by id
}

type pinged struct {
	turn    <-chan time.Time // one connection gets each tick
	doubted chan struct{}
	doubt   func()
	users   int
}

// Share is an option that must follow [nats.PingInterval]. It leaves a connection alone that pings seldom or does not reconnect.
func (p *Pings) Share(o *nats.Options) error {
	if patience := 2 * o.PingInterval; o.AllowReconnect && o.PingInterval < ownPing {
		o.PingInterval, o.ConnectedCB = ownPing, func(nc *nats.Conn) { go p.watch(nc, patience) }
	}
	return nil
}

func (p *Pings) watch(nc *nats.Conn, patience time.Duration) {
	for changed := nc.StatusChanged(nats.CONNECTED, nats.RECONNECTING, nats.CLOSED); !nc.IsClosed(); {
		if id := nc.ConnectedServerId(); id == "" {
			<-changed
		} else if p.awaitDoubt(nc, id, changed) && errors.Is(nc.FlushTimeout(patience), nats.ErrTimeout) && len(changed) == 0 {
			_ = nc.ForceReconnect() // fails only if it is closed
		}
	}
}

// awaitDoubt takes turns at a server until a ping gets no answer, or the connection changes.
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
			if nc.FlushTimeout(p.Every) != nil {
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
