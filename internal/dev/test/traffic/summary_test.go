//go:build integration

package traffic_test

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// summary counts the results of all seeds.
type summary struct {
	mu                     sync.Mutex
	answers, naming, wrong int
	comparisons, gains     int
	needless               int // the comparisons that diff failed although no user gained
	forms, ways, refusals  map[string]int
	kinds                  map[string]*kindCount
}

type kindCount struct {
	count int
	seeds []uint64
	first failure // that of the lowest seed
}

func newSummary() *summary {
	return &summary{forms: map[string]int{}, ways: map[string]int{}, refusals: map[string]int{}, kinds: map[string]*kindCount{}}
}

// particulars matches the positions, names and subjects in an error.
var particulars = regexp.MustCompile(`\S*[\d.]\S*|"[^"]*"|\b(red|green|blue)\b|(?s)\n.*`)

func (s *summary) addRefusal(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refusals[strings.Join(strings.Fields(particulars.ReplaceAllString(err.Error(), "")), " ")]++
}

func (s *summary) addVerdict(seed uint64, o *outcome, v verdict) {
	for _, f := range v.findings {
		s.addFailure(failure{f, seed, []*estate{o.estate}})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers, s.naming, s.wrong = s.answers+v.answers, s.naming+v.naming, s.wrong+v.wrong
	s.forms[o.Form]++
	for _, e := range o.facts {
		if !e.optional {
			s.ways[e.way]++
		}
	}
}

func (s *summary) addFailure(f failure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.kinds[f.kind]
	if k == nil {
		k = &kindCount{first: f}
		s.kinds[f.kind] = k
	}
	if k.count++; f.seed < k.first.seed {
		k.first = f
	}
	if i, found := slices.BinarySearch(k.seeds, f.seed); !found {
		k.seeds = slices.Insert(k.seeds, i, f.seed)
	}
}

func (s *summary) addComparison(gained, passed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.comparisons++; gained {
		s.gains++
	} else if !passed {
		s.needless++
	}
}

// sortedKinds returns the kinds of findings, the most frequent first.
func (s *summary) sortedKinds() []*kindCount {
	return slices.SortedFunc(maps.Values(s.kinds), func(a, b *kindCount) int {
		return cmp.Or(b.count-a.count, cmp.Compare(a.first.kind, b.first.kind))
	})
}

func ratio(part, whole int) float64 { return float64(part) / float64(max(1, whole)) }

func (s *summary) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "estates by form: %v\nrequired facts by way: %v\n", s.forms, s.ways)
	fmt.Fprintf(&b, "who-can: %d answers, %d with a false name: %.2f %% of all, %.2f %% of those that name a user\n",
		s.answers, s.wrong, 100*ratio(s.wrong, s.answers), 100*ratio(s.wrong, s.naming))
	fmt.Fprintf(&b, "diff: %d comparisons, %d with a gain; it failed %d of the others (%.1f %%)\n", s.comparisons, s.gains, s.needless,
		100*ratio(s.needless, s.comparisons-s.gains))
	for _, prefix := range []string{"no answer", "miss:", "missed gain", falseName} {
		for _, k := range s.sortedKinds() {
			if strings.HasPrefix(k.first.kind, prefix) {
				fmt.Fprintf(&b, "%7d in %4d estates  %s  %v\n", k.count, len(k.seeds), k.first.kind, k.seeds[:min(5, len(k.seeds))])
			}
		}
	}
	for _, reason := range sorted.Keys(s.refusals) {
		fmt.Fprintf(&b, "%7d drawn again: %.120s\n", s.refusals[reason], reason)
	}
	return b.String()
}
