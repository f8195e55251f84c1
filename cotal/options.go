package cotal

import (
	"context"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// CallOption changes a call or a submission.
type CallOption func(*rail.Call)

// Target names the lifecycle that a targeted command acts on, and the mode of the grant that allows it.
func Target(mode ep.Mode, target ep.Target) CallOption {
	return func(c *rail.Call) { c.Mode, c.Target = mode, &target }
}

// OnSelf makes the caller the target.
func OnSelf() CallOption { return func(c *rail.Call) { c.Mode, c.Target = ep.Self, nil } }

// ID sets the request's id, its idempotency key. By default each request gets a new one.
func ID(id string) CallOption { return func(c *rail.Call) { c.ID = id } }

// Auth sets the request's authorization slot verbatim. [WithHandle], [WithPayment] and [WithReceipt] fill it in the form of [ep.Slot].
func Auth(slot string) CallOption { return func(c *rail.Call) { c.Auth = slot } }

// OnInstance sends a call to that instance, whatever its epoch. It needs a grant of its own, and is faster than the class rail.
func OnInstance(id string) CallOption { return func(c *rail.Call) { c.Rail, c.Instance = ep.Inst, id } }

// Bind makes any other incarnation refuse the call before its effect. [Endpoint.By] is the one that has described the endpoint.
func Bind(to ep.Incarnation) CallOption { return func(c *rail.Call) { c.Bind = &to } }

// Repeat sends a call again after unavailable or resource-exhausted, with growing pauses, until its deadline. A command that
// writes is repeated only while every attempt is proved not executed (§13.7).
func Repeat() CallOption { return func(c *rail.Call) { c.Repeat = true } }

// WithCorrelation returns a context whose requests carry a W3C trace context. A handler's context has that of its request.
func WithCorrelation(ctx context.Context, c ep.Correlation) context.Context {
	return rail.WithCorrelation(ctx, c)
}
