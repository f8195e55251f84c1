package evictor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// handler runs a command and records what it did in o.
type handler func(ctx context.Context, args []byte, o *Outcome) (any, *ep.Error)

// withArgs returns a handler that decodes and validates the arguments before it calls run.
func withArgs[A interface{ validate() error }](run func(context.Context, A, *Outcome) (any, *ep.Error)) handler {
	return func(ctx context.Context, data []byte, o *Outcome) (any, *ep.Error) {
		var args A
		err := ep.UnmarshalClosed(data, &args)
		if err == nil {
			err = args.validate()
		}
		if err != nil {
			return nil, ep.Refuse(ep.BadRequest, "args: %.300v", err)
		}
		return run(ctx, args, o)
	}
}

func (s *Service) evictPrincipal(ctx context.Context, h target, o *Outcome) (any, *ep.Error) {
	n, err := s.config.Evictor.Evict(ctx, h.Principal, h.Only...)
	o.Principal, o.Evicted = h.Principal, n
	if err == nil {
		o.Result = string(Gone)
		return evicted{h, uint32(n)}, nil
	}
	failure := &ep.Error{Code: ep.FailedPrecondition, Message: err.Error(), Outcome: ep.Executed}
	if ctx.Err() != nil {
		failure.Code = ep.DeadlineExceeded
	}
	for kind, cause := range causes {
		if errors.Is(err, cause) {
			failure.Details = []ep.Detail{{Kind: kind}}
		}
	}
	return nil, failure
}

func (s *Service) principalLiveness(ctx context.Context, h target, o *Outcome) (any, *ep.Error) {
	found, err := s.config.Evictor.Find(ctx, h.Principal, h.Only...)
	state := holderState{h, verdict(len(found) > 0, err), scanOf(err)}
	o.Principal, o.Result, o.Err = h.Principal, string(state.Verdict), err
	return state, nil
}

func (s *Service) planeLiveness(ctx context.Context, c claim, o *Outcome) (any, *ep.Error) {
	found, err := s.config.Evictor.Sweep(ctx, func(conn evict.Conn) bool { return c.Ledger.is(conn) || c.Records.is(conn) })
	for _, claimed := range []Connection{c.Ledger, c.Records} {
		// A server never reuses a cid, so a different user on it means that the claim is wrong.
		if i := slices.IndexFunc(found, claimed.is); i >= 0 && found[i].UserKey != claimed.UserNkey {
			err = fmt.Errorf("connection %d on server %s does not belong to user %s", claimed.CID, found[i].ServerName, claimed.UserNkey)
		}
	}
	ledger, records := slices.ContainsFunc(found, c.Ledger.is), slices.ContainsFunc(found, c.Records.is)
	o.Result, o.Err = string(verdict(ledger || records, err)), err
	return claimState{c, verdict(ledger, err), verdict(records, err), scanOf(err)}, nil
}

func (c Connection) is(conn evict.Conn) bool { return c.ServerID == conn.ServerID && c.CID == conn.CID }

// verdict returns Unknown after any error. §13.13: a bad page "poisons the whole observation (every verdict unknown)".
func verdict(seen bool, err error) Verdict {
	switch {
	case err != nil:
		return Unknown
	case seen:
		return Live
	}
	return Gone
}

func scanOf(err error) scan {
	if err != nil {
		return scan{Reason: err.Error()}
	}
	return scan{Complete: true}
}
