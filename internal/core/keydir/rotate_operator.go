package keydir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/signer"
)

// RotateOperator replaces the operator's key and signs all accounts with the new one. Accounts keep their identity, so streams and
// credentials stay valid. A server trusts the new operator after a restart with the new configuration.
//
// The new key first becomes a signing key of the old operator. Then the accounts are signed with it, server.conf is rewritten, and the
// operator is replaced. Both operators accept the new key, so a server can start after a kill at any step, and the next run resumes.
func (d *Dir) RotateOperator(now time.Time, rand io.Reader) error {
	return d.RotateOperatorKeeping(now, rand, nil)
}

// RotateOperatorKeeping is like [Dir.RotateOperator], but also keeps the revocations in serverJWTs, the account JWTs that servers have. It takes
// nothing else from those JWTs, because an attacker with the old key may have signed them.
func (d *Dir) RotateOperatorKeeping(now time.Time, rand io.Reader, serverJWTs []string) error {
	if !d.writable() {
		return ErrNotLocked
	}
	key, public, writes, err := d.nextOperator(now, rand)
	if err != nil {
		return err
	}
	defer key.Wipe()
	accounts, err := d.signAll(key, now, serverJWTs)
	if err != nil {
		return err
	}
	c := jwt.NewOperatorClaims(public)
	c.Name, c.SystemAccount = d.operator.Name, d.operator.SystemAccount
	c.Type, c.Version = jwt.OperatorClaim, claimsVersion
	replace, err := d.signed(operatorFile, c, key, later(now, d.operator.IssuedAt))
	if err != nil {
		return err
	}
	for _, write := range append(writes, accounts...) { // write only after all signing, because an ssh-agent can refuse any signature
		if err := write(); err != nil {
			return err
		}
	}
	if d.CopiedFrom() == "" { // keep a copied server.conf, because no other file names the directory's old location
		if _, _, err := d.WriteServerConfig(d.ConfigOptions()); err != nil {
			return err
		}
	}
	if err := replace(); err != nil {
		return err
	}
	return errors.Join(d.load(), d.dropOperators(public))
}

// dropOperators removes the seeds of all operator keys except public, including seeds that a killed run left.
func (d *Dir) dropOperators(public string) error {
	seeds, err := fs.Glob(os.DirFS(d.path), "keys/keys/O/*/*"+keySuffix) // the directory's own path may look like a pattern
	if err != nil {
		return err
	}
	for _, path := range seeds {
		if filepath.Base(path) == public+keySuffix {
			continue
		}
		if err := d.removeFile(filepath.FromSlash(path)); err != nil {
			return err
		}
	}
	return nil
}

// replacingTag marks an operator that has its new key already, and still accepts the old one.
const replacingTag = "cotalctl-replacing"

// nextOperator returns the new operator key: the key of a killed run, or else a fresh key. For a fresh key, the functions in writes store the key
// and an operator JWT that accepts both the old and the new key.
func (d *Dir) nextOperator(now time.Time, rand io.Reader) (key nkeys.KeyPair, public string, writes []func() error, err error) {
	key, public, err = d.pendingOperator()
	if key != nil || err != nil {
		return key, public, nil, err
	}
	abandoned := public // the key of a killed run that can no longer be used, or ""
	old, err := d.OperatorSigner()
	if err != nil {
		return nil, "", nil, err
	}
	defer old.Wipe()
	if key, public, err = d.generateKey(ForOperator, OperatorPurpose, rand); err != nil {
		return nil, "", nil, err
	}
	c, by := d.interimOperator(old, key, public, abandoned)
	write, err := d.signed(operatorFile, &c, by, later(now, c.IssuedAt))
	return key, public, []func() error{func() error { return d.keepKey(key, public) }, write}, err
}

// interimOperator returns the operator that accepts both the old and the next key during a rotation, and the key that must sign it.
// Normally the old key signs, and lists the next key. The roles are swapped if the old key is in an ssh-agent, because a hardware token may be
// lost or broken. They are also swapped if a killed run has left an abandoned key, which may have signed some accounts and so must be listed too.
func (d *Dir) interimOperator(old, next nkeys.KeyPair, nextPublic, abandoned string) (c jwt.OperatorClaims, by nkeys.KeyPair) {
	c = *d.operator
	if _, inAgent := old.(*signer.Key); !inAgent && abandoned == "" {
		c.Subject = d.SignerKey() // an offline root is dropped here, so its seed is not needed
		c.SigningKeys = jwt.StringList{nextPublic}
		return c, old
	}
	c.Subject, c.Tags = nextPublic, jwt.TagList{replacingTag}
	c.SigningKeys = jwt.StringList{d.SignerKey()} // the old key comes first, where SignerKey looks for it
	c.SigningKeys.Add(d.operator.SigningKeys...)
	c.SigningKeys.Add(abandoned) // Add ignores ""
	return c, next
}

// pendingOperator returns the key with which a killed run began to replace the operator, or nil. If that key has left the agent, or if operator keys
// no longer come from the agent, it returns only the public key.
func (d *Dir) pendingOperator() (nkeys.KeyPair, string, error) {
	candidates := d.operator.SigningKeys
	if d.operator.Tags.Contains(replacingTag) { // the new key is the operator itself; see interimOperator
		candidates = []string{d.operator.Subject}
	}
	for _, public := range candidates { // the first stored key that is not the current signer
		if public == d.SignerKey() {
			continue
		}
		key, err := d.key(public)
		if errors.Is(err, ErrNotFound) {
			continue
		}
		if agentKey, inAgent := key.(*signer.Key); inAgent {
			a, err := AgentOf(d)
			if err != nil {
				return nil, public, err
			}
			usable := slices.Contains(a.record.For, ForOperator) && agentKey.Ready() == nil
			if !usable {
				return nil, public, nil
			}
		}
		return key, public, err
	}
	return nil, "", nil
}

