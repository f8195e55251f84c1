package ep

import "encoding/json"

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
	Data    json.RawMessage `json:"data"`
}
