package needs

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"sync"

	"golang.org/x/mod/semver"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

// builtIn loads each built-in contract when it is first needed. Nobody may change the result.
var builtIn = sync.OnceValue(func() map[string]func() *contract.Contract {
	all := map[string]func() *contract.Contract{}
	for _, name := range matrix.EmbeddedNames() {
		all[name] = sync.OnceValue(func() *contract.Contract {
			c, _ := matrix.Embedded(name) // every embedded contract loads
			return c
		})
	}
	return all
})

// Origin returns today's version of the built-in contract that c began as, or nil. A copy from before 1.1.0 does not say which. Then the
// answer is a guess, by the document that both implement, or by the name.
func Origin(c *contract.Contract) *contract.Contract {
	if c.Policy {
		return nil
	}
	if load := builtIn()[cmp.Or(c.Origin, c.Name)]; load != nil {
		return load()
	}
	if c.Document.Version == "" {
		return nil
	}
	for _, load := range sorted.Values(builtIn()) {
		if origin := load(); origin.Document.Title == c.Document.Title && origin.Document.Version == c.Document.Version {
			return origin
		}
	}
	return nil
}

// Release returns the release that a copy was taken from. It is a guess if the copy does not say: owners came with 1.0.0.
func Release(c *contract.Contract) string {
	hasOwners := slices.ContainsFunc(c.Invariants, func(inv *contract.Invariant) bool { return inv.Kind == contract.Owners })
	switch {
	case c.Release != "":
		return c.Release
	case hasOwners:
		return "1.0.0"
	}
	return "0.4"
}

// News lists the kinds of declarations that the origin has and a copy lacks.
func News(c, origin *contract.Contract) (news []string) {
	count := func(n int, before, noun string) {
		if n > 0 {
			news = append(news, before+textfmt.Count(n, noun))
		}
	}
	unowned := func(store string) bool {
		return contract.OwnersOf(origin, store) != nil && contract.OwnersOf(c, store) == nil
	}
	count(len(slice.Filter(sorted.Keys(c.Resources), unowned)), "owners for ", "store")
	own := slice.Map(sorted.Keys(c.Rules), path.Base)
	newRule := func(file string) bool {
		return strings.HasPrefix(origin.Rules[file], "# METADATA") && !slices.Contains(own, path.Base(file))
	}
	count(len(slice.Filter(sorted.Keys(origin.Rules), newRule)), "", "rule")
	newProfile := func(name string) bool { return c.Profiles[name] == nil }
	count(len(slice.Filter(sorted.Keys(origin.StandIns), newProfile)), "", "profile")
	if len(c.Processes) == 0 && len(origin.Processes) > 0 {
		news = append(news, "the needs of its processes")
	}
	return news
}

// BuiltIn returns a built-in contract that exists. Nobody may change it.
func BuiltIn(name string) *contract.Contract { return builtIn()[name]() }

// Behind reports whether a copy is of an earlier release than its origin.
func Behind(c, origin *contract.Contract) bool {
	return semver.Compare("v"+Release(c), "v"+origin.Release) < 0
}
