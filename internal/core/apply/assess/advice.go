package assess

import (
	"maps"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
)

// A plan advises an edit of a policy only after a trial: the edited policy compiles, and its plan is free of the trouble.

// Advice is an edit of a consume line.
type Advice struct {
	Trouble
	Consumer string // the name that the line has now
	Keys     string // the keys to set, as in a YAML map on one line. [KeyWas] is set in the line's profile.
}

// KeyWas is the key of a profile that has its former name.
const KeyWas = "was"

// Trouble is what happens to a line.
type Trouble struct {
	Profile, Resource string
	Kind              troubleKind
}

type troubleKind int

const (
	repeats troubleKind = iota + 1
	passesOver
	comesLate
)

// remedy is the keys of an advice, and its words in a plan.
type remedy struct{ keys, text string }

// advise returns the first remedy that is known to help, as the end of a sentence.
func (b *backlog) advise(line Line, kind troubleKind, remedies ...remedy) string {
	trouble := Trouble{line.Profile, line.Resource, kind}
	b.asked.troubles[trouble] = true
	for _, r := range remedies {
		q := Question{About: Helps, Advice: Advice{trouble, line.Name, r.keys}}
		_, tried := b.asked.answers[q]
		if b.ask(q).Helps {
			return "; " + r.text
		}
		if !tried { // one trial has one edit for a line
			break
		}
	}
	return ""
}

// Amended returns the change to an edited policy, on the same servers. The edit must leave the stores as they are declared.
func (c Change) Amended(policy *contract.Contract) (Change, error) {
	amended, err := BetweenPolicies(c.applied, policy)
	if err != nil {
		return amended, err
	}
	amended.Edited = c.Edited
	amended.Moment = c.Moment
	amended.Snapshot = c.Snapshot
	amended.Answers = maps.Clone(c.Answers)
	amended.Stores = slice.Map(c.Stores, func(s *Store) *Store { return s.withDurablesOf(amended.Next) })
	return amended, nil
}

// withDurablesOf returns the store with the steps that create the durables of a policy, or give them other filters.
func (s Store) withDurablesOf(policy *Version) *Store {
	existing := slice.Group(s.Consumers, func(c Consumer) string { return c.Name })
	s.Steps = map[string]*jsplan.Durable{}
	for _, line := range slice.Filter(policy.Lines(s.Place), func(l Line) bool { return l.Standing }) {
		for _, declared := range policy.Shape.DurablesNamed(s.Stream + "/" + line.Name) {
			step := &jsplan.Durable{Declared: declared.Config, Next: declared.Config}
			for _, c := range existing[line.Name] {
				step.Actual = c.ConsumerInfo
				step.CompareFilters(s.Store)
			}
			if step.Actual == nil || step.Narrows || step.Widens {
				s.Steps[line.Name] = step
			}
		}
	}
	return &s
}
