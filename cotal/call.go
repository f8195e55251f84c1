package cotal

import (
	"context"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire"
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

// OnInstance sends a call to one instance, whatever its epoch. That needs a separate grant, and is faster than calling any instance.
func OnInstance(id string) CallOption { return func(c *rail.Call) { c.Rail, c.Instance = ep.Inst, id } }

// Bind makes every incarnation except the given one refuse the call without running it. [Endpoint.By] is the one that answered describe.
func Bind(to ep.Incarnation) CallOption { return func(c *rail.Call) { c.Bind = &to } }

// Repeat sends a call again after unavailable or resource-exhausted, with growing pauses, until its deadline. A command that
// writes is repeated only if every earlier attempt is known not to have run (§13.7).
func Repeat() CallOption { return func(c *rail.Call) { c.Repeat = true } }

// WithCorrelation returns a context whose requests carry a W3C trace context. A handler's context has that of its request.
func WithCorrelation(ctx context.Context, c ep.Correlation) context.Context {
	return rail.WithCorrelation(ctx, c)
}

// Call runs an ephemeral command on one instance, and reads its result into out, which may be nil. Without a deadline in ctx it
// waits 15 s. It repeats the call only with [Repeat].
func (e *Endpoint) Call(ctx context.Context, command string, args, out any, opts ...CallOption) error {
	call, c, err := e.prepareCall(command, args, opts)
	if err != nil {
		return err
	}
	answer, err := e.conn.caller.Call(ctx, call)
	if err != nil {
		return err
	}
	return decodeResult(c, answer.Data, out)
}

// Cast sends an ephemeral command without waiting for an answer. The command runs at most once, and a nil error does not prove that it
// arrived.
func (e *Endpoint) Cast(ctx context.Context, command string, args any, opts ...CallOption) error {
	call, _, err := e.prepareCall(command, args, opts)
	if err != nil {
		return err
	} else if !e.Granted(command) {
		return declined(ep.PermissionDenied, "%s may not call %s", e.conn.self.Principal().Actor, command)
	}
	call.Correlation = rail.CorrelationOf(ctx)
	return e.conn.caller.Cast(call)
}

// prepareCall is prepare for an ephemeral command.
func (e *Endpoint) prepareCall(command string, args any, opts []CallOption) (rail.Call, *ep.Command, error) {
	call, c, err := e.prepare(command, args, opts)
	if err == nil && c.Class != wire.ClassEphemeral {
		err = declined(ep.ClassMismatch, "%s is a journal command: submit it instead of calling it", command)
	}
	return call, c, err
}

// prepare makes the request for a command.
func (e *Endpoint) prepare(command string, args any, opts []CallOption) (rail.Call, *ep.Command, error) {
	c := e.Contract.Commands[command]
	if c == nil && wire.ValidCommand(command) && !e.Granted(command) {
		return rail.Call{}, nil, declined(ep.PermissionDenied, "%s may not call %s", e.conn.self.Principal().Actor, command)
	} else if c == nil {
		return rail.Call{}, nil, declined(ep.Unimplemented, "%s has no command %.40q", e.Name, command)
	}
	call := rail.Call{Op: c.Op(e.Name), Args: args, Read: e.Effect(command) == ep.Read}
	e.conn.redeemed.present(c, &call)
	for _, opt := range opts {
		opt(&call)
	}
	return call, c, nil
}

// decodeResult validates a result against the output schema and decodes it. An endpoint built on another library may skip that validation.
func decodeResult(c *ep.Command, data []byte, out any) error {
	err := c.Output.Validate(data)
	if err == nil && out != nil && data != nil {
		err = ep.Unmarshal(data, out)
	}
	if err != nil {
		return ep.AsReceived(ep.Errorf(ep.Internal, ep.Executed, "the result of %s: %v", c.Name, err))
	}
	return nil
}
