package diff

import (
	comparer "github.com/cotalctl/cotalctl/internal/core/compare"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Subjects is [compare.Subjects] in the form of a report. Change.User is left empty.
func Subjects(old, next []*subject.Permissions) (changes []Change, err error) {
	found, err := comparer.Subjects(old, next)
	for _, e := range found {
		changes = append(changes, Change{Kind: kindSubject, Dir: e.Dir.String(), Pattern: e.Pattern, Except: e.Except, Queue: e.Queue,
			Witness: e.Witness, WitnessQueue: e.WitnessQueue})
	}
	return changes, err
}
