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

// A guest is a directory under an operator that somebody else runs (docs/adopt.md#add-a-space-under-your-operator). It has one of that
// operator's keys, and one signing key of the system account. It keeps the seed of the latter, so that a renewal changes no JWT.
const (
	guestFile   = "guest.json"
	guestSchema = "cotalctl/guest/v1"
)

type guest struct {
	Schema    string `json:"schema"`
	Signer    string `json:"signer"`               // the operator's key that signs the accounts
	SystemKey string `json:"system_key"`           // signs the files in creds/
	FormerKey string `json:"former_key,omitempty"` // the one that SystemKey has replaced

	OtherKeys []string `json:"other_keys,omitempty"` // keys of the operator that its stored JWT lacks
	Retired   []string `json:"retired,omitempty"`    // digests of the JWTs that servers may still have from before [ReplaceSigner]
}

// Host is what a guest gets from the operator.
type Host struct {
	Operator  string        // the JWT that the servers trust
	System    string        // the JWT of the system account, with SystemKey
	Signer    nkeys.KeyPair // a key of the operator
	SystemKey nkeys.KeyPair
}

// Guest reports whether somebody else owns the operator and the system account.
func (d *Dir) Guest() bool { return d.guest.Signer != "" }

// GuestKey is a guest's signing key in the system account.
func (d *Dir) GuestKey() string { return d.guest.SystemKey }

// FormerGuestKey is the key that [Dir.GuestKey] has replaced, or "".
func (d *Dir) FormerGuestKey() string { return d.guest.FormerKey }

// OperatorJWT is the JWT of the operator.
func (d *Dir) OperatorJWT() string { return d.loaded[0] }

// OperatorOf returns the claims of the directory's operator. Callers must not modify them.
func OperatorOf(d *Dir) *jwt.OperatorClaims { return d.operator }

// OperatorName is the name in the operator's JWT.
func (d *Dir) OperatorName() string { return d.operator.Name }

func (d *Dir) readGuest() (g guest, err error) {
	there, err := d.readNote(guestFile, &g)
	if err == nil && there && (g.Schema != guestSchema || !nkeys.IsValidPublicOperatorKey(g.Signer)) {
		err = damaged(d.join(guestFile), errors.New("it names no key of an operator, or a newer cotalctl wrote it"))
	}
	return g, err
}

// EnsureGuest is [Ensure] for a directory that is to be a guest.
func EnsureGuest(ctx context.Context, path string, h Host, o Options) (d *Dir, made bool, err error) {
	o.host = &h
	return Ensure(ctx, path, o)
}

// makeGuest is the end of [Dir.make] for a guest.
func (d *Dir) makeGuest(o Options) error {
	system, err := jwt.DecodeAccountClaims(o.host.System)
	if err != nil {
		return err
	}
	if err := d.writeSystemCreds(SystemIssuer{Account: system.Subject, Key: o.host.SystemKey}, o); err != nil {
		return err
	}
	if err := d.writeHost(*o.host); err != nil {
		return err
	}
	_, err = d.write(operatorFile, []byte(o.host.Operator))
	return err
}

// Rejoin replaces a guest's key in the system account, and the credentials that it has signed.
func Rejoin(d *Dir, h Host, now time.Time, rand io.Reader) error {
	old := d.GuestKey()
	if err := d.writeHost(h); err != nil {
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

func (d *Dir) writeHost(h Host) error {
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
	next := guest{Schema: guestSchema, Signer: signer, SystemKey: systemKey, FormerKey: d.GuestKey(), OtherKeys: d.guest.OtherKeys,
		Retired: d.guest.Retired}
	if err := d.writeNote(guestFile, next); err != nil {
		return err
	}
	_, err := d.write(systemFile, []byte(h.System))
	return err
}

// RenewGuest renews the system credentials that are due, in a directory under somebody else's operator. It needs no server.
func (d *Dir) RenewGuest(now time.Time, rand io.Reader) error {
	signer, err := d.key(d.GuestKey())
	if err != nil {
		return fmt.Errorf("signing key of the system account: %w", err)
	}
	defer signer.Wipe()
	users, o := d.systemUsers(), Options{Now: now, Rand: rand}
	creds, rescue := d.dueIn(d.system, users, now)
	next := map[string][]byte{}
	if rescue {
		if next[rescueFile], err = mintRescue(SystemIssuer{d.system.Subject, signer}, o); err != nil {
			return err
		}
	}
	for _, rel := range sorted.Keys(users) {
		if !creds || rel == rescueFile {
			continue
		}
		users[rel].Pub.Allow.Add(d.wider[rel]) // it ignores ""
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
