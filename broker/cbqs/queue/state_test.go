package queue

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/cbqs/group"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var secretEntry = entry(tagSecret, 0, make([]byte, len(group.Secret{})))

func groupEntry(id uint64) []byte {
	return entry(tagGroup, id, group.New(cbqs.GroupConfig{GroupID: id, Start: cbqs.At(1), VisibilityTimeoutMS: 1}, 0).Changes())
}

func TestStateKeepsItsMarks(t *testing.T) {
	settings := cbqs.DefaultParams().Settings()
	b, err := readState([][]byte{secretEntry, entry(tagLane, 1, nil), entry(tagLane, 2, nil), entry(tagLaneClosed, 2, nil),
		groupEntry(1), groupEntry(2), entry(tagGroupDeleted, 2, nil), entry(tagFloor, 9, nil), settingsEntry(settings)})
	if err == nil {
		b, err = readState(b.entries())
	}
	if err != nil {
		t.Fatal(err)
	}
	want := []any{uint64(2), uint64(2), uint64(9), map[uint64]struct{}{1: {}}, 1, &settings}
	if diff := cmp.Diff(want, []any{b.lastLane, b.lastGroup, b.floor, b.lanes, len(b.groups), b.settings}); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestStateRefusesDamage(t *testing.T) {
	for name, entries := range map[string][][]byte{
		"no secret":           {entry(tagLane, 1, nil)},
		"two secrets":         {secretEntry, secretEntry},
		"a short secret":      {secretEntry[:40]},
		"a short entry":       {secretEntry, {tagFloor}},
		"a long entry":        {secretEntry, entry(tagFloor, 1, []byte{0})},
		"an unknown tag":      {secretEntry, entry(99, 0, nil)},
		"bad settings":        {secretEntry, entry(tagSettings, 0, []byte{2})},
		"a group of no bytes": {secretEntry, entry(tagGroup, 1, nil)},
		"another group's id":  {secretEntry, entry(tagGroup, 2, groupEntry(1)[entryHeaderBytes:])},
	} {
		if _, err := readState(entries); !errors.Is(err, store.ErrDamaged) {
			t.Errorf("%s: got %v, want ErrDamaged", name, err)
		}
	}
}

func TestEveryGroupMayTrackAFewCycles(t *testing.T) {
	b, err := readState([][]byte{secretEntry, groupEntry(1)})
	if err != nil {
		t.Fatal(err)
	}
	g := b.groups[1]
	for b.tracked = maxStreamCycles; b.mayTrack(g) && g.Counts().Tracked < 100; b.count(g) {
		frontier, _ := g.Frontier()
		g.Lease(group.Moment{}, group.Record{Sequence: frontier}, cbqs.Key{})
	}
	if got := g.Counts().Tracked; got != assuredCycles {
		t.Errorf("in a stream at its bound the group tracks %d cycles, want %d", got, assuredCycles)
	}
	if b.tracked = maxStreamCycles - 1; !b.mayTrack(g) {
		t.Error("below the stream's bound the group may track no more")
	}
}
