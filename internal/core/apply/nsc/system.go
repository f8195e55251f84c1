package nsc

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/credential"
)

// loginLifetime is that of the temporary system user.
const loginLifetime = 30 * time.Minute

// systemAccount returns the name and the JWT of the operator's system account, or "" if the store lacks it.
func (t Target) systemAccount(operator *jwt.OperatorClaims) (string, version) {
	for _, name := range append([]string{"SYS"}, t.accounts()...) {
		if v, err := t.readAccount(name); err == nil && v.Subject == operator.SystemAccount {
			return name, v
		}
	}
	return "", version{}
}

// plainKey returns a key without a scope that may sign for an account and whose seed is in the key store, or "".
func (t Target) plainKey(operator *jwt.OperatorClaims, v version, except ...string) string {
	keys := slices.DeleteFunc(sorted.Keys(v.SigningKeys), func(key string) bool { return v.SigningKeys[key] != nil || slices.Contains(except, key) })
	if !operator.StrictSigningKeyUsage {
		keys = append(keys, v.Subject)
	}
	return t.firstWithSeed(keys...)
}

// systemLogin returns the options to log in to the system account: as a temporary user who may send the requests, as nsc push does, or
// else as a stored user. It returns nil if neither is available.
func (t Target) systemLogin(operator *jwt.OperatorClaims, m credential.Minter, requests []string) ([]nats.Option, error) {
	name, system := t.systemAccount(operator)
	if name == "" {
		return nil, nil
	}
	if public := t.plainKey(operator, system); public != "" {
		return t.temporaryLogin(system.Subject, public, m, requests)
	}
	users, err := t.readUsers(name)
	for _, u := range append([]storedUser{users["sys"]}, sorted.Values(users)...) {
		if t.firstWithSeed(u.User) != "" && u.Expires > m.Now().Unix() && !jwtplan.IsRevoked(system.Revocations, u.Issued) {
			key, err := t.key(u.User)
			if err != nil {
				return nil, err
			}
			return loginWith(u.token, key), nil
		}
	}
	return nil, err
}

func (t Target) temporaryLogin(account, signingKey string, m credential.Minter, requests []string) ([]nats.Option, error) {
	signer, err := t.key(signingKey)
	if err != nil {
		return nil, err
	}
	defer signer.Wipe()
	seed, public, err := m.NewUserKey()
	if err != nil {
		return nil, err
	}
	key, err := nkeys.FromRawSeed(nkeys.PrefixByteUser, seed)
	if err != nil {
		return nil, err
	}
	claims := jwt.NewUserClaims(public)
	claims.Name, claims.IssuerAccount, claims.Expires = clientName, account, m.Now().Add(loginLifetime).Unix()
	claims.Pub.Allow, claims.Sub.Allow = requests, []string{connect.OwnInbox(public) + ".>"}
	token, err := claims.Encode(signer)
	return append(loginWith(token, key), nats.CustomInboxPrefix(connect.OwnInbox(public))), err
}

func loginWith(token string, key nkeys.KeyPair) []nats.Option {
	return []nats.Option{nats.UserJWT(func() (string, error) { return token, nil }, key.Sign)}
}

// Operator is an operator of an nsc store, as the host of a space directory.
type Operator struct {
	JWT    string
	store  Target
	claims *jwt.OperatorClaims
}

// Dir returns the operator's folder.
func (o *Operator) Dir() string { return o.store.Dir }

// URLs returns the servers that the operator's JWT names.
func (o *Operator) URLs() []string { return serverURLs(o.claims) }

// Login returns the options of a system user.
func (o *Operator) Login(m credential.Minter) ([]nats.Option, error) {
	login, err := o.store.systemLogin(o.claims, m, []string{"$SYS.REQ.>"})
	if login == nil && err == nil {
		err = o.store.noSeed("a key of the operator's system account", "name a system user with --creds")
	}
	return login, err
}

// Key returns the first of the keys whose seed is in the key store.
func (o *Operator) Key(_ *jwt.OperatorClaims, keys []string) (nkeys.KeyPair, error) {
	public := o.store.firstWithSeed(keys...)
	if public == "" {
		return nil, o.store.noSeed("a key of operator "+o.claims.Name+" that the server trusts", "name such a key with --operator-key")
	}
	return o.store.key(public)
}

// EditSystem replaces the store's JWT of the system account, if it has one, by what edit returns.
func (o *Operator) EditSystem(edit func(token string) (string, error)) error {
	name, system := o.store.systemAccount(o.claims)
	if name == "" {
		return nil
	}
	next, err := edit(system.token)
	if err != nil || next == system.token {
		return err
	}
	return files.Replace(o.store.accountFile(name), []byte(next))
}

// KeyIn is [Operator.Key] for the seed in a file.
func KeyIn(path string, trusted *jwt.OperatorClaims, keys []string) (nkeys.KeyPair, error) {
	seed, err := readFile(path)
	if err != nil {
		return nil, err
	}
	defer clear(seed)
	key := operatorKeyIn(seed)
	if key == nil {
		return nil, exit.Usage(fmt.Errorf("%s holds no seed of an operator's key", show.Path(path)), operatorKeyHint)
	}
	if public, err := key.PublicKey(); err != nil || !slices.Contains(keys, public) {
		key.Wipe()
		return nil, cmp.Or(err, exit.Refused(fmt.Errorf("the key in %s may not sign accounts of %s, the operator that the server trusts; nothing was changed",
			show.Path(path), trusted.Name), "a server learns of a new signing key only when it restarts with the operator's new JWT; this one is "+public))
	}
	return key, nil
}
