package cotal

import (
	"context"
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Code is an error code of SPEC 13.3.
type Code string

// The codes that the plane answers with.
const (
	BadRequest         Code = "bad-request"
	Unauthenticated    Code = "unauthenticated"
	PermissionDenied   Code = "permission-denied"
	NotFound           Code = "not-found"
	AlreadyExists      Code = "already-exists"
	Conflict           Code = "conflict"         // a compare-and-set was lost, or another operation holds the gate
	ContractInvalid    Code = "contract-invalid" // a signed artifact or an anchor is malformed
	FailedPrecondition Code = "failed-precondition"
	DeadlineExceeded   Code = "deadline-exceeded"
	Cancelled          Code = "cancelled"
	Expired            Code = "expired" // a lifecycle UID, an epoch or a credential is no longer current
	Unavailable        Code = "unavailable"
	Internal           Code = "internal" // a store is damaged
)

var (
	// ErrRetired is wrapped by the error of a retirement that another operation has already completed.
	ErrRetired = errors.New("already retired")
	// ErrUnfinished is wrapped by the error of an operation that may have begun and has not ended. Ask again with the same
	// [Op], or call [Plane.Resume].
	ErrUnfinished = errors.New("the operation is not finished")
)

// refusal is an error with a code and an optional hint.
type refusal struct {
	error
	code Code
	next string
}

func (r *refusal) Unwrap() error { return r.error }

// Hint says what to do next, or is empty.
func (r *refusal) Hint() string { return r.next }

func refuse(code Code, format string, args ...any) *refusal {
	return &refusal{error: fmt.Errorf(format, args...), code: code}
}

func (r *refusal) hint(next string) *refusal { return &refusal{r.error, r.code, next} }

const hintDamage = "something other than the plane wrote this entry; restore the bucket from a backup"

// causes maps the errors of other packages to codes and hints. The first match applies.
var causes = []refusal{
	{ledger.ErrMarker, Internal, hintDamage},
	{ledger.ErrCorrupt, Internal, hintDamage},
	{ledger.ErrMove, Internal, ""},
	{ledger.ErrShape, FailedPrecondition, "cotalctl doctor shows how the bucket differs from the contract"},
	{ledger.ErrFenced, Unavailable, "this process has lost the plane claim; stop it"},
	{ledger.ErrKey, BadRequest, ""},
	{ledger.ErrConflict, Conflict, "use a new operation id"},
	{ledger.ErrAbandoned, Conflict, "check the current state, then try again with a new operation id"},
	{ledger.ErrClosed, Conflict, "an operation has closed the gate; try again when it has finished"},
	{ledger.ErrLost, Conflict, "try again"},
	{ledger.ErrAbsent, NotFound, ""},
	{context.Canceled, Cancelled, ""},
	{context.DeadlineExceeded, DeadlineExceeded, ""},
}

func classify(err error) *refusal {
	if r, ok := errors.AsType[*refusal](err); ok {
		return &refusal{err, r.code, r.next}
	}
	for _, c := range causes {
		if errors.Is(err, c.error) {
			return &refusal{err, c.code, c.next}
		}
	}
	return &refusal{error: err, code: Unavailable}
}

// explain adds a code and a hint to an error before this package returns it.
func explain(err error) error {
	if err == nil {
		return nil
	}
	return classify(err)
}

// CodeOf returns the code of an error of this package, and "" for nil.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	return classify(err).code
}

// HintOf returns the suggested next step for an error of this package, or "".
func HintOf(err error) string { return classify(err).next }

func checkPrincipal(who wire.Principal) error {
	if !rows.ValidPrincipal(who.Dot()) {
		return refuse(BadRequest, "a principal must be OWNER.ACTOR, not %.140q", who.Dot()).
			hint("an owner is local, or u_ and 26 characters from a-z 2-7; an actor is 1 to 64 characters from A-Z a-z 0-9 _")
	}
	return nil
}

func checkHolder(h wire.Holder) error {
	if !ep.ValidUID(h.LifecycleUID) {
		return refuse(BadRequest, "lifecycle UID %.80q must be 26 to 32 characters from a-z 0-9", h.LifecycleUID)
	}
	return checkPrincipal(h.Principal)
}

func checkID(what, id string) error {
	if !ep.ValidID(id) {
		return refuse(BadRequest, "%s %.80q must be 1 to 64 characters from A-Z a-z 0-9 _ -", what, id)
	}
	return nil
}
