package api

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Routes for the services. They are served on the operator's socket, and on the HTTP listener to callers with the services' secret.
const (
	JoinServices     Route[Done, Services]          = "/v1/services/join"        // activates their lifecycle and registers their endpoints, if necessary
	MayReplace       Route[Done, Done]              = "/v1/services/may-replace" // fails if a takeover would have to wait
	ReplaceServices  Route[Replacement, Done]       = "/v1/services/replace"
	TakeoverServices Route[ep.Incarnation, Done]    = "/v1/services/takeover" // ReplaceServices without a lease, up to version 1.0.0
	LoginService     Route[ServiceLogin, Bearer]    = "/v1/services/login"
	StoreFloors      Route[Done, Floors]            = "/v1/services/floors"
	Manage           Route[Management, Outcome]     = "/v1/services/manage"
	CheckRelation    Route[ep.Relation, ep.Related] = "/v1/services/relation"
)

// ServicesSecret is the operator's route that returns the services' secret. The secret is valid for the services' whole lifecycle.
const ServicesSecret Route[Done, string] = "/v1/services/secret"

// ServicesSecretPrefix is the prefix of the services' secret.
const ServicesSecretPrefix = SecretPrefix + "services:"

// Services has the state of the services' lifecycle, with the space's name and servers.
type Services struct {
	ep.Incarnation        // Instance is the lifecycle's UID
	New            bool   `json:"new,omitempty"`     // true if this call activated the lifecycle
	Pending        bool   `json:"pending,omitempty"` // a takeover is unfinished
	Space          string `json:"space"`
	Server         string `json:"server"`
}

// Replacement asks for a takeover of the services. That closes the connections of the copy which asks too, so the plane renews its lease.
type Replacement struct {
	Of     ep.Incarnation `json:"of"`
	Holder string         `json:"holder"` // of the lease
}

// Floors are the contract's requirements for streams and buckets.
type Floors struct {
	Streams      []Floor  `json:"streams"`
	NeverDeleted []string `json:"neverDeleted"` // key patterns in the records bucket
}

// Floor is the declared configuration of a stream or bucket.
type Floor struct {
	Name            string          `json:"name"`
	Account         string          `json:"account"`
	Config          json.RawMessage `json:"config"`
	Protect         []string        `json:"protect"` // the settings that must be as declared
	FormerRetention string          `json:"formerRetention,omitempty"`
	Formerly        json.RawMessage `json:"formerly,omitempty"` // settings of an earlier release, which pass too
}

// ServiceLogin asks for a login token for one of the services' profiles.
type ServiceLogin struct {
	By    ep.Incarnation `json:"by"` // must be the services' current incarnation
	Login duty.Login     `json:"login"`
}

// Management is a request by the manager to take over or retire a principal; see [duty.Plane].
type Management struct {
	By    ep.Incarnation `json:"by"`
	Do    string         `json:"do"`
	Name  string         `json:"name,omitempty"`
	UID   string         `json:"lifecycleUid,omitempty"`
	Epoch uint64         `json:"epoch,omitempty"`
}

// The values of [Management.Do].
const DoTakeover, DoRenew, DoRetire = "takeover", "renew", "retire"

// Manager is the [duty.Plane] of one incarnation of the services.
type Manager struct {
	Client *Client
	By     ep.Incarnation
}

func (m Manager) call(ctx context.Context, in Management) (duty.Issued, error) {
	in.By = m.By
	out, err := Manage.CallForService(ctx, m.Client, in)
	return out.Issued(), err
}

// Takeover implements [duty.Plane].
func (m Manager) Takeover(ctx context.Context, who ep.Caller, epoch uint64) (duty.Issued, error) {
	return m.call(ctx, Management{Do: DoTakeover, Name: who.ID, UID: who.UID, Epoch: epoch})
}

// Renew returns another credential file for the current epoch.
func (m Manager) Renew(ctx context.Context, who ep.Caller, epoch uint64) (duty.Issued, error) {
	return m.call(ctx, Management{Do: DoRenew, Name: who.ID, UID: who.UID, Epoch: epoch})
}

// Retire implements [duty.Plane].
func (m Manager) Retire(ctx context.Context, who ep.Caller) error {
	_, err := m.call(ctx, Management{Do: DoRetire, Name: who.ID, UID: who.UID})
	return err
}

// Relation implements [duty.Relations].
func (m Manager) Relation(ctx context.Context, r ep.Relation) (ep.Related, error) {
	return CheckRelation.Call(ctx, m.Client, r)
}

// CallForService is [Route.Call] for the services: it returns the plane's refusals as [*ep.Error].
func (route Route[In, Out]) CallForService(ctx context.Context, c *Client, in In) (Out, error) {
	out, err := route.Call(ctx, c, in)
	if failure, ok := errors.AsType[*Error](err); ok && failure.Status() < 500 {
		err = ep.Refuse(ep.Code(failure.Code), "%s", failure.Message)
	}
	return out, err
}

// Issued returns the credential file of an outcome, with its lifecycle and epoch.
func (o Outcome) Issued() duty.Issued {
	p := o.Principal
	return duty.Issued{Self: ep.Caller{ID: p.Principal, UID: p.UID}, Epoch: p.Epoch, Creds: []byte(o.Creds), Expires: o.Expires}
}
