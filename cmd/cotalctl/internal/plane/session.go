package plane

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane/api"
	"github.com/cotalctl/cotalctl/internal/identity"
)

func (s *Server) openSession(ctx context.Context, grant json.RawMessage) (api.Bearer, error) {
	act, err := s.presenter(ctx)
	if err != nil {
		return api.Bearer{}, err
	}
	access, err := s.plane.OpenSession(ctx, act.credential(), grant)
	if err != nil {
		return api.Bearer{}, err
	}
	return s.release(ctx, access)
}

func (s *Server) acceptSession(ctx context.Context, in api.SessionCall) (api.Bearer, error) {
	party, err := s.party(ctx, in)
	if err != nil {
		return api.Bearer{}, err
	}
	access, err := s.plane.AcceptSession(ctx, party, in.ID)
	if err != nil {
		return api.Bearer{}, err
	}
	note(ctx, "principal", party.Principal)
	return s.release(ctx, access)
}

func (s *Server) closeSession(ctx context.Context, in api.SessionCall) (api.Done, error) {
	return api.Done{}, s.plane.CloseSession(ctx, in.ID)
}

func (s *Server) closeOwnSession(ctx context.Context, in api.SessionCall) (api.Done, error) {
	party, err := s.party(ctx, in)
	if err == nil {
		err = s.plane.CheckParty(ctx, party, in.ID)
	}
	if err != nil {
		return api.Done{}, err
	}
	note(ctx, "principal", party.Principal)
	return s.closeSession(ctx, in)
}

// party returns the credential that the caller has proved to hold. Whether it is in force is for the ledger to say.
func (s *Server) party(ctx context.Context, in api.SessionCall) (cotal.Credential, error) {
	if in.Proof != nil {
		return s.provenInstance(callOf(ctx).route, in.ID, *in.Proof)
	}
	id, err := s.bearers.Verify(ctx, identity.Presented{Token: callOf(ctx).token}, s.config.Env.Now())
	if err != nil {
		return cotal.Credential{}, err
	}
	var act Act
	profile, _ := id.Claims["profile"].(string)
	if !slices.Contains([]string{agentProfile, "session-caller", "session-serve"}, profile) || recode(id.Claims["act"], &act) != nil {
		return cotal.Credential{}, api.Errorf(api.PermissionDenied, "", "this call needs the bearer of an agent or of the session")
	}
	return act.credential(), nil
}

// provenInstance checks only the key. It is the id of the credential's row, and the row confirms the other fields.
func (s *Server) provenInstance(route, sessionID string, p api.InstanceProof) (cotal.Credential, error) {
	const keyLength = 56 // nkeys does not check it
	key, keyErr := nkeys.FromPublicKey(p.User)
	sig, sigErr := base64.RawURLEncoding.DecodeString(p.Signature)
	text := api.ProofText(route, s.space.Name, sessionID, p.Time)
	switch {
	case keyErr != nil || sigErr != nil || len(p.User) != keyLength || key.Verify(text, sig) != nil:
		return cotal.Credential{}, api.Errorf(api.Unauthenticated, "", "the proof is not signed by its user for this route and session")
	case s.config.Env.Now().Sub(time.UnixMilli(p.Time)).Abs() > api.ProofAge:
		return cotal.Credential{}, api.Errorf(api.Expired, "sign it again, and check the clock", "the proof is over %s off", api.ProofAge)
	}
	return cotal.Credential{ID: p.User, Principal: p.Principal, LifecycleUID: p.Instance, Endpoint: p.Endpoint}, nil
}
