package ep

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Code is a token of the error catalog (§13.3), or an extension under a reverse-DNS name.
type Code string

// The catalog.
const (
	BadRequest         Code = "bad-request"
	UnsupportedVersion Code = "unsupported-version"
	OpMismatch         Code = "op-mismatch"
	ClassMismatch      Code = "class-mismatch"
	TargetMismatch     Code = "target-mismatch"
	SenderMismatch     Code = "sender-mismatch"
	Unauthenticated    Code = "unauthenticated"
	PermissionDenied   Code = "permission-denied"
	NotFound           Code = "not-found"
	AlreadyExists      Code = "already-exists"
	Conflict           Code = "conflict"
	ContractMismatch   Code = "contract-mismatch"
	ContractInvalid    Code = "contract-invalid"
	FailedPrecondition Code = "failed-precondition"
	DeadlineExceeded   Code = "deadline-exceeded"
	Cancelled          Code = "cancelled"
	Expired            Code = "expired"
	Unavailable        Code = "unavailable"
	Unimplemented      Code = "unimplemented"
	ResourceExhausted  Code = "resource-exhausted"
	Internal           Code = "internal"
)

// Valid reports whether c is in the catalog or a well-formed extension.
func (c Code) Valid() bool {
	switch c {
	case BadRequest, UnsupportedVersion, OpMismatch, ClassMismatch, TargetMismatch, SenderMismatch, Unauthenticated, PermissionDenied,
		NotFound, AlreadyExists, Conflict, ContractMismatch, ContractInvalid, FailedPrecondition, DeadlineExceeded, Cancelled, Expired,
		Unavailable, Unimplemented, ResourceExhausted, Internal:
		return true
	}
	return reverseDNS(string(c))
}

// Outcome says whether a command that ended in an error has run.
type Outcome string

// The outcomes. Only after NotExecuted may a command that writes be sent again without asking a person.
const (
	NotExecuted Outcome = "not-executed"
	Executed    Outcome = "executed"
	Unknown     Outcome = "unknown"
)

// Kinds of [Detail].
const (
	BindRefused      = "ai.cotal.ep.bind-refused"      // the request was bound to one incarnation but reached another
	UnboundResponder = "ai.cotal.ep.unbound-responder" // the request was bound to one incarnation but another has handled it
)

// Error is a refusal or a failure.
type Error struct {
	Code    Code     `json:"code"`
	Message string   `json:"message"`
	Details []Detail `json:"details,omitempty"`
	Outcome Outcome  `json:"outcome,omitempty"`

	// Received marks the error of a call that this process made. If a handler returns such an error, its own outcome is unknown.
	Received bool `json:"-"`
}

// Detail qualifies an error.
type Detail struct {
	Kind string          `json:"kind"` // a reverse-DNS name
	Data json.RawMessage `json:"data,omitzero"`
}

func (e *Error) Error() string { return string(e.Code) + ": " + e.Message }

// Has reports whether the error has a detail of that kind.
func (e *Error) Has(kind string) bool {
	return slices.ContainsFunc(e.Details, func(d Detail) bool { return d.Kind == kind })
}

// Errorf makes an error. The message is cut to 1,024 bytes, because it may quote untrusted input.
func Errorf(code Code, outcome Outcome, format string, args ...any) *Error {
	return &Error{Code: code, Outcome: outcome, Message: Cut(fmt.Sprintf(format, args...), 1024)}
}

// Refuse makes the error of a command that did not run.
func Refuse(code Code, format string, args ...any) *Error {
	return Errorf(code, NotExecuted, format, args...)
}

// AsReceived sets [Error.Received] if err is an [*Error], and returns err.
func AsReceived(err error) error {
	if e, ok := err.(*Error); ok && !e.Received { // do not write to a marked error, which may be shared
		e.Received = true
	}
	return err
}

// CodeOf returns the code of an [*Error], "" for nil, and [Internal] for any other error.
func CodeOf(err error) Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	} else if err == nil {
		return ""
	}
	return Internal
}

// Cut returns valid UTF-8 of at most n bytes from the start of text.
func Cut(text string, n int) string { return strings.ToValidUTF8(text[:min(n, len(text))], "") }
