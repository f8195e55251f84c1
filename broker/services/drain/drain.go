// Package drain resolves open obligations for the authority plane: those bound to a retiring lifecycle (§13.1), and those admitted under an
// endpoint's old policy (§13.6). Start in drain.go.
//
// It keeps no state. Every write is create-only or a compare-and-set, and each attempt finds its work in the obligation entries.
package drain

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// parallel limits how many entries are processed at once, and so how many logins are open.
const parallel = 16

// The roles of a drain. Each connects as the principal local.<role>_<hash of the operation's id>.
const (
	applier    = "epapl"
	reconciler = "eprec"
	canceller  = "epcan"
	cleaner    = "epcln"
	executor   = "epexe"
)

// Drainer runs drains with functions that the plane provides. They must be safe for concurrent use.
type Drainer struct {
	Space ep.Space
	// Dial connects with a new credential of a profile, in the account of the records. It must apply the options.
	Dial func(ctx context.Context, profile string, params map[string]any, options ...nats.Option) (*nats.Conn, error)
	// Scan uses the plane's scanner of the records bucket. It returns all entries that match, or an error.
	Scan func(ctx context.Context, pattern string) ([]ledger.Row, error)
	// Revoke revokes the credentials of connections that Dial opened and that are now closed, and returns when every server refuses them.
	Revoke func(ctx context.Context, conns []*nats.Conn) error
	// Evict returns when no server has a connection of the principal.
	Evict func(ctx context.Context, principal string) error
	Now   func() time.Time
}

// operation is one attempt at a drain.
type operation struct {
	*Drainer
	id      string
	pattern string
	retires *ep.Retirement // nil when draining for a policy change
	why     *ep.Error      // the error that rejected callers get
}

// Retire returns when all work that is bound to a lifecycle has ended, and no principal of the operation can write any more.
// The lifecycle must be in the state retiring. If it has no obligations, Retire makes only one scan.
func (d *Drainer) Retire(ctx context.Context, opID, uid string) error {
	o := &operation{d, opID, "oblig." + uid + ".>", &ep.Retirement{OpID: opID, Target: uid}, ep.Refuse(ep.Expired, "lifecycle %s is retired", uid)}
	return forPlane(o.retire(ctx))
}

// forPlane wraps [admission.ErrDamaged] in [ledger.ErrCorrupt], which the plane recognizes.
func forPlane(err error) error {
	if errors.Is(err, admission.ErrDamaged) {
		return fmt.Errorf("%w: %w", ledger.ErrCorrupt, err)
	}
	return err
}

func (o *operation) retire(ctx context.Context) error {
	rows, err := o.quiesce(ctx)
	if err != nil {
		return err
	}
	// Derive the principals to evict from the entries, not from this attempt's logins: an earlier attempt may still be connected.
	var repairs, cleaners []string
	for _, r := range rows {
		switch {
		case r.State == ep.Rejected:
		case r.Decision == ep.BySelf:
			repairs = append(repairs, applier)
		case r.Pool() == "":
			repairs = append(repairs, canceller)
		default:
			repairs, cleaners = append(repairs, reconciler), []string{cleaner, executor}
		}
	}
	if err := o.evict(ctx, repairs); err != nil {
		return err
	}
	rows = slices.DeleteFunc(rows, func(r admission.Row) bool { return !r.Open() }) // only pool work is still open
	if err := o.cleanPools(ctx, rows); err != nil {
		return err
	}
	if err := o.evict(ctx, cleaners); err != nil {
		return err
	}
	return o.eachRow(ctx, rows, func(ctx context.Context, m *mediator, r admission.Row) error { return m.Advance(ctx, &r, ep.Terminal) })
}

// Policy returns when no admission under the endpoint's old policy is in progress. The new policy must be staged. Accepted work continues.
func (d *Drainer) Policy(ctx context.Context, endpoint string) error {
	o := &operation{d, "policy " + endpoint, "oblig.*." + ep.Token(endpoint) + ".>", nil,
		ep.Refuse(ep.FailedPrecondition, "the policy of %s has changed; submit again with a new id", endpoint)}
	_, err := o.quiesce(ctx)
	return forPlane(err)
}

