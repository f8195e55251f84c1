package cotal

import (
	"context"
	"slices"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// Bar stands in for a revocation that a full ledger cannot store. It names a lifecycle, or else single credentials.
type Bar struct {
	Principal    string   `json:"principal,omitempty"`
	LifecycleUID string   `json:"lifecycleUid,omitempty"`
	Credentials  []string `json:"credentials,omitempty"` // keys of entries
}

// NoRoom reports whether an error is a server's refusal to store more.
func NoRoom(err error) bool {
	code := jsapi.CodeOf(err)
	return jsapi.NoRoom(code) || code == jsapi.CodeStoreFailed
}

// SetBars replaces the bars. The plane neither mints nor verifies what they name. Its caller keeps them across a restart.
func (p *Plane) SetBars(bars []Bar) { p.bars.Store(&bars) }

// Barred reports whether a bar names a credential. It reads no entry.
func (p *Plane) Barred(c Credential) bool {
	return p.checkBars(rows.Cred{ID: c.ID, Holder: c.Principal, UID: c.LifecycleUID, Endpoint: c.Endpoint}) != nil
}

func (p *Plane) checkBars(c rows.Cred) error {
	bars := p.bars.Load()
	if bars != nil && slices.ContainsFunc(*bars, func(b Bar) bool {
		return slices.Contains(b.Credentials, c.Key()) ||
			b.Principal == c.Holder && (c.Endpoint != "" || b.LifecycleUID == c.UID)
	}) {
		return errRevoked(c)
	}
	return nil
}

// ShutOut revokes the keys of credentials in their accounts and evicts their connections, without a write to the ledger. With a principal, it
// evicts all connections of that. A [Bar] must keep login tokens out.
func (p *Plane) ShutOut(ctx context.Context, principal string, creds []Credential) error {
	r := revocation{also: eviction{principal: principal}}
	for _, c := range creds {
		key, err := c.key()
		if err != nil {
			return err
		}
		found, err := p.existing(ctx, key)
		if err != nil {
			return explain(err)
		}
		r.creds = append(r.creds, found...)
	}
	for _, c := range r.creds {
		if c.Holder == principal && c.Endpoint == "" {
			r.also.lifecycle = c.UID
		}
	}
	if err := p.revokeKeys(ctx, r.creds); err != nil {
		return explain(err)
	}
	return explain(p.evict(ctx, r.evictions()))
}