// PlanOperator returns the agent's key that will replace the operator's key, or nil for a key in a file. It fails unless the key can sign all
// accounts.
func PlanOperator(d *Dir, accounts []*Account) (*signer.Key, error) {
	a, err := AgentOf(d)
	if err != nil {
		return nil, err
	}
	pending, _, err := d.pendingOperator()
	if err != nil {
		return nil, err
	}
	next, _ := pending.(*signer.Key)
	if pending != nil { // continue with the key of a killed run
		pending.Wipe()
	} else if next, err = a.Reserve(ForOperator, OperatorPurpose); err != nil {
		return nil, err
	}
	if next == nil {
		return nil, nil
	}
	for _, account := range append([]*Account{{Name: d.system.Name, JWT: d.loaded.system, Claims: d.system}}, accounts...) {
		if err := a.CheckSize(account.Name, len(account.JWT), len(account.Claims.Revocations)); err != nil {
			return nil, err
		}
	}
	return next, next.Ready()
}

// RootOffline reports whether the operator's root key is offline, so that the directory has only a signing key of the operator.
func (d *Dir) RootOffline() bool { return d.rootOffline }

// OneOperatorKey reports whether the operator has no signing key: its root is not offline, and no rotation is unfinished.
func (d *Dir) OneOperatorKey() bool { return len(d.operator.SigningKeys) == 0 }

// SetRoot makes root the operator's key without storing its seed. The key that has signed the accounts so far becomes a signing key, so that servers
// accept the accounts under both the old and the new operator. The seeds of all other operator keys are deleted.
func (d *Dir) SetRoot(root nkeys.KeyPair, now time.Time) (err error) {
	c := *d.operator
	if c.Subject, err = root.PublicKey(); err != nil {
		return err
	}
	c.SigningKeys = jwt.StringList{d.SignerKey()}
	if err := d.sign(operatorFile, &c, root, later(now, c.IssuedAt)); err != nil {
		return err
	}
	return errors.Join(d.load(), d.dropOperators(c.SigningKeys[0]))
}

// Resolved returns the JWTs of accounts in the resolver folder of a server's store. The store "" is the directory itself.
func (d *Dir) Resolved(store string, accounts []string) (tokens []string) {
	for _, key := range accounts {
		if text, err := readRegular(filepath.Join(cmp.Or(store, d.path), "resolver", key+".jwt")); err == nil {
			tokens = append(tokens, string(text))
		}
	}
	return tokens
}

// Revocations returns the revocations in account JWTs, by account. A revocation of all users that is dated in the future is moved back to
// now, so that it cannot block new credentials.
func Revocations(tokens []string, now time.Time) map[string]jwt.RevocationList {
	out := map[string]jwt.RevocationList{}
	for _, token := range tokens {
		c, err := jwt.DecodeAccountClaims(token)
		if err != nil {
			continue // "" stands for a server that lacks the account
		}
		if out[c.Subject] == nil {
			out[c.Subject] = jwt.RevocationList{}
		}
		for user, at := range c.Revocations {
			if user == jwt.All {
				at = min(at, now.Unix())
			}
			out[c.Subject].Revoke(user, time.Unix(at, 0))
		}
	}
	return out
}

// KeepRevocations adds to c the revocations that byAccount has for this account and c lacks. It returns how many it added.
func KeepRevocations(c *jwt.AccountClaims, byAccount map[string]jwt.RevocationList) (added int) {
	for user, at := range byAccount[c.Subject] {
		if at > c.Revocations[user] {
			c.RevokeAt(user, time.Unix(at, 0))
			added++
		}
	}
	return added
}

// signAll signs the system account and the accounts of every space with a key of the operator, and returns the functions that write them. It
// first adds the revocations in serverJWTs to their claims.
func (d *Dir) signAll(key nkeys.KeyPair, now time.Time, serverJWTs []string) (writes []func() error, err error) {
	accounts, err := d.Accounts()
	if err != nil {
		return nil, err
	}
	onServers := Revocations(serverJWTs, now)
	write, err := d.resigned(systemFile, d.System().JWT, onServers[d.system.Subject], key, later(now, d.system.IssuedAt))
	if err != nil {
		return nil, err
	}
	writes = append(writes, write)
	for _, a := range accounts {
		merged := a.nextState(nil) // servers still hold the JWT that is replaced
		revoked := a.withoutCovered(onServers[a.Public], a.Claims.Revocations)
		write, err := d.resigned(accountRel(a.Space, a.Account), a.JWT, revoked, key, later(now, a.Claims.IssuedAt))
		if err != nil {
			return nil, err
		}
		writes = append(writes, func() error { return d.writeMerged(a, merged) }, write)
	}
	return writes, nil
}

// resigned adds revocations to an account's JWT, signs it with key, and returns the function that writes it. Unknown claims are preserved.
func (d *Dir) resigned(rel, token string, revoked jwt.RevocationList, key nkeys.KeyPair, at time.Time) (write func() error, err error) {
	issuer, err := key.PublicKey()
	if err != nil {
		return nil, err
	}
	claims, err := tokenEntries(token)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", rel, err)
	}
	claims.revoke(revoked)
	text, err := claims.revised(revisionOf(token)).unsigned(issuer, Date{Time: at})
	if err == nil {
		token, err = seal(text, key)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", rel, err)
	}
	return func() error {
		_, err := d.write(rel, []byte(token))
		return err
	}, nil
}
