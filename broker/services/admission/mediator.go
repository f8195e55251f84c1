// Package admission is the mediator of §13.8. Work that is bound to a lifecycle, or admitted under a policy, first gets an obligation entry.
// A retirement or a policy change finds the work by that entry, and settles it. Start in admit.go.
//
// A refusal is an [*ep.Error]. After any other error the call can be retried.
package admission

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Profile is the profile of a mediator's connection, in the authority's account. Its parameter is endpoint.
const Profile = "admission-mediator"

// ErrDamaged marks a deletion marker, or an entry or fact that a conforming writer cannot have written. Retrying does not help.
var ErrDamaged = errors.New("damaged")

func damaged(key string, why any) error { return fmt.Errorf("%.400s is %w: %v", key, ErrDamaged, why) }

// Mediator owns the obligations of one endpoint. It is safe for concurrent use.
type Mediator struct {
	space          ep.Space
	endpoint       string
	records, facts store.Store
	now            func() time.Time
	busy           atomic.Bool // set if work was admitted since the last round of the sweep
}

// New returns a mediator for an endpoint. nc must be logged in with [Profile].
func New(nc *nats.Conn, space ep.Space, endpoint string, now func() time.Time) *Mediator {
	return &Mediator{space: space, endpoint: endpoint, now: now,
		records: store.Bucket(nc, space.Bucket("records")), facts: store.Stream(nc, space.Stream("EPF"))}
}

// get reads a record. Such records are never deleted, so a deletion marker is [ErrDamaged].
func (m *Mediator) get(ctx context.Context, key string) (store.Entry, error) {
	e, err := m.records.Get(ctx, key)
	if errors.Is(err, store.ErrMarker) {
		err = damaged(key, store.ErrMarker)
	}
	return e, err
}

// read decodes a record, and returns its revision: 0 if there is none.
func (m *Mediator) read(ctx context.Context, key string, value any) (uint64, error) {
	e, err := m.get(ctx, key)
	if err != nil || e.Seq == 0 {
		return 0, err
	} else if err := ep.Unmarshal(e.Data, value); err != nil {
		return 0, damaged(key, err)
	}
	return e.Seq, nil
}

// Current reads the entry that maps the target's alias to a lifecycle. It refuses unless the target's lifecycle is the active one.
func (m *Mediator) Current(ctx context.Context, t ep.Target) (head ep.Mapping, err error) {
	key := ep.MappingKey(t.Caller().ID)
	revision, err := m.read(ctx, key, &head)
	if head.Revision = revision; err != nil {
		return head, err
	} else if revision != 0 && (head.Owner != t.Owner || head.Actor != t.Actor) {
		return head, damaged(key, "it names another principal")
	} else if refusal := head.Current(t); refusal != nil {
		return head, refusal
	}
	return head, nil
}

// govern reads the endpoint's governance record. It refuses while a new policy is staged but not yet enforced.
func (m *Mediator) govern(ctx context.Context) (g ep.Govern, err error) {
	switch _, err = m.read(ctx, ep.GovernKey(m.endpoint), &g); {
	case err != nil:
	case g.PendingPolicyKey != "":
		err = ep.Refuse(ep.FailedPrecondition, "%s is changing its policy; submit again with a new id", m.endpoint)
	case g.EnforcedPolicyKey == "":
		err = ep.Refuse(ep.FailedPrecondition, "%s has no policy", m.endpoint)
	}
	return g, err
}

// Policy reads the enforced policy of the mediator's endpoint and its revision. It refuses while a new one is staged.
func (m *Mediator) Policy(ctx context.Context) (policy ep.Policy, revision uint64, err error) {
	g, err := m.govern(ctx)
	if err != nil {
		return policy, 0, err
	}
	e, err := m.get(ctx, g.EnforcedPolicyKey)
	if err != nil {
		return policy, 0, err
	}
	if e.Seq == 0 || e.Seq != g.EnforcedPolicyRevision || ep.PolicyKey(m.endpoint, e.Data) != g.EnforcedPolicyKey {
		return policy, 0, damaged(g.EnforcedPolicyKey, "it is not the version that the governance head names")
	} else if err := ep.UnmarshalClosed(e.Data, &policy); err != nil {
		return policy, 0, damaged(g.EnforcedPolicyKey, err)
	}
	return policy, e.Seq, nil
}

// Row is a stored obligation.
type Row struct {
	ep.Obligation
	Work     ep.Work
	Target   string // a lifecycle UID, or ep.NoTarget
	Revision uint64
}

// Key is the entry's key.
func (r Row) Key() string { return r.Work.ObligationKey(r.Target) }

// Parse reads a stored obligation.
func Parse(space ep.Space, e store.Entry) (r Row, err error) {
	if r.Work, r.Target, err = ep.ParseObligationKey(space, e.Key); err == nil {
		r.Obligation, err = ep.ParseObligation(r.Target, e.Data)
	}
	if r.Revision = e.Seq; err != nil {
		return r, damaged(e.Key, err)
	}
	return r, nil
}

// load reads an entry that must exist.
func (m *Mediator) load(ctx context.Context, key string) (Row, error) {
	e, err := m.get(ctx, key)
	if err != nil {
		return Row{}, err
	} else if e.Seq == 0 {
		return Row{}, damaged(key, "it is missing")
	}
	return Parse(m.space, e)
}

// Advance moves an entry to state, if that is a legal next state. It then sets r to the stored entry, which another writer may have moved
// to a different state.
func (m *Mediator) Advance(ctx context.Context, r *Row, state string) error {
	from := ep.Provisional
	if state == ep.Terminal {
		from = ep.Accepted
	}
	for r.State == from {
		next := *r
		next.State = state
		data, err := ep.Marshal(next.Obligation)
		if err == nil {
			next.Revision, err = m.records.Update(ctx, r.Key(), data, r.Revision)
		}
		if errors.Is(err, store.ErrLost) {
			next, err = m.load(ctx, r.Key())
		}
		if err != nil {
			return err
		}
		*r = next
	}
	return nil
}
