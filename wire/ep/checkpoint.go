package ep

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// GoalStatus is the record of a goal's current state, under Key("goal", "status"). It is informational; the [Result] is authoritative.
type GoalStatus struct {
	State      State  `json:"state"`
	Checkpoint *Timer `json:"checkpoint,omitzero"` // set in the state GoalWaiting
	SourceSeq  uint64 `json:"sourceSeq,omitzero"`  // sequence of the last request that the record writer applied
}

// Timer is a checkpoint's deadline. It is the body of three messages: the request to schedule, the schedule, and the fired timer (§13.12).
type Timer struct {
	ID         string `json:"timerId"` // the checkpoint's token
	Generation uint64 `json:"generation"`
	Deadline   int64  `json:"deadline"`
}

// MaxWait is the furthest that a checkpoint's deadline may lie ahead.
const MaxWait = 365 * 24 * time.Hour

// CheckpointKey is the key of a checkpoint's record. half is "spec" or "status".
func CheckpointKey(endpoint, token, half string) string {
	return Join("cp", Token(endpoint), token, half)
}

// CheckpointToken returns the token of the checkpoint with this name in the accepted submission with this fingerprint and sequence.
func CheckpointToken(fingerprint string, sourceSeq uint64, name string) string {
	return strings.TrimPrefix(Digest(fmt.Appendf(nil, "%s %d %s", fingerprint, sourceSeq, name)), "sha256:")[:32]
}

// CheckpointSpec says which goal waits at a checkpoint, and who may resume it. It never changes.
type CheckpointSpec struct {
	V      int    `json:"v"`
	Caller Caller `json:"caller"`
	ID     string `json:"id"` // the submission's id
	GoalID string `json:"goalId"`
	Holder Caller `json:"holder"`
}

// States of a checkpoint.
const (
	CheckpointWaiting = "waiting"
	CheckpointResumed = "resumed"
	CheckpointExpired = "expired"
)

// CheckpointStatus is a checkpoint's state. A resume, an extension and an expiry all race to update this one record.
type CheckpointStatus struct {
	State                string `json:"state"`
	Timer                Timer  `json:"timer"`
	ObservedSpecRevision uint64 `json:"observedSpecRevision,omitzero"`
	SourceSeq            uint64 `json:"sourceSeq,omitzero"` // see [GoalStatus]
	ResumeID             string `json:"resumeId,omitzero"`  // id of the request that resumed it
	SettledAnswerID      string `json:"settledAnswerId,omitzero"`
	SettledAt            int64  `json:"settledAt,omitzero"`
}

// Check refuses an unknown state, and an answer on a checkpoint that is not resumed (§13.6).
func (s CheckpointStatus) Check() error {
	switch id := s.SettledAnswerID; {
	case s.State == CheckpointResumed && (id == "" || ValidID(id)):
	case s.State != CheckpointWaiting && s.State != CheckpointExpired || id != "":
		return errors.New("a checkpoint must be waiting, expired or resumed, and only a resumed one may have an answer id, which must be valid")
	}
	return nil
}

// Extend moves a waiting checkpoint to the next generation of its timer. The same extension again changes nothing.
func (s *CheckpointStatus) Extend(to Timer, now time.Time) *Error {
	switch {
	case to == s.Timer:
	case s.State != CheckpointWaiting || now.UnixMilli() >= s.Timer.Deadline:
		return Refuse(Expired, "checkpoint %s is no longer waiting", s.Timer.ID)
	case to.ID != s.Timer.ID:
		return Refuse(Conflict, "the timer must be %s, not %.80q", s.Timer.ID, to.ID)
	case to.Generation != s.Timer.Generation+1:
		return Refuse(Conflict, "the generation must be %d, not %d", s.Timer.Generation+1, to.Generation)
	case to.Deadline <= 0 || to.Deadline > now.Add(MaxWait).UnixMilli():
		return Refuse(BadRequest, "the deadline must be within a year")
	}
	s.Timer = to
	return nil
}

// CheckpointFact records how a checkpoint has ended. It is written once, on epf.<endpoint>.cp.<token>.
type CheckpointFact struct {
	V          int    `json:"v"`
	Token      string `json:"token"`
	State      string `json:"state"` // CheckpointResumed or CheckpointExpired
	Generation uint64 `json:"generation"`
	AnswerID   string `json:"answerId,omitzero"`
	TS         int64  `json:"ts"`
}

// Origin is the subject of what an instance publishes: an event, or a request for a record or a timer.
// The broker has authenticated the endpoint and the incarnation.
type Origin struct {
	Endpoint string
	Incarnation
	Rest []string // the tokens after the epoch
}

// ParseOrigin parses the subject of a message from an instance. plane is the token for the kind of message, such as "epr".
func ParseOrigin(space Space, plane, subject string) (Origin, bool) {
	rest, ok := strings.CutPrefix(subject, space.Subject(plane, ""))
	tokens := strings.Split(rest, ".")
	if !ok || len(tokens) < 4 {
		return Origin{}, false
	}
	epoch, err := strconv.ParseUint(tokens[2], 10, 53)
	return Origin{Name(tokens[0]), Incarnation{tokens[1], epoch}, tokens[3:]},
		err == nil && strconv.FormatUint(epoch, 10) == tokens[2] && ValidUID(tokens[1])
}
