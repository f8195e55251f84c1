package ep

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Work identifies a submission, and all that follows from it, by endpoint, caller and id. For a goal the id is the goalId.
type Work struct {
	Space    Space
	Endpoint string
	Caller   Caller
	ID       string
}

// Valid reports whether every token fits its grammar.
func (w Work) Valid() bool { return w.Caller.Valid() && ValidID(w.ID) }

func (w Work) tail() string { return w.Caller.Tokens() + "." + w.ID }

// Fact returns the subject of a fact about the work. family is, for example, "dec", "eff" or "wrk.<pool>"; more adds tokens like "result".
func (w Work) Fact(family string, more ...string) string {
	return w.Space.Subject(append([]string{"epf", Token(w.Endpoint), family, w.tail()}, more...)...)
}

// Item is the subject of the work in a pool.
func (w Work) Item(pool string) string {
	return w.Space.Subject("epw", Token(w.Endpoint), pool, w.tail())
}

// Key returns the key of a record about the work. kind is, for example, "goal" or "goaleff"; more adds tokens like "status".
func (w Work) Key(kind string, more ...string) string {
	return Join(append([]string{kind, Token(w.Endpoint), w.tail()}, more...)...)
}

// LeaseKey is the key of the work's [Lease].
func (w Work) LeaseKey(pool string) string {
	return Join("lease", Token(w.Endpoint), pool, w.tail(), "spec")
}

// QuarantineSubject is the subject of the fact that quarantines the submission with that sequence.
func QuarantineSubject(space Space, endpoint string, sourceSeq uint64) string {
	return space.Subject("epf", Token(endpoint), "quar", strconv.FormatUint(sourceSeq, 10))
}

// Values of [Decision.Decision].
const (
	Accepted    = "accepted"
	Rejected    = "rejected"
	Quarantined = "quarantined"
)

// Effects is the route of accepted work that an instance runs itself. The other routes are "pool.<name>".
const Effects = "effects"

// Decision is the fact that accepts, rejects or quarantines a submission (§13.4).
type Decision struct {
	V           int    `json:"v"`
	ID          string `json:"id,omitzero"`
	Decision    string `json:"decision"`
	Fingerprint string `json:"fingerprint,omitzero"`
	Caller      Caller `json:"caller,omitzero"`
	SourceSeq   uint64 `json:"sourceSeq"`
	TS          int64  `json:"ts"`

	// Set for an acceptance:
	Request             *Request `json:"request,omitzero"`
	Target              *Target  `json:"target,omitzero"`
	ContractDigests     Digests  `json:"contractDigests,omitzero"`
	Authz               *Authz   `json:"authzDecision,omitzero"`
	Route               string   `json:"route,omitzero"`
	ReadinessDeadlineMs uint64   `json:"readinessDeadlineMs,omitzero"`
	WorkExpiry          int64    `json:"workExpiry,omitzero"`

	// Set for a rejection or a quarantine:
	Error            *Reason `json:"error,omitzero"`
	SubmissionDigest string  `json:"submissionDigest,omitzero"`
}

// Digests are those of a command's two schemas.
type Digests struct {
	Input  string `json:"input"`
	Output string `json:"output"`
}

// Authz records the state of the caller's [Mapping] at the time of a decision.
type Authz struct {
	Revision uint64 `json:"revision"`
	Epoch    uint64 `json:"epoch"`
}

// Reason is an error as a fact stores it, with a limit on its size.
type Reason struct {
	Code   Code   `json:"code"`
	Detail string `json:"detail,omitzero"`
}

// Reason cuts an error to what a fact may hold.
func (e *Error) Reason() *Reason { return &Reason{e.Code, Cut(e.Message, 256)} }

// Pool returns the pool that the accepted work is routed to, or "".
func (d *Decision) Pool() string {
	if pool, ok := strings.CutPrefix(d.Route, "pool."); ok {
		return pool
	}
	return ""
}

// Work returns what the decision is about.
func (d *Decision) Work(space Space, endpoint string) Work {
	return Work{space, endpoint, d.Caller, d.ID}
}

// Goal returns the goal of an accepted action.
func (d *Decision) Goal(space Space, endpoint string) Work {
	return Work{space, endpoint, d.Caller, d.Request.GoalID}
}

// ParseDecision parses an acceptance or a rejection strictly, and checks it against the subject that it was stored on.
func ParseDecision(space Space, endpoint, subject string, data []byte) (*Decision, error) {
	d := new(Decision)
	err := UnmarshalClosed(data, d)
	switch w := d.Work(space, endpoint); {
	case err != nil:
	case d.V != 1 || !w.Valid() || w.Fact("dec") != subject || !ValidDigest(d.Fingerprint) || d.SourceSeq == 0:
		err = errors.New("its fields do not match its subject")
	case d.Decision == Rejected && d.Error != nil && d.Error.Code.Valid() && d.Request == nil:
	case d.Decision != Accepted || d.Error != nil || d.Request == nil || d.Request.ID != d.ID:
		err = errors.New("it is neither an acceptance nor a rejection")
	case d.Route != Effects && d.Pool() == "" || (d.Pool() != "") != (d.WorkExpiry != 0):
		err = errors.New("its route is unknown, or does not fit its workExpiry")
	}
	if err != nil {
		return nil, fmt.Errorf("decision %.400s: %w", subject, err)
	}
	return d, nil
}

