package cotal

import (
	"context"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Endpoint is an endpoint whose contract has been fetched and verified. It is safe for concurrent use.
type Endpoint struct {
	Name     string
	Contract *ep.Contract
	conn     *Conn
}

// Endpoint resolves an endpoint. It asks an instance to describe itself; if none runs, it reads the registration.
func (c *Conn) Endpoint(ctx context.Context, name string) (*Endpoint, error) {
	d, err := c.describe(ctx, name)
	if err != nil {
		return nil, err
	}
	if v := d.Protocol.V; v != 1 && v != 2 {
		return nil, ep.Refuse(ep.UnsupportedVersion, "%s speaks discovery protocol %d, and this client 1 and 2", name, v)
	}
	contract, err := c.resolve(ctx, d.ClusterDigests)
	if err != nil {
		return nil, err
	}
	return &Endpoint{name, contract, c}, nil
}

func (c *Conn) describe(ctx context.Context, name string) (d ep.Descriptor, err error) {
	answer, err := c.caller.Call(ctx, rail.Call{Op: ep.Op{Endpoint: name, Command: ep.Describe}})
	if ep.CodeOf(err) == ep.Unavailable && answer.Error == nil {
		var spec ep.ServiceSpec
		if seq, _ := c.readOne(ctx, ep.OfRecord, ep.ServiceKey(name, "*", "spec"), &spec); seq != 0 {
			return ep.Descriptor{Endpoint: name, ClusterDigests: spec.ClusterDigests, Protocol: spec.Protocol}, nil
		}
	}
	if err != nil {
		return d, err
	} else if err := ep.Unmarshal(answer.Data, &d); err != nil || d.Endpoint != name {
		return d, ep.Refuse(ep.Internal, "the answer of %s to describe is no descriptor of it", name)
	}
	return d, nil
}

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

// Auth fills the request's authorization slot: a handle, or a proof of payment.
func Auth(slot string) CallOption { return func(c *rail.Call) { c.Auth = slot } }

// prepare makes the request for a command.
func (e *Endpoint) prepare(command string, args any, opts []CallOption) (rail.Call, *ep.Command, error) {
	c := e.Contract.Commands[command]
	if c == nil {
		return rail.Call{}, nil, ep.Refuse(ep.Unimplemented, "%s has no command %.40q", e.Name, command)
	}
	call := rail.Call{Op: c.Op(e.Name), Args: args}
	for _, opt := range opts {
		opt(&call)
	}
	return call, c, nil
}

// Call runs an ephemeral command on one instance, and reads its result into out, which may be nil. It never repeats the call.
func (e *Endpoint) Call(ctx context.Context, command string, args, out any, opts ...CallOption) error {
	call, _, err := e.prepare(command, args, opts)
	if err != nil {
		return err
	}
	answer, err := e.conn.caller.Call(ctx, call)
	if err != nil || out == nil || answer.Data == nil {
		return err
	}
	if err := ep.Unmarshal(answer.Data, out); err != nil {
		return ep.Errorf(ep.Internal, ep.Executed, "the result of %s: %v", command, err)
	}
	return nil
}
