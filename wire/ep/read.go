package ep

import (
	"cmp"
	"encoding/json"
	"strings"
)

// The kinds of data that the command "read" of [Delivery] can return.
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
	OfPeer      = "peer"     // the state of a principal, as a JSON string
	OfPeers     = "peers"    // every principal that can get messages, as a [Peer]
	OfWaiting   = "waiting"  // a [Waiting]
	OfRelation  = "relation" // a [Related]; the name is a [Relation] as JSON

	OfAllowance = "allowance" // an [Allowance]; the name is a [Want] as JSON
	OfDropped   = "dropped"   // a list of [Dropped]; the name is a channel or a pattern
)

// Query is the arguments of the command read.
type Query struct {
	Of     string `json:"of"`
	Name   string `json:"name,omitzero"`
	After  uint64 `json:"after,omitzero"`  // the Next value of the previous page
	Max    int    `json:"max,omitzero"`    // maximum number of items
	WaitMs uint64 `json:"waitMs,omitzero"` // how long to wait for a first item
	Offset int    `json:"offset,omitzero"` // where to continue an item that is too large for one answer
	Since  int64  `json:"since,omitzero"`  // skip a channel's messages before this time, in epoch milliseconds

	// Acknowledgements for items of durables, by receipt. A query with Ack, Nak, Term, Keep or Release returns no items unless it sets Max.
	Ack     []string `json:"ack,omitempty"`
	Nak     []string `json:"nak,omitempty"`    // items to deliver again
	Term    []string `json:"term,omitempty"`   // invalid, and never to be delivered again
	Keep    []string `json:"keep,omitempty"`   // still in progress: their minute starts again
	Release bool     `json:"release,omitzero"` // end the waiting reads, and redeliver all unacknowledged items
}

// OnlyAnswers reports whether the query only acknowledges or releases items, and asks for no new ones.
func (q Query) OnlyAnswers() bool {
	return q.Max == 0 && (q.Release || len(q.Ack)+len(q.Nak)+len(q.Term)+len(q.Keep) > 0)
}

// Limit is the most items that the page may have.
func (q Query) Limit() int {
	const usual, most = 100, 256
	return min(cmp.Or(q.Max, usual), most)
}

// Page is the answer to read. If nothing matches, it has no items.
type Page struct {
	Items []Stored `json:"items"`
	Next  uint64   `json:"next,omitzero"` // if there may be more, the After of the next page
}

// Stored is a stored message, fact or record.
type Stored struct {
	Subject string          `json:"subject"` // the subject, or a record's key
	Seq     uint64          `json:"seq"`     // the sequence, or a record's revision
	Data    json.RawMessage `json:"data,omitzero"`
	Receipt string          `json:"receipt,omitzero"` // set for an item of a durable

	// Set instead of Data if the data is not I-JSON or is too large for one answer:
	Size int    `json:"size,omitzero"`
	Part []byte `json:"part,omitzero"` // the bytes that start at Query.Offset
}

// Granted is the answer to a read of [OfGrants] with a name.
type Granted struct {
	Commands []string `json:"commands"`     // the commands that the named caller may send to the instance's endpoint
	Any      bool     `json:"any,omitzero"` // the caller may use the whole endpoint, or its ACL entry predates capability lists

	Unlisted bool `json:"unlisted,omitzero"` // the ACL entry predates capability lists, so the grants are unknown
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
