package cotal

import (
	"cmp"
	"context"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/base/retry"
)

const kindHandleRevocation = "handle-revocation"

// RevokeHandle revokes a handle and every credential that was redeemed through it or a descendant. It returns when their
// connections are gone from every server (SPEC 13.1, "Source gates"). A live handle is known only once it has been redeemed.
// For anyone but the operator, call [Plane.CheckIssuer] first.
func (p *Plane) RevokeHandle(ctx context.Context, op Op, keyID, id string) error {
	if err := cmp.Or(checkID("keyId", keyID), checkID("handle id", id)); err != nil {
		return err
	}
	return p.run(ctx, op, kindHandleRevocation, request{Handle: keyID + "." + id})
}

// beginHandleRevocation refuses an unknown handle, so that a mistyped name is not reported as revoked.
func (o *operation) beginHandleRevocation(ctx context.Context) error {
	if _, revision, err := get[rows.SourceGate](ctx, o.p.auth, "srcgate."+o.Handle); err != nil || revision != 0 {
		return err
	}
	if unknown, err := o.handleUnregistered(ctx); err != nil || !unknown {
		return err
	}
	return refuse(NotFound, "handle %s was neither registered nor redeemed", o.Handle).
		hint("check the name; to invalidate an unused live handle, take over its holder or revoke its signer")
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

// staleReads is longer than a former JetStream leader keeps answering reads (measured: 0.2 s).
const staleReads = time.Second

// revokeSource freezes the source gate of the handle <issuerKeyId>.<id>, then revokes and evicts all credentials derived from it. Like
// revokeFamily, it lists again until it finds nothing new.
func (p *Plane) revokeSource(ctx context.Context, handle string) error {
	var unused bool // a mint creates the gate before any credential entry, so without a gate there are none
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
			_ = retry.Sleep(ctx, staleReads)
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
