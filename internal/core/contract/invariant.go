package contract

import (
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// ExclusiveWrite is the kind of invariant that names the only profiles that may publish to a set of subjects.
const ExclusiveWrite = "exclusive-write"

// In these kinds of invariant, the families only select the subjects to check. They do not reserve subjects for a profile.
const (
	Confined  = "confined"
	Placement = "placement"
)

// ExclusiveRead is the kind of invariant that names the only profiles that may subscribe to a set of subjects.
const ExclusiveRead = "exclusive-read"

// Invariant is one audit rule of the contract. Fields that its kind does not use are empty.
type Invariant struct {
	Code       string
	Pos        problem.Pos
	Overlay    bool
	Title      string // optional
	Kind       string
	Severity   string
	Cite       string
	Topologies []string // topologies in which the invariant applies; empty means all
	Families   []Template
	By         []string       // profiles that are allowed or exempt
	Profiles   []string       // profiles that are checked; empty means all
	Tokens     map[int]string // the parameter at each token index
	Token      int
	Pinned     []int  // token indexes that must be literal
	Direction  string // DirPublish, DirSubscribe or DirBoth; "" means the kind's default
	Verb       string // "stream.msg-get", "consumer.create", …, or a group such as "stream.manage"
	Verbs      []string
	Why        []string // the "why" values that the holders' rows must state
	On         []string // resource ids
	Queue      Template
	Queued     bool // a queue is required: Queue if set, else the subject's token at index Token
	Class      string
	Max        time.Duration // longest lifetime; 0 means no limit
	Trust      string        // required trust of profiles with the lifetime class
	Bytes      int           // size limit of an encoded user JWT
	Within     []Bound
	Between    []Side
	Settings   map[string]any // resource setting by JSON name, or update, delete, closed
	Protect    []string       // settings that the resource must protect
	Account    string         // used by deny-present, and by a placement with one account
	Accounts   []string       // used by a placement that allows several accounts
	Exception  string         // permissions that come from a row with this exception pass
	Classes    []string       // the [DeputyClasses] that no-deputy checks; empty means all

	Was       []string // codes of the earlier invariants that this one replaces
	Selectors []string // the selections by attribute that filled On and Profiles, in a canonical form

	Of     string              // the id of the store or family whose owners these are
	Owners map[string][]string // the profiles that may do each action; an action that is missing is not restricted
	Listed map[string][]string // Owners as it is written: by the keys of [ActionsOf], and without the duties of roles

	MinAge time.Duration // the stores of a setting invariant must have a max_age of at least this; 0 requires none
}

// In reports whether the invariant applies to a topology.
func (i *Invariant) In(topology string) bool {
	return len(i.Topologies) == 0 || slices.Contains(i.Topologies, topology)
}

// The values of [Invariant].Direction.
const (
	DirPublish   = "publish"
	DirSubscribe = "subscribe"
	DirBoth      = "both"
)

// Bound is a set of subjects that permissions must stay within: a family, or the subjects of API verbs. Family may use the profiles'
// parameters and derived names, and is repeated for each binding of Each that meets When.
type Bound struct {
	Each   []Each
	When   []Cond
	Family Template
	Queue  Template // zero matches any queue, or none
	Verbs  []string // replaces Family; applies to the resources in On, or to all
	On     []string

	Unbound string // replaces an absent optional value, as in a row; if "", the family is then empty
}

// Side is one of the two sets of permissions in a disjoint invariant. No credential may have permissions from both.
type Side struct {
	Publish, Subscribe []Template
	Verbs              []string // adds to Publish; applies to the resources in On, or to all
	On                 []string
}

// AllVerbs returns Verb and Verbs as one list.
func (i *Invariant) AllVerbs() []string {
	if i.Verb == "" {
		return i.Verbs
	}
	return append([]string{i.Verb}, i.Verbs...)
}

// Places lists the accounts that a placement invariant allows.
func (i *Invariant) Places() []string {
	if i.Account == "" {
		return i.Accounts
	}
	return []string{i.Account}
}

// AbsentKeys are the stream keys for which a setting invariant can require the value "none".
var AbsentKeys = []string{"mirror", "republish", "sources", "subject_transform"}

// Setting returns the resource's value for a key of [Invariant].Settings: a configuration value, a flag, or its subjects as written. It
// returns nil if the resource does not set the key.
func (r *Resource) Setting(key string) any {
	switch key {
	case "update":
		return r.Update
	case "delete":
		return r.Delete
	case "closed":
		return r.Closed
	case "sync":
		if r.Sync == "" {
			return nil
		}
		return r.Sync
	case "subjects":
		if len(r.Subjects) == 0 {
			return nil
		}
		return SubjectList(r.Subjects)
	case "sources":
		if len(r.Sources) > 0 {
			return SourceList(r.Sources)
		}
	case "mirror":
		if r.Mirror != "" {
			return r.Mirror
		}
	}
	return r.Config[key]
}

// SourceList formats the ids of streams for comparison with [Invariant].Settings.
func SourceList(ids []string) string { return strings.Join(slices.Sorted(slices.Values(ids)), " ") }

// SubjectList formats subjects for comparison with [Invariant].Settings.
func SubjectList(list []Template) string {
	out := slice.Map(list, func(t Template) string { return t.Source })
	slices.Sort(out)
	return strings.Join(out, " ")
}
