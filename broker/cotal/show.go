package cotal

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/wire"
)

// Status is what the plane has stored for the latest lifecycle of an alias. The entries are not read atomically.
type Status struct {
	Principal    string            `json:"principal"`
	LifecycleUID string            `json:"lifecycleUid"`
	State        string            `json:"state"` // active, retiring or retired
	Epoch        uint64            `json:"processEpoch"`
	Revision     uint64            `json:"mappingRevision"`
	Root         string            `json:"currentCredentialId,omitempty"`
	Gate         GateStatus        `json:"gate"`
	Grants       Params            `json:"grants,omitempty"`
	Credentials  []Credential      `json:"credentials"`
	Frontier     map[string]uint64 `json:"frontier,omitempty"`
}

// GateStatus is the state of an issuance gate, and the operation that closed it.
type GateStatus struct {
	State      string `json:"state"` // open, frozen or retired
	Generation uint64 `json:"generation"`
	OpID       string `json:"opId,omitempty"`
	OpKind     string `json:"opKind,omitempty"`
}

// InstanceStatus is what the plane has stored for an instance of an endpoint.
type InstanceStatus struct {
	Principal string `json:"principal"`
	Epoch     uint64 `json:"processEpoch"`
	Revisions
	Gate        GateStatus   `json:"gate"`
	Credentials []Credential `json:"credentials"`
}

func gateStatus(g rows.Gate) GateStatus { return GateStatus{g.State, g.Generation, g.Op.ID, g.Op.Kind} }

// Show describes an alias in any state.
func (p *Plane) Show(ctx context.Context, who wire.Principal) (Status, error) {
	h, revision, err := p.head(ctx, who)
	if err != nil {
		return Status{}, explain(err)
	}
	g, err := require[rows.Gate](ctx, p.auth, rows.OfLifecycle(h.UID).Gate)
	if err != nil {
		return Status{}, explain(err)
	}
	grants, _, err := get[rows.Grants](ctx, p.auth, grantsKey(h.UID))
	if err != nil {
		return Status{}, explain(err)
	}
	frontier, _, err := get[rows.Frontier](ctx, p.records, "frontier."+h.UID)
	if err != nil {
		return Status{}, explain(err)
	}
	creds, err := p.credentials(ctx, rows.OfLifecycle(h.UID))
	return Status{who.Dot(), h.UID, h.State, h.Epoch, revision, h.Root, gateStatus(g), grants.Params, creds, frontier.Streams}, err
}

// ShowInstance describes an instance in any state.
func (p *Plane) ShowInstance(ctx context.Context, i Instance) (InstanceStatus, error) {
	g, err := p.instanceGate(ctx, i)
	if err != nil {
		return InstanceStatus{}, explain(err)
	}
	creds, err := p.credentials(ctx, i.family())
	return InstanceStatus{g.Principal, g.Epoch, Revisions{g.Registration, g.NameAuthority}, gateStatus(g), creds}, err
}

// Credential reads the entry cred.<lifecycleUid>.<id> or epcred.<endpoint>.<instanceId>.<id>, in any state.
func (p *Plane) Credential(ctx context.Context, key string) (Credential, error) {
	if !strings.HasPrefix(key, "cred.") && !strings.HasPrefix(key, "epcred.") {
		return Credential{}, refuse(BadRequest, "%.200q is not the ledger key of a credential", key)
	}
	c, revision, err := get[rows.Cred](ctx, p.auth, key)
	if err == nil && revision == 0 {
		err = refuse(NotFound, "the ledger has no entry %s", key)
	}
	return credentialOf(c), explain(err)
}

func (p *Plane) credentials(ctx context.Context, f rows.Family) ([]Credential, error) {
	stored, err := list[rows.Cred](ctx, p.auth, f.Cred("*"))
	creds := make([]Credential, len(stored))
	for i, c := range stored {
		creds[i] = credentialOf(c)
	}
	return creds, explain(err)
}

// Aliases lists, in order, the principals that were ever activated. The argument like filters them; an empty owner or actor matches all.
func (p *Plane) Aliases(ctx context.Context, like wire.Principal) ([]wire.Principal, error) {
	if err := checkPrincipal(wire.Principal{Owner: cmp.Or(like.Owner, wire.OpenOwner), Actor: cmp.Or(like.Actor, "any")}); err != nil {
		return nil, err
	}
	pattern := rows.HeadKey(wire.Principal{Owner: cmp.Or(like.Owner, "*"), Actor: cmp.Or(like.Actor, "*")})
	heads, err := list[rows.Head](ctx, p.records, pattern)
	if err != nil {
		return nil, explain(err)
	}
	var found []wire.Principal
	for _, h := range heads {
		found = append(found, wire.Principal{Owner: h.Owner, Actor: h.Actor})
	}
	slices.SortFunc(found, func(a, b wire.Principal) int { return cmp.Compare(a.Dot(), b.Dot()) })
	return slices.Compact(found), nil
}
