package cotal

import (
	"context"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/wire"
)

func handleWriter() writer { return writer{"handle-writer", Params{}} }

// RegisterHandle verifies a chain of handles, root first, and stores the last, which must be sturdy. A sturdy handle grants nothing until it is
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
