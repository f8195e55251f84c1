package plane

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func (s *Server) addSigner(ctx context.Context, anchor json.RawMessage) (api.Done, error) {
	a, err := s.plane.AddSigner(ctx, anchor)
	if err == nil {
		note(ctx, "key", a.KeyID, "owner", a.Owner)
	}
	return api.Done{}, err
}

func (s *Server) revokeSigner(ctx context.Context, in api.SignerName) (api.Done, error) {
	note(ctx, "key", in.KeyID)
	err := s.plane.RevokeSigner(ctx, in.KeyID)
	if err == nil {
		s.rememberSigner(in.KeyID)
	}
	return api.Done{}, err
}

// issuerCheck checks that the caller may act for a key, and returns the caller's name.
type issuerCheck func(ctx context.Context, keyID string) (by string, err error)

func anyKey(context.Context, string) (string, error) { return byOperator, nil }

func (s *Server) ownKey(ctx context.Context, keyID string) (string, error) {
	act, err := s.presenter(ctx)
	if err != nil {
		return "", err
	}
	return act.holder().Dot(), s.plane.CheckIssuer(ctx, act.credential(), keyID)
}

func (s *Server) registerHandle(may issuerCheck) func(context.Context, api.Chain) (api.Done, error) {
	return func(ctx context.Context, in api.Chain) (done api.Done, err error) {
		if len(in.Links) == 0 {
			return done, api.Errorf(api.BadRequest, "", "the chain is empty")
		}
		leaf, err := wire.ParseHandle(in.Links[len(in.Links)-1])
		if err != nil {
			return done, api.Errorf(string(cotal.ContractInvalid), "", "the last handle: %v", err)
		}
		note(ctx, "handle", leaf.Issuer+"."+leaf.ID)
		if _, err := may(ctx, leaf.Issuer); err != nil {
			return done, err
		}
		return done, s.plane.RegisterHandle(ctx, artifacts(in))
	}
}

// revokeHandle returns the handler that revokes a handle. The operation's id is deterministic, so a repeated request continues it.
func (s *Server) revokeHandle(may issuerCheck) func(context.Context, api.HandleName) (api.Done, error) {
	return func(ctx context.Context, in api.HandleName) (done api.Done, err error) {
		by, err := may(ctx, in.KeyID)
		if err != nil {
			return done, err
		}
		note(ctx, "handle", in.KeyID+"."+in.ID[:min(len(in.ID), 64)])
		err = s.plane.RevokeHandle(ctx, cotal.Op{ID: digest("revoke handle", by, in.KeyID, in.ID), By: by}, in.KeyID, in.ID)
		if holds(err) {
			s.rememberHandle(in)
		}
		return done, err
	}
}

func (s *Server) redeem(ctx context.Context, in api.Redemption) (api.Bearer, error) {
	act, err := s.presenter(ctx)
	if err != nil {
		return api.Bearer{}, err
	}
	commands, err := s.grantable(ctx, in.Chain)
	if err != nil {
		return api.Bearer{}, err
	}
	access, err := s.plane.Redeem(ctx, cotal.Redemption{ID: cmp.Or(in.ID, rand.Text()), Presenter: act.credential(),
		Chain: artifacts(in.Chain), Commands: commands, TTL: time.Duration(in.Seconds) * time.Second,
		Check: func(a cotal.Access) error {
			if _, err := s.claims(a.Profile, actOf(a.Credential), a.Params); err != nil {
				return api.Errorf(string(cotal.ContractInvalid), "ask the issuer for a narrower handle", "%s", failureOf(err).Message)
			}
			return nil
		}})
	if err != nil {
		return api.Bearer{}, err
	}
	note(ctx, "sources", access.Credential.Sources)
	return s.release(ctx, access)
}

func artifacts(chain api.Chain) (all [][]byte) {
	for _, link := range chain.Links {
		all = append(all, link)
	}
	return all
}

// grantable returns the commands that a chain may grant: those in the plane's registry files, and those of the registered endpoints that
// the chain's last handle names. If an endpoint is in both, its registration is used.
func (s *Server) grantable(ctx context.Context, chain api.Chain) (wire.Registry, error) {
	all := wire.Registry{}
	maps.Copy(all, s.config.Commands)
	if len(chain.Links) == 0 {
		return all, nil
	}
	leaf, err := wire.ParseHandle(chain.Links[len(chain.Links)-1])
	if err != nil {
		return all, nil // Redeem reports the malformed handle
	}
	seen := map[string]bool{}
	for _, g := range leaf.Grants {
		if seen[g.Endpoint] || registration.Reserved(g.Endpoint) { // a handle cannot grant the services' commands
			continue
		}
		seen[g.Endpoint] = true
		if e, err := s.registrar.Registry.Lookup(ctx, g.Endpoint); err == nil {
			all[g.Endpoint] = commandsOf(e.Contract)
		} else if ep.CodeOf(err) != ep.NotFound {
			return nil, err
		}
	}
	return all, nil
}

func commandsOf(c *ep.Contract) map[string]wire.EndpointCommand {
	all := map[string]wire.EndpointCommand{}
	for name, command := range c.Commands {
		granted := wire.EndpointCommand{Class: command.Class, Action: command.Action}
		if command.Class == wire.ClassEphemeral {
			granted.Rails = []string{string(ep.One), string(ep.All), string(ep.Inst)}
		}
		if !command.Targeted {
			granted.Targets = []string{wire.Untargeted}
		}
		for _, mode := range command.Modes {
			granted.Targets = append(granted.Targets, string(mode))
		}
		all[name] = granted
	}
	return all
}
