package keydir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// An external operator is an operator that cotalctl does not manage (docs/adopt.md#add-a-space-under-your-operator). A directory under it has one
// key of the operator, and one signing key of the system account. It keeps that signing key's seed, so a renewal changes no account JWT.
const (
	externalFile   = "guest.json"
	externalSchema = "cotalctl/guest/v1"
)

type externalOperator struct {
	Schema    string `json:"schema"`
	Signer    string `json:"signer"`               // the operator's key that signs the accounts
	SystemKey string `json:"system_key"`           // signs the files in creds/
	FormerKey string `json:"former_key,omitempty"` // the key that SystemKey replaced

	OtherKeys []string `json:"other_keys,omitempty"` // keys of the operator that its stored JWT lacks
	Retired   []string `json:"retired,omitempty"`    // digests of the JWTs that servers may still have from before [ReplaceSigner]
}

// ExternalOperator contains the JWTs and keys that a directory gets from an external operator.
type ExternalOperator struct {
	Operator  string        // the JWT that the servers trust
	System    string        // the JWT of the system account, which lists SystemKey
	Signer    nkeys.KeyPair // a key of the operator
	SystemKey nkeys.KeyPair
}

// Guest reports whether the directory is under an external operator, and so owns neither the operator nor the system account.
func (d *Dir) Guest() bool { return d.external.Signer != "" }

// GuestKey is the directory's signing key in the system account of an external operator.
func (d *Dir) GuestKey() string { return d.external.SystemKey }

// FormerGuestKey is the key that [Dir.GuestKey] has replaced, or "".
func (d *Dir) FormerGuestKey() string { return d.external.FormerKey }

// OperatorJWT is the JWT of the operator.
func (d *Dir) OperatorJWT() string { return d.loaded.operator }

// OperatorOf returns the claims of the directory's operator. Callers must not modify them.
func OperatorOf(d *Dir) *jwt.OperatorClaims { return d.operator }

// OperatorName is the name in the operator's JWT.
func (d *Dir) OperatorName() string { return d.operator.Name }

func (d *Dir) readExternal() (g externalOperator, err error) {
	there, err := d.readJSON(externalFile, &g)
	valid := g.Schema == externalSchema && nkeys.IsValidPublicOperatorKey(g.Signer)
	if there && !valid { // there is false after an error
		err = damaged(d.join(externalFile), errors.New("it names no key of an operator, or a newer cotalctl wrote it"))
	}
	return g, err
}

// EnsureUnderOperator is like [Ensure], but creates the directory under an external operator.
func EnsureUnderOperator(ctx context.Context, path string, h ExternalOperator, o Options) (d *Dir, made bool, err error) {
	o.external = &h
	return Ensure(ctx, path, o)
}

// makeExternal does the last steps of [Dir.make] for a directory under an external operator.
func (d *Dir) makeExternal(o Options) error {
	system, err := jwt.DecodeAccountClaims(o.external.System)
	if err != nil {
		return err
	}
	if err := d.writeSystemCreds(SystemIssuer{Account: system.Subject, Key: o.external.SystemKey}, o); err != nil {
		return err
	}
	if err := d.writeExternal(*o.external); err != nil {
		return err
	}
	_, err = d.write(operatorFile, []byte(o.external.Operator))
	return err
}

// Rejoin switches the directory to the keys and JWTs in h, which has a new signing key in the external operator's system account. It then
// renews the system credentials that are due, and deletes the seed of the old signing key.
func Rejoin(d *Dir, h ExternalOperator, now time.Time, rand io.Reader) error {
	old := d.GuestKey()
	if err := d.writeExternal(h); err != nil {
		return err
	}
	if _, err := d.write(operatorFile, []byte(h.Operator)); err != nil {
		return err
	}
	if err := d.load(); err != nil {
		return err
	}
	if err := d.RenewGuest(now, rand); err != nil {
		return err
	}
	return d.DropSigningKey(old)
}

// writeExternal stores the two keys of h, guest.json and the JWT of the system account. The caller then writes operator.jwt.
func (d *Dir) writeExternal(h ExternalOperator) error {
	signer, errSigner := h.Signer.PublicKey()
	systemKey, errSystem := h.SystemKey.PublicKey()
	if err := errors.Join(errSigner, errSystem); err != nil {
		return err
	}
	if err := d.keepKey(h.Signer, signer); err != nil {
		return err
	}
	if err := d.keepKey(h.SystemKey, systemKey); err != nil {
		return err
	}
	next := externalOperator{Schema: externalSchema, Signer: signer, SystemKey: systemKey, FormerKey: d.GuestKey(), OtherKeys: d.external.OtherKeys,
		Retired: d.external.Retired}
	if err := d.writeJSON(externalFile, next); err != nil {
		return err
	}
	_, err := d.write(systemFile, []byte(h.System))
	return err
}

// RenewGuest renews the system credentials that are due, in a directory under an external operator. It needs no server.
func (d *Dir) RenewGuest(now time.Time, rand io.Reader) error {
	signer, err := d.key(d.GuestKey())
	if err != nil {
		return fmt.Errorf("signing key of the system account: %w", err)
	}
	defer signer.Wipe()
	users := d.systemUsers()
	o := Options{Now: now, Rand: rand}
	credsDue, rescueDue := d.dueIn(d.system, users, now)
	next := map[string][]byte{}
	if rescueDue {
		if next[rescueFile], err = mintRescue(SystemIssuer{d.system.Subject, signer}, o); err != nil {
			return err
		}
	}
	for _, rel := range sorted.Keys(users) {
		if !credsDue || rel == rescueFile {
			continue
		}
		users[rel].Pub.Allow.Add(d.extraPublish[rel]) // Add ignores ""
		if next[rel], err = mintLike(users[rel], signer, o); err != nil {
			return err
		}
	}
	for _, rel := range sorted.Keys(next) {
		if _, err := d.write(rel, next[rel]); err != nil {
			return err
		}
	}
	return nil
}
