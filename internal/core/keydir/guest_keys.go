package keydir

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// ofOperator reports whether a key of the operator has signed an account.
func (d *Dir) ofOperator(c *jwt.AccountClaims) bool {
	return d.operator.DidSign(c) || slices.Contains(d.guest.OtherKeys, c.Issuer)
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
// accepts the old keys too, and names the old one as its signer, so that the next run finishes a killed one.
func ReplaceSigner(d *Dir, operator string, key nkeys.KeyPair, now time.Time) error {
	public, err := key.PublicKey()
	if err != nil {
		return err
	}
	writes, err := d.signAll(key, now, nil)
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
