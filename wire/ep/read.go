package ep

import (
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

	// In place of Data, if no answer holds it whole:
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
