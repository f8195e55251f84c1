package control

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/internal/quota"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// Memory limits for claims. Claims beyond them are ignored.
const (
	maxPartyBytes = 32 << 20
	maxBytes      = 256 << 20
	overhead      = 768 // estimated map overhead per claim or peer
)

// Claim says that a link accepts the commands for a session. Its JSON form is an entry of the roster.
type Claim struct {
	aep.RosterEntry
	Party     string `json:"-"` // proven by the broker
	Link      string `json:"-"`
	Anonymous bool   `json:"-"` // the link gets no commands

	shared bool
	local  *Link  // nil if the link is on another instance
	n      uint64 // number of the message that announced the claim
}

type claimant struct{ party, link string }

func (c *Claim) claimant() claimant { return claimant{c.Party, c.Link} }

func (c *Claim) size() int {
	return overhead + len(c.Session) + len(c.Agent) + len(c.Instance) + len(c.Control) + len(c.Emits)
}

// A peer is a set of claims that expire together: a group on another instance, or one claim of a native NATS client.
type peer struct {
	links map[string]map[string]*Claim // keyed by link, then by session
	heard time.Time

	first, last uint64 // range of message numbers received without a gap
	pruned      uint64 // number of the heartbeat at which stale claims were last dropped
}

type peerKey struct{ party, group, link, session string }

// table holds the live claims of all instances.
type table struct {
	mu       sync.Mutex
	sessions map[string]map[claimant]*Claim
	peers    map[peerKey]*peer
	bytes    *quota.Quota
	added    wake.Broadcast // sent for each new claim
}

func newTable() *table {
	return &table{sessions: map[string]map[claimant]*Claim{}, peers: map[peerKey]*peer{}, bytes: quota.New(maxPartyBytes, maxBytes)}
}

// of returns the claims on a session, and a channel that closes when any claim is added.
func (t *table) of(session string) ([]*Claim, <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.sessions[session])), t.added.Next()
}

func (t *table) all() []*Claim {
	t.mu.Lock()
	defer t.mu.Unlock()
	var all []*Claim
	for _, claims := range t.sessions {
		all = slices.AppendSeq(all, maps.Values(claims))
	}
	return all
}

func (t *table) addLocal(c *Claim) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.add(c)
}

func (t *table) removeLocal(c *Claim) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.remove(c)
}

// applyMessage applies a claim message. It returns true if earlier messages of the group were lost; the caller must then ask for the group's
// claims.
func (t *table) applyMessage(party, link string, m aep.Claim, now time.Time) (incomplete bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := peerKey{party: party, group: m.Group}
	if m.Group == "" {
		key.link, key.session = link, m.Session
		if m.Gone {
			t.forget(key)
			return false
		}
	}
	p := t.peers[key]
	if p == nil {
		if !t.bytes.Take(party, overhead) {
			return false
		}
		p = &peer{links: map[string]map[string]*Claim{}, first: m.N}
		t.peers[key] = p
	}
	if m.N != p.last+1 {
		p.first = m.N
	}
	p.last, p.heard = m.N, now
	switch {
	case m.Since > 0:
		return t.heartbeat(p, m.Since)
	case m.Gone && m.Session == "":
		for session := range p.links[link] {
			t.drop(p, link, session)
		}
	case m.Gone:
		t.drop(p, link, m.Session)
	default:
		t.put(p, &Claim{RosterEntry: m.RosterEntry, Party: party, Link: link, Anonymous: m.Anonymous, shared: m.Shared, n: m.N})
	}
	return false
}

func (t *table) heartbeat(p *peer, since uint64) (incomplete bool) {
	if since < p.first {
		return true
	}
	if since > p.pruned { // the group has finished publishing its claims again
		p.pruned = p.last
		t.dropIf(p, func(c *Claim) bool { return c.n < since })
	}
	return false
}

// ended forgets a group at once.
func (t *table) ended(party, group string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forget(peerKey{party: party, group: group})
}

// lapse removes the peers whose last message arrived earlier than the time before.
func (t *table) lapse(before time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, p := range t.peers {
		if p.heard.Before(before) {
			t.forget(key)
		}
	}
}

func (t *table) forget(key peerKey) {
	if p := t.peers[key]; p != nil {
		t.dropIf(p, func(*Claim) bool { return true })
		t.bytes.Give(key.party, overhead)
		delete(t.peers, key)
	}
}

func (t *table) put(p *peer, c *Claim) {
	t.drop(p, c.Link, c.Session)
	if p.links[c.Link] == nil {
		p.links[c.Link] = map[string]*Claim{}
	}
	if len(p.links[c.Link]) < MaxSessions && t.add(c) {
		p.links[c.Link][c.Session] = c
	} else if len(p.links[c.Link]) == 0 {
		delete(p.links, c.Link)
	}
}

func (t *table) drop(p *peer, link, session string) {
	if c := p.links[link][session]; c != nil {
		t.remove(c)
		if delete(p.links[link], session); len(p.links[link]) == 0 {
			delete(p.links, link)
		}
	}
}

func (t *table) dropIf(p *peer, stale func(*Claim) bool) {
	for link, claims := range p.links {
		for session, c := range claims {
			if stale(c) {
				t.drop(p, link, session)
			}
		}
	}
}

// add refuses a second claim of the same link on a session, so that a claim message from the broker cannot replace a local claim.
func (t *table) add(c *Claim) bool {
	if t.sessions[c.Session][c.claimant()] != nil || !t.bytes.Take(c.Party, c.size()) {
		return false
	}
	if t.sessions[c.Session] == nil {
		t.sessions[c.Session] = map[claimant]*Claim{}
	}
	t.sessions[c.Session][c.claimant()] = c
	t.added.Send()
	return true
}

func (t *table) remove(c *Claim) {
	t.bytes.Give(c.Party, c.size())
	if delete(t.sessions[c.Session], c.claimant()); len(t.sessions[c.Session]) == 0 {
		delete(t.sessions, c.Session)
	}
}