// quiesce scans the obligations and resolves them, until a scan finds nothing left to do. It returns the entries of that last scan.
func (o *operation) quiesce(ctx context.Context) ([]admission.Row, error) {
	for pause := time.Duration(0); ; pause = 50 * time.Millisecond {
		stored, err := o.Scan(ctx, o.pattern)
		if err != nil {
			return nil, err
		}
		var all, unsettled []admission.Row
		for _, s := range stored {
			r, err := admission.Parse(o.Space, store.Entry{Key: s.Key, Seq: s.Revision, Data: s.Value})
			if err != nil {
				return nil, err
			}
			if all = append(all, r); o.unsettled(r) {
				unsettled = append(unsettled, r)
			}
		}
		if len(unsettled) == 0 {
			return all, nil
		} else if err := retry.Sleep(ctx, pause); err != nil {
			return nil, err
		} else if err := o.eachRow(ctx, unsettled, o.settle); err != nil {
			return nil, err
		}
	}
}

func (o *operation) unsettled(r admission.Row) bool {
	if !r.Open() || o.retires == nil && r.PolicyRevision == 0 {
		return false
	}
	return r.State == ep.Provisional || r.Decision == ep.BySelf || o.retires != nil && r.Pool() == ""
}

// mediator is an endpoint's mediator, plus a connection that can look into the endpoint's pools.
type mediator struct {
	*admission.Mediator
	probe *nats.Conn // profile canonicalizer, used only for reads; nil if no entry has a pool
}

// eachEndpoint groups the entries by endpoint, and calls do for each group in turn.
func (o *operation) eachEndpoint(ctx context.Context, rows []admission.Row, do func(*mediator, []admission.Row) error) error {
	byEndpoint := map[string][]admission.Row{}
	for _, r := range rows {
		byEndpoint[r.Work.Endpoint] = append(byEndpoint[r.Work.Endpoint], r)
	}
	one := func(endpoint string, rows []admission.Row) error {
		nc, err := o.dial(ctx, admission.Profile, "", map[string]any{"endpoint": endpoint})
		if err != nil {
			return err
		}
		defer nc.Close()
		m := &mediator{Mediator: admission.New(nc, o.Space, endpoint, o.Now)}
		if slices.ContainsFunc(rows, func(r admission.Row) bool { return r.Pool() != "" }) {
			if m.probe, err = o.dial(ctx, "canonicalizer", "", map[string]any{"endpoint": endpoint}); err != nil {
				return err
			}
			defer m.probe.Close()
		}
		return do(m, rows)
	}
	for _, endpoint := range slices.Sorted(maps.Keys(byEndpoint)) {
		if err := one(endpoint, byEndpoint[endpoint]); err != nil {
			return err
		}
	}
	return nil
}

func (o *operation) eachRow(ctx context.Context, rows []admission.Row, do func(context.Context, *mediator, admission.Row) error) error {
	return o.eachEndpoint(ctx, rows, func(m *mediator, rows []admission.Row) error {
		return together(ctx, rows, func(ctx context.Context, r admission.Row) error { return do(ctx, m, r) })
	})
}

// together calls do for the items concurrently, and starts no further call after an error.
func together[T any](ctx context.Context, all []T, do func(context.Context, T) error) error {
	g, failed := errgroup.WithContext(ctx)
	g.SetLimit(parallel)
	for _, one := range all {
		g.Go(func() error {
			if err := failed.Err(); err != nil {
				return err
			}
			return do(failed, one)
		})
	}
	return g.Wait()
}

// actor returns the actor name under which the operation connects in a role.
func (o *operation) actor(role string) string {
	return role + "_" + strings.TrimPrefix(ep.Digest([]byte(o.id)), "sha256:")[:32]
}

// dial opens a connection that does not reconnect, so that one eviction ends it.
func (o *operation) dial(ctx context.Context, profile, role string, params map[string]any) (*nats.Conn, error) {
	if role != "" {
		params["actor"] = o.actor(role)
	}
	nc, err := o.Dial(ctx, profile, params, nats.NoReconnect())
	if err != nil {
		return nil, fmt.Errorf("connect as %s: %w", profile, err)
	}
	return nc, nil
}

func (o *operation) evict(ctx context.Context, roles []string) error {
	slices.Sort(roles)
	return together(ctx, slices.Compact(roles), func(ctx context.Context, role string) error {
		if err := o.Evict(ctx, "local."+o.actor(role)); err != nil {
			return fmt.Errorf("evict local.%s: %w", o.actor(role), err)
		}
		return nil
	})
}
