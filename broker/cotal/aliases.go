package cotal

import (
	"cmp"
	"context"
	"slices"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/wire"
)

// Aliases lists, in order, the principals that were ever activated. An empty owner or actor in like matches all.
func (p *Plane) Aliases(ctx context.Context, like wire.Principal) ([]wire.Principal, error) {
	if err := checkPrincipal(wire.Principal{Owner: cmp.Or(like.Owner, wire.OpenOwner), Actor: cmp.Or(like.Actor, "any")}); err != nil {
		return nil, err
	}
	pattern := rows.HeadKey(wire.Principal{Owner: cmp.Or(like.Owner, "*"), Actor: cmp.Or(like.Actor, "*")})
	heads, err := list[rows.Head](ctx, p.records, pattern)
	if err != nil {
		return nil, explain(err)
	}
	var found []wire.Principal
	for _, h := range heads {
		found = append(found, wire.Principal{Owner: h.Owner, Actor: h.Actor})
	}
	slices.SortFunc(found, func(a, b wire.Principal) int { return cmp.Compare(a.Dot(), b.Dot()) })
	return slices.Compact(found), nil
}
