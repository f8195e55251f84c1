package assess

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/renaming"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// A changed partition function sends messages to other partitions, and a plan cannot tell which. None is left unread if each partition
// has as many consumers as the others.

// unreadPartition returns a partition of one stream's routes that may lack a reader on another stream, or "".
func (x *comparison) unreadPartition(router, reader travel.Place) subject.Pattern {
	key := [2]travel.Place{router, reader}
	if _, known := x.unread[key]; !known {
		x.unread[key] = leastRead(routesOf(x.Next.configAt(router)).partitions(), x.after.Holds(reader), x.Next.Lines(reader))
	}
	return x.unread[key]
}

// leastRead returns a partition that fewer lines read in full than read some other one, or that none reads. A filter for several
// partitions does not count, because it may be another service's, or have a placeholder for which no user exists.
func leastRead(partitions, held []subject.Pattern, lines []Line) subject.Pattern {
	var table subject.Table[subject.Pattern]
	for _, p := range partitions {
		table.Add(p, p)
	}
	inFull := map[subject.Pattern]int{}
	atAll := map[subject.Pattern]int{}
	most := 1
	for _, line := range lines {
		for _, filter := range line.Reach() {
			read := table.Overlapping(filter)
			if len(read) != 1 {
				continue
			}
			atAll[read[0]]++
			most = max(most, atAll[read[0]])
			stored := subject.Common(held, read[0])
			if stored != nil && resources.Uncovered(stored, []subject.Pattern{filter}) == "" && !line.ofHolders() {
				inFull[read[0]]++
			}
		}
	}
	least := slices.MinFunc(partitions, func(a, b subject.Pattern) int { return cmp.Or(inFull[a]-inFull[b], atAll[a]-atAll[b]) })
	if inFull[least] < most {
		return least
	}
	return ""
}

// partitions returns the subjects of each partition that a stream's own routes make. If none is known, all subjects are one.
func (r routeSettings) partitions() (all []subject.Pattern) {
	if t := r.Transform; t != nil {
		all = renaming.Partitions(t.Source, t.Destination)
	}
	if t := r.RePublish; t != nil {
		all = append(all, renaming.Partitions(t.Source, t.Destination)...)
	}
	if all == nil {
		return everything
	}
	return all
}
