package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The restart limits for agents, and for policies that set none (§13.6).
const defaultMaxRestarts, defaultWindowMs = 3, 60_000

// key returns the key of the holder's status record. An agent's record is below the endpoint manager, and has no spec (docs/design/cotal.md#the-manager).
func (h Holder) key() string {
	return ep.ServiceKey(cmp.Or(h.Endpoint, ep.Manager), cmp.Or(h.Instance, h.UID), "status")
}

// running reports whether the status says that a process is running in its epoch.
func running(s ep.ServiceStatus) bool { return s.State == ep.Starting || s.State == ep.Ready }

func parseStatus(e store.Entry) (s ep.ServiceStatus, err error) {
	if e.Seq == 0 {
		return s, nil
	}
	if err = ep.UnmarshalClosed(e.Data, &s); err == nil && s.RetiredAt != 0 && s.State != ep.Escalated {
		err = errors.New("it is marked as retired but is not escalated")
	}
	for i := 1; i < len(s.Restarts) && err == nil; i++ {
		if s.Restarts[i].Epoch <= s.Restarts[i-1].Epoch {
			err = errors.New("the epochs of its restarts are not ascending")
		}
	}
	if err != nil {
		return s, fmt.Errorf("%s is damaged: %w", e.Key, err)
	}
	return s, nil
}

func (m *manager) status(ctx context.Context, h Holder) (ep.ServiceStatus, uint64, error) {
	e, err := m.records.Get(ctx, h.key())
	if err != nil {
		return ep.ServiceStatus{}, 0, err
	}
	s, err := parseStatus(e)
	return s, e.Seq, err
}

// edit applies change to a status, writes it if change returns true, and returns the stored status.
func (m *manager) edit(ctx context.Context, h Holder, change func(*ep.ServiceStatus) bool) (ep.ServiceStatus, error) {
	e, err := m.records.Edit(ctx, h.key(), func(old store.Entry) ([]byte, error) {
		s, err := parseStatus(old)
		if err != nil || !change(&s) {
			return nil, err
		}
		return ep.Marshal(s)
	})
	if err != nil {
		return ep.ServiceStatus{}, err
	}
	return parseStatus(e)
}

// move changes the state in a status record, but only if the record shows a running process in the given epoch.
func (m *manager) move(ctx context.Context, h Holder, epoch uint64, state string) error {
	_, err := m.edit(ctx, h, func(s *ep.ServiceStatus) bool {
		may := s.Epoch == epoch && running(*s) && s.State != state
		s.State = state
		return may
	})
	return err
}

// withRestart returns the status after the process of an epoch has died, or nil if that death is already recorded.
func withRestart(s ep.ServiceStatus, epoch uint64, now time.Time, p ep.Policy) (*ep.ServiceStatus, error) {
	at := now.UnixMilli()
	if n := len(s.Restarts); n > 0 && at < s.Restarts[n-1].At {
		return nil, ep.Refuse(ep.FailedPrecondition, "the clock is %d ms behind the newest restart", s.Restarts[n-1].At-at)
	} else if s.State == ep.Escalated || epoch != s.Epoch || n > 0 && s.Restarts[n-1].Epoch >= epoch {
		return nil, nil
	}
	since := at - int64(cmp.Or(p.RestartWindowMs, defaultWindowMs))
	s.Restarts = append(slices.DeleteFunc(slices.Clone(s.Restarts), func(r ep.Restart) bool { return r.At <= since }), ep.Restart{Epoch: epoch, At: at})
	if s.State = ep.Restarting; uint64(len(s.Restarts)) > cmp.Or(p.MaxRestarts, defaultMaxRestarts) {
		s.State = ep.Escalated
	}
	return &s, nil
}

// lockedMediator serializes the guarded writes of one endpoint.
type lockedMediator struct {
	sync.Mutex
	*admission.Mediator
	settled bool // true if no earlier write is left open
}

// mediate calls use with the endpoint's mediator. It first finishes or rejects the writes that this copy or an earlier one left open.
func (m *manager) mediate(ctx context.Context, h Holder, use func(*admission.Mediator) error) error {
	endpoint := cmp.Or(h.Endpoint, ep.Manager)
	m.mu.Lock()
	n := cmp.Or(m.mediators[endpoint], new(lockedMediator))
	m.mediators[endpoint] = n
	m.mu.Unlock()
	n.Lock()
	defer n.Unlock()
	if n.Mediator == nil {
		nc, err := m.work.Dial(ctx, admission.Profile, duty.InAuthority, duty.Params{"endpoint": endpoint})
		if err != nil {
			return err
		}
		n.Mediator = admission.New(nc, m.Space, endpoint, m.Now)
	}
	if !n.settled {
		if err := n.Recover(ctx, m.Self, m.records.Update); err != nil {
			return err
		}
	}
	err := use(n.Mediator)
	n.settled = err == nil
	return err
}

// policy returns the enforced policy and its revision. Both are zero for an agent, and for an endpoint without a policy.
func (m *manager) policy(ctx context.Context, med *admission.Mediator, h Holder) (ep.Policy, uint64, error) {
	var head ep.Govern
	if h.Endpoint == "" {
		return ep.Policy{}, 0, nil
	} else if _, err := duty.Read(ctx, m.records, ep.GovernKey(h.Endpoint), &head); err != nil || head.EnforcedPolicyKey+head.PendingPolicyKey == "" {
		return ep.Policy{}, 0, err
	}
	return med.Policy(ctx)
}

// noteRestart counts the death of a process once. The write is admitted only while the lifecycle and the policy are unchanged (§13.6).
func (m *manager) noteRestart(ctx context.Context, med *admission.Mediator, h Holder, epoch uint64) error {
	policy, pinned, err := m.policy(ctx, med, h)
	if err != nil {
		return err
	}
	status, revision, err := m.status(ctx, h)
	if err != nil || h.Endpoint == "" && !running(status) { // the process was stopped meanwhile
		return err
	}
	next, err := withRestart(status, epoch, m.Now(), policy)
	if next == nil {
		return err
	}
	claim := admission.Claim{Caller: m.Self, Target: new(h.Target())}
	if pinned != 0 {
		claim.Under = func(_ ep.Policy, enforced uint64) error {
			if enforced != pinned {
				return ep.Refuse(ep.Conflict, "the policy has changed")
			}
			return nil
		}
	}
	value, err := ep.Marshal(next)
	if err == nil {
		err = med.Commit(ctx, claim, admission.Intent{Key: h.key(), BaseRevision: revision, Value: value}, m.records.Update)
	}
	if err == nil {
		m.Count(service, next.State)
	}
	return err
}

// retireEscalated retires a lifecycle that has exceeded its restart limit, and then sets RetiredAt. It is retried until that is stored.
func (m *manager) retireEscalated(ctx context.Context, h Holder, s ep.ServiceStatus) error {
	if s.RetiredAt != 0 {
		return nil
	}
	m.Log.Error("escalated", "service", service, "program", h.Program, "principal", h.ID, "restarts", len(s.Restarts))
	if err := m.Plane.Retire(ctx, h.Caller); err != nil && ep.CodeOf(err) != ep.Expired { // Expired: the alias already has a new lifecycle
		return err
	}
	_, err := m.edit(ctx, h, func(s *ep.ServiceStatus) bool {
		unmarked := s.RetiredAt == 0
		s.RetiredAt = m.Now().UnixMilli()
		return unmarked
	})
	return err
}
