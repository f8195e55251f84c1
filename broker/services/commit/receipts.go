package commit

import (
	"context"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// noteOutcome stores the outcome of an effect in its claim, for the caller and the receipt. The effect's fact only says that it ran
// (§13.9). The first outcome wins.
func (e *endpoint) noteOutcome(ctx context.Context, r *request) error {
	outcome := ep.ReceiptOutcome{OK: true}
	if r.Error != nil {
		if outcome = (ep.ReceiptOutcome{Code: r.Error.Code}); !outcome.Code.Valid() {
			return ep.Refuse(ep.BadRequest, "the error must have a code from the catalog")
		}
	}
	_, err := edit(ctx, e.records, e.claimKey(r.d), func(c *ep.Claim) error {
		if c.Ended == (ep.ReceiptOutcome{}) {
			c.V, c.Ended = 1, outcome
		}
		return nil
	})
	return err
}

// missingReceipt builds the unsigned receipt for finished work. It returns nil if the work needs no receipt or already has one.
func (e *endpoint) missingReceipt(ctx context.Context, d *ep.Decision, end ep.Settled) (*ep.Receipt, error) {
	if !end.Done() || !d.Receipted(e.contract) {
		return nil, nil
	} else if stored, err := e.facts.Get(ctx, d.ReceiptFact(e.Space, e.name)); err != nil || stored.Seq != 0 {
		return nil, err
	}
	if end.Effect != nil && end.Effect.Cancelled == nil {
		var err error
		if end.Claim, err = get[ep.Claim](ctx, e.records, e.claimKey(d)); err != nil {
			return nil, err
		} else if end.Claim == nil || end.Claim.Ended == (ep.ReceiptOutcome{}) {
			return nil, nil // without a recorded outcome there is nothing to attest
		}
	}
	return new(d.Receipt(e.Space, e.name, end)), nil
}

// askForReceipt adds a missing receipt to the answer. The instance signs it before it acknowledges the work, so after a crash the
// redelivery asks again.
func (e *endpoint) askForReceipt(ctx context.Context, r *request, answer ep.Settled) (_ ep.Settled, err error) {
	if r.d == nil {
		return answer, nil
	}
	if answer.Unsigned, err = e.missingReceipt(ctx, r.d, answer); answer.Unsigned != nil {
		answer.Unsigned.Instance, answer.Unsigned.TS = r.emitter(), e.now()
	}
	return answer, err
}

func (r *request) emitter() ep.Emitter { return ep.Emitter{ID: r.from.ID, Incarnation: r.Incarnation} }

// storeReceipt stores a receipt that the instance has signed. Its content must equal the receipt derived from the stored facts.
func (e *endpoint) storeReceipt(ctx context.Context, r *request) (none ep.Settled, err error) {
	end, err := e.terminal(ctx, r.d)
	if err != nil {
		return none, err
	} else if !end.Done() || !r.d.Receipted(e.contract) {
		return none, ep.Refuse(ep.FailedPrecondition, "%s has not ended, or gets no receipt", r.d.ID)
	}
	derived, err := e.missingReceipt(ctx, r.d, end)
	if err != nil || derived == nil {
		return none, err
	}
	signed, err := ep.Canonical(r.Data)
	if err != nil {
		return none, ep.Refuse(ep.BadRequest, "data: %v", err)
	}
	receipt, err := e.Registry.Trust(ctx, e.Now()).Receipt(signed)
	if err != nil {
		return none, err
	} else if !receipt.Attests(*derived) || receipt.Instance != r.emitter() || receipt.TS < e.now()-ep.ClockSlack.Milliseconds() {
		return none, ep.Refuse(ep.PermissionDenied, "the receipt differs from the acceptance, the terminal fact, the instance or the time")
	}
	_, err = e.facts.Create(ctx, r.d.ReceiptFact(e.Space, e.name), signed)
	return none, err
}

// terminal reads the fact that ended accepted work, whichever route the work took.
func (e *endpoint) terminal(ctx context.Context, d *ep.Decision) (ep.Settled, error) {
	if d.Pool() == "" {
		return e.ended(ctx, d)
	}
	settled, err := get[ep.Settlement](ctx, e.facts, e.work(d).Fact("wrk."+d.Pool()))
	if settled != nil && settled.Fingerprint != d.Fingerprint {
		return ep.Settled{}, damaged("the settlement of "+d.ID, "it does not match its acceptance")
	}
	return ep.Settled{Lease: &ep.Lease{Settled: settled}}, err
}
