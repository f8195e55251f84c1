package cotal

import (
	"cmp"
	"context"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
)

const kindHandleRevocation = "handle-revocation"

func handleWriter() writer { return writer{"handle-writer", Params{}} }

// RegisterHandle verifies a chain, root first, and stores its last handle, which must be sturdy. A sturdy handle grants nothing until it is
// stored. The call is idempotent. Unless the operator is asking, call [Plane.CheckIssuer] first.
func (p *Plane) RegisterHandle(ctx context.Context, chain [][]byte) error {
	v, err := p.verifier(ctx)
	if err != nil {
		return err
	}
	links, err := v.Issued(chain)
	if err != nil {
		return denied(err)
	}
	h := links[len(links)-1]
	if !h.Sturdy {
		return refuse(BadRequest, "handle %s.%s is live, and a live handle is never stored", h.Issuer, h.ID).hint("redeem it as it is")
	}
	for _, link := range links {
		if err := p.checkSources(ctx, link.Issuer+"."+link.ID); err != nil {
			return explain(err)
		}
	}
	return explain(p.storeHandle(ctx, h, chain[len(chain)-1]))
}

// checkSources fails if the revocation of any of the handles has begun. It reads the source gates, because a revocation freezes the gate
// first and writes the status last.
func (p *Plane) checkSources(ctx context.Context, handles ...string) error {
	for _, name := range handles {
		if g, _, err := get[rows.SourceGate](ctx, p.auth, "srcgate."+name); err != nil {
			return err
		} else if g.State == rows.Frozen {
			return errRecordRevoked("handle " + name)
		}
	}
	return nil
}

func (p *Plane) storeHandle(ctx context.Context, h *wire.Handle, artifact []byte) error {
	record := "handle." + h.Issuer + "." + h.ID
	spec, err := updateRecord(ctx, p, handleWriter(), record+".spec", ifAbsent(rows.Handle{RawMessage: artifact}))
	if err != nil {
		return err
	}
	if stored, err := wire.ParseHandle(spec.RawMessage); err != nil || stored.Digest != h.Digest {
		return refuse(AlreadyExists, "another handle is registered as %s.%s", h.Issuer, h.ID).hint("sign it with a new id")
	}
	return p.activateRecord(ctx, handleWriter(), record)
}

// RevokeHandle revokes a handle and every credential that was redeemed through it or a descendant. It returns when their
// connections are gone from every server (SPEC 13.1, "Source gates"). A live handle is known only once it has been redeemed.
// For anyone but the operator, call [Plane.CheckIssuer] first.
func (p *Plane) RevokeHandle(ctx context.Context, op Op, keyID, id string) error {
	if err := cmp.Or(checkID("keyId", keyID), checkID("handle id", id)); err != nil {
		return err
	}
	return p.run(ctx, op, kindHandleRevocation, request{Handle: keyID + "." + id})
}

// beginHandleRevocation refuses an unknown name, so that a typing error is not reported as a revocation.
func (o *operation) beginHandleRevocation(ctx context.Context) error {
	if _, revision, err := get[rows.SourceGate](ctx, o.p.auth, "srcgate."+o.Handle); err != nil || revision != 0 {
		return err
	}
	if unknown, err := o.handleUnregistered(ctx); err != nil || !unknown {
		return err
	}
	return refuse(NotFound, "handle %s was neither registered nor redeemed", o.Handle).
		hint("check the name; an unused live handle ends with a takeover of its holder, or with its signer")
}

func (o *operation) handleUnregistered(ctx context.Context) (bool, error) {
	_, revision, err := get[rows.Handle](ctx, o.p.records, "handle."+o.Handle+".spec")
	return err == nil && revision == 0, err
}

func (o *operation) handleRevocation() []ledger.Step {
	return []ledger.Step{
		{Name: "freeze, revoke and evict", Do: func(ctx context.Context) error { return o.p.revokeSource(ctx, o.Handle) }},
		{Name: "write the status", Done: o.handleUnregistered, Do: func(ctx context.Context) error {
			return o.p.revokeRecord(ctx, handleWriter(), "handle."+o.Handle)
		}},
	}
}
