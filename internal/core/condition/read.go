package condition

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Facts are the evidence from which conditions are found. The directory can change at any time, so a command reads the conditions again
// after it gets a lock.
type Facts struct {
	Dir    *keydir.Dir
	Spaces []record.Record // the spaces that the command works on
	Now    time.Time

	PlanOnly bool
	Online   bool  // the command is a restore; unlike --adopt, which is of the same kind, it has no --offline
	Resumes  bool  // the command belongs to the move or restore that has marked the space
	Reaches  Reach // which broker the command goes to

	Compared   bool        // the command has compared the accounts with those of running servers
	Superseded error       // from that comparison; it wraps [keydir.ErrSuperseded]
	InSync     bool        // the servers have every account as the directory has it
	Serving    func() bool // reports whether a broker runs on the directory; may be nil
}

// Reach says which broker a command goes to.
type Reach int

// The values of Reach.
const (
	AsAsked   Reach = iota // the servers that the user has named; or none, because the command needs none or has --offline
	Nothing                // no running server, although the command needs one
	OwnBroker              // the single server that runs on the directory
)

// Finding is a condition that holds.
type Finding struct {
	Condition Condition
	Rule      Rule
	Err       error  // says what is the case, or why that could not be read
	Remedy    string // how to end the condition; "" if it could not be read
}

// String returns the finding as one line.
func (f Finding) String() string {
	if f.Remedy == "" {
		unread := "the condition " + f.Condition.String() + " could not be read: " + f.Err.Error()
		return strings.TrimSuffix(unread+"; "+exit.Advice(f.Err), "; ")
	}
	return f.Err.Error() + "; " + f.Remedy
}

// Set is the conditions that hold, in the order of the table.
type Set []Finding

// Read finds the conditions that hold, and whose rule for this kind of command is among rules. RefuseWork counts as Refuse, or in a plan as Warn.
func Read(f Facts, kind Kind, rules ...Rule) (found Set) {
	for c := range Condition(Count) {
		rule := RuleOf(c, kind)
		if rule == RefuseWork && f.PlanOnly {
			rule = Warn
		} else if rule == RefuseWork {
			rule = Refuse
		}
		if slices.Contains(rules, rule) {
			found = append(found, find(c, rule, f, kind)...)
		}
	}
	return found
}

// Find looks for one condition, whatever the table says.
func Find(c Condition, f Facts) Set { return find(c, Warn, f, View) }

// All finds every condition, for the doctor.
func All(f Facts) (found Set) {
	for c := range Condition(Count) {
		found = append(found, Find(c, f)...)
	}
	return found
}

func find(c Condition, rule Rule, f Facts, kind Kind) Set {
	return slice.Map(finders[c](f, kind), func(err error) Finding {
		finding := Finding{Condition: c, Rule: rule, Err: err}
		if held, is := err.(holds); is {
			finding.Err = held.fact
			finding.Remedy = held.remedy
		}
		return finding
	})
}

// Check refuses a command, or else prints its warnings. The command calls it before its first change.
func Check(f Facts, kind Kind, notes io.Writer) error {
	if err := Refusal(f, kind); err != nil {
		return err
	}
	Read(f, kind, Warn).Warn(notes)
	return nil
}

// Refusal returns the error for the first condition that refuses a kind of command, or nil.
func Refusal(f Facts, kind Kind) error { return Read(f, kind, Refuse).Refusal() }

// FailureAfter returns the error for the first condition that leaves the result of a command in doubt, or nil. done says what the command has
// achieved.
func FailureAfter(f Facts, kind Kind, done string) error {
	return Read(f, kind, FailAfter).failure(done + ", but ")
}

// Refusal returns the first finding as an error, or nil.
func (s Set) Refusal() error { return s.failure("") }

func (s Set) failure(prefix string) error {
	switch {
	case len(s) == 0:
		return nil
	case s[0].Remedy == "":
		return s[0].Err
	}
	return exit.Refused(fmt.Errorf("%s%w", prefix, s[0].Err), s[0].Remedy)
}

// Warn prints each finding as a warning.
func (s Set) Warn(notes io.Writer) {
	for _, f := range s {
		fmt.Fprintf(notes, "cotalctl: warning: %s\n", f)
	}
}

// OfDirectory returns the facts about the named spaces of a directory, or about all its spaces if none is named. It leaves out a space
// whose record cannot be read, so that damage in one space stops no command in another.
func OfDirectory(d *keydir.Dir, now time.Time, names ...string) Facts {
	f := Facts{Dir: d, Now: now}
	if len(names) == 0 {
		names, _ = d.Spaces()
	}
	for _, name := range names {
		if rec, err := record.ReadIn(d, d.Path(), name); err == nil && rec.Contract != "" {
			f.Spaces = append(f.Spaces, rec)
		}
	}
	return f
}

// A finder returns a [holds] for each place where its condition holds, and any other error for evidence that it cannot read. The kind only
// chooses the words.
type finder func(Facts, Kind) []error

// holds is the result of a finder whose condition holds.
type holds struct {
	fact   error
	remedy string
}

func (h holds) Error() string { return h.fact.Error() }

func ofDirectory(find func(Facts, Kind) error) finder {
	return func(f Facts, kind Kind) []error {
		if err := find(f, kind); err != nil {
			return []error{err}
		}
		return nil
	}
}

func ofEachSpace(find func(Facts, record.Record) error) finder {
	return func(f Facts, _ Kind) (all []error) {
		for _, rec := range f.Spaces {
			if err := find(f, rec); err != nil {
				all = append(all, err)
			}
		}
		return all
	}
}

var finders = [Count]finder{
	ExternalOperator:    ofDirectory(externalOperator),
	Migrating:           ofEachSpace(migrating),
	NoServer:            ofDirectory(noServer),
	NoConfiguredServer:  ofDirectory(noConfiguredServer),
	ReplicasElsewhere:   ofEachSpace(replicasElsewhere),
	ServersElsewhere:    ofDirectory(serversElsewhere),
	Superseded:          ofDirectory(superseded),
	SupersededEarlier:   ofEachSpace(supersededEarlier),
	RecordsLost:         ofEachSpace(recordsLost),
	RecordsPartial:      ofEachSpace(recordsPartial),
	NotPushed:           ofEachSpace(notPushed),
	RevocationWaits:     ofEachSpace(revocationWaits),
	ApplyUnfinished:     ofEachSpace(applyUnfinished),
	Rotating:            ofEachSpace(rotating),
	SourceDiffers:       ofEachSpace(sourceDiffers),
	FollowsBackup:       ofEachSpace(followsBackup),
	RevocationsToRepeat: ofEachSpace(revocationsToRepeat),
	SystemCredsDue:      ofDirectory(systemCredsDue),
	Relocated:           ofDirectory(relocated),
}
