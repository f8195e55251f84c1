package api

import (
	"time"

	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The operator's routes for endpoints.
const (
	AddEndpoint      Route[Registration, Registered]    = "/v1/endpoint/add"
	ShowEndpoints    Route[InstanceName, []Endpoint]    = "/v1/endpoint/show"
	TakeoverInstance Route[InstanceOperation, Outcome]  = "/v1/endpoint/takeover"
	RemoveEndpoint   Route[InstanceName, []string]      = "/v1/endpoint/remove" // answers with the names of the instances
	TransferDomain   Route[Transfer, TransferredDomain] = "/v1/endpoint/transfer"
)

// Call names what an agent is allowed to call on an endpoint.
type Call = registration.Call

// Registration is a request to register an instance of an endpoint, and to issue its credential file.
type Registration struct {
	Definition ep.Definition  `json:"definition"`             // if it has no commands, the registered contract is kept
	Instance   string         `json:"instance,omitempty"`     // the instance's name or id
	Owner      string         `json:"owner,omitempty"`        // an owner token, or the name of an agent
	Params     map[string]any `json:"params,omitempty"`       // the parameters of the instance's agent
	Revise     []string       `json:"reviseTraits,omitempty"` // the commands whose governed traits may be stripped or changed
	Calls      []Call         `json:"calls,omitempty"`
	Runs       bool           `json:"runs,omitempty"` // the instance may drive the endpoint's workflow runs
	Creds      bool           `json:"creds,omitempty"`
	TTL        time.Duration  `json:"ttl,omitempty"`
	Secret     bool           `json:"secret,omitempty"`
}

// Registered is the result of a completed registration. The actor of its principal is the instance's id.
type Registered struct {
	Outcome
	Name   string   `json:"name"`
	Others []string `json:"others,omitempty"` // other instances whose credentials were revoked by a changed contract
}

// InstanceName names an instance, or all of an endpoint.
type InstanceName struct {
	Endpoint string `json:"endpoint,omitempty"`
	Instance string `json:"instance,omitempty"` // the instance's name or id
}

// InstanceOperation asks for the takeover of an instance. The instance may be omitted if the endpoint has only one.
type InstanceOperation struct {
	InstanceName
	Epoch  uint64        `json:"epoch,omitempty"` // see [Operation]
	Creds  bool          `json:"creds,omitempty"`
	TTL    time.Duration `json:"ttl,omitempty"`
	Secret bool          `json:"secret,omitempty"`
}

// Endpoint describes a registered endpoint.
type Endpoint struct {
	Endpoint  string        `json:"endpoint"`
	Owner     string        `json:"owner"`
	Digests   []string      `json:"clusterDigests"`
	Commands  []*ep.Command `json:"commands"`
	Policy    *ep.Policy    `json:"policy,omitempty"`
	Pending   bool          `json:"pending,omitempty"` // a registration is unfinished
	Instances []Instance    `json:"instances"`
}

// Instance is the state of an instance.
type Instance struct {
	Name      string `json:"name"`
	ID        string `json:"instanceId"`
	Principal string `json:"principal"`
	Epoch     uint64 `json:"epoch"`
	Pending   string `json:"pending,omitempty"` // the kind of an unfinished operation
	State     string `json:"state,omitempty"`   // the last state that its process reported in this epoch
}

// Transfer is a request to transfer a domain of endpoint names to another owner.
type Transfer struct {
	Domain string `json:"domain"`
	Owner  string `json:"owner"`
}

// TransferredDomain answers a [Transfer].
type TransferredDomain struct {
	Owner   string `json:"owner"`
	Changed bool   `json:"changed"`
}

// The routes of an instance that drives workflow runs.
const (
	LoginRunRecords Route[Done, Bearer]       = "/v1/run/records"
	LeaseRun        Route[RunName, LeasedRun] = "/v1/run/lease"
)

// RunName names a run of the caller's endpoint.
type RunName struct {
	Run string `json:"run"`
}

// LeasedRun is a lease, and a login token of the profile run-driver for it.
type LeasedRun struct {
	Holder       string `json:"holder"`
	Epoch        uint64 `json:"epoch"`
	FencingToken uint64 `json:"fencingToken"`
	TakeoverID   string `json:"takeoverId"`
	Bearer       Bearer `json:"bearer"`
}
