package registration

import (
	"context"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// AddAnchor lets the key of an instance's credential sign sessions, receipts and obligations of its endpoint (§13.10).
func (r *Registrar) AddAnchor(ctx context.Context, c cotal.Credential) error {
	roles, scope := []string{"obligations", "receipts", "sessions"}, map[string][]string{}
	for _, role := range roles {
		scope[role] = []string{c.Endpoint}
	}
	return r.storeAnchor(ctx, map[string]any{"keyId": c.ID, "publicKey": c.ID, "owner": c.Principal, "roles": roles, "scope": scope,
		"validFrom": r.Now().Add(-ep.ClockSlack).UnixMilli(), "validTo": c.Expires.UnixMilli()})
}

func (r *Registrar) storeAnchor(ctx context.Context, anchor map[string]any) error {
	text, err := ep.MarshalCanonical(anchor)
	if err == nil {
		_, err = r.Plane.AddSigner(ctx, text)
	}
	return err
}

// closeAnchors expires an instance's signing keys before an operation revokes its credentials. Existing signatures stay valid.
func (r *Registrar) closeAnchors(ctx context.Context, i cotal.Instance) error {
	status, err := r.Plane.ShowInstance(ctx, i)
	if err != nil {
		return unless(cotal.NotFound, err)
	}
	for _, c := range status.Credentials {
		if !c.Static || c.State != active {
			continue
		}
		var anchor map[string]any
		if _, err := duty.Read(ctx, r.Registry.Records, "signer."+c.ID+".spec", &anchor); err != nil {
			return err
		}
		now := float64(r.Now().UnixMilli())
		if to, _ := anchor["validTo"].(float64); to <= now {
			continue
		}
		from, _ := anchor["validFrom"].(float64)
		anchor["validTo"] = max(now, from+1)
		// Ignore a key that is revoked or whose owner is retired: it cannot sign anyway.
		if err := unless(cotal.PermissionDenied, unless(cotal.Expired, r.storeAnchor(ctx, anchor))); err != nil {
			return err
		}
	}
	return nil
}
