package cotal

import (
	"context"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/cotal/rail"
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

// Endpoint looks up an endpoint and its contract. It asks an instance to describe itself; if none runs, it reads the registration.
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
	} else if e.Descriptor, err = ep.ParseDescriptor(answer.Data); err != nil || e.Descriptor.Endpoint != e.Name {
		return declined(ep.Internal, "the answer of %s to describe is not a descriptor of that endpoint", e.Name)
	}
	e.By = answer.By
	return nil
}

func (e *Endpoint) resolve(ctx context.Context) (err error) {
	v := e.Descriptor.Protocol.V
	if v != 1 && v != 2 {
		return declined(ep.UnsupportedVersion, "%s speaks discovery protocol %d, but this client supports only 1 and 2", e.Name, v)
	}
	if e.Contract, err = e.conn.resolve(ctx, e.Descriptor.ClusterDigests); err != nil {
		return err
	}
	for _, name := range e.Contract.Names() {
		if v == 2 && e.Contract.Commands[name].Effect == "" {
			return declined(ep.ContractInvalid, "%s speaks discovery protocol 2, but %s declares no effect", e.Name, name)
		}
	}
	return nil
}

// Effect says whether a command is safe to run twice: [ep.Read] or [ep.Write]. Under discovery protocol 1, it is always Write (§13.7).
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
