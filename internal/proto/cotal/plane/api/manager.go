package api

import (
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Routes of the manager. They are served and authenticated like those of the services.
const (
	SpawnAgent    Route[Spawning, Outcome]         = "/v1/manager/spawn" // only a new agent gets a credential file
	SpawnedAgents Route[Done, []Principal]         = "/v1/manager/agents"
	OfferAttach   Route[Attachment, session.Grant] = "/v1/manager/session/offer"
	AcceptAttach  Route[ManagerSession, Bearer]    = "/v1/manager/session/accept"
	CloseAttach   Route[ManagerSession, Done]      = "/v1/manager/session/close"
	AttachEnd     Route[ManagerSession, Ending]    = "/v1/manager/session/reason"
)

// Spawning is a request to activate an agent that runs one of the manager's programs.
type Spawning struct {
	By ep.Incarnation `json:"by"` // must be the services' current incarnation
	Activation
}

// Attachment is a request for a grant to open a session with the manager.
type Attachment struct {
	By     ep.Incarnation `json:"by"`
	Holder ep.Mapping     `json:"holder"`
	Target ep.Target      `json:"target"`
}

// ManagerSession names a session that the manager serves.
type ManagerSession struct {
	By           ep.Incarnation `json:"by"`
	ID           string         `json:"sessionId"`
	CredentialID string         `json:"credentialId,omitempty"` // the serving side's credential, once it has accepted
}
