package keydir

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// ofOperator reports whether a key of the operator has signed an account.
func (d *Dir) ofOperator(token string, c *jwt.AccountClaims) bool {
	return d.operator.DidSign(c) || slices.Contains(d.guest.OtherKeys, c.Issuer) || slices.Contains(d.guest.Retired, digest(token))
}

// LearnKeys lets a guest accept the signing keys that its operator has added, and reports whether any is new. Otherwise a push would drop
// what the operator's owner has signed with one, such as a revocation. [KeepKeys] stores them.
func LearnKeys(d *Dir, op *jwt.OperatorClaims) bool {
	if !d.Guest() || op.Subject != d.OperatorKey() {
		return false
	}
	had := len(d.guest.OtherKeys)
	d.guest.OtherKeys = sorted.Set(d.guest.OtherKeys, slices.DeleteFunc(slices.Clone(op.SigningKeys), d.operator.SigningKeys.Contains))
	return len(d.guest.OtherKeys) > had
}

// KeepKeys stores what [LearnKeys] has learned.
func KeepKeys(d *Dir) error { return d.writeNote(guestFile, d.guest) }

// ReplaceSigner signs a guest's accounts with another key of its operator, whose current JWT is given. Until its last write the directory
// accepts the old keys too, and names the old one as its signer, so that the next run finishes a killed one. Afterwards it accepts from
// an old key only its own JWTs and those in held, which the servers have now.
func ReplaceSigner(d *Dir, operator string, key nkeys.KeyPair, held []string, now time.Time) error {
	public, err := key.PublicKey()
	if err != nil {
		return err
	}
	held = slice.Filter(held, func(token string) bool {
		_, err := d.decodeAccount(token)
		return err == nil
	})
	accounts, err := d.Accounts()
	if err != nil {
		return err
	}
	retired := append(slice.Map(held, digest), digest(d.System().JWT))
	for _, a := range accounts {
		retired = append(retired, slice.Map(a.follow(nil).Seen, func(s seenJWT) string { return s.SHA256 })...)
	}
	d.guest.Retired = sorted.Set(retired)
	writes, err := d.signAll(key, time.Unix(max(now.Unix(), newest(held...)+1), 0), nil)
	if err != nil {
		return err
	}
	d.guest.OtherKeys = sorted.Set(d.guest.OtherKeys, d.operator.SigningKeys, []string{d.guest.Signer, public})
	if err := cmp.Or(d.keepKey(key, public), KeepKeys(d)); err != nil {
		return err
	}
	for _, write := range writes {
		if err := write(); err != nil {
			return err
		}
	}
	if _, err := d.write(operatorFile, []byte(operator)); err != nil {
		return err
	}
	d.guest.Signer = public
	d.guest.OtherKeys = nil
	if err := KeepKeys(d); err != nil {
		return err
	}
	return errors.Join(d.load(), d.dropOperators(public))
}
