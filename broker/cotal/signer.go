package cotal

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
)

func spaceOperator() writer { return writer{"space-operator", Params{}} }

// AddSigner registers a trust anchor in the format of [wire.ParseAnchor] (SPEC 13.10). The key of a principal is bound to its current
// lifecycle. Adding an anchor again changes nothing, except that an earlier validTo shortens its validity, as a key rotation needs.
func (p *Plane) AddSigner(ctx context.Context, anchor []byte) (*wire.Anchor, error) {
	a, err := wire.ParseAnchor(anchor)
	var spec rows.Signer
	if err == nil {
		err = json.Unmarshal(anchor, &spec)
	}
	if err != nil {
		return nil, refuse(ContractInvalid, "anchor: %w", err)
	}
	if owner, ok := a.Principal(); ok {
		m, err := p.Resolve(ctx, owner)
		if err != nil {
			return nil, err
		} else if spec.OwnerUID != "" && spec.OwnerUID != m.LifecycleUID {
			return nil, refuse(Expired, "%s has the lifecycle %s, not %s", owner, m.LifecycleUID, spec.OwnerUID)
		}
		spec.OwnerUID, a.OwnerLifecycleUID = m.LifecycleUID, m.LifecycleUID
	}
	if _, err := spec.Anchor(); err != nil { // the stored form can be longer than the given one
		return nil, refuse(ContractInvalid, "anchor: %w", err)
	}
	if err := p.storeSigner(ctx, spec); err != nil {
		return nil, explain(err)
	}
	return a, nil
}

func (p *Plane) storeSigner(ctx context.Context, spec rows.Signer) error {
	record := "signer." + spec.KeyID
	_, err := updateRecord(ctx, p, spaceOperator(), record+".spec", func(stored *rows.Signer, revision uint64) (bool, error) {
		if revision != 0 && !spec.Replaces(*stored) {
			return false, refuse(AlreadyExists, "key %s is already registered with different fields", spec.KeyID).
				hint("use a new keyId; only validTo can change, to an earlier time")
		}
		changed := stored.ValidTo != spec.ValidTo
		*stored = spec
		return changed, nil
	})
	if err != nil {
		return err
	}
	return p.activateRecord(ctx, spaceOperator(), record)
}

// RevokeSigner makes every later verification refuse the key. Credentials that were already redeemed last until they expire;
// [Plane.RevokeHandle] and [Plane.CloseSession] revoke them sooner.
func (p *Plane) RevokeSigner(ctx context.Context, keyID string) error {
	if err := checkID("keyId", keyID); err != nil {
		return err
	}
	if _, revision, err := get[rows.Signer](ctx, p.records, "signer."+keyID+".spec"); err != nil {
		return explain(err)
	} else if revision == 0 {
		return refuse(NotFound, "key %s is not registered", keyID)
	}
	return explain(p.revokeRecord(ctx, spaceOperator(), "signer."+keyID))
}

// CheckIssuer succeeds if presenter is a valid root credential of the lifecycle that owns the key.
func (p *Plane) CheckIssuer(ctx context.Context, presenter Credential, keyID string) error {
	if err := checkID("keyId", keyID); err != nil {
		return err
	}
	who, err := p.present(ctx, presenter)
	if err != nil {
		return explain(err)
	}
	a, err := p.anchor(ctx, keyID)
	if err == nil && (a == nil || !a.BelongsTo(who.Holder)) {
		err = refuse(PermissionDenied, "key %s does not belong to %s", keyID, who.Principal).hint("ask its owner, or the operator")
	}
	return explain(err)
}

// anchor returns nil for a key that is not registered.
func (p *Plane) anchor(ctx context.Context, keyID string) (*wire.Anchor, error) {
	status, revision, err := get[rows.Status](ctx, p.records, "signer."+keyID+".status")
	if err != nil || revision == 0 {
		return nil, err
	}
	spec, err := require[rows.Signer](ctx, p.records, "signer."+keyID+".spec")
	if err != nil {
		return nil, err
	}
	a, err := spec.Anchor()
	if err != nil {
		return nil, fmt.Errorf("signer.%s.spec: %w: %w", keyID, ledger.ErrCorrupt, err)
	}
	a.Revoked = status.State != rows.Active
	return a, nil
}

// activateRecord completes the registration of a signer or a handle. It writes the status entry, without which the spec entry grants nothing.
func (p *Plane) activateRecord(ctx context.Context, w writer, record string) error {
	status, err := updateRecord(ctx, p, w, record+".status", ifAbsent(rows.Status{State: rows.Active}))
	if err == nil && status.State != rows.Active {
		return errRecordRevoked(record)
	}
	return err
}

func errRecordRevoked(record string) error {
	return refuse(PermissionDenied, "%s is revoked", record).hint("a revocation is final: a replacement needs a new id")
}

func (p *Plane) revokeRecord(ctx context.Context, w writer, record string) error {
	_, err := updateRecord(ctx, p, w, record+".status", func(s *rows.Status, _ uint64) (bool, error) {
		was := s.State
		s.State = rows.Revoked
		return was != rows.Revoked, nil
	})
	return err
}
