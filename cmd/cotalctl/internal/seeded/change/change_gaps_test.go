//go:build integration

package change

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
)

// This file has the faults that apply is known to have. A random history that meets one counts it, and goes on.

// gapOwnLogin is a kind of failure.
const gapOwnLogin = "apply's own login stays in a removed account after exit 0"

// knownGaps has a history that shows each gap. Once an entry is removed, its kind fails every history again.
var knownGaps = map[string]struct {
	targets []string
	history []changeStep
}{
	gapOwnLogin: {[]string{"conf"}, accountIsRemoved()},
}

// TestKnownGaps plays each history on every target. It must show its gap on those that are listed, and pass on the others.
func TestKnownGaps(t *testing.T) {
	t.Parallel()
	for kind, gap := range knownGaps {
		for _, target := range changeTargetNames {
			t.Run(kind+"/"+target, func(t *testing.T) {
				judged := &guarantee.T{T: t}
				if slices.Contains(gap.targets, target) {
					judged = guarantee.KnownGap(t, "^"+regexp.QuoteMeta(kind)+"\n")
				}
				playStrictly(judged, target, gap.history)
			})
		}
	}
}

// workLeft returns the first work of a plan that follows an exit 0. It reports gapOwnLogin itself, if an account may have been removed.
func (w *changeWorld) workLeft(plan []changeItem, accountRemoved bool) (work changeItem, found bool) {
	for _, i := range plan {
		switch {
		case i.Effect == "note":
		case accountRemoved && strings.HasPrefix(i.Text, "apply's own login leaves"):
			w.fail(gapOwnLogin, "%s", i.Text)
		default:
			return i, true
		}
	}
	return changeItem{}, false
}

func accountIsRemoved() []changeStep {
	stays := changeProfile{Name: "p", Users: map[string]changeValues{"alice": {}}}
	before := applying(stays, changeProfile{Name: "q", Account: "two", Users: map[string]changeValues{"bob": {}}})
	before.Apply.Policy.Accounts = []string{"one", "two"}
	unmade := changeStore{Name: "B", Account: "two", Subjects: []string{"b.>"}, Settings: map[string]string{"manage": "false"}}
	before.Apply.Policy.Stores = append(before.Apply.Policy.Stores, unmade)
	after := applying(stays)
	after.Apply.Policy.Accounts = []string{"one"}
	return []changeStep{before, after}
}
