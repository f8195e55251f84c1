// Package diff compares two versions of credentials, configurations, policies or contracts, and lists the access that was gained and lost.
// Subjects are compared exactly. Any other change counts as a gain unless it is known to narrow access. Start at Compare in diff.go.
package diff

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Schema names the JSON form of a [Report].
const Schema = "cotalctl/diff/v1"

// The kinds of [Change] that are about subjects: in the user's own account, and in another one.
const (
	kindSubject = "subject"
	kindBeyond  = "other account"
)

// Change is one thing that was gained or lost. docs/review.md#what-a-change-opens describes the fields.
type Change struct {
	User         string            `json:"user"`
	Kind         string            `json:"kind"`
	Dir          string            `json:"dir"`
	Pattern      subject.Pattern   `json:"pattern"`
	Except       []subject.Pattern `json:"except,omitempty"`
	Queue        subject.Pattern   `json:"queue,omitempty"`
	Witness      string            `json:"witness"`
	WitnessQueue string            `json:"witness_queue,omitempty"`
	Account      string            `json:"account,omitempty"`
	What         string            `json:"what,omitempty"`
	At           string            `json:"at,omitempty"` // the file and line of a changed guard
	Environment  string            `json:"environment,omitempty"`
}

// Report is the result of a comparison.
type Report struct {
	Schema  string   `json:"schema"`
	Gained  []Change `json:"gained"`
	Lost    []Change `json:"lost"`
	Partial bool     `json:"partial"`
	Unknown []string `json:"unknown"`
	Skipped []string `json:"skipped"` // files that differ and are in no known format, unless Unknown names them
	Edits   []Edit   `json:"edits,omitempty"`

	groups map[string]*apply.Group // of the edits, by the label of a party
	parts  []part                  // see [Joined]
}

func newReport() *Report {
	return &Report{Schema: Schema, Gained: []Change{}, Lost: []Change{}, Unknown: []string{}, Skipped: []string{}}
}

// identity is the key that matches a party across the two versions.
type identity struct {
	file, kind, name, account string
	namesake
}

// party is a user, or an account, server or store.
type party struct {
	identity
	label    string
	compiled                                   // one set per credential; the other fields are set only for a user of a policy
	beyond   map[string][]*subject.Permissions // what the sets reach in other accounts, by account id
	reach    []subject.Pattern                 // what the allows of a template can become; see [anyExpansion]
	facts    []fact
	states   []string // see [fact.while]
	unknown  bool     // true if the permissions are not known

	// login has the terms of a policy's user. They are compared only if it is or was as found; otherwise its profile shows each change.
	login   []fact
	asFound bool
}

// Compare lists what changes from old to next.
func Compare(old, next *Side) *Report {
	r := newReport()
	written, next := byLogin(old, next)
	old = written.renamedAs(next)
	for i, s := range []*Side{old, next} {
		for _, why := range s.Unknown {
			r.Unknown = append(r.Unknown, []string{"before: ", "after: "}[i]+why)
		}
	}
	switch a, b := old.onlyUser(), next.onlyUser(); {
	case old.unreadable() || next.unreadable(): // comparing would report the whole other version as added or removed
	case a != nil && b != nil:
		r.parties(a, b)
	default:
		r.match(old, next)
		r.describe(written, old, next)
	}
	r.skippedFiles(old, next)
	r.Gained, r.Lost = tidy(r.Gained, old, next), tidy(r.Lost, old, next)
	for i, why := range r.Unknown {
		r.Unknown[i] = old.hide(next.hide(why))
	}
	r.Unknown, r.Partial = slices.Compact(r.Unknown), len(r.Unknown) > 0
	return r
}

