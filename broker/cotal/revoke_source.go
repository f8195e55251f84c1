package cotal

import (
	"context"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
)

// staleReads is longer than a deposed leader keeps answering reads, which was measured at 0.2 s.
const staleReads = time.Second

// revokeSource freezes the source gate of the handle <issuerKeyId>.<id>, then revokes and evicts all credentials derived from it. Like
// revokeFamily, it lists again until it finds nothing new.
func (p *Plane) revokeSource(ctx context.Context, handle string) error {
	var unused bool // a mint creates the gate before its rows
	_, err := update(ctx, p, "srcgate."+handle, func(g *rows.SourceGate, revision uint64) (bool, error) {
		was := g.State
		g.State, unused = rows.Frozen, revision == 0
		return was != rows.Frozen, nil
	})
	if err != nil || unused {
		return err
	}
	done := map[string]bool{}
	for first := true; ; first = false {
		creds, err := p.derived(ctx, handle, done)
		if err != nil || len(creds) == 0 && !first {
			return err
		}
		if len(creds) == 0 { // no eviction will delay the second list, so wait here
			select {
			case <-time.After(staleReads):
			case <-ctx.Done():
			}
		}
		if err := p.revoke(ctx, revocation{creds: creds}); err != nil {
			return err
		}
	}
}

// derived returns the credentials of a handle whose keys are not yet in done, and adds them to it.
func (p *Plane) derived(ctx context.Context, handle string, done map[string]bool) ([]rows.Cred, error) {
	index, err := list[rows.BySource](ctx, p.auth, "bysrc."+handle+".*.*")
	if err != nil {
		return nil, err
	}
	var keys []string
	for _, entry := range index {
		if !done[entry.Cred] {
			keys = append(keys, entry.Cred)
		}
	}
	creds, err := p.existing(ctx, keys...)
	for _, c := range creds {
		done[c.Key()] = true
	}
	return creds, err
}
