package manager

import (
	"context"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// A pool sends no notifications, so it is polled, with a backoff from firstPoll to lastPoll (§13.6).
const firstPoll, lastPoll = 50 * time.Millisecond, time.Second

// keepInstance runs the program of an instance. If no such instance is registered, it waits for "endpoint add".
func (m *manager) keepInstance(ctx context.Context, p Program) error {
	if err := m.reconcile(ctx, p); err != nil {
		return err
	}
	for warned := false; ; {
		var head ep.Govern
		if _, err := duty.Read(ctx, m.records, ep.GovernKey(p.Endpoint), &head); err != nil {
			return err
		}
		if id := head.Instances[p.Instance]; id != "" {
			h, err := m.holderOf(ctx, p, id)
			if err != nil {
				return err
			}
			warned = false
			u, _ := m.enter(h, p)
			if err := u.run(ctx); err != nil {
				return err
			}
		} else if !warned {
			warned = true
			m.Log.Warn("waiting", "service", service, "program", p.Name, "for", "the instance "+p.Instance+" of "+p.Endpoint,
				"hint", "cotalctl endpoint add registers it")
		}
		if err := retry.Sleep(ctx, lastPoll); err != nil {
			return err
		}
	}
}

func (m *manager) holderOf(ctx context.Context, p Program, id string) (Holder, error) {
	var spec ep.ServiceSpec
	if _, err := duty.Read(ctx, m.records, ep.ServiceKey(p.Endpoint, id, "spec"), &spec); err != nil {
		return Holder{}, err
	}
	head, err := duty.Mapping(ctx, m.records, spec.Principal)
	return Holder{ep.Caller{ID: spec.Principal, UID: head.UID}, p.Name, p.Endpoint, id}, err
}

// reconcile finishes retiring escalated instances. It finds them by their status records, because their names may already be unregistered.
func (m *manager) reconcile(ctx context.Context, p Program) error {
	for e, err := range m.records.List(ctx, ep.ServiceKey(p.Endpoint, "*", "status"), 0) {
		var status ep.ServiceStatus
		if err == nil {
			status, err = parseStatus(e)
		}
		if err == nil && status.State == ep.Escalated && status.RetiredAt == 0 {
			var h Holder
			if h, err = m.holderOf(ctx, p, strings.Split(e.Key, ".")[2]); err == nil {
				err = m.retireEscalated(ctx, h, status)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// activator watches the pools of a virtual endpoint, with logins that can only read their consumers' state.
type activator struct{ pools []*store.Durable }

func (m *manager) openActivator(ctx context.Context, endpoint string) (*activator, error) {
	e, err := m.Registry.Lookup(ctx, endpoint)
	if err != nil {
		return nil, err
	}
	a := new(activator)
	for _, pool := range e.Contract.Pools() {
		nc, err := m.Connect(ctx, duty.Login{Profile: "activator", Account: duty.InAuthority, Params: duty.Params{"endpoint": endpoint, "pool": pool}})
		if err != nil {
			a.close()
			return nil, err
		}
		a.pools = append(a.pools, admission.PoolDurable(nc, m.Space, endpoint, pool))
	}
	return a, nil
}

// waiting reports whether any pool has work, claimed or not. An unreadable or edited consumer is an error, not an empty pool.
func (a *activator) waiting(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, readWait)
	defer cancel()
	for _, pool := range a.pools {
		if info, err := pool.Info(ctx); err != nil || info.NumPending > 0 || info.NumAckPending > 0 {
			return err == nil, err
		}
	}
	return false, nil
}

func (a *activator) close() {
	for _, pool := range a.pools {
		pool.Conn.Close()
	}
}
