package group_test

import (
	"fmt"
	"math"
	"slices"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/cbqs/group"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func (m *model) givenUp(at group.Moment, from uint64) *cbqs.GivenUp {
	m.sweep(at)
	u := &cbqs.GivenUp{Gone: m.missed}
	for _, c := range m.cycles {
		if !c.terminal || c.acked || c.missed || c.Sequence >= m.frontier {
			continue
		}
		if c.forgotten || c.Sequence < at.Floor {
			u.Gone++
			continue
		}
		u.Listed++
		if n := len(u.Runs); n > 0 && u.Runs[n-1].Last+1 == c.Sequence {
			u.Runs[n-1].Last++
		} else if c.Sequence >= from {
			u.Runs = append(u.Runs, cbqs.Run{First: c.Sequence, Last: c.Sequence})
		}
	}
	return u
}

// compareGivenUp compares the whole list, and a page from its middle.
func (tr *comparison) compareGivenUp() error {
	for from, limit := range map[uint64]int{0: math.MaxInt, 1 + tr.model.frontier/2: 2} {
		want, got := tr.model.givenUp(tr.at, from), tr.group.GivenUp(from, limit)
		want.Runs = want.Runs[:min(len(want.Runs), limit)]
		if want.Listed != got.Listed || want.Gone != got.Gone || !slices.Equal(want.Runs, got.Runs) {
			return fmt.Errorf("the given-up records from %d differ (-want +got):\n%s", from, cmp.Diff(want, got))
		}
	}
	return nil
}

func (tr *comparison) redeliver(among cbqs.Run) error {
	var want uint64
	if runs := tr.model.givenUp(tr.at, among.First).Runs; len(runs) > 0 && runs[0].First <= among.Last {
		want = runs[0].First
		c := tr.model.cycle(want)
		if c.revived { // only the leases of a record's first cycle are sure to stay stale
			tr.issued = slices.DeleteFunc(tr.issued, func(l group.Lease) bool { return l.Sequence == want })
		}
		*c = modelCycle{Record: c.Record, revived: true}
		tr.see("redeliver", nil)
	}
	if got := tr.group.Redeliver(tr.at, among); got != want {
		return fmt.Errorf("got record %d, want %d", got, want)
	}
	return nil
}

func (tr *comparison) forget(n int) {
	tr.group.Sweep(tr.at)
	runs := tr.model.givenUp(tr.at, 0).Runs
	if n > min(len(runs), tr.group.Runs()) {
		return
	}
	for _, run := range runs[:n] {
		for sequence := run.First; sequence <= run.Last; sequence++ {
			tr.model.cycle(sequence).forgotten = true
		}
	}
	tr.group.Forget(n)
	tr.see("forget", nil)
}

func (tr *comparison) miss() {
	if next, _ := tr.group.Frontier(); next < tr.at.Floor {
		tr.group.Miss(tr.at.Floor-next, tr.at.Floor)
	}
	m := &tr.model
	if tr.at.Floor <= m.frontier {
		return
	}
	for _, c := range m.cycles {
		c.missed = c.missed || m.frontier <= c.Sequence && c.Sequence < tr.at.Floor
	}
	m.missed += tr.at.Floor - m.frontier
	m.frontier = tr.at.Floor
	tr.see("miss", nil)
}
