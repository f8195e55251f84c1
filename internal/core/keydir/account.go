package keydir

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

const (
	accountFile   = "account.jwt"
	accountPrefix = "account-"
	jwtSuffix     = ".jwt"
	credsSuffix   = ".creds"
	pendingSuffix = ".making"
)

// Change says what an edit does to an account, as a plan shows it.
type Change string

// The values of Change.
const (
	Create Change = "create"
	Update Change = "update"
	None   Change = "none"
)

// MaxConsumers is the consumer limit of each stream. It must be explicit: without a limit, or with -1, nats-server 2.15 allows only 1,000,
// and every agent has its own consumer.
const MaxConsumers = 100_000

// AccountSpec is the desired state of an account.
type AccountSpec struct {
	Space   string
	Account string    // name within the space; "" for the first account, see [AccountID]
	Now     time.Time // iat of a new JWT; raised if needed to be later than the previous JWT's
	Rand    io.Reader // source of keys
	// Claims edits the directory's claims before they are merged with other writers' changes. It may be nil. The claims start with the
	// name, the directory's signing keys and revocations, deny-all default permissions, JetStream limited only by [MaxConsumers], and no
	// leaf nodes, bearer tokens, exports, imports or mappings.
	Claims func(*jwt.AccountClaims)
	// Keep leaves the account as the directory last wrote it, except for signing keys, revocations and the tokens of its imports.
	Keep     bool
	Rotation *Rotation // the result of [Dir.BeginRotation]; adds the new signing key next to the old one
	DropOld  bool      // removes the rotation's old key
	// Held contains the servers' JWTs of the account, with "" for a server that has none. The next JWT keeps other writers' changes in them.
	Held []string
	// Untrust lists public signing keys to remove, no matter who added them. They stay removed if another writer pushes them again. The
	// directory's own signing key is refused.
	Untrust []string
	Reclaim bool // overwrite the scopes of the directory's signing keys, even if another writer changed them
	Revise  bool // raise the revision even if no claim changes, because the directory has other changes that its copies lack
	Adopt   bool // continue even if the servers have a revision that another copy of the directory wrote
	MaxJWT  int  // largest JWT that the servers accept, in bytes; 0: unknown
}

// Account is an account of a space, read from its JWT.
type Account struct {
	Space, Account string
	Name           string // the name in the JWT: SPACE or SPACE-ACCOUNT
	Public         string // identity key
	Signing        string // public key that signs its users
	JWT            string
	Claims         *jwt.AccountClaims

	state   mergeState
	callout Callout
	covered jwt.RevocationList // revocations that have left the JWT because "*" covers them; see [coveredRel]
}

// AccountID returns the id under which this package stores an account: "" for the first in the list, otherwise its name.
func AccountID(accounts []string, name string) string {
	if len(accounts) > 0 && accounts[0] == name {
		return ""
	}
	return name
}

func checkAccount(space, account string) error {
	if err := checkName("space", space); err != nil {
		return err
	}
	if account == "" {
		return nil
	}
	return checkName("account", account)
}

func accountName(space, account string) string {
	if account == "" {
		return space
	}
	return space + "-" + account
}

func accountRel(space, account string) string {
	file := accountFile
	if account != "" {
		file = accountPrefix + account + jwtSuffix
	}
	return filepath.Join("spaces", space, file)
}

// Account reads an account of a space. It returns ErrNotFound if the account does not exist.
func (d *Dir) Account(space, account string) (*Account, error) {
	if err := checkAccount(space, account); err != nil {
		return nil, err
	}
	text, err := d.readFile(accountRel(space, account))
	if err != nil {
		return nil, err
	}
	token := string(text)
	c, err := d.decodeAccount(token)
	if errors.Is(err, jwt.ErrTokenTooLarge) { // an earlier release stored a JWT that no server can load
		if token, err = d.shrink(token); err == nil {
			c, err = d.decodeAccount(token)
		}
	}
	if err != nil {
		return nil, damaged(d.join(accountRel(space, account)), err)
	}
	a := &Account{Space: space, Account: account, Name: c.Name, Public: c.Subject, JWT: token, Claims: c}
	if err := d.readMerged(a); err != nil { // read the state after the JWT, because writers store the state first
		return nil, err
	}
	if _, err := d.readJSON(coveredRel(space, account), &a.covered); err != nil {
		return nil, err
	}
	if a.callout, err = d.Callout(space); err != nil {
		return nil, err
	}
	keys := a.plainSigners()
	if len(keys) == 0 {
		return nil, fmt.Errorf("account %s has no signing key without a scope", a.Name)
	}
	a.Signing = keys[0]
	r, err := d.Rotation(space, account)
	if err != nil {
		return nil, err
	}
	if r != nil && slices.Contains(keys, r.New) { // during a rotation, the new key signs as soon as the JWT lists it
		a.Signing = r.New
	}
	return a, nil
}

