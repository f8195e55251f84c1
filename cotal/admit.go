package cotal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// gate holds what a [Service] needs to decide whether a request may run.
type gate struct {
	payments    PaymentVerifier
	obeyed      map[string]Obey
	definitions sync.Map // maps a digest to the bytes of a trait's definition
}

// checkGate refuses to start a service that could not enforce its governed traits.
func (s *Service) checkGate() error {
	for _, name := range s.Contract.Names() {
		if s.Contract.Commands[name].Priced && s.gate.payments == nil {
			return fmt.Errorf("%s of %s is priced: give the service a verifier with Service.VerifyPayments", name, s.Endpoint)
		}
	}
	return nil
}

// trust returns a verifier for one verification. Records are not cached between verifications.
func (c *Conn) trust(ctx context.Context) *ep.Trust {
	return &ep.Trust{Space: c.space, Now: time.Now(), Read: func(key string) ([]byte, error) {
		if principal, ok := strings.CutPrefix(key, ep.MappingKey("")); ok {
			return c.readData(ctx, ep.OfMapping, principal)
		}
		return c.readData(ctx, ep.OfRecord, key)
	}}
}

// signer returns a signer that uses the instance's key, which is registered as a trust anchor.
func (s *Service) signer() (ep.Signer, error) {
	u := s.user()
	key, err := nkeys.FromSeed([]byte(u.Seed))
	return ep.Signer{Space: s.conn.space, KeyID: u.Key, Key: key}, err
}

// admit runs the checks that must pass before a handler may run (§13.9). If one fails, it sets the outcome of the refusal.
func (s *Service) admit(ctx context.Context, r *Request) *Error {
	err := s.runChecks(ctx, r)
	if err == nil {
		return nil
	}
	refusal := ep.Refuse(ep.Cancelled, "%v", err) // any error that is not an *Error means that ctx has ended
	if failure, ok := errors.AsType[*Error](err); ok {
		refusal = ep.Refuse(failure.Code, "%s", failure.Message)
	}
	if r.Attempt > 1 && !transient(refusal) {
		refusal.Outcome = ep.Unknown // an earlier run may have passed the checks
	}
	return refusal
}

// runChecks runs the checks without side effects first, then asks the guard, and spends the payment last.
func (s *Service) runChecks(ctx context.Context, r *Request) error {
	if err := s.conn.trust(ctx).Governed(s.Endpoint, r.Command, s.spec.Attachments, s.definition(ctx)); err != nil {
		return err
	}
	slot, err := ep.ParseSlot(r.Auth)
	if err != nil {
		return err
	} else if slot.Receipt && r.run == nil {
		return ep.Refuse(ep.BadRequest, "%s is ephemeral, and only a journal command has a receipt", r.Command.Name)
	} else if slot.Resume != nil {
		return ep.Refuse(ep.BadRequest, "only the command resume takes a signed resume")
	} else if err := s.attenuate(ctx, r, slot.Handles); err != nil {
		return err
	}
	payment, err := s.verifyPayment(ctx, r, slot.Payment)
	if err != nil || r.Command.Guard == "" && payment == "" {
		return err
	}
	if r.Command.Guard != "" {
		if err := s.guard(ctx, r); err != nil {
			return err
		}
	}
	if err := s.checkTarget(ctx, r); err != nil || payment == "" { // check the target again: the guard or the verifier may have been slow
		return err
	}
	return spend(ctx, r, payment)
}

func (s *Service) definition(ctx context.Context) ep.Fetch {
	return func(digest string) ([]byte, error) {
		if kept, ok := s.gate.definitions.Load(digest); ok {
			return kept.([]byte), nil
		}
		data, err := s.conn.readData(ctx, ep.OfArtifact, digest)
		if err != nil {
			return nil, err
		} else if data, _ = ep.Canonical(data); ep.Digest(data) != digest {
			return nil, fmt.Errorf("the space has no artifact %s", digest)
		}
		s.gate.definitions.Store(digest, data)
		return data, nil
	}
}

