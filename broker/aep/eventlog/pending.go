package eventlog

import (
	"bytes"
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// outgoing is an event on its way into the stream.
type outgoing struct {
	event              *aep.Event
	subject, owner, by string
	hash               uint64
	followed           bool // true if another event follows this one in the same round
	arrived            atomic.Bool
	twin               *outgoing // the next outgoing event with the same hash
}

// hasSubjectOf reports whether an event of the same publisher gets the same subject.
func (o *outgoing) hasSubjectOf(e *aep.Event, owner string) bool {
	return o.owner == owner && o.event.Type == e.Type && o.event.Session == e.Session && o.event.Capture == e.Capture
}

// pending indexes the events that this instance is publishing by the hash of their bytes, so that tail need not parse them again.
type pending struct {
	mu     sync.Mutex
	byHash map[uint64]*outgoing
}

var hashSeed = maphash.MakeSeed()

func (p *pending) add(round []outgoing) {
	for i := range round {
		round[i].hash, round[i].followed = maphash.Bytes(hashSeed, round[i].event.Bytes()), i < len(round)-1
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byHash == nil {
		p.byHash = map[uint64]*outgoing{}
	}
	for i := range round {
		o := &round[i]
		o.twin, p.byHash[o.hash] = p.byHash[o.hash], o
	}
}

func (p *pending) remove(round []outgoing) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := len(round) - 1; i >= 0; i-- {
		o := &round[i]
		switch at := p.byHash[o.hash]; {
		case at == o && o.twin == nil:
			delete(p.byHash, o.hash)
		case at == o:
			p.byHash[o.hash] = o.twin
		default:
			for at.twin != o {
				at = at.twin
			}
			at.twin = o.twin
		}
	}
}

// arrived marks every pending event that equals m as stored, and returns one of them, or nil.
func (p *pending) arrived(m message) (found *outgoing) {
	hash := maphash.Bytes(hashSeed, m.body)
	p.mu.Lock()
	defer p.mu.Unlock()
	for o := p.byHash[hash]; o != nil; o = o.twin {
		if o.subject == m.subject && bytes.Equal(o.event.Bytes(), m.body) {
			found = o
			o.arrived.Store(true)
		}
	}
	return found
}
