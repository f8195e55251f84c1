package audit

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// withFormerNames returns a finding about the second sample user as a baseline of 0.4 or earlier has it. It returns nil for other findings.
func (f *Finding) withFormerNames() *Finding {
	if f.who().formerNames == nil {
		return nil
	}
	rename := f.who().formerNames().Replace
	former := *f
	former.Entry = rename(f.Entry)
	former.was = rename(cmp.Or(f.was, f.Message))
	former.denies = slice.Map(f.denies, func(deny subject.Pattern) subject.Pattern { return subject.Pattern(rename(string(deny))) })
	return &former
}

// formerNames replaces the values of the second sample user by those that it had up to 0.4.
func formerNames(c *contract.Contract, p *contract.Profile, space string, samples []compile.Sample) *strings.Replacer {
	former := map[string]string{}
	for _, old := range compile.Samples(c, p, space, 1) {
		if i := slices.IndexFunc(samples, func(s compile.Sample) bool { return s.Name == old.Name }); i >= 0 {
			pairTexts(samples[i].Input.Values, old.Input.Values, former)
		}
	}
	names := sorted.Keys(former)
	slices.Reverse(names) // a name comes before its own prefix
	var pairs []string
	for _, name := range names {
		pairs = append(pairs, name, former[name])
	}
	return strings.NewReplacer(pairs...)
}

// pairTexts notes, for each text in a value, the text at the same place of another value.
func pairTexts(value, other any, pairs map[string]string) {
	if reflect.TypeOf(value) != reflect.TypeOf(other) {
		return
	}
	switch value := value.(type) {
	case string:
		if value != "" {
			pairs[value] = other.(string)
		}
	case []any:
		others := other.([]any)
		for i := range min(len(value), len(others)) {
			pairTexts(value[i], others[i], pairs)
		}
	case map[string]any:
		for _, name := range sorted.Keys(value) {
			pairTexts(value[name], other.(map[string]any)[name], pairs)
		}
	}
}
