package admission

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// proofLife is how long a [Proof] stays valid after the mediator has checked the lifecycle and the policy.
const proofLife = 30 * time.Second

// Claim describes the work that a writer wants admitted. Target, Under or both must be set.
type Claim struct {
	Caller ep.Caller  // taken from the request's subject
	Target *ep.Target // the lifecycle that the work is bound to
	// Under is set for work that needs the endpoint's policy. It is called with the enforced policy before anything is written, and may
	// refuse.
	Under func(policy ep.Policy, revision uint64) error
}

// Proof shows that an obligation's lifecycle and policy were still current after its entry was stored. Only the mediator creates proofs.
type Proof struct {
	row     Row
	expires time.Time
}

// Row returns the obligation. The decision must copy its SourceSeq and MappingRevision.
func (p *Proof) Row() Row { return p.row }

// Within returns a context that ends when the proof expires. Use it for the write that the proof allows.
func (p *Proof) Within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithDeadline(ctx, p.expires)
}

// Admit creates the obligation entry for work that is about to be accepted, or reuses an existing entry for the same work.
func (m *Mediator) Admit(ctx context.Context, c Claim, d *ep.Decision) (*Proof, error) {
	return m.admit(ctx, c, d.ID, ep.Obligation{Decision: ep.ByFact, Fingerprint: d.Fingerprint, SourceSeq: d.SourceSeq, Route: d.Route})
}

func (m *Mediator) admit(ctx context.Context, c Claim, id string, want ep.Obligation) (*Proof, error) {
	r := Row{Obligation: want, Work: ep.Work{Space: m.space, Endpoint: m.endpoint, Caller: c.Caller, ID: id}, Target: ep.NoTarget}
	if !r.Work.Valid() || c.Target == nil && c.Under == nil || c.Target != nil && !c.Target.Caller().Valid() {
		return nil, ep.Refuse(ep.BadRequest, "an obligation needs a caller, an id, and a target or a policy")
	}
	m.busy.Store(true)
	if err := m.pin(ctx, c, &r); err != nil {
		return nil, err
	}
	r, err := m.join(ctx, r)
	if err != nil {
		return nil, err
	}
	expires := time.Now().Add(proofLife)
	err = m.recheck(ctx, c, r)
	if refusal, ok := errors.AsType[*ep.Error](err); ok {
		if _, err := m.Settle(ctx, &r, refusal); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, err
	}
	return &Proof{r, expires}, nil
}

// pin checks the target and the policy, and records their revisions in r. It runs before the entry is created, so a refusal leaves no entry.
func (m *Mediator) pin(ctx context.Context, c Claim, r *Row) error {
	if c.Target != nil {
		head, err := m.Current(ctx, *c.Target)
		if err != nil {
			return err
		}
		r.Target, r.MappingRevision = c.Target.UID, head.Revision
	}
	if c.Under == nil {
		return nil
	}
	policy, revision, err := m.Policy(ctx)
	if r.PolicyRevision = revision; err != nil {
		return err
	}
	return c.Under(policy, revision)
}

// join creates the entry, or returns the existing entry if it is for the same work.
func (m *Mediator) join(ctx context.Context, want Row) (Row, error) {
	want.State, want.OpID = ep.Provisional, rand.Text()
	data, err := ep.Marshal(want.Obligation)
	if err != nil {
		return want, err
	}
	e, err := m.records.Create(ctx, want.Key(), data)
	if errors.Is(err, store.ErrMarker) {
		return want, damaged(want.Key(), store.ErrMarker)
	} else if err != nil {
		return want, err
	}
	r, err := Parse(m.space, e)
	if err != nil {
		return r, err
	}
	same := r.Decision == want.Decision && r.Fingerprint == want.Fingerprint && r.Route == want.Route && r.CommitKey == want.CommitKey &&
		r.CommitDigest == want.CommitDigest && (r.Decision == ep.ByFact || *r.CommitBaseRevision == *want.CommitBaseRevision) &&
		(r.PolicyRevision == 0) == (want.PolicyRevision == 0)
	if !same || r.State == ep.Rejected || r.State == ep.Terminal && r.Decision == ep.ByFact {
		return r, ep.Refuse(ep.Conflict, "the id %s was already used for other work, or its work has ended", r.Work.ID)
	}
	return r, nil
}

