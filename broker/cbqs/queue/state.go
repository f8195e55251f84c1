package queue

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/broker/cbqs/group"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// A journal entry consists of one of these tags, a big-endian u64, and an optional body.
const (
	tagSecret       = 1 // the body is the secret of the lease handles
	tagSettings     = 2 // the body is a StreamSettingsV2
	tagFloor        = 3
	tagLane         = 4 // creates the lane, and raises the highest used lane id to it
	tagLaneClosed   = 5
	tagLastLane     = 6
	tagGroup        = 7 // the body is a group's changes; the first such entry creates the group and marks its id as used
	tagGroupDeleted = 8
	tagLastGroup    = 9

	entryHeaderBytes = 9
)

// These limits on tracked cycles ensure that the whole state fits into one Journal.Replace.
const (
	maxGroupCycles  = 1 << 17
	maxStreamCycles = 1 << 18
	maxStreamRuns   = 1 << 17 // of given-up records
	assuredCycles   = 4       // each group may track this many, even if the stream is at its limit

	maxObjects    = 1 << 16 // the most lanes, and the most groups, that §15 allows
	storedHeader  = entryHeaderBytes + 4
	maxStateBytes = maxObjects*(2*storedHeader+group.MaxGroupBytes+group.MaxGoneBytes) + maxStreamRuns*(group.MaxRunBytes+1) +
		(maxStreamCycles+maxObjects*assuredCycles)*(group.MaxCycleBytes+group.MaxFreeBytes+1)

	_ = uint(store.MaxStateBytes - maxStateBytes) // does not compile if the bounds are too high
)

// streamState is all the state of a stream except its records.
type streamState struct {
	secret    group.Secret
	handles   *group.Handles       // nil until the stream's first write
	settings  *cbqs.StreamSettings // nil if none were set
	floor     uint64
	lastLane  uint64
	lastGroup uint64
	lanes     map[uint64]struct{} // active lanes; any other id up to lastLane is closed
	groups    map[uint64]*group.Group

	// Derived from groups.
	busy            map[*group.Group]group.Counts // the groups that track cycles, with their last counts
	leased, tracked int
	listing         map[*group.Group]int // the groups that list given-up records, with their runs
	runs            int

	counted map[uint64]store.Place // by group: it has no uncounted missed record before this place
}

func entry(tag byte, n uint64, body []byte) []byte {
	e := append(make([]byte, 0, entryHeaderBytes+len(body)), tag)
	return append(binary.BigEndian.AppendUint64(e, n), body...)
}

func readState(entries [][]byte) (*streamState, error) {
	b := &streamState{floor: 1, lanes: map[uint64]struct{}{}, groups: map[uint64]*group.Group{}, busy: map[*group.Group]group.Counts{},
		listing: map[*group.Group]int{}, counted: map[uint64]store.Place{}}
	for i, e := range entries {
		if !b.apply(e) {
			return nil, fmt.Errorf("%w: entry %d of the journal", store.ErrDamaged, i)
		}
	}
	for _, g := range b.groups {
		g.TakeExpired() // discard: an earlier process has already counted these
		b.count(g)
	}
	return b, nil
}

// apply reports false for an entry that it does not understand.
func (b *streamState) apply(e []byte) bool {
	if len(e) < entryHeaderBytes || (e[0] == tagSecret) != (b.handles == nil) {
		return false
	}
	n, body := binary.BigEndian.Uint64(e[1:]), e[entryHeaderBytes:]
	switch e[0] {
	case tagSecret:
		copy(b.secret[:], body)
		b.handles = group.NewHandles(b.secret)
		return len(body) == len(b.secret)
	case tagSettings:
		b.settings = new(cbqs.StreamSettings)
		return cbqs.Decode(body, b.settings) == nil
	case tagGroup:
		if b.groups[n] == nil {
			b.groups[n], b.lastGroup = new(group.Group), max(b.lastGroup, n)
		}
		return b.groups[n].Apply(body) == nil && b.groups[n].Config().GroupID == n && n != 0
	case tagFloor:
		b.floor = n
	case tagLane:
		b.lanes[n], b.lastLane = struct{}{}, max(b.lastLane, n)
	case tagLaneClosed:
		delete(b.lanes, n)
	case tagLastLane:
		b.lastLane = n
	case tagGroupDeleted:
		b.uncount(b.groups[n])
		delete(b.groups, n)
	case tagLastGroup:
		b.lastGroup = n
	default:
		return false
	}
	return len(body) == 0
}

// entries returns the whole state.
func (b *streamState) entries() [][]byte {
	all := [][]byte{entry(tagSecret, 0, b.secret[:]), entry(tagFloor, b.floor, nil),
		entry(tagLastLane, b.lastLane, nil), entry(tagLastGroup, b.lastGroup, nil)}
	if b.settings != nil {
		all = append(all, settingsEntry(*b.settings))
	}
	for _, id := range slices.Sorted(maps.Keys(b.lanes)) {
		all = append(all, entry(tagLane, id, nil))
	}
	for _, id := range slices.Sorted(maps.Keys(b.groups)) {
		for _, part := range b.groups[id].State() {
			all = append(all, entry(tagGroup, id, part))
		}
	}
	return all
}

func settingsEntry(s cbqs.StreamSettings) []byte {
	body, _ := cbqs.Encode(&s) // any five numbers have an encoding
	return entry(tagSettings, 0, body)
}

// count updates the totals after a group has changed.
func (b *streamState) count(g *group.Group) {
	b.uncount(g)
	if g.Runs() > 0 {
		b.listing[g] = g.Runs()
		b.runs += g.Runs()
	}
	if c := g.Counts(); c.Tracked > 0 {
		b.busy[g], b.leased, b.tracked = c, b.leased+c.Leased, b.tracked+c.Tracked
	}
}

func (b *streamState) uncount(g *group.Group) {
	c := b.busy[g]
	b.leased, b.tracked = b.leased-c.Leased, b.tracked-c.Tracked
	delete(b.busy, g)
	b.runs -= b.listing[g]
	delete(b.listing, g)
}

// mayTrack reports whether a group may begin another cycle.
func (b *streamState) mayTrack(g *group.Group) bool {
	own := g.Counts().Tracked
	return own < assuredCycles || own < maxGroupCycles && b.tracked-b.busy[g].Tracked+own < maxStreamCycles
}

// settingsOr returns the stored settings, or else the defaults from the chain's parameters (§15).
func settingsOr(stored *cbqs.StreamSettings, s *cbqs.Snapshot) cbqs.StreamSettings {
	if stored != nil {
		return *stored
	}
	return s.Params.Settings()
}
