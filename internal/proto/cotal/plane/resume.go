package plane

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const resumeLifetime = 5 * time.Minute

// resumeAnchor is like managerAnchor, for the resumes of one endpoint.
const resumeAnchor = `{"keyId":%q,"publicKey":%q,"owner":"ai.cotal","roles":["resume"],"scope":{"resume":[%q]},
	"validFrom":1577836800000,"validTo":7258118400000}`

// signResume signs a resume (§13.10) for the holder of a checkpoint, so that the holder needs no anchor of its own.
func (s *Server) signResume(ctx context.Context, in api.Resumption) (json.RawMessage, error) {
	act, err := s.presenter(ctx)
	if err != nil {
		return nil, err
	}
	if !wire.ValidEndpoint(in.Endpoint) || !ep.ValidID(in.Token) {
		return nil, api.Errorf(api.BadRequest, "", "a resume needs an endpoint and a token")
	}
	var checkpoint ep.CheckpointSpec
	if _, err := duty.Read(ctx, s.registrar.Registry.Records, ep.CheckpointKey(in.Endpoint, in.Token, "spec"), &checkpoint); err != nil {
		return nil, err
	}
	if checkpoint.Holder != (ep.Caller{ID: act.holder().Dot(), UID: act.LifecycleUID}) {
		return nil, api.Errorf(api.PermissionDenied, "", "the caller holds no checkpoint %s of %s", in.Token, in.Endpoint)
	}
	signer, err := s.resumeSigner(ctx, in.Endpoint)
	if err != nil {
		return nil, err
	}
	now := s.config.Env.Now()
	return signer.Sign(ep.SignedResume{Seal: signer.Seal(), Token: in.Token, GoalID: checkpoint.GoalID, AnswerID: in.AnswerID,
		Holder: checkpoint.Holder, IssuedAt: now.UnixMilli(), Expires: now.Add(resumeLifetime).UnixMilli(), Nonce: rand.Text()})
}

// resumeSigner refuses an endpoint that demands an approver's signature. Services of an earlier release would take the plane's for one.
func (s *Server) resumeSigner(ctx context.Context, endpoint string) (none ep.Signer, err error) {
	registered, err := s.registrar.Registry.Lookup(ctx, endpoint)
	if err != nil {
		return none, err
	}
	for _, c := range registered.Contract.Commands {
		if c.SignedResume {
			return none, api.Errorf(api.FailedPrecondition, "", "%s has an action with signedResume, so the plane signs none of its resumes", endpoint)
		}
	}
	key, err := nkeys.FromRawSeed(nkeys.PrefixByteUser, s.keys.mac("resumes of "+endpoint)) // an HMAC input that no secret uses
	if err != nil {
		return none, err
	}
	public, err := key.PublicKey()
	if err != nil {
		return none, err
	}
	id := ep.PlaneKeyPrefix + public
	_, err = s.plane.AddSigner(ctx, fmt.Appendf(nil, resumeAnchor, id, public, endpoint))
	return ep.Signer{Space: ep.Space(s.space.Name), KeyID: id, Key: key}, err
}
