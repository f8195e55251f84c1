package ep

import (
	"cmp"
	"encoding/json"
	"strings"
)

// What the command read of [Delivery] can return.
const (
	OfChannel   = "channel"
	OfDirect    = "direct"
	OfTasks     = "tasks"
	OfDecisions = "decisions"
	OfResults   = "results"
	OfEvents    = "events"
	OfRecord    = "record"
	OfMapping   = "mapping"
	OfArtifact  = "artifact"
	OfRoster    = "roster"
	OfChannels  = "channels"
	OfGrants    = "grants"
)

// Query is the arguments of the command read.
type Query struct {
	Of     string `json:"of"`
	Name   string `json:"name,omitzero"`
	After  uint64 `json:"after,omitzero"`  // the Next of the page before
	Max    int    `json:"max,omitzero"`    // items
	WaitMs uint64 `json:"waitMs,omitzero"` // how long to wait for a first item
	Offset int    `json:"offset,omitzero"` // of the next part of a first item that no answer holds whole
	Since  int64  `json:"since,omitzero"`  // of a channel: epoch milliseconds before which nothing is returned

	// Answers to items of durables, by their receipts. A query that has answers or Release takes no items unless it sets Max.
	Ack     []string `json:"ack,omitempty"`
	Nak     []string `json:"nak,omitempty"`    // to be delivered again
	Term    []string `json:"term,omitempty"`   // invalid, and never to be delivered again
	Release bool     `json:"release,omitzero"` // end the reads that wait, and deliver again what has no answer
}

// OnlyAnswers reports whether the query takes no items.
func (q Query) OnlyAnswers() bool {
	return q.Max == 0 && (q.Release || len(q.Ack)+len(q.Nak)+len(q.Term) > 0)
}

// Limit is the most items that the page may have.
func (q Query) Limit() int {
	const usual, most = 100, 256
	return min(cmp.Or(q.Max, usual), most)
}

// Page is the answer to read. What does not exist is a page without items.
type Page struct {
	Items []Stored `json:"items"`
	Next  uint64   `json:"next,omitzero"` // if there may be more, the After of the next page
}

// Stored is a stored message, fact or record.
type Stored struct {
	Subject string          `json:"subject"` // of a record, its key
	Seq     uint64          `json:"seq"`     // of a record, its revision
	Data    json.RawMessage `json:"data,omitzero"`
	Receipt string          `json:"receipt,omitzero"` // of an item of a durable

	// In place of Data, if that is no I-JSON or no answer holds it whole:
	Size int    `json:"size,omitzero"`
	Part []byte `json:"part,omitzero"` // from Query.Offset on
}

// Granted is the answer to a read of [OfGrants] with a name.
type Granted struct {
	Commands []string `json:"commands"`     // that the named caller may ask of the instance's endpoint
	Any      bool     `json:"any,omitzero"` // its ACL row is older than the list of capabilities, or it holds the whole endpoint

	Unlisted bool `json:"unlisted,omitzero"` // the first of these: nothing is known
}

// Covers reports whether every subject that name matches is also matched by pattern. Both may have wildcards.
func Covers(pattern, name string) bool {
	for {
		p, patternRest, patternGoesOn := strings.Cut(pattern, ".")
		n, nameRest, nameGoesOn := strings.Cut(name, ".")
		switch {
		case p == ">":
			return true
		case n == ">" || p != "*" && p != n:
			return false
		case !patternGoesOn || !nameGoesOn:
			return patternGoesOn == nameGoesOn
		}
		pattern, name = patternRest, nameRest
	}
}
