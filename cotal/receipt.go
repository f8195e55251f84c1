package cotal

import (
	"context"
	"encoding/json"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// PaymentVerifier checks a proof of payment for a request, and returns the payment's id, which must not depend on the proof's encoding.
// It must not spend the payment, because each run of a request calls it again. An [*Error] with the code unavailable retries the request
// later; any other error refuses it.
type PaymentVerifier func(ctx context.Context, r *Request, proof string) (payment string, err error)

// VerifyPayments sets the verifier of all priced commands. Without one, [Service.Run] refuses to serve them.
func (s *Service) VerifyPayments(v PaymentVerifier) { s.gate.payments = v }

// WithPayment sends the proof of payment for a priced command. One payment is good for one request id.
func WithPayment(proof string) CallOption { return inSlot(func(s *ep.Slot) { s.Payment = proof }) }

// WithReceipt asks for the receipt of a journal command that is not priced.
func WithReceipt() CallOption { return inSlot(func(s *ep.Slot) { s.Receipt = true }) }

func (s *Service) verifyPayment(ctx context.Context, r *Request, proof string) (payment string, err error) {
	switch name := r.Command.Name; {
	case !r.Command.Priced && proof == "":
		return "", nil
	case !r.Command.Priced:
		return "", ep.Refuse(ep.BadRequest, "%s is not priced, and takes no payment", name)
	case proof == "":
		return "", ep.Refuse(ep.PermissionDenied, "%s is priced, but the request has no proof of payment", name)
	}
	switch payment, err = s.gate.payments(ctx, r, proof); {
	case ep.CodeOf(err) == ep.Unavailable:
		return "", err
	case err != nil:
		return "", ep.Refuse(ep.PermissionDenied, "the proof of payment: %v", err)
	case payment == "":
		return "", ep.Refuse(ep.Internal, "the payment verifier returned no payment id")
	}
	return payment, nil
}

// spend binds a payment to the request's id, permanently and for all instances.
func spend(ctx context.Context, r *Request, payment string) error {
	err := r.ClaimName(ctx, reservedName("payment", payment))
	if ep.CodeOf(err) == ep.AlreadyExists {
		return ep.Refuse(ep.Conflict, "the payment has been used for another request")
	}
	return err
}

// signReceipt signs the receipt that the commit service derived, and sends it back. The work is not acknowledged until that succeeds.
func (s *Service) signReceipt(ctx context.Context, receipt ep.Receipt) error {
	var signed json.RawMessage
	signer, err := s.signer()
	if err == nil {
		receipt.Seal = signer.Seal()
		signed, err = signer.Sign(receipt)
	}
	if err == nil {
		_, err = s.settleOnce(ctx, ep.Settle{Step: ep.StepReceipt, Caller: receipt.Caller, ID: receipt.RequestID, Data: signed})
	}
	if err != nil {
		return ep.Errorf(ep.CodeOf(err), ep.Executed, "%s has ended, but its receipt is not stored yet: %v", receipt.RequestID, err)
	}
	return nil
}

// Receipt is a verified receipt (§13.10).
type Receipt struct {
	ep.Receipt
	Signed json.RawMessage // the signed receipt, to keep or to pass to [Conn.VerifyReceipt]
}

// Receipt waits for the end of the work and for its receipt. It verifies the signature, and compares the receipt with the
// stored acceptance and result. An error says nothing about whether the work has run.
func (s *Submission) Receipt(ctx context.Context) (*Receipt, error) {
	r, err := s.receipt(ctx)
	if failure, ok := err.(*Error); ok {
		return nil, ep.Errorf(waitCode(ctx, err), ep.Unknown, "%s", failure.Message)
	}
	return r, err
}

func (s *Submission) receipt(ctx context.Context) (*Receipt, error) {
	c, d, name := s.endpoint.conn, s.Decision, s.endpoint.Name
	if !d.Receipted(s.endpoint.Contract) {
		return nil, declined(ep.FailedPrecondition, "%s is not priced, and was submitted without WithReceipt", d.Request.Op.Command)
	}
	stored, err := c.awaitPage(ctx, ep.Query{Of: ep.OfResults, Name: c.factName(d.ReceiptFact(c.space, name))})
	if err != nil {
		return nil, err
	}
	r, err := c.verifyReceipt(ctx, stored.Items[0].Data)
	if err != nil {
		return nil, err
	}
	terminal, err := c.readData(ctx, ep.OfResults, s.terminal().Name)
	if err != nil {
		return nil, err
	}
	result, err := s.readEnd(ctx, terminal)
	if err != nil {
		return nil, err
	}
	end := ep.Settled{Lease: new(ep.Lease), Claim: &ep.Claim{Ended: ep.ReceiptOutcome{OK: true}}}
	if result.Error != nil {
		end.Claim.Ended = ep.ReceiptOutcome{Code: result.Error.Code}
	}
	into := any(&end.Effect)
	if d.Pool() != "" {
		into = &end.Lease.Settled
	} else if s.GoalID != "" {
		into = &end.Result
	}
	if ep.Unmarshal(terminal, into) != nil || !r.Attests(d.Receipt(c.space, name, end)) {
		return nil, declined(ep.PermissionDenied, "the receipt of %s differs from its acceptance or its result", s.ID)
	}
	return r, nil
}

func (c *Conn) verifyReceipt(ctx context.Context, signed []byte) (*Receipt, error) {
	r, err := c.trust(ctx).Receipt(signed)
	if err != nil {
		return nil, ep.AsReceived(err)
	}
	return &Receipt{*r, signed}, nil
}

// VerifyReceipt checks any caller's receipt against the space's trust anchors, and against the given arguments and result. nil means an
// absent value. A verified receipt proves who made the request and how it ended.
func (c *Conn) VerifyReceipt(ctx context.Context, signed []byte, args, result any) (*Receipt, error) {
	r, err := c.verifyReceipt(ctx, signed)
	if err != nil {
		return nil, err
	} else if !hasDigest(args, r.ArgsDigest) || !hasDigest(result, r.ResultDigest) {
		return nil, declined(ep.PermissionDenied, "the receipt is about other arguments, or another result")
	}
	return r, nil
}

// hasDigest reports whether value has the digest. nil also matches null, which a handler without a result returns.
func hasDigest(value any, digest string) bool {
	own, err := ep.DigestOf(value)
	return err == nil && own == digest || value == nil && digest == ""
}
