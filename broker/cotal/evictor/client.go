package evictor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// ErrUnavailable means that no evictor runs, or that none answered in time.
var ErrUnavailable = errors.New("no evictor answers on the endpoint delivery")

var errForeign = errors.New("the evictor's answer does not match the query")

// Timeouts of the calls. The context can shorten them.
const (
	evictBudget    = 2 * time.Minute
	livenessBudget = 30 * time.Second
)

// Client calls the evictors of a space. It is safe for concurrent use.
type Client struct {
	conn   *nats.Conn
	caller func() (*rail.Caller, error)
}

// NewClient returns a client that uses nc, a connection in the space's account. caller and uid must match the connection's credential.
func NewClient(nc *nats.Conn, space string, caller wire.Principal, uid string) *Client {
	return &Client{nc, sync.OnceValues(func() (*rail.Caller, error) {
		return rail.NewCaller(nc, ep.Space(space), ep.Caller{ID: caller.Dot(), UID: uid})
	})}
}

// Evict calls [evict.Evictor.Evict] remotely, and returns the same errors. Only nil means that the connections are gone. It is safe to repeat.
func (c *Client) Evict(ctx context.Context, principal string, only ...string) (int, error) {
	query, result := target{principal, only}, evicted{}
	if err := c.call(ctx, evictCommand, evictBudget, query, &result); err != nil {
		return 0, err
	}
	if !query.equal(result.Query) {
		return 0, errForeign
	}
	return int(result.Evicted), nil
}

// PrincipalLiveness reports whether Evict would find a connection now. The verdict is Unknown if and only if there is an error.
func (c *Client) PrincipalLiveness(ctx context.Context, principal string, only ...string) (Verdict, error) {
	query, state := target{principal, only}, holderState{}
	if err := c.call(ctx, holderCommand, livenessBudget, query, &state); err != nil {
		return Unknown, err
	}
	if !query.equal(state.Query) {
		return Unknown, errForeign
	}
	if err := state.supports(state.Verdict); err != nil {
		return Unknown, err
	}
	return state.Verdict, nil
}

// PlaneLiveness returns a verdict for each of the two connections of a plane claim. Both are Unknown if and only if there is an error.
func (c *Client) PlaneLiveness(ctx context.Context, ledger, records Connection) (Verdict, Verdict, error) {
	query, state := claim{ledger, records}, claimState{}
	if err := c.call(ctx, claimCommand, livenessBudget, query, &state); err != nil {
		return Unknown, Unknown, err
	}
	if query != state.Query {
		return Unknown, Unknown, errForeign
	}
	if err := state.supports(state.Ledger, state.Records); err != nil {
		return Unknown, Unknown, err
	}
	return state.Ledger, state.Records, nil
}

func (h target) equal(other target) bool {
	return h.Principal == other.Principal && slices.Equal(h.Only, other.Only)
}

func (s scan) supports(verdicts ...Verdict) error {
	if !s.Complete || slices.ContainsFunc(verdicts, func(v Verdict) bool { return v != Live && v != Gone }) {
		return remoteError{"the evictor cannot tell: " + s.Reason, evict.ErrIncomplete}
	}
	return nil
}

func (c *Client) call(ctx context.Context, name string, budget time.Duration, args, result any) error {
	ctx, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	caller, err := c.caller()
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	for c.conn.IsReconnecting() && ctx.Err() == nil { // wait, so that an operation survives the loss of one server
		time.Sleep(20 * time.Millisecond)
	}
	command := commands()[name]
	answer, err := caller.Call(ctx, rail.Call{Op: command.Op(ep.Delivery), Args: args})
	switch refusal := answer.Error; {
	case err == nil:
		if err = command.Output.Validate(answer.Data); err == nil {
			return ep.Unmarshal(answer.Data, result)
		}
		err = fmt.Errorf("malformed reply: %w", err)
	case refusal != nil && len(refusal.Details) > 0:
		err = remoteError{refusal.Error(), causes[refusal.Details[0].Kind]}
	case refusal != nil:
	case ep.CodeOf(err) == ep.Cancelled:
		err = ctx.Err()
	case ep.CodeOf(err) == ep.DeadlineExceeded:
		return fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
	case c.conn.IsClosed():
		err = nats.ErrConnectionClosed
	case ep.CodeOf(err) == ep.Unavailable:
		return fmt.Errorf("%w: %w", ErrUnavailable, nats.ErrNoResponders)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// remoteError is an error of package evict, as received from the evictor.
type remoteError struct {
	text  string
	cause error
}

func (e remoteError) Error() string { return e.text }
func (e remoteError) Unwrap() error { return e.cause }
