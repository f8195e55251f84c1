// Package invariants holds permission sets to the invariants that a contract states.
//
// Each kind of invariant has a file, kind_NAME.go, with every word of its findings. To add a kind, write such a file, name it in [Kinds],
// and give the loader its keys in matrix/invariants.go. Editors learn of it from matrix/schema.
package invariants

import (
	"cmp"
	"strings"

	"github.com/cotalctl/cotalctl/internal/checks"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/describe"
	"github.com/cotalctl/cotalctl/internal/holder"
	"github.com/cotalctl/cotalctl/internal/inventory"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// Kinds is the table of kinds.
var Kinds = map[string]*Kind{
	"confined": confined, "deny-present": denyPresent, "disjoint": disjoint, "exclusive-read": exclusiveRead,
	"exclusive-write": exclusiveWrite, "identity-token": identityToken, "lifetime": lifetime, "never": never, "no-deputy": noDeputy,
	"pinned-token": pinnedToken, "placement": placement, "queue-only": queueOnly, "setting": setting, "size": size, "verb-holders": verbHolders,
}

// Kind is one entry of the table. Functions that it does not need are nil.
type Kind struct {
	Fix        string
	NoSubjects bool // its invariants name no family of subjects

	title     func(*contract.Invariant) string
	direction string                           // of its families where the invariant names none; "" is publish
	resolve   func(*holder.Space, *Rule) error // completes the families of a rule
	// alsoHolders reports whether the profiles in by: are judged too. They are exempt otherwise.
	alsoHolders func(*Rule) bool

	// entry judges an allow entry that may reach a family. It says nothing where that is in order.
	entry    func(*run, *Rule, subject.Grant, *Family) (witness, says string)
	set      func(*run, *Rule) []checks.Hit             // judges all entries together
	jwt      func(*run, *Rule, *inventory.User) string  // judges what a credential states beside its entries
	declared func(*holder.Contract, *Rule) []checks.Hit // judges the profiles and resources of the contract itself
}

// KindOf returns the kind of an invariant, or an empty one.
func KindOf(inv *contract.Invariant) *Kind { return cmp.Or(Kinds[inv.Kind], &Kind{}) }

// Title says in one phrase what an invariant demands.
func Title(inv *contract.Invariant) string {
	if title := KindOf(inv).title; inv.Title == "" && title != nil {
		return title(inv)
	}
	return cmp.Or(inv.Title, inv.Kind+": "+familiesText(inv))
}

// directions are those in which the families of an invariant count.
func directions(inv *contract.Invariant, byDefault string) []subject.Dir {
	switch cmp.Or(inv.Direction, byDefault) {
	case contract.DirBoth:
		return subject.Dirs[:]
	case contract.DirSubscribe:
		return subject.Dirs[1:]
	}
	return subject.Dirs[:1]
}

// The rest are phrases for titles and messages.

func some(names []string, none string) string { return cmp.Or(describe.Some(names, 3), none) }

func familiesText(inv *contract.Invariant) string {
	var texts []string
	for _, f := range inv.Families {
		texts = append(texts, f.String())
	}
	return some(texts, inv.Kind)
}

// does is "publishes or subscribes", for so many holders.
func does(dirs []subject.Dir, holders int) string {
	var verbs []string
	for _, d := range dirs {
		verb := d.Verb()
		if holders < 2 {
			verb = strings.TrimSuffix(verb, "e") + "es"
		}
		verbs = append(verbs, verb)
	}
	return strings.Join(verbs, " or ")
}

func may(what string, by []string) string {
	if len(by) == 0 {
		return "nobody may " + what
	}
	return "only " + some(by, "") + " may " + what
}

func only(profiles []string) string {
	if len(profiles) == 0 {
		return "nobody"
	}
	return strings.Join(profiles, ", ") + " only"
}
