package cbqs

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Code is the number of a typed error (§14). It implements error, so errors.Is(err, VerbDenied) tests the code of an *Error.
type Code uint16

// The codes. A broker sends no other number.
const (
	StreamNotActive              Code = 3901
	AccountSuspended             Code = 3902
	MalformedFrame               Code = 3903
	AuthorizationGenerationStale Code = 3904
	SessionNotOpen               Code = 3905
	InvalidGrant                 Code = 3906
	GrantExpired                 Code = 3907
	VerbDenied                   Code = 3908
	GroupScopeDenied             Code = 3909
	InvalidProofOfPossession     Code = 3910
	MessageTooLarge              Code = 3912
	RateLimited                  Code = 3913
	Backpressure                 Code = 3914
	CursorTooOld                 Code = 3917
	GroupNotFound                Code = 3918
	LeaseStale                   Code = 3919
	DeliveryTerminal             Code = 3920
	LeaseNotYours                Code = 3921
	HolderInFlightLimitExceeded  Code = 3922
	SubscriptionNotYours         Code = 3923
	UnknownMethod                Code = 3924
	ChainStateStale              Code = 3925
	LaneNotFound                 Code = 3926
	LaneClosed                   Code = 3927
	LaneScopeDenied              Code = 3928
	LaneLimitExceeded            Code = 3929
	LaneNotClosable              Code = 3930
	SessionLimitExceeded         Code = 3931
	SubscriptionLimitExceeded    Code = 3932
	FrameTooLarge                Code = 3933
	GroupLimitExceeded           Code = 3934
	DelayTooLarge                Code = 3935
	LaneScopeTooNarrow           Code = 3936
	UnsupportedVersion           Code = 3937
	ChainInstanceMismatch        Code = 3938
	GroupConfigInvalid           Code = 3939
	Internal                     Code = 3940
	GroupScopeTooNarrow          Code = 3941
	SlowConsumer                 Code = 3948
	SettingsRejected             Code = 3949
	StreamUnknownToBroker        Code = 3950
	CheckpointNotFound           Code = 3951
	SettingsInvalid              Code = 3952
	PageLimitInvalid             Code = 3954
)

// codes has each code's name and rank. Of several failed checks, the one with the lowest rank is reported.
// Rank 0 is for codes that CIP-39 does not rank; they come last.
var codes = map[Code]struct {
	name string
	rank int
}{
	UnknownMethod:                {"UnknownMethod", 1},
	MalformedFrame:               {"MalformedFrame", 2},
	SessionNotOpen:               {"SessionNotOpen", 3},
	VerbDenied:                   {"VerbDenied", 4},
	GroupScopeDenied:             {"GroupScopeDenied", 5},
	LaneScopeDenied:              {"LaneScopeDenied", 5},
	LaneScopeTooNarrow:           {"LaneScopeTooNarrow", 5},  // our choice: CIP-39 does not rank it
	GroupScopeTooNarrow:          {"GroupScopeTooNarrow", 5}, // our choice, as above
	LeaseNotYours:                {"LeaseNotYours", 6},
	LeaseStale:                   {"LeaseStale", 7},
	DeliveryTerminal:             {"DeliveryTerminal", 8},
	AccountSuspended:             {"AccountSuspended", 9},
	GroupNotFound:                {"GroupNotFound", 10},
	LaneNotFound:                 {"LaneNotFound", 10},
	CheckpointNotFound:           {"CheckpointNotFound", 10},
	StreamNotActive:              {"StreamNotActive", 0},
	AuthorizationGenerationStale: {"AuthorizationGenerationStale", 0},
	InvalidGrant:                 {"InvalidGrant", 0},
	GrantExpired:                 {"GrantExpired", 0},
	InvalidProofOfPossession:     {"InvalidProofOfPossession", 0},
	MessageTooLarge:              {"MessageTooLarge", 0},
	RateLimited:                  {"RateLimited", 0},
	Backpressure:                 {"Backpressure", 0},
	CursorTooOld:                 {"CursorTooOld", 0},
	HolderInFlightLimitExceeded:  {"HolderInFlightLimitExceeded", 0},
	SubscriptionNotYours:         {"SubscriptionNotYours", 0},
	ChainStateStale:              {"ChainStateStale", 0},
	LaneClosed:                   {"LaneClosed", 0},
	LaneLimitExceeded:            {"LaneLimitExceeded", 0},
	LaneNotClosable:              {"LaneNotClosable", 0},
	SessionLimitExceeded:         {"SessionLimitExceeded", 0},
	SubscriptionLimitExceeded:    {"SubscriptionLimitExceeded", 0},
	FrameTooLarge:                {"FrameTooLarge", 0},
	GroupLimitExceeded:           {"GroupLimitExceeded", 0},
	DelayTooLarge:                {"DelayTooLarge", 0},
	UnsupportedVersion:           {"UnsupportedVersion", 0},
	ChainInstanceMismatch:        {"ChainInstanceMismatch", 0},
	GroupConfigInvalid:           {"GroupConfigInvalid", 0},
	Internal:                     {"Internal", 0},
	SlowConsumer:                 {"SlowConsumer", 0},
	SettingsRejected:             {"SettingsRejected", 0},
	StreamUnknownToBroker:        {"StreamUnknownToBroker", 0},
	SettingsInvalid:              {"SettingsInvalid", 0},
	PageLimitInvalid:             {"PageLimitInvalid", 0},
}

