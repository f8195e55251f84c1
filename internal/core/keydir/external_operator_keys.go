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

// signedByOperator reports whether a key of the operator has signed an account, or [ReplaceSigner] has recorded the JWT as still accepted.
func (d *Dir) signedByOperator(token string, c *jwt.AccountClaims) bool {
	return d.operator.DidSign(c) || slices.Contains(d.external.OtherKeys, c.Issuer) || slices.Contains(d.external.Retired, digest(token))
}

// LearnKeys makes the directory accept the signing keys that its external operator has added, and reports whether any key is new. Otherwise a push
// would drop a change that was signed with such a key, such as a revocation. [KeepKeys] stores the keys.
func LearnKeys(d *Dir, op *jwt.OperatorClaims) bool {
	if !d.Guest() || op.Subject != d.OperatorKey() {
		return false
	}
	had := len(d.external.OtherKeys)
	d.external.OtherKeys = sorted.Set(d.external.OtherKeys, slices.DeleteFunc(slices.Clone(op.SigningKeys), d.operator.SigningKeys.Contains))
	return len(d.external.OtherKeys) > had
}

// KeepKeys stores the keys that [LearnKeys] has added.
func KeepKeys(d *Dir) error { return d.writeJSON(externalFile, d.external) }

// ReplaceSigner signs the accounts with another key of the external operator, whose current JWT is operator. Until the last write, the directory
// still accepts the old keys and names the old signer, so the next run can finish a killed run. Afterwards, the directory accepts a JWT that an old
// key signed only if it is one of the directory's own JWTs or is in serverJWTs.
func ReplaceSigner(d *Dir, operator string, key nkeys.KeyPair, serverJWTs []string, now time.Time) error {
	public, err := key.PublicKey()
	if err != nil {
		return err
	}
	serverJWTs = slice.Filter(serverJWTs, func(token string) bool {
		_, err := d.decodeAccount(token)
		return err == nil
	})
	accounts, err := d.Accounts()
	if err != nil {
		return err
	}
	// Remember every JWT that a server may still have, so that it stays accepted without its key.
	retired := append(slice.Map(serverJWTs, digest), digest(d.System().JWT))
	for _, a := range accounts {
		retired = append(retired, slice.Map(a.nextState(nil).Seen, func(s seenJWT) string { return s.SHA256 })...)
	}
	d.external.Retired = sorted.Set(retired)
	afterServers := time.Unix(max(now.Unix(), lastIssued(serverJWTs...)+1), 0)
	writes, err := d.signAll(key, afterServers, nil) // nil: no revocations are taken from the servers' JWTs
	if err != nil {
		return err
	}
	// Accept the old and the new keys while the accounts are written.
	d.external.OtherKeys = sorted.Set(d.external.OtherKeys, d.operator.SigningKeys, []string{d.external.Signer, public})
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
	// The commit point: from here on, the new key is the signer.
	d.external.Signer = public
	d.external.OtherKeys = nil
	if err := KeepKeys(d); err != nil {
		return err
	}
	return errors.Join(d.load(), d.dropOperators(public))
}