// Item is accepted work in a pool (§13.6).
type Item struct {
	V           int      `json:"v"`
	ID          string   `json:"id"`
	Fingerprint string   `json:"fingerprint"`
	SourceSeq   uint64   `json:"sourceSeq"`
	WorkExpiry  int64    `json:"workExpiry"`
	Caller      Caller   `json:"caller"`
	Request     *Request `json:"request"`
}

// Item returns the message that puts the accepted work into its pool. Every writer produces the same bytes.
func (d *Decision) Item() ([]byte, error) {
	return MarshalCanonical(Item{1, d.ID, d.Fingerprint, d.SourceSeq, d.WorkExpiry, d.Caller, d.Request})
}

// GoalBind is the fact that reserves a goalId for the first submission that names it.
type GoalBind struct {
	V           int    `json:"v"`
	GoalID      string `json:"goalId"`
	ID          string `json:"id"` // the submission's id
	Fingerprint string `json:"fingerprint"`
}

// OpenGoal is the record goalidx, which exists until its goal has a result (§13.7).
type OpenGoal struct {
	V           int    `json:"v"`
	Caller      Caller `json:"caller"`
	GoalID      string `json:"goalId"`
	ID          string `json:"id"` // the submission's id
	Fingerprint string `json:"fingerprint"`
	Command     string `json:"command"`
}

// State is the state of a goal (§13.6).
type State string

// The states. The last five are terminal.
const (
	GoalAccepted   State = "accepted"
	GoalRunning    State = "running"
	GoalWaiting    State = "waiting"
	GoalCancelling State = "cancelling"
	GoalSucceeded  State = "succeeded"
	GoalFailed     State = "failed"
	GoalCancelled  State = "cancelled"
	GoalExpired    State = "expired"
	GoalUncertain  State = "uncertain"
)

// Terminal reports whether the state is final.
func (s State) Terminal() bool {
	return s == GoalSucceeded || s == GoalFailed || s == GoalCancelled || s == GoalExpired || s == GoalUncertain
}

// Result is the terminal fact of a goal: the stored message that says how it ended. Its subject is Fact("goal", "result").
type Result struct {
	V             int             `json:"v"`
	GoalID        string          `json:"goalId"`
	Fingerprint   string          `json:"fingerprint"`
	State         State           `json:"state"`
	OutcomeDigest string          `json:"outcomeDigest,omitzero"` // the digest of Data
	Data          json.RawMessage `json:"data,omitzero"`          // {"cancelledBy": Retirement} if a retirement ended the goal
	Error         *Error          `json:"error,omitzero"`
	TS            int64           `json:"ts"`
}

// Retirement identifies the retirement that has cancelled some work: its operation id, and the UID of the retired lifecycle.
type Retirement struct {
	OpID   string `json:"opId"`
	Target string `json:"target"`
}

// Effect is the terminal fact of a journal command that is neither an action nor in a pool, on Fact("eff") (§13.9).
type Effect struct {
	V           int         `json:"v"`
	ID          string      `json:"id"`
	Fingerprint string      `json:"fingerprint"`
	Caller      Caller      `json:"caller"`
	SourceSeq   uint64      `json:"sourceSeq"`
	TS          int64       `json:"ts"`
	Outcome     string      `json:"outcome"` // "ran", or "cancelled" with Cancelled
	Cancelled   *Retirement `json:"cancelled,omitzero"`
}

// How work in a pool ends.
const (
	WorkCommitted = "committed"
	WorkExpired   = "expired"
	WorkRetired   = "retired"
)

// Settlement is the terminal fact of work in a pool, on Fact("wrk.<pool>"). It is first written into the [Lease] and then copied,
// so that a commit and a retirement contend on one key.
type Settlement struct {
	V           int             `json:"v"`
	ID          string          `json:"id"`
	Fingerprint string          `json:"fingerprint"`
	Caller      Caller          `json:"caller"`
	SourceSeq   uint64          `json:"sourceSeq"`
	Disposition string          `json:"disposition"`
	Data        json.RawMessage `json:"data,omitzero"`    // the result that was committed
	Error       *Error          `json:"error,omitzero"`   // set if the commit reports a failure
	Retired     *Retirement     `json:"retired,omitzero"` // set for WorkRetired
	TS          int64           `json:"ts"`
}

// Lease records which worker may commit a pool item (§13.5). If the item ends before it is leased, only V, SourceSeq and Settled are set.
type Lease struct {
	V             int         `json:"v"`
	SourceSeq     uint64      `json:"sourceSeq"`
	Attempt       uint64      `json:"attempt,omitzero"`
	Worker        Caller      `json:"worker,omitzero"`
	WorkerEpoch   uint64      `json:"workerEpoch,omitzero"`
	FencingToken  uint64      `json:"fencingToken,omitzero"`
	LeaseDeadline int64       `json:"leaseDeadline,omitzero"`
	Delivery      Position    `json:"delivery,omitzero"`
	Settled       *Settlement `json:"settled,omitzero"`
}
