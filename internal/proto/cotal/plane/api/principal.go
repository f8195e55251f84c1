package api

import (
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The operator's routes for principals.
const (
	Activate Route[Activation, Outcome]  = "/v1/principal/activate"
	Takeover Route[Operation, Outcome]   = "/v1/principal/takeover"
	Grant    Route[GrantChange, Outcome] = "/v1/principal/grant"
	Retire   Route[Operation, Outcome]   = "/v1/principal/retire"
	Show     Route[Who, []Principal]     = "/v1/principal/show"
)

// Exchange is the users' route that turns an identity into a login token.
const Exchange Route[Login, Bearer] = "/v1/exchange"

// Fetch is the users' route that turns a secret into a credential file.
const Fetch Route[Done, File] = "/v1/credentials"

// File is the text of a credential file.
type File struct {
	Creds   string    `json:"creds"`
	Expires time.Time `json:"expires"`
}

// SecretPrefix begins the secret of a managed agent.
const SecretPrefix = "cotal-secret:"

// Who names a principal.
type Who struct {
	Name    string `json:"name"`              // ACTOR or OWNER.ACTOR
	Subject string `json:"subject,omitempty"` // the OIDC subject of the person who owns the principal
}

// Operation is a request to change a principal. It also says which credentials to issue afterwards.
type Operation struct {
	Who
	ID     string        `json:"opId,omitempty"`         // optional name of a takeover
	UID    string        `json:"lifecycleUid,omitempty"` // if set, must be the current lifecycle UID
	Epoch  uint64        `json:"epoch,omitempty"`        // the epoch that a takeover ends; if it has already ended, there is no new takeover
	Creds  bool          `json:"creds,omitempty"`
	TTL    time.Duration `json:"ttl,omitempty"` // the lifetime of the credential
	Secret bool          `json:"secret,omitempty"`
}

// Grants are what a lifecycle may do.
type Grants struct {
	Params map[string]any `json:"params,omitempty"` // parameters of the profile agent, except owner, actor and uid
	Views  []string       `json:"views,omitempty"`  // further profiles that the principal's owner may log in with

	Program string    `json:"program,omitempty"` // the program that the manager runs as this principal
	Spawner ep.Caller `json:"spawner,omitzero"`  // the lifecycle that has first spawned it
}

// Activation is a request to start a new lifecycle for a principal.
type Activation struct {
	Operation
	Grants
	Calls []Call `json:"calls,omitempty"` // converted to capabilities, using the endpoints' current registrations
}

// GrantChange is a request to change a principal's channels, endpoints and role.
type GrantChange struct {
	Operation
	Params map[string]any `json:"params,omitempty"` // allowSubscribe, allowPublish and capabilities to add, and a new role
	Calls  []Call         `json:"calls,omitempty"`  // see [Activation]
	Drop   []string       `json:"drop,omitempty"`   // channels and endpoints to take away
	Only   bool           `json:"only,omitempty"`   // take away all that the request does not add
}

// Principal is the state of a principal's name (owner.actor) and of the lifecycle that has it.
type Principal struct {
	Principal   string             `json:"principal"`
	UID         string             `json:"lifecycleUid"`
	State       string             `json:"state"`
	Epoch       uint64             `json:"epoch"`
	Gate        string             `json:"gate"`
	Pending     string             `json:"pending,omitempty"`  // the kind of an unfinished operation
	Endpoint    string             `json:"endpoint,omitempty"` // set if the principal is an instance of this endpoint
	Revoked     bool               `json:"revoked,omitempty"`  // true if the root credential is revoked
	Credentials []cotal.Credential `json:"credentials"`
	Grants
}

// Outcome is the result of a completed operation.
type Outcome struct {
	Principal Principal `json:"principal"`
	Changed   bool      `json:"changed"`
	Creds     string    `json:"creds,omitempty"`
	Inbox     string    `json:"inbox,omitempty"`
	Expires   time.Time `json:"expires,omitzero"`
	Secret    string    `json:"secret,omitempty"`
	Plane     string    `json:"plane,omitempty"`   // the URL that takes the secret
	Pin       string    `json:"pin,omitempty"`     // see [Invitation]
	PlaneCA   string    `json:"planeCA,omitempty"` // with Pin, the file of that certificate on the plane's machine
}

// Login is the body of a request to [Exchange]. A request with a managed agent's secret needs no body.
type Login struct {
	Actor string `json:"actor,omitempty"`
	View  string `json:"view,omitempty"`
}

// Bearer is a login token, with everything else that a user needs to connect.
type Bearer = exchange.Bearer

// EnterHosts is the operator's route that enters the host credentials of the space directory in the ledger.
const EnterHosts Route[Done, Done] = "/v1/hosts/enter"

// RevokeLogin is the operator's route that revokes credentials and verifies that their connections are gone.
const RevokeLogin Route[LoginRevocation, RevokedLogins] = "/v1/login/revoke"

// LoginRevocation says what to revoke: either a principal's credentials, or the credentials with the given ledger entries.
type LoginRevocation struct {
	Name string   `json:"name,omitempty"`
	Rows []string `json:"rows,omitempty"`
}

// RevokedLogins is the result of a completed revocation.
type RevokedLogins struct {
	Principal string          `json:"principal,omitempty"`
	Rows      map[string]bool `json:"rows"` // whether each entry, by key, was active before
}
