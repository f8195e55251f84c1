package cotal

import (
	"context"
	"time"

	"github.com/cotalctl/cotalctl/wire"
)

// MintDerived is the mint of a redemption, without the verification of its handles.
func (p *Plane) MintDerived(ctx context.Context, h wire.Holder, id string, expires time.Time, sources ...string) (Credential, error) {
	seen, err := p.observeAt(ctx, h, 1)
	if err != nil {
		return Credential{}, err
	}
	c, err := p.mint(ctx, seen, seen.cred(id, expires, sources...))
	return credentialOf(c), err
}