func (r *Report) match(old, next *Side) {
	names := map[string]string{}
	maps.Copy(names, old.accounts)
	maps.Copy(names, next.accounts)
	tightened := map[string]bool{} // by label
	for _, b := range next.parties {
		if next.tightens(old, b.identity) {
			tightened[b.label] = true
			continue
		}
		a := cmp.Or(next.counterpart(b, old), &party{})
		if r.parties(a, b); !a.unknown && !b.unknown {
			r.beyond(a, b, names)
		}
	}
	for _, a := range old.parties {
		if old.counterpart(a, next) == nil {
			r.parties(a, &party{})
		}
	}
	for _, key := range keysOf(old.profiles, next.profiles) {
		if b := next.profiles[key]; b == nil || !tightened[b.label] {
			r.profiles(old.profiles[key], b)
		}
	}
	r.Gained = oncePerContract(r.Gained, old, next)
	r.Lost = oncePerContract(r.Lost, old, next)
	for _, file := range sorted.Keys(next.versions) {
		if was := old.versions[file]; was != nil {
			r.guards(file, was, next.versions[file])
		}
	}
	for _, b := range next.contracts {
		for _, a := range old.contracts {
			if a.Policy && b.Policy && a.Name == b.Name {
				r.moves(a, b)
			}
		}
	}
}

// moves reports the profiles that move to a different account with the same name. A move to another name already shows as a new party.
func (r *Report) moves(old, next *contract.Contract) {
	for _, item := range apply.MovesByPlace(old, next) {
		if was := old.Profiles[item.Name]; was != nil && was.Home == next.Profiles[item.Name].Home {
			r.add("profile "+item.Name, []Change{{Kind: "account", What: item.Text}}, nil)
		}
	}
}

// parties compares two versions of a party. A zero party means that it does not exist in that version.
func (r *Report) parties(a, b *party) {
	label := cmp.Or(b.label, a.label)
	matters := func(f fact) bool {
		if f.while != "" {
			return slices.Contains(b.states, f.while)
		}
		return f.guards == "" || b.label == "" || subject.AnyOverlap(b.reach, []subject.Pattern{f.guards})
	}
	gained, lost := compareFacts(slice.Filter(a.facts, matters), slice.Filter(b.facts, matters))
	if a.name != b.name && a.label != "" && b.label != "" { // the first fact of a party is its name
		gained[0].What, lost = "is a different user from "+a.label, lost[1:]
	}
	r.add(label, gained, lost)
	if a.asFound || b.asFound {
		gained, lost = compareFacts(a.login, b.login)
		r.add(label, gained, lost)
	}
	if !a.unknown && !b.unknown {
		gained, lost = r.subjects(label, a.sets, b.sets)
		r.add(label, withoutFreed(gained, a.compiled, b.compiled), lost)
	}
}

func (r *Report) subjects(label string, a, b []*subject.Permissions) (gained, lost []Change) {
	if reflect.DeepEqual(a, b) {
		return nil, nil
	}
	gained, errGained := Subjects(a, b)
	lost, errLost := Subjects(b, a)
	if err := cmp.Or(errGained, errLost); err != nil {
		r.Unknown = append(r.Unknown, label+": "+err.Error())
	}
	return gained, lost
}

func (r *Report) add(label string, gained, lost []Change) {
	for _, c := range gained {
		c.User = label
		r.Gained = append(r.Gained, c)
	}
	for _, c := range lost {
		c.User = label
		r.Lost = append(r.Lost, c)
	}
}

// tidy sorts changes by user, drops repetitions and removes secrets.
func tidy(changes []Change, old, next *Side) []Change {
	hide := func(text string) string { return old.hide(next.hide(text)) }
	pattern := func(p subject.Pattern) subject.Pattern { return subject.Pattern(hide(string(p))) }
	out, seen := []Change{}, map[string]bool{}
	for _, c := range changes {
		if key := fingerprint(c); !seen[key] {
			seen[key] = true
			c.User, c.What, c.Witness, c.WitnessQueue = hide(c.User), hide(c.What), hide(c.Witness), hide(c.WitnessQueue)
			c.Pattern, c.Queue, c.Account = pattern(c.Pattern), pattern(c.Queue), hide(c.Account)
			for i, p := range c.Except {
				c.Except[i] = pattern(p)
			}
			out = append(out, c)
		}
	}
	slices.SortStableFunc(out, func(a, b Change) int { return cmp.Compare(a.User, b.User) })
	return out
}

func keysOf[V any](a, b map[string]V) []string {
	return sorted.Set(sorted.Keys(a), sorted.Keys(b))
}
