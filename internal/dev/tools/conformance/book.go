package conformance

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// Book is the conformance data of one specification: its outline and one sheet per covered section.
type Book struct {
	Name    string // the name of the contract that implements the specification
	Outline *Outline
	Sheets  []*Sheet // in the outline's order

	Departures *Departures
}

// Sheet lists the normative sentences of one section.
type Sheet struct {
	Section, Title string
	Entries        []Entry
}

// Entry is one normative sentence with its answers.
type Entry struct {
	ID, Digest, Must string
	Words            string // a short paraphrase, enough to find the sentence in the text
	Pos              problem.Pos
	Answers          []Answer
}

// Answer says how a sentence is met, or why it is not.
type Answer struct {
	Kind    string // one of the kinds below
	Ref     string // an id or free text, depending on Kind
	Setting string // configuration key of a resource or consumer
	Issue   int    // the issue for planned work; 0 for none
	Pos     problem.Pos

	Of       string // the party that has the duty
	Stranger string // why only third-party programs can meet the duty
}

func (e *Entry) has(g group) bool {
	return slices.ContainsFunc(e.Answers, func(a Answer) bool { return kinds[a.Kind].group == g })
}

// Open is the number of the sheet's open sentences.
func (s *Sheet) Open() int { return s.count(groupOpen) }

func (s *Sheet) count(g group) int {
	n := 0
	for i := range s.Entries {
		if s.Entries[i].has(g) {
			n++
		}
	}
	return n
}

// group is a column of the summary.
type group int

const (
	groupData group = iota
	groupShown
	groupChecked
	groupDecided
	groupClient
	groupStates
	groupDeparture
	groupLanguage
	groupNoPlane
	groupOpen
)

// groups names the columns, in order.
var groups = []struct{ head, means string }{
	groupData:      {"contract", "a row, grammar, record kind, resource, consumer, invariant, profile or residual of the contract"},
	groupShown:     {"shown", "a Go test or a script test shows it, on a live broker where the broker decides"},
	groupChecked:   {"checked", "`audit` finds the violation in a credential, or `doctor` in a cluster"},
	groupDecided:   {"decided", "the text leaves room, and the manual or a [choice](departures.md) gives the decision and its reason"},
	groupClient:    {"client", "a duty of a caller, an endpoint or a trusted service at run time: whose, and what"},
	groupStates:    {"states", "the sentence asserts nothing of its own: a definition, a description, a reason"},
	groupDeparture: {"departure", "cotalctl does not do what the sentence says, and [says why](departures.md)"},
	groupLanguage:  {"language", "it needs the workflow language, a separate specification that belongs to a run's driver"},
	groupNoPlane:   {"needs a plane", "it holds in a space with an authority plane, and is open in one without"},
	groupOpen:      {"open", "nothing answers it yet, or not all of it"},
}

// kind is a kind of answer.
type kind struct {
	group group
	label string // before the reference on the page
	// words is the word limit of a free-text answer. If it is 0, the answer must name something that exists.
	words   int
	setting bool // may name a configuration key
	issue   bool // may name an issue
}

var kinds = map[string]kind{
	"row":       {group: groupData, label: "row"},
	"invariant": {group: groupData, label: "invariant"},
	"grammar":   {group: groupData, label: "grammar"},
	"record":    {group: groupData, label: "record"},
	"variant":   {group: groupData, label: "variant"},
	"kind":      {group: groupData, label: "record kind"},
	"resource":  {group: groupData, label: "resource", setting: true},
	"consumer":  {group: groupData, label: "consumer", setting: true},
	"profile":   {group: groupData, label: "profile"},
	"lifecycle": {group: groupData, label: "lifecycle"},
	"topology":  {group: groupData, label: "topology"},
	"floor":     {group: groupData, label: "broker"},
	"residual":  {group: groupData, label: "residual"},
	"test":      {group: groupShown, label: "test"},
	"script":    {group: groupShown, label: "script"},
	"check":     {group: groupChecked, label: "doctor"},
	"hygiene":   {group: groupChecked, label: "audit"},
	"decision":  {group: groupDecided, label: "decided:"},
	"client":    {group: groupClient, label: "client:", words: 8},
	"states":    {group: groupStates, label: "states:", words: 6},
	"departure": {group: groupDeparture, label: "**departure:**"},
	"language":  {group: groupLanguage, label: "language:", words: 12},
	"planeless": {group: groupNoPlane, label: "without a plane:", words: 30},
	"open":      {group: groupOpen, label: "open:", words: 30, issue: true},
}