// attenuate checks that the caller's handle covers the request. For a goal, a passed check is recorded and not repeated, so that a later run
// continues as the first would have (§13.6).
func (s *Service) attenuate(ctx context.Context, r *Request, chain ep.Chain) error {
	if chain == nil {
		return nil
	} else if r.GoalID == "" {
		return s.verifyHandle(ctx, r, chain)
	}
	mark := reservedName("handle", fmt.Sprint(r.Key, " ", r.SourceSeq))
	if r.Attempt > 1 {
		var claim ep.NameClaim
		_, err := s.conn.readOne(ctx, ep.OfRecord, ep.Join("epname", ep.Token(s.Endpoint), mark), &claim)
		if err != nil || claim.Caller == r.Caller && claim.ID == r.ID {
			return err
		}
	}
	if err := s.verifyHandle(ctx, r, chain); err != nil {
		return err
	}
	return r.ClaimName(ctx, mark)
}

// reservedName returns a name for [Request.ClaimName] that cannot plausibly collide with one that a handler claims.
func reservedName(kind, of string) string {
	return ("_" + kind + "-" + strings.TrimPrefix(ep.Digest([]byte(of)), "sha256:"))[:64]
}

func (s *Service) verifyHandle(ctx context.Context, r *Request, chain ep.Chain) error {
	use := ep.Use{Caller: r.Caller, Endpoint: s.Endpoint, Command: r.Command.Name, Mode: r.Mode, Target: r.Request.Target}
	if r.run == nil {
		use.Instance = s.Self.Instance
	}
	_, err := s.conn.trust(ctx).Handle(chain, use)
	return err
}

// reauthorize fails a goal at a checkpoint if its command requires reauthorization and its caller may no longer submit it (§13.6).
func (r *Request) reauthorize(ctx context.Context) error {
	if !r.Command.Reauthorize {
		return nil
	}
	err := r.service.conn.retry(ctx, 0, r.authorized)
	if err == nil {
		return nil
	} else if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	narrowed := ep.Errorf(ep.PermissionDenied, ep.Executed, "%s is no longer allowed to run %s: %v", r.Caller.ID, r.Command.Name, err)
	if r.narrow != nil {
		r.narrow(narrowed)
	}
	return narrowed
}

func (r *Request) authorized(ctx context.Context) error {
	s := r.service
	if slot, _ := ep.ParseSlot(r.Auth); slot.Handles != nil { // runChecks has already validated the slot
		return s.verifyHandle(ctx, r, slot.Handles)
	}
	var caller ep.Mapping
	var granted ep.Granted
	if _, err := s.conn.readOne(ctx, ep.OfMapping, r.Caller.ID, &caller); err != nil {
		return err
	} else if refusal := caller.Current(r.Caller.Target()); refusal != nil {
		return refusal
	} else if _, err := s.conn.readOne(ctx, ep.OfGrants, r.Caller.Tokens(), &granted); err != nil {
		return err
	} else if !granted.Any && !slices.Contains(granted.Commands, r.Command.Name) {
		return ep.Refuse(ep.PermissionDenied, "it has no grant")
	}
	return nil
}

// admitItem runs the admission checks for an item that a worker has just leased, and reports whether the worker may have it. If not, it ends
// the lease on the worker's behalf: the refusal becomes the item's result, or the item is released for another attempt.
func (j *journal) admitItem(m *store.Delivery, item *ep.Item, tuple ep.LeaseTuple, worker ep.Caller) bool {
	ctx, cancel := rail.Bounded(j.work) // not the worker's context: a short deadline there must not time out the guard
	defer cancel()
	r := j.newRun(item.Request, item.Caller, item.Fingerprint, item.SourceSeq).request
	r.Attempt, r.leased = tuple.FencingToken, true
	refusal := ep.Refuse(ep.ContractMismatch, "%s was accepted under another contract", r.Op.Command)
	if r.Command != nil {
		if refusal = j.admit(rail.WithCorrelation(ctx, r.Correlation), r); refusal == nil {
			return true
		}
	}
	step := ep.Settle{Step: ep.StepCommit, Error: refusal, Lease: ep.Lease{Worker: worker}}
	if transient(refusal) || ctx.Err() != nil {
		step.Step, step.Error = ep.StepRenew, nil
	}
	ctx, cancel = context.WithTimeout(j.life, handInWait)
	defer cancel()
	if l, err := j.settleLease(ctx, tuple, step); err != nil || l.Settled == nil {
		j.later(m.Reply, bounce)
	}
	return false
}
