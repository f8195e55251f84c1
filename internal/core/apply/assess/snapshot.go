package assess

import (
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Snapshot is what was seen on the servers, with the steps that are planned there. The zero value has seen nothing.
type Snapshot struct {
	Stores []*Store
	// Listed are the accounts whose stores are all in Stores.
	Listed []string
	// Offline means that the user has chosen to ask no server. What is not known is then only noted.
	Offline bool
	Answers map[Question]Answer
}

// Store is a stream, as it is and as its step leaves it.
type Store struct {
	travel.Place
	*jsplan.Store
	Label   string   // see [resources.Space.Label]
	Deleted bool     // the run deletes it
	Asked   []string // settings that a flag states, which is consent enough
	Loss    *Loss    // nil unless it has lost its messages

	Consumers []Consumer
	// ConsumersKnown is false if they were not listed, or some did not answer.
	ConsumersKnown bool
	// Steps create and update its consumers, by name.
	Steps map[string]*jsplan.Durable
}

// Consumer is a consumer on a server.
type Consumer struct {
	*jsplan.ConsumerInfo
	Ours    bool // cotalctl or one of its users has made it
	Left    bool // it has lost its line in an earlier run
	Deleted bool // the run is asked to delete it
}

// Changing reports whether the run has a step for the existing stream or for a consumer, or creates a copy of another stream.
func (s *Store) Changing() bool {
	newCopy := s.Actual == nil && (s.Declared["mirror"] != nil || s.Declared["sources"] != nil)
	deletes := s.Deleted || slices.ContainsFunc(s.Consumers, func(c Consumer) bool { return c.Deleted })
	return len(s.Changes)+len(s.Steps) > 0 || deletes || newCopy
}

// Untouched returns the store without its steps.
func (s *Store) Untouched() *Store {
	same := *s
	same.Store = new(*s.Store)
	same.Declared = nil
	same.Changes = nil
	same.Steps = nil
	same.Deleted = false
	return &same
}

func (s *Store) retention() any { return s.Next()["retention"] }

// The values of a stream's retention.
const (
	limits    = "limits"
	interest  = "interest"
	workQueue = "workqueue"
)

// Question asks for a figure of a stream that is too costly to put into every snapshot.
type Question struct {
	travel.Place
	About    Topic
	Since    time.Time // for FirstSince
	After    uint64    // for FirstAfter, a sequence
	Through  uint64    // for LargerOfLastTwo and MessageIDs, the last sequence that counts
	Subjects string    // for Holds and FirstAfter, patterns with spaces between them
	Except   string    // for Holds, the patterns whose messages do not count
	Advice   Advice    // for Helps
}

// Topic is what a [Question] is about.
type Topic int

// The topics. Answers about Counts can make other questions needless.
const (
	Counts          Topic = iota // how many messages there are of each subject
	Holds                        // whether some subjects have a message
	FirstSince                   // which message is the first since a time
	FirstAfter                   // which message of some subjects is the first after a sequence
	RollsUp                      // whether the first message is a rollup of the whole stream
	MessageIDs                   // which Nats-Msg-Id the messages have
	LargerOfLastTwo              // how large the larger of the last two messages is
	LagsAfterRetry               // which lags the sources or the mirror have after a [RetryInterval]
	Helps                        // whether an advice helps
)

// Answer has the field that fits its question. The zero value says that it is not known.
type Answer struct {
	Counts map[subject.Pattern]uint64
	First  uint64
	Size   uint64
	IDs    []string
	Lags   map[string]uint64
	None   bool
	Helps  bool
}

// inquiry collects the questions that have no answer yet.
type inquiry struct {
	answers  map[Question]Answer
	open     []Question
	troubles map[Trouble]bool
}

func (i *inquiry) ask(q Question) Answer {
	answer, given := i.answers[q]
	if !given {
		i.open = append(i.open, q)
	}
	return answer
}