// plainSigners returns the directory's unscoped signing keys, sorted. It leaves out those of other writers and of the auth callout service.
func (a *Account) plainSigners() []string {
	return slices.DeleteFunc(plainSigners(a.Claims), func(k string) bool {
		return a.addedByOthers(position{claim: signingKeys, name: k}) || slices.Contains(a.callout.Keys(), k)
	})
}

// addedByOthers reports whether the claim at p was added by another program that pushes this account, such as nsc.
func (a *Account) addedByOthers(p position) bool {
	_, found := slices.BinarySearch(a.state.Others, p.String())
	return found
}

// plainSigners returns the unscoped signing keys, sorted.
func plainSigners(c *jwt.AccountClaims) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.SigningKeys)), func(k string) bool {
		scope, _ := c.SigningKeys.GetScope(k)
		return scope != nil
	})
}

// SigningKey returns an account and the key that signs its users. The caller wipes the key.
func (d *Dir) SigningKey(space, account string) (nkeys.KeyPair, *Account, error) {
	a, err := d.Account(space, account)
	if err != nil {
		return nil, nil, err
	}
	key, err := d.SignerOf(a, a.Signing)
	return key, a, err
}

// SignerOf returns one of an account's signing keys, scoped or not. The caller wipes the key.
func (d *Dir) SignerOf(a *Account, public string) (key nkeys.KeyPair, err error) {
	err = ErrNotFound
	if a.Claims.SigningKeys.Contains(public) {
		key, err = d.key(public)
	}
	if err != nil {
		return nil, fmt.Errorf("signing key of account %s: %w", a.Name, err)
	}
	return key, nil
}

// eachAccount calls fn for every account of every space, ordered by space and then by file name.
func (d *Dir) eachAccount(fn func(space, id string) error) error {
	spaces, err := d.Spaces()
	if err != nil {
		return err
	}
	for _, space := range spaces {
		ids, err := d.AccountIDs(space)
		if err != nil {
			return err
		}
		for _, id := range ids {
			if err := fn(space, id); err != nil {
				return err
			}
		}
	}
	return nil
}

// Accounts returns every account of every space.
func (d *Dir) Accounts() ([]*Account, error) {
	all := []*Account{}
	err := d.eachAccount(func(space, id string) error {
		a, err := d.Account(space, id)
		all = append(all, a)
		return err
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// JWTs returns the JWTs of the operator, the system account and all other accounts. The caller must verify them.
func (d *Dir) JWTs() ([]string, error) {
	files := []string{operatorFile, systemFile}
	err := d.eachAccount(func(space, id string) error {
		files = append(files, accountRel(space, id))
		return nil
	})
	if err != nil {
		return nil, err
	}
	out := make([]string, len(files))
	for i, rel := range files {
		text, err := d.readFile(rel)
		if err != nil {
			return nil, err
		}
		out[i] = string(text)
	}
	return out, nil
}

// AccountIDs returns the ids of a space's accounts, see [AccountID].
func (d *Dir) AccountIDs(space string) ([]string, error) {
	files, err := d.list(filepath.Join("spaces", space))
	if err != nil {
		return nil, err
	}
	var out []string
	for _, f := range files {
		name, isAccount := strings.CutPrefix(strings.TrimSuffix(f, jwtSuffix), accountPrefix)
		switch {
		case f == accountFile:
			out = append(out, "")
		case isAccount && strings.HasSuffix(f, jwtSuffix):
			out = append(out, name)
		}
	}
	return out, nil
}
