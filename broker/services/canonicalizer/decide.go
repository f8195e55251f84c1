package canonicalizer

import (
	"cmp"
	"context"
	"fmt"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	// headroom is the part of max_payload that an acceptance must leave free: for its header, for the numbers that admission fills in, and
	// for the envelope of the reply that carries it to the caller.
	headroom = 2 << 10

	defaultWorkExpiryMs = 24 * 60 * 60 * 1000
)

// decide sets s.decision to the stored decision: this attempt's, or an earlier one for the same id.
func (c *canonicalizer) decide(ctx context.Context, s *submission) error {
	r, refusal := s.check()
	if refusal != nil {
		if err := c.checkContractCurrent(ctx); err != nil {
			return err
		}
		return c.publish(ctx, s, s.rejection(refusal, c.Now()))
	}
	if s.command.Action || s.command.Pool != "" || s.address.Mode != ep.Untargeted {
		// Look for an earlier decision first, so that a repeated id writes no goal binding or obligation. For other commands, publish finds it.
		if e, err := c.facts.Get(ctx, s.work().Fact("dec")); err != nil {
			return err
		} else if e.Seq != 0 {
			return c.adopt(s, e)
		}
	}
	d, err := c.accept(ctx, s, r)
	if err != nil {
		if refusal = c.refusalFor(err); refusal == nil {
			return err
		}
		d = s.rejection(refusal, c.Now())
	} else if s.proof != nil {
		var cancel context.CancelFunc
		ctx, cancel = s.proof.Within(ctx)
		defer cancel()
	}
	return c.publish(ctx, s, d)
}

// publish stores a decision, or adopts the existing decision for the same id.
func (c *canonicalizer) publish(ctx context.Context, s *submission, d *ep.Decision) error {
	data, err := ep.Marshal(d) // no canonical form needed: a decision is never digested, and its arguments are already canonical
	if err != nil {
		return err
	}
	e, err := c.facts.Create(ctx, s.work().Fact("dec"), data)
	if err != nil {
		return err
	} else if !e.Time.IsZero() { // only an entry that already existed has a time
		return c.adopt(s, e)
	}
	s.decision, s.fresh = d, true
	c.Count(service, d.Decision)
	c.charge(ctx, s)
	return nil
}

// adopt uses the decision that was stored first. The caller can tell from the decision's fingerprint whether it was for other arguments.
func (c *canonicalizer) adopt(s *submission, e store.Entry) error {
	d, err := ep.ParseDecision(c.Space, c.endpoint, e.Key, e.Data)
	if err != nil {
		return fmt.Errorf("%w %w", admission.ErrDamaged, err)
	}
	if s.decision = d; d.Fingerprint == s.fingerprint {
		c.Count(service, "repeated")
	} else {
		c.Count(service, string(ep.Conflict))
	}
	return nil
}

// accept stores the obligation and the goal bind of a valid request, and returns its acceptance or a refusal.
func (c *canonicalizer) accept(ctx context.Context, s *submission, r *ep.Request) (*ep.Decision, error) {
	var err error
	if r.Args != nil {
		if r.Args, err = ep.Canonical(r.Args); err != nil {
			return nil, ep.Refuse(ep.BadRequest, "args have no canonical form")
		}
	}
	if err := s.readCaller(); err != nil {
		return nil, err
	}
	d := s.fact(ep.Accepted, c.Now())
	d.Request, d.Route, d.ReadinessDeadlineMs = r, ep.Effects, s.command.ReadinessDeadlineMs
	d.ContractDigests = ep.Digests{Input: s.command.InputDigest, Output: s.command.OutputDigest}
	d.Authz = &ep.Authz{Revision: s.caller.Revision, Epoch: s.caller.Epoch}
	if t := r.TargetOf(s.address); t != nil {
		d.Target = new(*t)
	}
	if err := c.checkMode(ctx, s, d); err != nil {
		return nil, err
	}
	if s.command.Pool != "" {
		d.Route = "pool." + s.command.Pool
	}
	if limit := c.facts.Conn.MaxPayload(); !fits(d, len(s.msg.Data), limit) {
		return nil, ep.Refuse(ep.ResourceExhausted, "the acceptance would not fit the broker's max_payload of %d bytes", limit)
	}
	if d.Pool() == "" {
		if err := c.checkShare(ctx, d, 0); err != nil {
			return nil, err
		}
	}
	if d.Target != nil || d.Pool() != "" {
		if err := c.admit(ctx, s, d); err != nil {
			return nil, err
		}
	}
	if s.command.Action {
		err = c.bind(ctx, d)
	}
	return d, err
}

// checkMode verifies the modes child and ledger. An obligation shows that a killed attempt has done so, and that answer stands.
func (c *canonicalizer) checkMode(ctx context.Context, s *submission, d *ep.Decision) error {
	if !s.address.Mode.NeedsRelation() {
		return nil
	}
	if admitted, err := c.Registry.Records.Get(ctx, s.work().ObligationKey(d.Target.UID)); admitted.Seq != 0 {
		return nil // admit refuses one that is damaged, or is for other work
	} else if err != nil {
		return err
	}
	return c.CheckRelation(ctx, ep.Relation{Mode: s.address.Mode, Endpoint: c.endpoint, Command: s.command.Name, Caller: d.Caller, Target: d.Target.Caller()})
}

// fits reports whether an acceptance fits max_payload. For a short submission it skips the trial encoding: the canonical form is at most
// six times as long (1e20 has 21 digits), and cannot nest too deeply for the encoder.
func fits(d *ep.Decision, submitted int, maxPayload int64) bool {
	if int64(6*submitted+2*headroom) <= min(maxPayload, 64<<10)-headroom {
		return true
	}
	data, err := ep.Marshal(d)
	return err == nil && int64(len(data)+headroom) <= maxPayload
}

// admit obtains the obligation entry, and copies the source sequence and mapping revision from it into d.
func (c *canonicalizer) admit(ctx context.Context, s *submission, d *ep.Decision) (err error) {
	claim := admission.Claim{Caller: d.Caller, Target: d.Target}
	if d.Pool() != "" {
		claim.Under = func(p ep.Policy, _ uint64) error {
			d.WorkExpiry = min(d.TS+int64(min(cmp.Or(p.WorkExpiryMs, defaultWorkExpiryMs), ep.MaxInteger)), ep.MaxInteger)
			if err := c.checkRoom(ctx, d.Pool(), p.Capacity); err != nil {
				return err
			}
			return c.checkShare(ctx, d, p.Capacity)
		}
	}
	if s.proof, err = c.mediator.Admit(ctx, claim, d); err != nil {
		return err
	}
	row := s.proof.Row()
	if d.SourceSeq = row.SourceSeq; d.Target != nil {
		d.Target.MappingRevision = row.MappingRevision
	}
	return nil
}

// bind assigns the goalId to the first submission that uses it.
func (c *canonicalizer) bind(ctx context.Context, d *ep.Decision) error {
	want := ep.GoalBind{V: 1, GoalID: d.Request.GoalID, ID: d.ID, Fingerprint: d.Fingerprint}
	data, err := ep.MarshalCanonical(want)
	if err == nil {
		err = c.goals.Add(ctx, d)
	}
	if err != nil {
		return err
	}
	e, err := c.facts.Create(ctx, d.Goal(c.Space, c.endpoint).Fact("goal", "bind"), data)
	var got ep.GoalBind
	if err == nil && (ep.Unmarshal(e.Data, &got) != nil || got != want) {
		return ep.Refuse(ep.Conflict, "the goalId %s belongs to another submission", want.GoalID)
	}
	return err
}
