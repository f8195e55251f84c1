package duty

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Registry reads registrations and mappings from the leader on every call. It caches only contracts, by their digests.
type Registry struct {
	Records   store.Store // read with the profile mapping-reader
	space     ep.Space
	artifacts *nats.Conn
	contracts sync.Map // maps an endpoint to its last resolved *ep.Contract
}

// OpenRegistry opens the registry's connections in group g.
func OpenRegistry(ctx context.Context, g *Group) (*Registry, error) {
	records, err := g.Dial(ctx, "mapping-reader", InAuthority, nil)
	if err != nil {
		return nil, err
	}
	artifacts, err := g.Dial(ctx, "read-mediator", InAuthority, Params{"endpoint": ep.Delivery})
	return NewRegistry(g.Space, records, artifacts), err
}

// NewRegistry returns a registry on two connections: one that may read the records, and one that may read artifacts.
func NewRegistry(space ep.Space, records, artifacts *nats.Conn) *Registry {
	return &Registry{Records: store.Bucket(records, space.Bucket("records")), space: space, artifacts: artifacts}
}

// Read reads a record into value, and returns its revision: 0 if there is none. A deletion marker is an error.
func Read(ctx context.Context, records store.Store, key string, value any) (uint64, error) {
	e, err := records.Get(ctx, key)
	if err != nil || e.Seq == 0 {
		return 0, err
	} else if err := ep.Unmarshal(e.Data, value); err != nil {
		return 0, fmt.Errorf("%s: %s is damaged: %w", records.Name, key, err)
	}
	return e.Seq, nil
}

// Mapping reads which lifecycle and epoch a principal currently has. It returns the zero value if there is no such record.
func Mapping(ctx context.Context, records store.Store, principal string) (m ep.Mapping, err error) {
	if _, err := wire.ParsePrincipal(principal); err != nil {
		return m, ep.Refuse(ep.BadRequest, "%.140q is not a principal", principal)
	}
	revision, err := Read(ctx, records, ep.MappingKey(principal), &m)
	if m.Revision = revision; err == nil && revision != 0 && m.Owner+"."+m.Actor != principal {
		err = fmt.Errorf("%s: %s is damaged: it names another principal", records.Name, ep.MappingKey(principal))
	}
	return m, err
}

// Instance reads the registration of an instance, and the mapping of its principal, which has the instance's epoch.
// An instance that is not registered, or whose principal is not active, is refused.
func Instance(ctx context.Context, records store.Store, endpoint, instance string) (spec ep.ServiceSpec, m ep.Mapping, err error) {
	if !wire.ValidEndpoint(endpoint) || !ep.ValidUID(instance) {
		return spec, m, ep.Refuse(ep.BadRequest, "%.80q of %.80q is not a valid instance", instance, endpoint)
	}
	if revision, err := Read(ctx, records, ep.ServiceKey(endpoint, instance, "spec"), &spec); err != nil {
		return spec, m, err
	} else if revision == 0 {
		return spec, m, ep.Refuse(ep.PermissionDenied, "instance %s of %s is not registered", instance, endpoint)
	}
	if m, err = Mapping(ctx, records, spec.Principal); err == nil && m.State != "active" {
		err = ep.Refuse(ep.Expired, "instance %s of %s is retired", instance, endpoint)
	}
	return spec, m, err
}

// Artifact returns the stored bytes of a digest, or nil. They are not verified.
func (r *Registry) Artifact(ctx context.Context, digest string) ([]byte, error) {
	if !ep.ValidDigest(digest) {
		return nil, ep.Refuse(ep.BadRequest, "%.80q is not a digest", digest)
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	msg, err := r.artifacts.RequestWithContext(ctx, "$JS.API.DIRECT.GET."+r.space.Stream("EPC")+"."+r.space.Artifact(digest), nil)
	if err != nil {
		return nil, fmt.Errorf("artifact %s: %w", digest, err)
	} else if status := msg.Header.Get("Status"); status == "404" {
		return nil, nil
	} else if status != "" {
		return nil, fmt.Errorf("artifact %s: status %s", digest, status)
	}
	return msg.Data, nil
}

// Endpoint is a registered endpoint.
type Endpoint struct {
	ep.Govern
	Contract *ep.Contract
}

// Lookup reads an endpoint. The error is [ep.NotFound] until its first registration has finished.
func (r *Registry) Lookup(ctx context.Context, name string) (*Endpoint, error) {
	if !wire.ValidEndpoint(name) {
		return nil, ep.Refuse(ep.BadRequest, "%.80q is not a valid endpoint name", name)
	}
	e := new(Endpoint)
	if _, err := Read(ctx, r.Records, ep.GovernKey(name), &e.Govern); err != nil {
		return nil, err
	} else if e.Endpoint != name || len(e.ClusterDigests) == 0 {
		return nil, ep.Refuse(ep.NotFound, "%s is not registered", name)
	}
	var err error
	e.Contract, err = r.Contract(ctx, name, e.ClusterDigests)
	return e, err
}

// Contract builds an endpoint's contract from the command clusters with the given digests.
func (r *Registry) Contract(ctx context.Context, endpoint string, digests []string) (*ep.Contract, error) {
	if kept, ok := r.contracts.Load(endpoint); ok && slices.Equal(kept.(*ep.Contract).Digests, digests) {
		return kept.(*ep.Contract), nil
	}
	c, err := ep.Resolve(digests, func(digest string) ([]byte, error) {
		document, err := r.Artifact(ctx, digest)
		if err == nil && document == nil {
			err = errors.New("artifact " + digest + " is missing") // it may be missing only on the follower that answered
		}
		return document, err
	})
	if err == nil {
		r.contracts.Store(endpoint, c)
	}
	return c, err
}

// Current refuses an instance whose epoch was ended by a takeover or a retirement. It returns the lifecycle that the instance runs as.
func Current(ctx context.Context, records store.Store, endpoint string, self ep.Incarnation) (ep.Caller, error) {
	spec, m, err := Instance(ctx, records, endpoint, self.Instance)
	if err == nil && m.Epoch != self.Epoch {
		err = ep.Refuse(ep.Expired, "%s is superseded: the current epoch is %d", self, m.Epoch)
	}
	return ep.Caller{ID: spec.Principal, UID: m.UID}, err
}

// Trust returns a verifier that reads the space's trusted signing keys. Use it for one verification.
func (r *Registry) Trust(ctx context.Context, now time.Time) *ep.Trust {
	return &ep.Trust{Space: r.space, Now: now, Read: func(key string) ([]byte, error) {
		e, err := r.Records.Get(ctx, key)
		return e.Data, err
	}}
}
