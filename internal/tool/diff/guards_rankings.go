package diff

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/semver"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// weakening is one way in which a field has become weaker.
type weakening struct {
	what   string
	word   string // occurs in the edited line
	listed bool   // see [GuardChange]
}

// ranking says how the second of two different values of a field is weaker than the first, if it is.
type ranking func(was, is any) []weakening

// rankings has the fields whose changes are not all weaker, or that have another name in the files. A nil ranking leaves the field out.
var rankings = map[string]ranking{
	// Guards compares these declaration by declaration.
	"Contract.Broker": nil, "Contract.Topologies": nil, "Contract.Grammars": nil, "Contract.Records": nil, "Contract.Variants": nil,
	"Contract.Kinds": nil, "Contract.Residuals": nil, "Contract.Resources": nil, "Contract.Consumers": nil, "Contract.Profiles": nil,
	"Contract.Lifecycles": nil, "Contract.Settings": nil, "Contract.Rows": nil, "Contract.Invariants": nil, "Contract.Waivers": nil,
	"Contract.Fixtures": nil, "Contract.Rules": nil, "Row.Waivers": nil,
	// These only describe or name.
	"Contract.Name": nil, "Contract.Document": nil, "Contract.Table": nil, "Contract.Warnings": nil, "Contract.Accepted": nil,
	"Invariant.Code": nil, "Residual.Who": nil, "Residual.Can": nil, "Residual.Bound": nil, "Consumer.Unique": nil, "Waiver.Reason": nil,
	"Fixture.Longest": nil, "Row.ID": nil,
	// These say what a row grants, which the guards judge.
	"Row.Profiles": nil, "Row.Except": nil, "Row.Account": nil, "Row.Topologies": nil, "Row.Each": nil, "Row.Op": nil, "Row.Unbound": nil,
	"Row.Duty": nil, "Row.Exception": nil,

	"Contract.Strict":       turned("strict", false),
	"Contract.Symbols":      keptEntries("the symbol "),
	"Contract.Roles":        entries("the role "),
	"Contract.Processes":    entries("the profiles of the "),
	"Contract.Unused":       entries("the unused rows of the "),
	"Broker.Floor":          olderVersion("floor"),
	"Broker.Hardened":       olderVersion("hardened"),
	"Broker.MaxControlLine": lower("max_control_line"),
	"Broker.MaxPayload":     lower("max_payload"),
	"Broker.Margin":         lower("margin"),
	"Topology.Default":      listed(differs("default")),
	"Topology.Closed":       loses("no longer closes the account "),
	"Topology.Place":        entries("the account of "),
	"Variant.Cases":         listed(entries("the case ")),
	"Record.Cases":          entries("the case "),
	"Record.Fields":         widerParameters,
	"Choice.Default":        listed(differs("default")),
	"Choice.Values":         listed(entries("the value ")),
	"Residual.Covers":       gains("now covers "),
	"Residual.Deputy":       gains("now declares "),
	"Residual.Warn":         loses("no longer warns in "),
	"Waiver.Until":          when("until", time.Time.Before),
	"Fixture.Params":        entries(""),
	"Row.When":              listed(loses("no longer has the condition ")),

	"Resource.Config":  storeSettings,
	"Resource.Home":    listed(differs("account")),
	"Resource.Protect": loses("no longer protects "),
	"Resource.Closed":  turned("closed", false),
	"Resource.Update":  turned("update", true),
	"Resource.Delete":  turned("delete", true),
	"Consumer.Config":  entries(""),
	"Consumer.Filter":  listed(differs("filter")),
	"Consumer.Filters": listed(differs("filters")),

	"Profile.Home":           listed(differs("account")),
	"Profile.Trust":          listed(differs("trust")),
	"Profile.Lifetime":       longerLifetime,
	"Profile.Gate":           when("gate", func(a, b int) bool { return cmp.Or(b, contract.DefaultGate) > cmp.Or(a, contract.DefaultGate) }),
	"Profile.Subs":           higher[int64]("subs"),
	"Profile.MaxPayload":     higher[int64]("max_payload"),
	"Profile.ConnTypes":      listed(differs("connection_types")),
	"Profile.SourceNetworks": listed(differs("source_networks")),
	"Profile.Params":         listed(widerParameters),
	"Profile.Derive":         loses("no longer derives "),
	"Profile.Tags":           loses("no longer has the tag "),

	"Invariant.Severity":   when("severity", func(a, b string) bool { return a == "error" || b == "note" }),
	"Invariant.Topologies": narrowed("applies in"),
	"Invariant.Families":   narrowed("guards"),
	"Invariant.Profiles":   narrowed("checks"),
	"Invariant.On":         narrowed("guards"),
	"Invariant.Classes":    narrowed("checks"),
	"Invariant.Selectors":  loses("no longer selects each "),
	"Invariant.By":         holders,
	"Invariant.Owners":     moreOwners,
	"Invariant.Within":     gains("now allows "),
	"Invariant.Verbs":      loses("no longer guards "),
	"Invariant.Pinned":     loses("no longer pins token "),
	"Invariant.Protect":    loses("no longer protects "),
	"Invariant.Tokens":     keptEntries("token "),
	"Invariant.Settings":   keptEntries(""),
	"Invariant.Max":        higher[time.Duration]("max"),
	"Invariant.MinAge":     when("min-age", func(was, is time.Duration) bool { return is < was }),
	"Invariant.Bytes":      higher[int]("bytes"),
	"Invariant.Was":        gains("now takes the waivers and baselines of "),
}

