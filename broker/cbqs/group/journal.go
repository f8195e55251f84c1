package group

import (
	"encoding/binary"
	"errors"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// A change is encoded as one of these tags, followed by its numbers as unsigned varints. A leased cycle also has its holder's key.
const (
	tagConfig   = 1
	tagFrontier = 2
	tagCycle    = 3
	tagEnd      = 4
	tagSweep    = 5
	tagGivenUp  = 6 // a run: its first sequence, and how many follow
	tagForget   = 7 // the sequence below which given-up records are only counted, and how many more to count
)

// The bits of a cycle's phase above the phase itself. With hasFree, the number of free leases follows its other numbers.
const hasFree, isDeferred, isRevived = 4, 8, 16

// Upper bounds, in bytes, for the output of State: for a group without cycles, and for each cycle.
const (
	MaxGroupBytes = 2 + 13*binary.MaxVarintLen64
	MaxCycleBytes = 2 + 3 + 6*binary.MaxVarintLen64 + len(cbqs.Key{})

	// What the count of given-up records adds to a group, what free leases add to a cycle, and one run of given-up records.
	MaxGoneBytes = 2 + binary.MaxVarintLen64
	MaxFreeBytes = 3
	MaxRunBytes  = 1 + 2*binary.MaxVarintLen64
)

// partBytes is the size at which State begins another part.
const partBytes = 64 << 10

// ErrChanges is the error of Apply for malformed input.
var ErrChanges = errors.New("the stored changes of a group are malformed")

// Changes returns the encoded changes since the last call, for Apply. A sweep alone produces none.
func (g *Group) Changes() []byte {
	changes := g.changes
	g.changes = nil
	return changes
}

// State returns the whole state as parts of about 64 KiB, for Apply on the zero Group. Call Changes first.
func (g *Group) State() (parts [][]byte) {
	part := g.appendFrontier(g.appendConfig(nil))
	if g.givenUp.gone > 0 {
		part = appendChange(part, tagForget, 0, g.givenUp.gone)
	}
	withRoom := func() []byte {
		if len(part) >= partBytes {
			parts, part = append(parts, part), nil
		}
		return part
	}
	for _, c := range g.all() {
		part = appendCycle(withRoom(), c.state)
	}
	for _, run := range g.givenUp.runs {
		part = appendChange(withRoom(), tagGivenUp, run.First, run.Last-run.First)
	}
	return append(parts, part)
}

// nextChange returns the buffer to append a change to. It first records any pending sweep, which a replay could not infer after the clock
// steps back or the configuration changes.
func (g *Group) nextChange() []byte {
	if g.sweptMS != 0 {
		g.changes, g.sweptMS = appendChange(g.changes, tagSweep, g.sweptMS), 0
	}
	return g.changes
}

func (g *Group) change(s state) {
	g.changes = appendCycle(g.nextChange(), s)
	g.put(s)
}

func (g *Group) end(c *cycle) {
	g.changes = appendChange(g.nextChange(), tagEnd, c.Sequence)
	g.drop(c)
}

// pass moves the frontier past a record.
func (g *Group) pass(r Record) {
	g.frontier = Record{Sequence: r.Sequence + 1, Stored: r.Stored}
	g.changes = g.appendFrontier(g.nextChange())
}

func appendChange(b []byte, tag byte, numbers ...uint64) []byte {
	b = append(b, tag)
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func (g *Group) appendConfig(b []byte) []byte {
	c := &g.config
	return appendChange(b, tagConfig, c.GroupID, c.LaneID, c.Start.Sequence, c.VisibilityTimeoutMS, c.MaxVisibilityMS, uint64(c.MaxInFlight),
		uint64(c.MaxInFlightPerHolder), uint64(c.MaxAttempts), c.RecordDeadlineMS, g.lapsed.Sequence, g.lapsed.CommittedAtMS)
}

func (g *Group) appendFrontier(b []byte) []byte {
	return appendChange(b, tagFrontier, g.frontier.Sequence, g.frontier.Stored)
}

func appendCycle(b []byte, s state) []byte {
	bits := uint64(s.phase)
	if s.free != 0 {
		bits |= hasFree
	}
	if s.deferred {
		bits |= isDeferred
	}
	if s.revived {
		bits |= isRevived
	}
	b = appendChange(b, tagCycle, s.Sequence, s.Stored, s.CommittedAtMS, bits, uint64(s.attempt), s.dueMS, s.issuedMS, s.visibleMS)
	if s.free != 0 {
		b = binary.AppendUvarint(b, uint64(s.free))
	}
	if s.phase == leased {
		b = append(b, s.holder[:]...)
	}
	return b
}

// Apply replays the bytes of Changes or State, in their order, starting from the zero Group. After an error the group must not be used.
func (g *Group) Apply(changes []byte) error {
	r := reader{rest: changes}
	for len(r.rest) > 0 && !r.bad {
		switch tag := r.number(); {
		case tag == tagConfig:
			g.configure(r.config())
			g.lapsed = Record{Sequence: r.number(), CommittedAtMS: r.number()}
		case g.config.GroupID == 0:
			return ErrChanges
		case tag == tagFrontier:
			g.frontier = Record{Sequence: r.number(), Stored: r.number()}
		case tag == tagCycle:
			g.put(r.cycle())
		case tag == tagEnd:
			c := g.cycles[r.number()]
			if c == nil {
				return ErrChanges
			}
			g.drop(c)
		case tag == tagGivenUp:
			first := r.number()
			g.givenUp.add(cbqs.Run{First: first, Last: first + r.number()})
		case tag == tagForget:
			g.givenUp.forgetBelow(r.number())
			g.givenUp.gone += r.number()
		case tag == tagSweep:
			g.Sweep(Moment{NowMS: r.number()})
			g.sweptMS = 0
		default:
			return ErrChanges
		}
	}
	if r.bad {
		return ErrChanges
	}
	return nil
}

// reader decodes changes. After an error it sets bad and returns zeros.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.rest, r.bad = nil, true
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *reader) config() cbqs.GroupConfig {
	return cbqs.GroupConfig{
		GroupID: r.number(), LaneID: r.number(), Start: cbqs.At(r.number()), VisibilityTimeoutMS: r.number(), MaxVisibilityMS: r.number(),
		MaxInFlight: uint32(r.number()), MaxInFlightPerHolder: uint32(r.number()), MaxAttempts: uint16(r.number()), RecordDeadlineMS: r.number(),
	}
}

func (r *reader) cycle() state {
	s := state{
		Record: Record{Sequence: r.number(), Stored: r.number(), CommittedAtMS: r.number()},
		phase:  phase(r.number()), attempt: uint16(r.number()), dueMS: r.number(), issuedMS: r.number(), visibleMS: r.number(),
	}
	if s.phase&hasFree != 0 {
		s.free = uint16(r.number())
	}
	s.deferred, s.revived = s.phase&isDeferred != 0, s.phase&isRevived != 0
	s.phase &^= hasFree | isDeferred | isRevived
	switch {
	case s.phase == leased && len(r.rest) >= len(s.holder):
		r.rest = r.rest[copy(s.holder[:], r.rest):]
	case s.phase != resting && s.phase != ready:
		r.bad = true
	}
	return s
}
