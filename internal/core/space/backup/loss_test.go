package backup

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// backUpStreams returns the manifest of a new backup.
func (s site) backUpStreams(t *testing.T, hour int, streams ...Stream) Manifest {
	w := s.begin(t, noon.Add(time.Duration(hour)*time.Hour), "", "keys")
	defer w.Abort()
	ok(t, w.Commit(Manifest{Contract: "shop", Accounts: []Account{{Name: "main", Key: "A", Streams: streams}}}, s.operator))
	return must.Get(Find(t.Context(), s.store, "main", w.ID)).Manifest
}

func filled(name string, messages uint64) Stream {
	return Stream{Name: name, Messages: messages, LastSeq: messages}
}

// The new stream soon has more messages than the lost one, and the backup must stay all the same.
func TestPruneSparesBackupBeforeLoss(t *testing.T) {
	for _, keep := range []int{1, 2} {
		s := newSite(t)
		var ids, spared []string
		var m Manifest
		for hour, messages := range []uint64{5, 10, 4, 8, 12, 16, 20} {
			m = s.backUpStreams(t, hour, filled("A", messages))
			ids = append(ids, m.ID)
			spared = nil
			must.Get(Prune(t.Context(), s.store, m, keep, func(id string) { spared = append(spared, id) }))
		}
		left := must.Get(List(t.Context(), s.store, "main"))
		if diff := cmp.Diff(slices.Concat(ids[1:3], ids[len(ids)-keep:]), left); diff != "" {
			t.Fatalf("keep %d: backups (-want +got):\n%s", keep, diff)
		}
		slices.Reverse(left)
		if named := BeforeLoss(t.Context(), s.store, m, left[1:]); named != ids[1] || !slices.Equal(spared, ids[1:2]) {
			t.Errorf("keep %d: %q is named and %q spared, want %s", keep, named, spared, ids[1])
		}

		// Once the user deletes it, the next one goes too.
		ok(t, drop(t.Context(), s.store, "main/"+ids[1]))
		dropped := must.Get(Prune(t.Context(), s.store, m, keep, func(id string) { t.Errorf("%s is spared", id) }))
		if !slices.Equal(dropped, ids[2:3]) {
			t.Errorf("keep %d: dropped %q, want %s", keep, dropped, ids[2])
		}
	}
}

func TestWhatCountsAsLoss(t *testing.T) {
	for name, c := range map[string]struct {
		later []Stream
		lost  bool
	}{
		"unchanged":            {later: []Stream{filled("A", 10), filled("B", 2)}},
		"messages expired":     {later: []Stream{{Name: "A", LastSeq: 10}, {Name: "B", LastSeq: 2}}},
		"small stream deleted": {later: []Stream{filled("A", 10)}},
		"large stream deleted": {later: []Stream{filled("B", 2)}, lost: true},
		"begun anew":           {later: []Stream{filled("A", 9), filled("B", 3)}, lost: true},
		"no streams":           {lost: true},
	} {
		s := newSite(t)
		first := s.backUpStreams(t, 0, filled("A", 10), filled("B", 2))
		later := s.backUpStreams(t, 1, c.later...)
		if got := BeforeLoss(t.Context(), s.store, later, []string{first.ID}) == first.ID; got != c.lost {
			t.Errorf("%s: got a loss: %t, want %t", name, got, c.lost)
		}
	}
}
