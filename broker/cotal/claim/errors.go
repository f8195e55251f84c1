package claim

import (
	"errors"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// Test for these with [errors.Is]. An error that wraps one of the first four has a method Hint() string, which tells the operator what to do.
var (
	ErrHeld     = errors.New("another plane holds the claim")
	ErrUnknown  = errors.New("it is not known whether another plane runs")
	ErrFenced   = errors.New("the plane is fenced")
	ErrDamaged  = errors.New("the claim is damaged")
	ErrReleased = errors.New("the claim was released")
	ErrScan     = errors.New("the scan is not provably complete") // the claim is unaffected; scan again
)

const startOrder = "start the delivery daemon (cotalctl plane evictor) first, then the plane"

type refusal struct {
	text, hint string
	causes     []error
}

func (r *refusal) Error() string   { return r.text }
func (r *refusal) Hint() string    { return r.hint }
func (r *refusal) Unwrap() []error { return r.causes }

func heldBy(space string, r rows.Plane, ledger, records evictor.Verdict) error {
	describe := func(c rows.Connection, v evictor.Verdict) string {
		return fmt.Sprintf("%s (connection %d of user %s on server %s)", v, c.CID, c.UserNkey, c.ServerID)
	}
	return &refusal{causes: []error{ErrHeld}, hint: "stop the other auth process; one that is paused still holds the claim",
		text: fmt.Sprintf("another plane has held space %s since %s: its auth-scanner is %s, its records-scanner is %s", space,
			time.UnixMilli(r.OpenedAt).UTC().Format(time.RFC3339), describe(r.Ledger, ledger), describe(r.Records, records))}
}

func unknown(space string, cause error) error {
	hint := "wait and try again"
	switch {
	case jsapi.NoRoom(jsapi.CodeOf(cause)):
		hint = "the store is full: give the servers more storage; see cotalctl explain cotal/storage#a-full-space"
	case errors.Is(cause, evictor.ErrUnavailable):
		hint = startOrder
	case errors.Is(cause, evict.ErrIncomplete):
		hint = "wait until every server answers, and try again; for a server that is lost, see cotalctl explain plane#one-plane-for-each-space"
	}
	return &refusal{causes: []error{ErrUnknown, cause}, hint: hint,
		text: fmt.Sprintf("cannot tell whether another plane holds space %s, so this one does not start: %v", space, cause)}
}

func fenced(space string, cause error) error {
	return &refusal{causes: []error{ErrFenced}, hint: "start it again with cotalctl plane serve; it resumes unfinished operations",
		text: fmt.Sprintf("the plane of space %s has stopped on purpose, so that two planes never act at once: %v", space, cause)}
}

func damaged(space string, revision uint64, cause error) error {
	return &refusal{causes: []error{ErrDamaged, cause}, hint: "find out who wrote it, then repair it: cotalctl explain plane#one-plane-for-each-space",
		text: fmt.Sprintf("the claim of space %s is damaged at revision %d and is left as it is: %v", space, revision, cause)}
}