// Known reports whether a broker may send the code.
func (c Code) Known() bool { return codes[c].name != "" }

// Error returns the name and the number.
func (c Code) Error() string {
	if !c.Known() {
		return fmt.Sprintf("unknown error (%d)", uint16(c))
	}
	return fmt.Sprintf("%s (%d)", codes[c].name, uint16(c))
}

// Error is a refusal as an Error frame carries it.
type Error struct {
	Code    Code
	Message string // human-readable; may contain any bytes if it came from a broker
	Details []byte // for CursorTooOld, the first retained sequence (u64); for GroupConfigInvalid and SettingsInvalid, a field name
}

// Errorf returns an *Error with a message that fits a frame.
func Errorf(code Code, format string, args ...any) *Error {
	message := fmt.Sprintf(format, args...)
	if len(message) > MaxErrorMessageBytes {
		message = strings.ToValidUTF8(message[:MaxErrorMessageBytes], "")
	}
	return &Error{Code: code, Message: message}
}

// Error returns the code and the message, with control characters escaped.
func (e *Error) Error() string {
	if e.Message == "" {
		return e.Code.Error()
	}
	quoted := strconv.Quote(e.Message)
	return e.Code.Error() + ": " + quoted[1:len(quoted)-1]
}

// Unwrap returns the code.
func (e *Error) Unwrap() error { return e.Code }

// TooOld returns CursorTooOld with the stream's first retained sequence.
func TooOld(floor uint64) *Error {
	err := Errorf(CursorTooOld, "the first retained sequence is %d", floor)
	err.Details = binary.BigEndian.AppendUint64(nil, floor)
	return err
}

// Floor returns the first retained sequence if e is a CursorTooOld that has it.
func (e *Error) Floor() (uint64, bool) {
	if e.Code != CursorTooOld || len(e.Details) != 8 {
		return 0, false
	}
	return binary.BigEndian.Uint64(e.Details), true
}

// CodeOf returns the code in err: 0 for nil, and Internal for an error without one.
func CodeOf(err error) Code {
	var code Code
	if err != nil && !errors.As(err, &code) {
		return Internal
	}
	return code
}

// Answer returns the error to report among the results of a request's checks, or nil if all are nil. It follows the precedence of §14.
// Unranked codes come last, so that a holder without access learns nothing about capacity. On a tie the first argument wins.
func Answer(checks ...error) error {
	var answer error
	best := math.MaxInt
	for _, err := range checks {
		if rank := cmp.Or(codes[CodeOf(err)].rank, len(codes)); err != nil && rank < best {
			answer, best = err, rank
		}
	}
	return answer
}
