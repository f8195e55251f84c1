package trust

import (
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

// Change says what an edit did, or would do, in the words of a plan.
type Change string

// The changes.
const (
	Create Change = "create"
	Update Change = "update"
	None   Change = "none"
)

// MaxConsumers is how many consumers each stream of an account may have. A number is needed: for an account that names none, -1
// included, nats-server 2.15 stops at 1,000, and every agent has a consumer of its own.
const MaxConsumers = 100_000

// AccountSpec is what an account of a space shall be.
type AccountSpec struct {
	Space   string
	Account string    // name within the space; "" for a space's only account, see [AccountID]
	Now     time.Time // iat of a new JWT; raised so that each JWT of an account is newer than the one before
	Rand    io.Reader // source of keys
	// Claims completes what the directory states and may be nil. It starts from no exports, imports and mappings; limits (JetStream on,
	// unlimited but for [MaxConsumers]; no leaf node, no bearer token), name and default permissions (none) are set, and the signing
	// keys and revocations are those that the directory made. What other writers put into the account is merged with it afterwards.
	Claims func(*jwt.AccountClaims)
	// Keep has the account go on as the directory stated it last, but for signing keys and revocations.
	Keep     bool
	Rotation *Rotation // what [Dir.BeginRotation] returned: the account names the new signing key beside the old one
	DropOld  bool      // it no longer names the old one
	// Held are the JWTs of the account that servers hold, as a lookup returns them; "" stands for none. What other writers
	// changed in them is merged into the next one.
	Held []string
	// Untrust are public signing keys that are taken out of the account, whoever put them there, and stay out when another writer pushes
	// them again. The directory's own signing key is refused.
	Untrust []string
	Reclaim bool // the scopes of the directory's own signing keys are overwritten, also where another writer changed them
	MaxJWT  int  // bytes that every server takes in one message; 0: not known
}

// Account is an account of a space as its JWT says.
type Account struct {
	Space, Account string
	Name           string // as the JWT names it: the space, or space-account
	Public         string // identity key
	Signing        string // public key that signs its users
	JWT            string
	Claims         *jwt.AccountClaims

	state   mergeState
	callout Callout
}

// AccountID is the name under which this package keeps one of a space's accounts: "" for the first, which is the space's own
// whatever others stand beside it.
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

// Account reads an account of a space; an absent one is ErrNotFound.
func (d *Dir) Account(space, account string) (*Account, error) {
	if err := checkAccount(space, account); err != nil {
		return nil, err
	}
	text, err := d.readFile(accountRel(space, account))
	if err != nil {
		return nil, err
	}
	c, err := d.decodeAccount(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.join(accountRel(space, account)), err)
	}
	a := &Account{Space: space, Account: account, Name: c.Name, Public: c.Subject, JWT: string(text), Claims: c}
	if err := d.readMerged(a); err != nil { // after the JWT, since it is written before it
		return nil, err
	}
	if a.callout, err = d.Callout(space); err != nil {
		return nil, err
	}
	keys := a.plainSigners()
	if len(keys) == 0 {
		return nil, fmt.Errorf("account %s: signing keys, got none without a scope, want one", a.Name)
	}
	a.Signing = keys[0]
	r, err := d.Rotation(space, account)
	if err != nil {
		return nil, err
	}
	if r != nil && slices.Contains(keys, r.New) {
		a.Signing = r.New
	}
	return a, nil
}

// plainSigners are the signing keys of this directory without a scope, by key order.
func (a *Account) plainSigners() []string {
	return slices.DeleteFunc(plainSigners(a.Claims), func(k string) bool {
		return a.ofOthers(position{claim: signingKeys, name: k}) || slices.Contains(a.callout.Keys(), k)
	})
}

// ofOthers reports whether another writer put an entry into the claims.
func (a *Account) ofOthers(p position) bool {
	_, found := slices.BinarySearch(a.state.Others, p.String())
	return found
}

// plainSigners are the signing keys without a scope, by key order.
func plainSigners(c *jwt.AccountClaims) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.SigningKeys)), func(k string) bool {
		scope, _ := c.SigningKeys.GetScope(k)
		return scope != nil
	})
}

// SigningKey is the key that signs users of an account, with the account. The caller wipes the key.
func (d *Dir) SigningKey(space, account string) (nkeys.KeyPair, *Account, error) {
	a, err := d.Account(space, account)
	if err != nil {
		return nil, nil, err
	}
	key, err := d.key(a.Signing)
	if err != nil {
		return nil, nil, fmt.Errorf("signing key of account %s: %w", a.Name, err)
	}
	return key, a, nil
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

// AccountIDs are the names of a space's accounts; see [AccountID].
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
