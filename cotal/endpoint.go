package cotal

import (
	"context"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Endpoint is an endpoint whose contract has been fetched and verified. It is safe for concurrent use.
type Endpoint struct {
	Name       string
	Contract   *ep.Contract
	Descriptor ep.Descriptor
	By         ep.Incarnation // the instance that answered describe; empty if none was running
	conn       *Conn
}

// Endpoint resolves an endpoint. It asks an instance to describe itself; if none runs, it reads the registration.
func (c *Conn) Endpoint(ctx context.Context, name string) (*Endpoint, error) {
	e := &Endpoint{Name: name, conn: c}
	err := e.describe(ctx)
	if err == nil {
		err = e.resolve(ctx)
	}
	if err != nil {
		return nil, ep.AsReceived(err)
	}
	return e, nil
}

func (e *Endpoint) describe(ctx context.Context) error {
	answer, err := e.conn.caller.Call(ctx, rail.Call{Op: ep.Op{Endpoint: e.Name, Command: ep.Describe}})
	if ep.CodeOf(err) == ep.Unavailable && answer.Error == nil {
		var found bool
		if e.Descriptor, found = e.registered(ctx); found {
			return nil
		}
		return declined(ep.Unavailable, "no instance of %s is running", e.Name)
	}
	if err != nil {
		return err
	} else if err := ep.Unmarshal(answer.Data, &e.Descriptor); err != nil || e.Descriptor.Endpoint != e.Name {
		return declined(ep.Internal, "the answer of %s to describe is no descriptor of it", e.Name)
	}
	e.By = answer.By
	return nil
}

func (e *Endpoint) resolve(ctx context.Context) (err error) {
	v := e.Descriptor.Protocol.V
	if v != 1 && v != 2 {
		return declined(ep.UnsupportedVersion, "%s speaks discovery protocol %d, and this client 1 and 2", e.Name, v)
	}
	if e.Contract, err = e.conn.resolve(ctx, e.Descriptor.ClusterDigests); err != nil {
		return err
	}
	for _, name := range e.Contract.Names() {
		if v == 2 && e.Contract.Commands[name].Effect == "" {
			return declined(ep.ContractInvalid, "%s speaks discovery protocol 2, and %s declares no effect", e.Name, name)
		}
	}
	return nil
}

// Effect says whether a command is safe to run twice: [ep.Read] or [ep.Write]. Under discovery protocol 1 none is (§13.7).
func (e *Endpoint) Effect(command string) string {
	if c := e.Contract.Commands[command]; c != nil && c.Effect == ep.Read && e.Descriptor.Protocol.V == 2 {
		return ep.Read
	}
	return ep.Write
}

// Granted reports whether the credential has a grant for the command, on any rail and in any mode. It is true if the credential
// does not list its grants. The broker decides either way.
func (e *Endpoint) Granted(command string) bool {
	grants, token := e.conn.agent.Publish, ep.Token(e.Name)
	return len(grants) == 0 || slices.ContainsFunc(grants, func(grant string) bool {
		for _, route := range []string{"ep.one", "ep.all", "ep.inst", "epj"} {
			if rest, ok := strings.CutPrefix(grant, e.conn.space.Subject(route, "")); ok {
				t := strings.Split(rest, ".")
				at := 1 + strings.Count(route, "inst")
				return len(t) > at && (t[0] == token || t[0] == "*") && (t[at] == command || t[at] == "*")
			}
		}
		return false
	})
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

// prepareCall is prepare for an ephemeral command.
func (e *Endpoint) prepareCall(command string, args any, opts []CallOption) (rail.Call, *ep.Command, error) {
	call, c, err := e.prepare(command, args, opts)
	if err == nil && c.Class != wire.ClassEphemeral {
		err = declined(ep.ClassMismatch, "%s is a journal command: submit it", command)
	}
	return call, c, err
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
