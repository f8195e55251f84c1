package admission

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// End says whether accepted work has ended, and how.
type End int

// The values of End.
const (
	NotEnded End = iota
	Ended
	Retired // a retirement has ended the work; its item may still be in the pool
)

// Completion returns the subject on which the end of the accepted work is recorded.
func Completion(space ep.Space, endpoint string, d *ep.Decision) string {
	switch w := d.Work(space, endpoint); {
	case d.Pool() != "":
		return w.Fact("wrk." + d.Pool())
	case d.Request.GoalID != "":
		return d.Goal(space, endpoint).Fact("goal", "result")
	default:
		return w.Fact("eff")
	}
}

// EndOf reads the fact that records the end of accepted work. A fact on that subject that does not match the acceptance is [ErrDamaged].
func EndOf(ctx context.Context, facts store.Store, space ep.Space, endpoint string, d *ep.Decision) (End, error) {
	e, err := facts.Get(ctx, Completion(space, endpoint, d))
	if err != nil || e.Seq == 0 {
		return NotEnded, err
	}
	end, fits := Ended, false
	switch {
	case d.Pool() != "":
		var s ep.Settlement
		if fits = ep.Unmarshal(e.Data, &s) == nil && settles(&s, d); s.Disposition == ep.WorkRetired {
			end = Retired
		}
	case d.Request.GoalID != "":
		var r ep.Result
		fits = ep.Unmarshal(e.Data, &r) == nil && r.V == 1 && r.GoalID == d.Request.GoalID && r.Fingerprint == d.Fingerprint && r.State.Terminal()
	default:
		var f ep.Effect
		fits = ep.UnmarshalClosed(e.Data, &f) == nil && f.V == 1 && f.ID == d.ID && f.Caller == d.Caller && f.Fingerprint == d.Fingerprint &&
			f.SourceSeq == d.SourceSeq && (f.Outcome == "ran" && f.Cancelled == nil ||
			f.Outcome == "cancelled" && f.Cancelled != nil && f.Cancelled.Target == targetOf(d))
	}
	if !fits {
		return NotEnded, damaged(e.Key, "it does not match the acceptance that it should complete")
	}
	return end, nil
}

// End is [EndOf] with the mediator's login.
func (m *Mediator) End(ctx context.Context, d *ep.Decision) (End, error) {
	return EndOf(ctx, m.facts, m.space, m.endpoint, d)
}

func settles(s *ep.Settlement, d *ep.Decision) bool {
	return s.V == 1 && s.ID == d.ID && s.Caller == d.Caller && s.Fingerprint == d.Fingerprint && s.SourceSeq == d.SourceSeq &&
		(s.Disposition == ep.WorkCommitted || s.Disposition == ep.WorkExpired || s.Disposition == ep.WorkRetired && s.Retired != nil)
}

// SettleItem ends pool work that has expired, or whose target is being retired by the retirement by. It checks this against the stored
// acceptance, and refuses all other work. It settles the lease first and copies the fact from it, so an earlier commit wins. nc has the
// profile retirement-executor or commit.
func SettleItem(ctx context.Context, nc *nats.Conn, w ep.Work, pool string, by *ep.Retirement, now time.Time) error {
	records, facts := store.Bucket(nc, w.Space.Bucket("records")), store.Stream(nc, w.Space.Stream("EPF"))
	e, err := facts.Get(ctx, w.Fact("dec"))
	if err != nil {
		return err
	}
	d, err := ep.ParseDecision(w.Space, w.Endpoint, e.Key, e.Data)
	if err != nil || d.Decision != ep.Accepted || d.Pool() != pool || pool == "" {
		return ep.Refuse(ep.FailedPrecondition, "%s was not accepted into the pool %s", e.Key, pool)
	}
	s := &ep.Settlement{V: 1, ID: d.ID, Fingerprint: d.Fingerprint, Caller: d.Caller, SourceSeq: d.SourceSeq, TS: now.UnixMilli()}
	switch {
	case by != nil && d.Target != nil && d.Target.UID == by.Target:
		s.Disposition, s.Retired = ep.WorkRetired, by
	case s.TS >= d.WorkExpiry:
		s.Disposition = ep.WorkExpired
	default:
		return ep.Refuse(ep.PermissionDenied, "%s has not expired, and its target is not retired", w.Item(pool))
	}
	if s, err = settleLease(ctx, records, w.LeaseKey(pool), d, s); err != nil {
		return err
	}
	data, err := ep.MarshalCanonical(s)
	if err == nil {
		_, err = facts.Create(ctx, w.Fact("wrk."+pool), data)
	}
	return err
}

// settleLease stores s as the lease's final outcome, unless the lease already has one. It returns the stored outcome.
func settleLease(ctx context.Context, records store.Store, key string, d *ep.Decision, s *ep.Settlement) (*ep.Settlement, error) {
	var lease ep.Lease
	_, err := records.Edit(ctx, key, func(old store.Entry) ([]byte, error) {
		if lease = (ep.Lease{V: 1, SourceSeq: d.SourceSeq}); old.Seq != 0 {
			if err := ep.Unmarshal(old.Data, &lease); err != nil {
				return nil, damaged(key, err)
			}
		}
		if lease.Settled == nil {
			lease.Settled = s
			return ep.Marshal(lease)
		} else if !settles(lease.Settled, d) {
			return nil, damaged(key, "it settles other work")
		}
		return nil, nil
	})
	if errors.Is(err, store.ErrMarker) {
		err = damaged(key, store.ErrMarker)
	}
	return lease.Settled, err
}

// PoolDurable returns the only consumer of a pool.
func PoolDurable(nc *nats.Conn, space ep.Space, endpoint, pool string) *store.Durable {
	token := ep.Token(endpoint)
	return &store.Durable{Conn: nc, Stream: space.Stream("EPW"), Name: "pool_" + token + "_" + pool, Filter: space.Subject("epw", token, pool, ">")}
}

// MissingItem is the predicate of §13.6: it returns the item of an acceptance if the item is not in its pool and has not ended.
// The pool is read first, because an item leaves it only after its terminal fact is stored. nc has the profile canonicalizer.
func MissingItem(ctx context.Context, nc *nats.Conn, w ep.Work, d *ep.Decision) ([]byte, error) {
	item, err := d.Item()
	if err != nil {
		return nil, err
	}
	e, err := store.Stream(nc, w.Space.Stream("EPW")).Get(ctx, w.Item(d.Pool()))
	if err == nil && e.Seq != 0 && !bytes.Equal(e.Data, item) {
		err = damaged(e.Key, "it is not the item of its acceptance")
	}
	if err != nil || e.Seq != 0 {
		return nil, err
	}
	if end, err := EndOf(ctx, store.Stream(nc, w.Space.Stream("EPF")), w.Space, w.Endpoint, d); err != nil || end != NotEnded {
		return nil, err
	}
	return item, nil
}