// differs counts any change as weaker.
func differs(key string) ranking {
	return func(was, is any) []weakening {
		what := fmt.Sprintf("changes %s from %s to %s", key, shown(was), shown(is))
		if len(what) > 160 {
			what = "changes " + key
		}
		return []weakening{{what: what, word: key[strings.LastIndex(key, " ")+1:]}}
	}
}

func when[T any](key string, weaker func(was, is T) bool) ranking {
	return func(was, is any) []weakening {
		if !weaker(was.(T), is.(T)) {
			return nil
		}
		return differs(key)(was, is)
	}
}

func turned(key string, to bool) ranking { return when(key, func(_, is bool) bool { return is == to }) }

func lower(key string) ranking { return when(key, func(was, is int) bool { return is < was }) }

// higher ranks a limit for which 0 means none.
func higher[T int | int64 | time.Duration](key string) ranking {
	return when(key, func(was, is T) bool { return was != 0 && (is == 0 || is > was) })
}

func olderVersion(key string) ranking {
	return when(key, func(was, is string) bool { return semver.Compare("v"+is, "v"+was) < 0 })
}

func listed(rank ranking) ranking {
	return func(was, is any) []weakening {
		found := rank(was, is)
		for i := range found {
			found[i].listed = true
		}
		return found
	}
}

// missing returns the items that no item of others is equal to, or covers by a final ">".
func missing(items, others []string) []string {
	return slice.Filter(items, func(item string) bool {
		return !slices.ContainsFunc(others, func(other string) bool {
			prefix, tail := strings.CutSuffix(other, ".>")
			return other == item || tail && strings.HasPrefix(item, prefix+".")
		})
	})
}

func gains(says string) ranking {
	return func(was, is any) []weakening {
		items := missing(renderEach(is), renderEach(was))
		if len(items) == 0 {
			return nil
		}
		return []weakening{{what: says + strings.Join(items, ", "), word: items[0]}}
	}
}

func loses(says string) ranking {
	return func(was, is any) []weakening { return gains(says)(is, was) }
}

// narrowed ranks a list that stands for everything if it is empty.
func narrowed(verb string) ranking {
	return func(was, is any) []weakening {
		switch {
		case Canonical(is) == "":
			return nil
		case Canonical(was) == "":
			return gains("now "+verb+" only ")(was, is)
		}
		return loses("no longer "+verb+" ")(was, is)
	}
}

// holders ranks the profiles that an invariant exempts. For some kinds, an empty list exempts all.
func holders(was, is any) []weakening {
	if Canonical(is) == "" {
		return differs("by")(was, is)
	}
	return gains("now allows ")(was, is)
}

// entries counts each entry of a map that is added, changed or removed.
func entries(noun string) ranking {
	return func(was, is any) (found []weakening) {
		a := renderEntries(was)
		b := renderEntries(is)
		for _, key := range keysOf(a, b) {
			if a[key] != b[key] {
				found = append(found, differs(noun+key)(a[key], b[key])...)
			}
		}
		return found
	}
}

// keptEntries counts each entry of a map that is changed or removed.
func keptEntries(noun string) ranking {
	return func(was, is any) []weakening {
		return slice.Filter(entries(noun)(was, is), func(w weakening) bool { return renderEntries(was)[w.word] != "" })
	}
}

func storeSettings(was, is any) []weakening {
	found := entries("")(was, is)
	for i, w := range found {
		var before, after party
		before.streamSettings(map[string]any{w.word: was.(map[string]any)[w.word]})
		after.streamSettings(map[string]any{w.word: is.(map[string]any)[w.word]})
		gained, lost := compareFacts(before.facts, after.facts)
		found[i].listed = len(gained)+len(lost) > 0
	}
	return found
}

func moreOwners(was, is any) (found []weakening) {
	a := was.(map[string][]string)
	b := is.(map[string][]string)
	more := map[string][]string{}
	for _, action := range keysOf(a, b) {
		if _, restricted := b[action]; !restricted {
			found = append(found, weakening{what: "no longer says who may " + action})
		}
		for _, name := range missing(b[action], a[action]) {
			more[name] = append(more[name], action)
		}
	}
	for _, name := range sorted.Keys(more) {
		found = append(found, weakening{what: "now lists " + name + " for " + strings.Join(more[name], ", "), word: name})
	}
	return found
}

func longerLifetime(was, is any) []weakening {
	a := was.(contract.Lifetime)
	b := is.(contract.Lifetime)
	switch {
	case b.Class == contract.LifetimeNone:
		return listed(differs("the lifetime's class"))(a.Class, b.Class)
	case a.Class == contract.LifetimeNone:
		return nil
	case max(b.Default, b.Max) > max(a.Default, a.Max):
		return listed(differs("the longest lifetime"))(max(a.Default, a.Max), max(b.Default, b.Max))
	case a.Class != b.Class:
		return differs("the lifetime's class")(a.Class, b.Class)
	}
	return higher[time.Duration]("the lifetime's default")(a.Default, b.Default)
}

// widerParameters ranks parameters or fields as they are written. The grammars and records that they name are compared by themselves.
func widerParameters(was, is any) (found []weakening) {
	for _, b := range is.([]*contract.Param) {
		a := paramOf(was.([]*contract.Param), b.Name)
		if a == nil || Canonical(a) == Canonical(b) {
			continue
		}
		if example, wider := widerParam(a, b); wider {
			found = append(found, weakening{what: "admits more values for " + b.Name + suchAs(example), word: b.Name})
		}
	}
	return found
}