// recheck verifies that the target and the policy are unchanged since pin. A drain changes one of them before it scans, so none is missed.
func (m *Mediator) recheck(ctx context.Context, c Claim, r Row) error {
	if c.Target != nil {
		pinned := *c.Target
		pinned.MappingRevision = r.MappingRevision
		if _, err := m.Current(ctx, pinned); err != nil {
			return err
		}
	}
	if r.PolicyRevision == 0 {
		return nil
	}
	g, err := m.govern(ctx)
	if err == nil && g.EnforcedPolicyRevision != r.PolicyRevision {
		return ep.Refuse(ep.FailedPrecondition, "the policy of %s has changed; submit again with a new id", m.endpoint)
	}
	return err
}

// Settle rejects a provisional entry, unless its writer has already stored an acceptance. In that case (class epf) it returns the acceptance
// and leaves the entry provisional. The caller advances the entry once the work is in its pool, so an accepted entry always implies enqueued
// work.
func (m *Mediator) Settle(ctx context.Context, r *Row, why *ep.Error) (*ep.Decision, error) {
	if r.State != ep.Provisional {
		return nil, nil
	} else if r.Decision == ep.BySelf {
		return nil, m.Advance(ctx, r, ep.Rejected)
	}
	data, err := ep.MarshalCanonical(ep.Decision{V: 1, ID: r.Work.ID, Decision: ep.Rejected, Fingerprint: r.Fingerprint,
		Caller: r.Work.Caller, SourceSeq: r.SourceSeq, TS: m.now().UnixMilli(), Error: why.Reason()})
	if err != nil {
		return nil, err
	}
	e, err := m.facts.Create(ctx, r.Work.Fact("dec"), data)
	if err != nil {
		return nil, err
	}
	d, err := m.bind(*r, e)
	if err != nil || d != nil {
		return d, err
	}
	return nil, m.Advance(ctx, r, ep.Rejected)
}

// bind returns the stored decision if it accepts the entry's work, and nil if it is a rejection or is for other work.
func (m *Mediator) bind(r Row, e store.Entry) (*ep.Decision, error) {
	d, err := ep.ParseDecision(m.space, m.endpoint, e.Key, e.Data)
	switch {
	case err != nil:
		return nil, damaged(e.Key, errors.Unwrap(err))
	case d.Decision != ep.Accepted || d.Fingerprint != r.Fingerprint:
		return nil, nil
	case d.SourceSeq != r.SourceSeq || d.Route != r.Route || targetOf(d) != r.Target:
		return nil, damaged(e.Key, "it does not match its obligation")
	}
	return d, nil
}

func targetOf(d *ep.Decision) string {
	if d.Target == nil {
		return ep.NoTarget
	}
	return d.Target.UID
}

// Acceptance returns the stored decision for an accepted obligation of the class epf.
func (m *Mediator) Acceptance(ctx context.Context, r Row) (*ep.Decision, error) {
	e, err := m.facts.Get(ctx, r.Work.Fact("dec"))
	if err != nil {
		return nil, err
	}
	var d *ep.Decision
	if e.Seq != 0 {
		d, err = m.bind(r, e)
	}
	if d == nil && err == nil {
		err = damaged(r.Key(), "its state is accepted, but there is no matching decision")
	}
	return d, err
}

// Follow moves an obligation to the state that matches the stored decision. proof is nil if another attempt made the decision.
func (m *Mediator) Follow(ctx context.Context, d *ep.Decision, proof *Proof) (err error) {
	if proof != nil && (d.Decision != ep.Accepted || d.Fingerprint != proof.row.Fingerprint) {
		if err := m.Advance(ctx, &proof.row, ep.Rejected); err != nil {
			return err
		}
		proof = nil
	}
	var r Row
	if d.Decision != ep.Accepted || d.Target == nil && d.Pool() == "" {
		return nil
	} else if proof != nil {
		r = proof.row
	} else if r, err = m.load(ctx, d.Work(m.space, m.endpoint).ObligationKey(targetOf(d))); err != nil {
		return err
	}
	return m.Advance(ctx, &r, ep.Accepted)
}
