package programs

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/manager"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// host implements [manager.Plane] for the active copy of the services.
type host struct {
	programs []Program
	plane    api.Manager
	dial     func(exchange.Bearer) (*nats.Conn, error)
}

// Manager returns the manager service for the listed programs.
func Manager(list []Program) services.Service {
	return func(ctx context.Context, g *duty.Group, d *duty.Delivery) error {
		plane, ok := g.Plane.(api.Manager)
		if !ok {
			return errors.New("the manager needs the authority plane")
		}
		h := host{list, plane, g.Redeemed}
		c := manager.Config{Own: h, Launch: func(name string, file []byte, output io.Writer) (manager.Process, error) {
			return h.program(name).launch(file, output)
		}}
		for _, p := range list {
			c.Programs = append(c.Programs, p.Program)
		}
		return c.Start(ctx, g, d)
	}
}

// program returns the program with that name, which must be listed.
func (h host) program(name string) Program {
	return h.programs[slices.IndexFunc(h.programs, func(p Program) bool { return p.Name == name })]
}

func (h host) Agents(ctx context.Context) (agents []manager.Holder, err error) {
	all, err := api.SpawnedAgents.CallForService(ctx, h.plane.Client, api.Done{})
	for _, p := range all {
		agents = append(agents, manager.Holder{Caller: ep.Caller{ID: p.Principal, UID: p.UID}, Program: p.Program})
	}
	return agents, err
}

func (h host) Spawn(ctx context.Context, principal, program string) (duty.Issued, error) {
	return h.SpawnChild(ctx, ep.Caller{}, principal, program)
}

func (h host) SpawnChild(ctx context.Context, parent ep.Caller, principal, program string) (duty.Issued, error) {
	p := h.program(program)
	out, err := api.SpawnAgent.CallForService(ctx, h.plane.Client, api.Spawning{By: h.plane.By, Activation: api.Activation{Calls: p.Calls,
		Operation: api.Operation{Who: api.Who{Name: principal}, Creds: true}, Grants: api.Grants{Params: p.Params, Program: program, Spawner: parent}}})
	return out.Issued(), err
}

func (h host) Offer(ctx context.Context, holder ep.Mapping, target ep.Target) (session.Grant, error) {
	return api.OfferAttach.CallForService(ctx, h.plane.Client, api.Attachment{By: h.plane.By, Holder: holder, Target: target})
}

func (h host) Redeem(ctx context.Context, id string) (exchange.Bearer, error) {
	return api.AcceptAttach.CallForService(ctx, h.plane.Client, api.ManagerSession{By: h.plane.By, ID: id})
}

func (h host) Dial(b exchange.Bearer) (*nats.Conn, error) { return h.dial(b) }

func (h host) Close(ctx context.Context, b exchange.Bearer, id string) error {
	_, err := api.CloseAttach.CallForService(ctx, h.plane.Client, api.ManagerSession{By: h.plane.By, ID: id, CredentialID: b.CredentialID})
	return err
}

func (h host) Reason(ctx context.Context, b exchange.Bearer, id string) (string, error) {
	ending, err := api.AttachEnd.CallForService(ctx, h.plane.Client, api.ManagerSession{By: h.plane.By, ID: id, CredentialID: b.CredentialID})
	return ending.Reason, err
}
