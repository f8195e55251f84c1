package evictord

import (
	"log/slog"
	"sync"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/evict"
)

// Pool lets the evictors of a process share their two connections in the system account. It is safe for concurrent use.
type Pool struct {
	Log *slog.Logger // the logger of the shared connections

	mu    sync.Mutex
	conns map[string]*pooled // keyed by servers and credential
}

type pooled struct {
	*nats.Conn
	users  int
	roster evict.Roster
}

// get returns the open connection for key, or dials one. The last release closes it.
func (p *Pool) get(key string, dial func() (*nats.Conn, error)) (_ *nats.Conn, release func(), err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.conns[key]
	if c == nil || c.IsClosed() {
		c = &pooled{}
		if c.Conn, err = dial(); err != nil {
			return nil, nil, err
		}
		if p.conns == nil {
			p.conns = map[string]*pooled{}
		}
		p.conns[key] = c
	}
	c.users++
	return c.Conn, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if c.users--; c.users > 0 {
			return
		} else if p.conns[key] == c {
			delete(p.conns, key)
		}
		c.Close()
	}, nil
}

// rosterOf returns the roster that the users of a connection share. It is nil if p is nil, or does not have the connection.
func (p *Pool) rosterOf(nc *nats.Conn) *evict.Roster {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		if c.Conn == nc {
			return &c.roster
		}
	}
	return nil
}
