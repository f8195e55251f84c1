//go:build integration

package traffic_test

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
)

// failure is a finding with the estate, or the pair of estates, that shows it.
type failure struct {
	finding
	seed    uint64
	estates []*estate
}

// reproduce returns the finding as the estates show it, if they do.
func (r runner) reproduce(f finding, estates []*estate) (finding, bool) {
	r = newRunner(r.t, r.scratch)
	defer os.RemoveAll(r.scratch)
	outcomes, err := r.runAll(estates...)
	if err != nil {
		return f, false
	}
	if o := outcomes[0]; len(outcomes) == 1 {
		questions := slices.DeleteFunc(o.questions(), func(q question) bool { return q.op != f.question.op || q.place != f.question.place })
		found := o.judgeAnswers(questions).findings
		if i := slices.IndexFunc(found, func(g finding) bool { return g.kind == f.kind }); i >= 0 {
			return found[i], true
		}
		return f, false
	}
	if !anyDiffPasses(outcomes[0], outcomes[1]) {
		return f, false
	}
	if gained := r.confirmedGains(outcomes[0], outcomes[1]); len(gained) > 0 {
		return missedGain(outcomes[0], outcomes[1], gained), true
	}
	return f, false
}

// shrink removes parts of the estates for as long as they show the finding. It removes the same part from both estates of a pair.
func (r runner) shrink(f failure) failure {
	for progress := true; progress; {
		progress = false
		for i := 0; i < len(removals(f.estates[0])); i++ {
			part, smaller := removals(f.estates[0])[i].part, []*estate{}
			for _, e := range f.estates {
				e = e.clone()
				all := removals(e)
				if j := slices.IndexFunc(all, func(x removable) bool { return x.part == part }); j >= 0 {
					all[j].remove()
				}
				smaller = append(smaller, e.tidy())
			}
			if smaller[0].String() == f.estates[0].String() { // tidy has put the part back
				continue
			}
			if found, ok := r.reproduce(f.finding, smaller); ok {
				f.finding, f.estates, progress = found, smaller, true
				i--
			}
		}
	}
	return f
}

func (f failure) String() string {
	text := fmt.Sprintf("seed %d, %s\n%s\n", f.seed, f.kind, f.text)
	if len(f.estates) == 1 {
		return text + describe(f.estates[0])
	}
	return text + "=== old\n" + describe(f.estates[0]) + "=== new\n" + describe(f.estates[1])
}

// changedFields names the fields in which two estates differ.
func changedFields(a, b *estate) []string {
	if a.Template {
		return []string{"a template"}
	}
	return unique(differences("", reflect.ValueOf(a), reflect.ValueOf(b)))
}

func differences(path string, a, b reflect.Value) (list []string) {
	switch {
	case a.Kind() == reflect.Pointer && !a.IsNil() && !b.IsNil():
		return differences(path, a.Elem(), b.Elem())
	case a.Kind() == reflect.Struct:
		for i := range a.NumField() {
			list = append(list, differences(path+"."+a.Type().Field(i).Name, a.Field(i), b.Field(i))...)
		}
	case a.Kind() == reflect.Slice && a.Len() == b.Len():
		for i := range a.Len() {
			list = append(list, differences(path, a.Index(i), b.Index(i))...)
		}
	case !reflect.DeepEqual(a.Interface(), b.Interface()):
		list = []string{strings.TrimPrefix(path[1:], "Accounts.")}
	}
	return list
}
