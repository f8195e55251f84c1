package plane

import (
	"encoding/json"
	"net/http"

	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// routes registers all HTTP routes of the plane.
func (s *Server) routes() {
	s.operator, s.holders = &api.Mux{Around: s.asOperator}, &api.Mux{Around: s.asHolder}

	api.Activate.Handle(s.operator, s.activate)
	api.Takeover.Handle(s.operator, s.orShutOut(takeover, s.takeoverForGood))
	api.Grant.Handle(s.operator, s.grant)
	api.Retire.Handle(s.operator, s.orShutOut(retirement, s.retire))
	api.Purge.Handle(s.operator, s.purge)
	api.ShowRoom.Handle(s.operator, s.showRoom)
	api.EnterHosts.Handle(s.operator, s.enterHosts)
	api.Show.Handle(s.operator, s.show)
	api.RevokeLogin.Handle(s.operator, s.revokeLogin)

	api.AddEndpoint.Handle(s.operator, s.addEndpoint)
	api.ShowEndpoints.Handle(s.operator, s.showEndpoints)
	api.TakeoverInstance.Handle(s.operator, onReserve(s, s.takeoverInstance))
	api.RemoveEndpoint.Handle(s.operator, onReserve(s, s.removeEndpoint))
	api.TransferDomain.Handle(s.operator, s.transferDomain)

	api.ServicesSecret.Handle(s.operator, s.servicesSecret)
	s.serveServices(s.operator, anybody)
	s.serveServices(s.holders, s.hasServicesSecret)
	s.serveManager(s.operator, anybody)
	s.serveManager(s.holders, s.hasServicesSecret)

	api.AddSigner.Handle(s.operator, s.addSigner)
	api.RevokeSigner.Handle(s.operator, onReserve(s, s.revokeSigner))
	api.RegisterHandle.Handle(s.operator, s.registerHandle(anyKey))
	api.RevokeHandle.Handle(s.operator, onReserve(s, s.revokeHandle(anyKey)))
	api.CloseSession.Handle(s.operator, s.closeSession)

	api.RegisterHandle.Handle(s.holders, s.registerHandle(s.ownKey))
	api.RevokeHandle.Handle(s.holders, s.revokeHandle(s.ownKey))
	api.Redeem.Handle(s.holders, behind(s.fitForHolders, s.redeem))
	api.OpenSession.Handle(s.holders, behind(s.fitForHolders, s.openSession))
	api.AcceptSession.Handle(s.holders, behind(s.fitForHolders, s.acceptSession))
	api.CloseSession.Handle(s.holders, s.closeOwnSession)
	api.SessionEnd.Handle(s.holders, s.sessionEnd)

	api.OwnAllowance.Handle(s.holders, s.ownAllowance)
	api.SignResume.Handle(s.holders, s.signResume)
	api.LoginRunRecords.Handle(s.holders, behind(s.fitForHolders, s.loginRunRecords))
	api.LeaseRun.Handle(s.holders, behind(s.fitForHolders, s.leaseRun))

	api.Exchange.Handle(s.holders, behind(s.fitForHolders, s.exchange))
	api.Fetch.Handle(s.holders, behind(s.fitForHolders, s.fetch))
	s.holders.Handle("GET /"+keySetName, document(json.RawMessage(s.keySet)))
	s.holders.Handle("GET /.well-known/openid-configuration", document(map[string]any{
		"issuer": s.url, "jwks_uri": s.url + "/" + keySetName, "id_token_signing_alg_values_supported": []string{"EdDSA"},
		"response_types_supported": []string{"id_token"}, "subject_types_supported": []string{"public"}}))
}

func document(value any) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(value) // fails only if the client has disconnected
	}
}
