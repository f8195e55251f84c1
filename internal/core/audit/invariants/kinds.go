// Package invariants checks permission sets against the invariants of a contract. Start in kinds.go.
//
// Each kind of invariant has a file kind_NAME.go, with all text of its findings. To add a kind, write such a file, list it in [Kinds], add
// its keys to the loader in matrix/invariants.go, and add it to matrix/schema for editors.
package invariants

import (
	"cmp"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Kinds maps the name of each kind to its implementation.
var Kinds = map[string]*Kind{
	"confined": confined, "deny-present": denyPresent, "disjoint": disjoint, "exclusive-read": exclusiveRead,
	"exclusive-write": exclusiveWrite, "identity-token": identityToken, "lifetime": lifetime, "never": never, "no-deputy": noDeputy, "owners": owners,
	"pinned-token": pinnedToken, "placement": placement, "queue-only": queueOnly, "setting": setting, "size": size, "verb-holders": verbHolders,
}

// Kind implements one kind of invariant. Functions that it does not need are nil.
type Kind struct {
	Fix        string
	NoSubjects bool // invariants of this kind have no subject families

	title     func(*contract.Invariant) string
	direction string                            // default direction of the families; "" is publish
	resolve   func(*grantee.Space, *Rule) error // completes the families of a rule
	// alsoHolders reports whether the profiles listed in the invariant's "by:" are checked too. By default they are exempt.
	alsoHolders func(*Rule) bool

	// entry checks an allow entry that may reach a family. It returns an empty message if the entry is allowed.
	entry    func(*run, *Rule, subject.Grant, *Family) (witness, says string)
	set      func(*run, *Rule) []checks.Hit              // checks all entries together
	jwt      func(*run, *Rule, *inventory.User) string   // checks a credential's lifetime or size
	declared func(*grantee.Contract, *Rule) []checks.Hit // checks the profiles and resources of the contract itself
}

// KindOf returns the kind of an invariant, or an empty one.
func KindOf(inv *contract.Invariant) *Kind { return cmp.Or(Kinds[inv.Kind], &Kind{}) }

// Title returns the invariant's title, or builds one from its fields.
func Title(inv *contract.Invariant) string {
	if title := KindOf(inv).title; inv.Title == "" && title != nil {
		return title(inv)
	}
	return cmp.Or(inv.Title, inv.Kind+": "+familiesText(inv))
}

// directions returns the directions in which an invariant's families apply.
func directions(inv *contract.Invariant, byDefault string) []subject.Dir {
	switch cmp.Or(inv.Direction, byDefault) {
	case contract.DirBoth:
		return subject.Dirs[:]
	case contract.DirSubscribe:
		return subject.Dirs[1:]
	}
	return subject.Dirs[:1]
}

// The functions below build phrases for titles and messages.

func some(names []string, none string) string { return cmp.Or(textfmt.Some(names, 3), none) }

func familiesText(inv *contract.Invariant) string {
	return some(slice.Map(inv.Families, contract.Template.String), inv.Kind)
}

// does returns a phrase such as "publishes or subscribes", in the plural if holders is above one.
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
		return "no profile may " + what
	}
	return "only " + some(by, "") + " may " + what
}

func only(profiles []string) string {
	if len(profiles) == 0 {
		return "nobody"
	}
	return strings.Join(profiles, ", ") + " only"
}
