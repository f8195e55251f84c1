// Package guarantee runs the suites of docs/guarantees.md. A check is written once, against a harness, and runs on every path that
// implements that harness. A new path therefore gets every check, and a new check every path, unless the check gives a reason.
//
// The suites are in cmd/cotalctl/internal/guarantees. Start in suite.go; gap.go has the verdicts, and page.go the tables of the page.
package guarantee

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
)

// Path is one way through the product, and a column of the page.
type Path[H any] struct {
	Name string
	Open func(t *testing.T) H // makes a new harness for one check
}

// ByPath has a text for some paths, by their names.
type ByPath map[string]string

// On gives some paths the same reason or gap.
func On(text string, paths ...string) ByPath {
	all := ByPath{}
	for _, path := range paths {
		all[path] = text
	}
	return all
}

// Check is one situation in which a guarantee must hold.
type Check[H any] struct {
	// Name says the situation in a few words of a user, because the page lists a gap under it. The page leaves out what follows a colon.
	Name string
	Run  func(t *T, harness H)
	// NotApplicable has the reason for each path on which the situation cannot arise.
	NotApplicable ByPath
	// Gaps has a regular expression for each path on which the check is known to fail; see [KnownGap].
	Gaps ByPath
}

// Suite has the checks of one guarantee, and is a row of the page.
type Suite[H any] struct {
	Name   string
	Checks []Check[H]
}

// Run runs each check on each path, as the parallel subtests CHECK/PATH.
func (s Suite[H]) Run(t *testing.T, paths []Path[H]) {
	t.Parallel()
	if err := s.validate(paths); err != nil {
		t.Fatal(err)
	}
	for _, check := range s.Checks {
		t.Run(check.Name, func(t *testing.T) {
			t.Parallel()
			for _, path := range paths {
				if check.NotApplicable[path.Name] == "" {
					t.Run(path.Name, func(t *testing.T) { check.runOn(t, path) })
				}
			}
		})
	}
}

func (c Check[H]) runOn(t *testing.T, path Path[H]) {
	t.Parallel()
	judged := &T{T: t}
	if gap := c.Gaps[path.Name]; gap != "" {
		judged = KnownGap(t, gap)
	}
	c.Run(judged, path.Open(t))
}

// validate finds the entries that would have no effect, and the checks that would never run.
func (s Suite[H]) validate(paths []Path[H]) error {
	var errs []error
	if len(s.Checks) == 0 {
		errs = append(errs, fmt.Errorf("suite %q has no check", s.Name))
	}
	for _, check := range s.Checks {
		if len(check.NotApplicable) >= len(paths) {
			errs = append(errs, fmt.Errorf("check %q applies to no path", check.Name))
		}
		named := slices.Collect(maps.Keys(check.NotApplicable))
		named = slices.AppendSeq(named, maps.Keys(check.Gaps))
		slices.Sort(named)
		for _, name := range slices.Compact(named) {
			known := slices.ContainsFunc(paths, func(p Path[H]) bool { return p.Name == name })
			excused := check.NotApplicable[name] != ""
			fails := check.Gaps[name] != ""
			switch {
			case !known:
				errs = append(errs, fmt.Errorf("check %q names the unknown path %q", check.Name, name))
			case excused == fails:
				errs = append(errs, fmt.Errorf("check %q needs either a reason or a gap for the path %q", check.Name, name))
			}
		}
	}
	return errors.Join(errs...)
}
