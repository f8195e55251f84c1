package group

import (
	"slices"
	"sort"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// givenUp has the records whose cycles ended without an Ack. §9.2 forgets them, so that they look like handled ones.
type givenUp struct {
	runs   []cbqs.Run // ascending, and never adjacent
	listed uint64     // the records in runs
	gone   uint64     // further ones: retention has removed them, or the list had no room
}

// find returns the index of the first run that ends at or after a sequence.
func (u *givenUp) find(sequence uint64) int {
	return sort.Search(len(u.runs), func(i int) bool { return u.runs[i].Last >= sequence })
}

// add adds a run that overlaps no other.
func (u *givenUp) add(run cbqs.Run) {
	u.listed += run.Last - run.First + 1
	from := u.find(run.First)
	to := from
	if to < len(u.runs) && u.runs[to].First == run.Last+1 {
		run.Last = u.runs[to].Last
		to++
	}
	if from > 0 && u.runs[from-1].Last+1 == run.First {
		from--
		run.First = u.runs[from].First
	}
	u.runs = slices.Replace(u.runs, from, to, run)
}

func (u *givenUp) remove(sequence uint64) {
	i := u.find(sequence)
	if i == len(u.runs) || u.runs[i].First > sequence {
		return
	}
	rests := []cbqs.Run{{First: u.runs[i].First, Last: sequence - 1}, {First: sequence + 1, Last: u.runs[i].Last}}
	u.runs = slices.Replace(u.runs, i, i+1, slices.DeleteFunc(rests, func(r cbqs.Run) bool { return r.First > r.Last })...)
	u.listed--
}

// forgetBelow keeps only the number of the records below a sequence.
func (u *givenUp) forgetBelow(sequence uint64) {
	for len(u.runs) > 0 && u.runs[0].First < sequence {
		first := &u.runs[0]
		n := min(first.Last+1, sequence) - first.First
		u.listed -= n
		u.gone += n
		first.First += n
		if first.First > first.Last {
			u.runs = u.runs[1:]
		}
	}
}

// GivenUp lists at most limit runs of given-up records from a sequence on, as of the last Sweep.
func (g *Group) GivenUp(from uint64, limit int) *cbqs.GivenUp {
	runs := g.givenUp.runs[g.givenUp.find(from):]
	runs = slices.Clone(runs[:min(len(runs), limit)])
	if len(runs) > 0 {
		runs[0].First = max(runs[0].First, from)
	}
	return &cbqs.GivenUp{Listed: g.givenUp.listed, Gone: g.givenUp.gone, Runs: runs}
}

// Runs returns the length of the list of given-up records.
func (g *Group) Runs() int { return len(g.givenUp.runs) }

// Forget takes the oldest n runs off the list. Their records are still counted.
func (g *Group) Forget(n int) {
	below := g.givenUp.runs[n-1].Last + 1
	g.changes = appendChange(g.nextChange(), tagForget, below, 0)
	g.givenUp.forgetBelow(below)
}

// Miss gives up all records from the frontier to a floor above it. missed is how many of them were of the group's lane.
func (g *Group) Miss(missed, floor uint64) {
	g.changes = appendChange(g.nextChange(), tagForget, 0, missed)
	g.givenUp.gone += missed
	g.expired += missed
	g.pass(Record{Sequence: floor - 1})
}

// Redeliver begins a new cycle for the first given-up record in a range, and returns its sequence, or 0 if there is none. The cycle has all
// attempts, and no deadline.
func (g *Group) Redeliver(at Moment, among cbqs.Run) uint64 {
	g.Sweep(at)
	runs := g.GivenUp(among.First, 1).Runs
	if len(runs) == 0 || runs[0].First > among.Last {
		return 0
	}
	// The leases get other numbers than those of the first cycle, whose handles must stay stale.
	number := 1<<15 + uint16(at.NowMS%(1<<14))
	g.change(state{Record: Record{Sequence: runs[0].First}, phase: ready, attempt: number, free: number, revived: true})
	return runs[0].First
}

func (g *Group) noteGivenUp(sequence uint64) {
	g.changes = appendChange(g.nextChange(), tagGivenUp, sequence, 0)
	g.givenUp.add(cbqs.Run{First: sequence, Last: sequence})
	g.expired++
}
