package diff

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/matrix"
)

// loadPolicy adds a policy in the side's environment, and returns the names of its files. A policy that has only other environments does
// not exist in this one. A policy without any is the same in all.
func (s *Side) loadPolicy(path string) []string {
	files, err := policyfiles.Read(path)
	if s.fail(err) {
		return nil
	}
	names := slice.Map(policyfiles.List(files), func(f policyfiles.File) string { return s.relative(f.Label) })
	if policyfiles.Undecided(files) {
		s.Environments = slice.AppendNew(s.Environments, files.Environments()...)
		if !slices.Contains(files.Environments(), s.environment) {
			return names
		}
		files = files.In(s.environment)
	} else if s.dir == "" {
		s.AppliedFor = files.Environment()
	}
	if c, err := matrix.LoadPolicy(files); !s.fail(err) {
		s.addContract(c, s.relative(path))
	}
	return names
}

// part is the report of one environment.
type part struct {
	*Report
	environment string
}

// Joined returns one report for the comparisons of several environments.
func Joined(environments []string, reports []*Report) *Report {
	all := newReport()
	for i, r := range reports {
		name := environments[i]
		mark := func(c Change) Change {
			c.Environment = name
			return c
		}
		all.Gained = append(all.Gained, slice.Map(r.Gained, mark)...)
		all.Lost = append(all.Lost, slice.Map(r.Lost, mark)...)
		for _, edit := range r.Edits {
			edit.Environment = name
			all.Edits = append(all.Edits, edit)
		}
		all.Unknown = slice.AppendNew(all.Unknown, r.Unknown...)
		all.Skipped = slice.AppendNew(all.Skipped, r.Skipped...)
		all.Partial = all.Partial || r.Partial
		all.parts = append(all.parts, part{r, name})
	}
	return all
}

// writeParts prints the changes of each environment. Those that would look the same share one heading.
func (r *Report) writeParts(s textfmt.Screen, all bool) {
	shown := func(p part) []any { return []any{p.Edits, p.paragraphs(all), p.Partial} }
	for left := slices.Clone(r.parts); len(left) > 0; {
		first := left[0]
		same := func(p part) bool { return reflect.DeepEqual(shown(first), shown(p)) }
		heading := "In " + strings.Join(slice.Map(slice.Filter(left, same), func(p part) string { return p.environment }), ", ") + ":"
		if first.Partial {
			heading += " not everything could be compared."
		} else if len(first.Gained)+len(first.Lost)+len(first.Edits) == 0 {
			heading += " no change."
		}
		fmt.Fprintln(s)
		s.Line(textfmt.Bold, heading)
		first.writeDetails(s, all)
		left = slices.DeleteFunc(left, same)
	}
}
