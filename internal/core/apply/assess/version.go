package assess

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Version is a policy or contract as one space has it.
type Version struct {
	*contract.Contract
	Shape *resources.Space

	topology *contract.Topology
	space    string
	first    string // what the run calls its first account
	lines    func() map[travel.Place][]Line
	durables func() map[travel.Place][]Line
	users    func() map[string][]contract.User // by profile
	topics   func() map[string]map[string][]apply.Topic
}

// NewVersion binds a contract to a space.
func NewVersion(c *contract.Contract, t *contract.Topology, space string, replicas int) (*Version, error) {
	shape, err := resources.Declare(c, t, space, replicas)
	if err != nil {
		return nil, err
	}
	v := &Version{Contract: c, Shape: shape, topology: t, space: space, first: t.Accounts[0]}
	v.lines = sync.OnceValue(v.readLines)
	v.durables = sync.OnceValue(v.readDurables)
	v.users = sync.OnceValue(func() map[string][]contract.User {
		return slice.Group(c.Users, func(u contract.User) string { return u.Profile })
	})
	v.topics = sync.OnceValue(func() map[string]map[string][]apply.Topic { return apply.Topics(c) })
	return v, nil
}

// Between returns the change from one version to another. old may be nil. From here on, a renamed account has its new name in both.
func Between(old, next *Version) Change {
	if old != nil && !slices.Contains(next.topology.Accounts, old.first) {
		old.first = next.first
	}
	return Change{Old: old, Next: next, Edited: old != nil}
}

// BetweenPolicies is [Between] for policies, whose profiles can be renamed too.
func BetweenPolicies(old, next *contract.Contract) (Change, error) {
	is, err := NewVersion(next, next.Topologies[0], next.Name, 1)
	if err != nil || old == nil {
		return Change{Next: is, Revertible: true}, err
	}
	was, err := NewVersion(contract.Renamed(old, next), old.Topologies[0], old.Name, 1)
	change := Between(was, is)
	change.Revertible = true
	change.applied = old
	return change, err
}

// account returns the run's name for an account of the version.
func (v *Version) account(name string) string {
	if name == v.topology.Accounts[0] {
		return v.first
	}
	return name
}

// recognize returns the declarations that fit a consumer on a stream. The version may have another name for the stream's account.
func (v *Version) recognize(stream travel.Place, consumer string) []resources.Consumer {
	if stream.Account == v.first {
		stream.Account = v.topology.Accounts[0]
	}
	return v.Shape.Recognize(stream.Account, stream.Stream, consumer)
}

// streamAt returns the declaration of a stream, or nil.
func (v *Version) streamAt(at travel.Place) *resources.Stream {
	for _, st := range v.Shape.Named(at.Stream) {
		if v.account(st.Account) == at.Account {
			return &st
		}
	}
	return nil
}

// configAt returns the declared configuration of a stream, or nil.
func (v *Version) configAt(at travel.Place) resources.Config {
	return cmp.Or(v.streamAt(at), &resources.Stream{}).Config
}

// Places returns where the declared stores are, by id.
func (v *Version) Places() map[string]travel.Place {
	places := map[string]travel.Place{}
	for _, st := range v.Shape.Streams {
		places[st.ID] = travel.Place{Account: v.account(st.Account), Stream: st.Name}
	}
	return places
}

// kind is that of the items about the whole version.
func (v *Version) kind() string {
	if v.Policy {
		return apply.KindPolicy
	}
	return apply.KindContract
}

// site is a row of one profile.
type site struct {
	*contract.Row
	version *Version
	profile *contract.Profile
}

func (v *Version) sites() (all []site) {
	for _, p := range apply.Profiles(v.Contract) {
		for row := range v.RowsOf(p.Name) {
			if row.In(v.topology.Name) {
				all = append(all, site{row, v, p})
			}
		}
	}
	return all
}

// forms returns what a template can be. One that cannot be expanded can be anything.
func (s site) forms(t contract.Template) [][]compile.Segment {
	if !strings.Contains(t.Source, "{") {
		return [][]compile.Segment{{{Text: t.Source}}}
	}
	v := s.version
	forms, err := compile.NewEvaluator(v.Contract, v.topology).Forms(compile.Site{Profile: s.profile, Space: v.space, Each: s.Each, When: s.When}, t)
	if err != nil {
		return [][]compile.Segment{{{Hole: compile.Hole{Name: t.Source}}}}
	}
	return forms
}

// reach returns the subjects that some templates have for any user.
func (s site) reach(templates ...contract.Template) (all []subject.Pattern) {
	for _, t := range templates {
		all = slice.AppendNew(all, slice.Map(s.forms(t), forAnyUser)...)
	}
	return all
}

// forAnyUser has a wildcard for each token with a hole, and ends at one that can be several tokens.
func forAnyUser(form []compile.Segment) subject.Pattern {
	if len(form) > 0 && strings.HasPrefix(form[0].Text, subject.Inbox) { // as a wildcard it would seem to hear everything
		return subject.Inbox + ".>"
	}
	text := ""
	for _, g := range form {
		switch {
		case g.Name == "":
			text += g.Text
		case isOneToken(g.Type):
			text += "{x}"
		default:
			return resources.ForAnyUser(subject.Pattern(text[:strings.LastIndex(text, ".")+1] + ">"))
		}
	}
	return resources.ForAnyUser(subject.Pattern(text))
}

func isOneToken(t *contract.Type) bool {
	if t == nil {
		return false
	}
	return t.Kind == contract.TypeEnum || t.Grammar != nil && (!t.Grammar.Dotted || t.Grammar.AsToken != nil)
}

// consumer returns the consumer of a consume row.
func (s site) consumer() *contract.Consumer {
	return cmp.Or(s.version.Consumers[s.Op.Consumer], &contract.Consumer{Resource: s.Op.Resource, Name: s.Op.Name})
}

// filters returns what that consumer can select.
func (s site) filters() []subject.Pattern {
	d := s.consumer()
	switch one := cmp.Or(s.Op.Filter, d.Filter); {
	case one != nil:
		return s.reach(*one)
	case len(d.Filters) > 0:
		return s.reach(d.Filters...)
	}
	return everything
}

var everything = []subject.Pattern{">"}
