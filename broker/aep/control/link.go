package control

import (
	"container/list"
	"context"
	"crypto/rand"
	"encoding/json"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	// MaxSessions limits the sessions that a link claims at once. A further claim releases the least recently claimed session.
	MaxSessions = 4096
	// MaxDeclared is the size limit of a Declared, in bytes. It leaves room for the session in a claim.
	MaxDeclared = aep.MaxClaim / 2

	// A link is closed when more commands than this wait for it.
	maxWaiting      = 1024
	maxWaitingBytes = 8 << 20

	brokerTimeout = 2 * time.Second
)

// Declared is the identity and the capabilities from a connection's hello.
type Declared struct {
	Agent, Instance string
	Control, Emits  json.RawMessage // verbatim; nil if absent
	// Anonymous keeps the link in the roster, but sends it no commands (AEP-0004 §4 item 1).
	Anonymous bool
	// Shared makes all shared links of a party count as one claimant. See aep.Claim.
	Shared bool
}

// Link is one target of commands: a socket, or the hook receiver for one login.
type Link struct {
	id       string
	declared Declared
	group    *group // nil if the router was already closed
	mayClaim bool
	born     time.Time
	after    uint64 // the log's last sequence when the link was created; 0 if unknown

	// Guarded by group.mu.
	claims map[string]*list.Element // the elements hold *Claim; nil once the link is closed
	order  list.List                // most recently claimed last

	commands chan *eventlog.Entry
	done     chan struct{}
	closing  sync.Once

	mu      sync.Mutex
	waiting []*eventlog.Entry // pump runs while this is not empty
	bytes   int
}

// Link registers a target. The link ends with Close, with its login or with the router. The caller must not release the login before then.
func (r *Router) Link(l *login.Login, d Declared) *Link {
	link := &Link{
		id: rand.Text(), declared: d, born: time.Now(), claims: map[string]*list.Element{},
		commands: make(chan *eventlog.Entry), done: make(chan struct{}),
	}
	link.mayClaim = l.MayPublish(r.cfg.Space.Claim(l.Party(), link.id))
	if link.takesCommands() {
		ctx, cancel := context.WithTimeout(r.ctx, brokerTimeout)
		link.after, _ = r.cfg.Log.Head(ctx) // after an error, existedBefore compares times instead
		cancel()
	}
	g := r.join(l)
	if link.group = g; g == nil {
		link.Close()
		return link
	}
	g.mu.Lock()
	open := g.links != nil
	if open {
		g.links[link] = true
	}
	g.mu.Unlock()
	if !open {
		link.Close()
	}
	return link
}

func (l *Link) takesCommands() bool { return l.declared.Control != nil && !l.declared.Anonymous }

func (l *Link) existedBefore(e *eventlog.Entry) bool {
	if l.after == 0 {
		return e.At.After(l.born)
	}
	return e.Stored > l.after
}

func (l *Link) message(session string) aep.Claim {
	d := l.declared
	entry := aep.RosterEntry{Session: session, Agent: d.Agent, Instance: d.Instance, Control: d.Control, Emits: d.Emits}
	return aep.Claim{RosterEntry: entry, Anonymous: d.Anonymous, Shared: d.Shared}
}

// Claim makes the link a claimant of the session. Repeated calls are cheap. Call it before appending the session's first event, so that a
// client that sees the event can send commands. It does nothing if a limit is exceeded or the login may not emit.
func (l *Link) Claim(session string) {
	g := l.group
	if g == nil || !l.mayClaim || session == "" {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if held := l.claims[session]; held != nil {
		l.order.MoveToBack(held)
		return
	}
	m := l.message(session)
	const numbering = 128 // bytes that group.publish adds
	if size := len(m.Bytes()); l.claims == nil || size == 0 || size+numbering > aep.MaxClaim {
		return
	}
	if len(l.claims) == MaxSessions {
		l.release(l.order.Front().Value.(*Claim).Session)
	}
	c := &Claim{RosterEntry: m.RosterEntry, Party: g.login.Party(), Link: l.id, Anonymous: m.Anonymous, shared: m.Shared, local: l}
	if g.router.claims.addLocal(c) {
		l.claims[session] = l.order.PushBack(c)
		g.claims++
		g.publish(l.id, m)
	}
}

func (l *Link) release(session string) {
	if held := l.claims[session]; held != nil {
		l.group.router.claims.removeLocal(l.order.Remove(held).(*Claim))
		delete(l.claims, session)
		l.group.claims--
		l.group.publish(l.id, aep.Claim{RosterEntry: aep.RosterEntry{Session: session}, Gone: true})
	}
}

// Commands returns the commands for the link in stored order, retries included. The channel is closed when the link ends.
func (l *Link) Commands() <-chan *eventlog.Entry { return l.commands }

// Close withdraws the link's claims.
func (l *Link) Close() {
	l.closing.Do(func() {
		if l.group != nil {
			l.withdraw()
			l.group.router.leave(l.group)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		close(l.done)
		if len(l.waiting) == 0 {
			close(l.commands)
		}
	})
}

func (l *Link) withdraw() {
	g := l.group
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, held := range l.claims {
		g.router.claims.removeLocal(held.Value.(*Claim))
	}
	if len(l.claims) > 0 {
		g.publish(l.id, aep.Claim{Gone: true})
	}
	g.claims -= len(l.claims)
	l.claims = nil
	delete(g.links, l)
}

func (l *Link) closed() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// offer queues a command without blocking. It returns false if the queue is full.
func (l *Link) offer(e *eventlog.Entry) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed() {
		return true
	}
	if len(l.waiting) == maxWaiting || l.bytes > maxWaitingBytes {
		return false
	}
	l.bytes += len(e.Bytes())
	if l.waiting = append(l.waiting, e); len(l.waiting) == 1 {
		go l.pump()
	}
	return true
}

// pump sends the queued commands to l.commands. If the link closes meanwhile, pump closes the channel, because it is the sender.
func (l *Link) pump() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.waiting) > 0 && !l.closed() {
		e := l.waiting[0]
		l.mu.Unlock()
		select {
		case l.commands <- e:
		case <-l.done:
		}
		l.mu.Lock()
		l.waiting, l.bytes = l.waiting[1:], l.bytes-len(e.Bytes())
	}
	if l.waiting = nil; l.closed() {
		close(l.commands)
	}
}
