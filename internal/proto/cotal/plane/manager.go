package plane

import (
	"context"
	"fmt"
	"slices"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// managerAnchor is the trust anchor of the key with which the plane signs for the manager. Its fields are constant, so adding it again
// writes nothing. It is valid from 2020 to 2200.
const managerAnchor = `{"keyId":%q,"publicKey":%[1]q,"owner":"ai.cotal","roles":["sessions"],"scope":{"sessions":["manager"]},
	"validFrom":1577836800000,"validTo":7258118400000}`

func (s *Server) serveManager(mux *api.Mux, admit func(context.Context) error) {
	api.SpawnAgent.Handle(mux, behind(admit, s.spawnAgent))
	api.SpawnedAgents.Handle(mux, behind(admit, s.spawnedAgents))
	api.OfferAttach.Handle(mux, behind(admit, s.offerAttach))
	api.AcceptAttach.Handle(mux, behind(admit, s.acceptAttach))
	api.CloseAttach.Handle(mux, behind(admit, s.closeAttach))
	api.AttachEnd.Handle(mux, behind(admit, s.attachEnd))
}

// spawnAgent activates an agent for a program. It refuses a principal that the operator has activated, or that runs another program.
func (s *Server) spawnAgent(ctx context.Context, in api.Spawning) (none api.Outcome, err error) {
	who, err := wire.ParsePrincipal(in.Name)
	if err != nil || in.Program == "" {
		return none, api.Errorf(api.BadRequest, "", "a spawn needs a name in the form OWNER.ACTOR, and a program")
	} else if registration.Own(who) {
		return none, api.Errorf(api.PermissionDenied, "", "%s is a name of the plane's own: choose another actor", who)
	} else if _, err := s.servicesRoot(ctx, in.By); err != nil {
		return none, err
	}
	status, err := s.plane.Show(ctx, who)
	switch {
	case err != nil && cotal.CodeOf(err) != cotal.NotFound:
		return none, err
	case status.State != active || pending(status) == activation:
		return s.activate(ctx, in.Activation)
	case decodeGrants(status.Grants).Program != in.Program:
		return none, api.Errorf(string(cotal.AlreadyExists), "", "%s exists, and does not run %s: choose another actor", who, in.Program)
	}
	return api.Outcome{Principal: describe(status)}, nil
}

func (s *Server) spawnedAgents(ctx context.Context, _ api.Done) ([]api.Principal, error) {
	all, err := s.show(ctx, api.Who{})
	return slices.DeleteFunc(all, func(p api.Principal) bool { return p.Program == "" }), err
}

func (s *Server) offerAttach(ctx context.Context, in api.Attachment) (none session.Grant, err error) {
	if _, err := s.servicesRoot(ctx, in.By); err != nil {
		return none, err
	}
	key, err := nkeys.FromRawSeed(nkeys.PrefixByteUser, s.keys.mac("sessions of the manager")) // an HMAC input that no secret uses
	if err != nil {
		return none, err
	}
	public, err := key.PublicKey()
	if err != nil {
		return none, err
	} else if _, err := s.plane.AddSigner(ctx, fmt.Appendf(nil, managerAnchor, public)); err != nil {
		return none, err
	}
	terms := session.Terms{Space: ep.Space(s.space.Name), Endpoint: ep.Manager, Serving: in.By, Holder: in.Holder, Target: &in.Target}
	return terms.Sign(key, s.config.Env.Now())
}

func (s *Server) acceptAttach(ctx context.Context, in api.ManagerSession) (api.Bearer, error) {
	return s.awaitOpened(ctx, in.ID, func() (cotal.Access, error) {
		return s.plane.AcceptSessionOf(ctx, cotal.Instance{Endpoint: ep.Manager, ID: in.By.Instance}, in.By.Epoch, in.ID)
	})
}

func (s *Server) closeAttach(ctx context.Context, in api.ManagerSession) (api.Done, error) {
	if _, err := s.attachEnd(ctx, in); err != nil { // checks that the caller is a party to the session
		return api.Done{}, err
	}
	return s.closeSession(ctx, api.SessionCall{ID: in.ID})
}

func (s *Server) attachEnd(ctx context.Context, in api.ManagerSession) (api.Ending, error) {
	return s.ending(ctx, in.CredentialID, in.ID)
}
