package space

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// AccountUpdate brings the accounts of a space, in the directory and on the servers, in line with the contract and with one command's edit.
type AccountUpdate struct {
	*Space
	Edit     AccountEdit
	Accounts []AccountState           // filled by inspectAccounts
	shareErr error                    // from the AccountSpec.Claims callback, which cannot return one
	parts    map[string]*accountParts // by account; filled on first use
	names    map[string]string        // of the accounts, by public key; filled on first use
}

// accountParts is what the contract and the record put into one account.
type accountParts struct {
	logins        Logins
	exportImports []jwtplan.Passage // those that it exports or imports
	Scoped        []keydir.ScopedKey
}

// PartsOf deals out profiles, exports and scoped keys to all accounts at once, and returns those of one.
func (u *AccountUpdate) PartsOf(account string) *accountParts {
	first := u.parts == nil
	if first {
		u.parts = map[string]*accountParts{}
	}
	of := func(name string) *accountParts {
		u.parts[name] = cmp.Or(u.parts[name], &accountParts{})
		return u.parts[name]
	}
	if !first {
		return of(account)
	}
	for _, p := range u.Contract.Profiles {
		for _, name := range compile.Accounts(u.Contract, u.Topology, p) {
			of(name).logins.add(p)
		}
	}
	passages, err := jwtplan.Passages(u.Contract, u.Topology, u.Name)
	u.shareErr = errors.Join(u.shareErr, err)
	for _, x := range passages {
		of(x.From).exportImports, of(x.To).exportImports = append(of(x.From).exportImports, x), append(of(x.To).exportImports, x)
	}
	for _, k := range u.Info.Scoped {
		of(k.Account).Scoped = append(of(k.Account).Scoped, k)
	}
	return of(account)
}

// planAccounts inspects every account of the space for an edit.
func (s *Space) planAccounts(edit AccountEdit) (*AccountUpdate, error) {
	u := &AccountUpdate{Space: s, Edit: edit}
	return u, u.InspectAccounts()
}

// AccountState compares one account in the directory with the broker's copy.
type AccountState struct {
	Name      string
	Spec      keydir.AccountSpec
	Change    keydir.Change
	Diff      []string
	Kept      []string // plan lines for the claims that other programs added
	Stored    *keydir.Account
	fresh     bool // no server knows the account yet
	deleted   bool // see [accounts.Writer.Deleted]
	NotPushed bool // some server has a different JWT than the directory, or none
}

func (s *Space) AccountActions(acc *AccountState) []provision.Action {
	name := s.AccountLabel(acc.Name)
	action := provision.Action{Kind: provision.KindAccount, Name: name, Account: acc.Name, Action: string(acc.Change), Diff: acc.Diff}
	if acc.Change == keydir.None && acc.NotPushed {
		action.Action, action.Diff = provision.Update, acc.behind()
	}
	if action.Action != provision.None {
		action.Diff = append(action.Diff, acc.Kept...)
	}
	action.Diff = append([]string{}, action.Diff...) // never nil, so the JSON has an array
	key := provision.Action{Kind: provision.KindKey, Name: name + " signing key", Account: acc.Name, Action: provision.None, Diff: []string{}}
	if acc.Change == keydir.Create {
		key.Action = provision.Create
	}
	return []provision.Action{action, key}
}

// behind returns plan lines that show how the servers' JWTs differ from the directory's.
func (acc *AccountState) behind() []string {
	var out []string
	for _, token := range acc.Spec.Held {
		if token == "" {
			out = append(out, "broker: missing on a server → the directory's JWT")
			continue
		}
		diff, err := acc.Stored.DiffAccount(token)
		if err != nil || len(diff) == 0 {
			diff = []string{"broker: another JWT → the directory's"}
		}
		out = append(out, diff...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// outdated reports whether a server lacks the account's current signing key, and so rejects all new credentials.
func (acc *AccountState) outdated() bool {
	return acc.Stored != nil && slices.ContainsFunc(acc.Spec.Held, func(token string) bool { return token != "" && !keydir.SignedBy(token, acc.Stored.Signing) })
}

// StorelessAccounts returns the accounts that need not be asked for their stores: new ones, or all if nothing has or needs JetStream.
func (u *AccountUpdate) StorelessAccounts() []string {
	c := u.Servers.Home.Census
	if c == nil || len(u.Contract.Resources) > 0 || slices.ContainsFunc(c.Servers, func(s *census.Server) bool { return s.JetStream }) {
		return u.freshAccounts()
	}
	return u.Topology.Accounts
}

// CatchUp pushes a signing key that was rotated while the servers were not reached, and an account that was deleted from them or that they
// have under a retired key. Until then they reject the credentials that provisioning needs to inspect the streams.
func (u *AccountUpdate) CatchUp(push func() error) error {
	refused := func(acc AccountState) bool {
		return acc.outdated() || slices.ContainsFunc(acc.Spec.Held, u.Servers.Home.Distrusts) || acc.deleted && !u.Request.PlanOnly
	}
	if !slices.ContainsFunc(u.Accounts, refused) {
		return nil
	}
	if u.Request.PlanOnly {
		return exit.Refused(fmt.Errorf("the servers do not have the new signing key of space %s yet, so its streams cannot be inspected", u.Name),
			"run it without --plan, which pushes the key first")
	}
	return target.InTurn(push, u.InspectAccounts)
}

// InspectAccounts compares the spec of each account with the directory and with the running broker.
func (u *AccountUpdate) InspectAccounts() error {
	if err := u.CheckCalloutName(); err != nil {
		return err
	}
	u.Accounts, u.parts = nil, nil
	most := u.Servers.MaxPayload()
	for _, name := range u.Topology.Accounts {
		acc := AccountState{Name: name, Spec: u.AccountSpec(name), Change: keydir.Create, fresh: true}
		acc.Spec.MaxJWT = most
		if u.Dir != nil {
			if err := u.Inspect(&acc); err != nil {
				return err
			}
		}
		if acc.Change == keydir.Create {
			if err := u.reserveAccount(acc.Spec); err != nil {
				return err
			}
		}
		u.Accounts = append(u.Accounts, acc)
	}
	return u.InspectCallout()
}

// InspectCallout adds the callout's account to the plan, if the servers have another version of it.
func (u *AccountUpdate) InspectCallout() error {
	if !u.Info.Callout || u.Dir == nil {
		return nil
	}
	a, err := u.Dir.Account(u.Name, keydir.CalloutAccount)
	if errors.Is(err, keydir.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	acc := AccountState{Name: keydir.CalloutAccount, Spec: accounts.RevocationSpec(a, keydir.RevocationSet{}, nil, u.Env.Now())}
	acc.Spec.Adopt = u.Edit.Adopt
	err = u.Inspect(&acc)
	if acc.NotPushed {
		u.Accounts = append(u.Accounts, acc)
	}
	return err
}

// Inspect plans the change of one account.
func (u *AccountUpdate) Inspect(acc *AccountState) error {
	held, err := u.Dir.Account(u.Name, acc.Spec.Account)
	switch {
	case errors.Is(err, keydir.ErrNotFound):
	case err != nil:
		return err
	default:
		if err := u.lookUp(acc, held); err != nil {
			return err
		}
	}
	plan, err := u.Dir.PlanAccount(acc.Spec)
	if err := errors.Join(err, u.shareErr); err != nil {
		return err
	}
	acc.Change, acc.Diff = plan.Change, plan.Diff
	switch {
	case plan.Change == keydir.Create:
		return u.checkNeverCreated(acc.Name)
	case plan.Adopt: // the servers already have the right JWT
		acc.NotPushed = len(acc.Spec.Held) > 1
	}
	for _, path := range plan.Kept {
		acc.Kept = append(acc.Kept, "kept: "+path)
	}
	return nil
}

// lookUp fetches the JWTs that the servers have for an account.
func (s *Space) lookUp(acc *AccountState, held *keydir.Account) error {
	var err error
	if acc.Spec.Held, err = s.Servers.JWTsOf(held.Public); err != nil {
		return err
	}
	acc.Stored, acc.NotPushed = held, !slices.Equal(acc.Spec.Held, []string{held.JWT})
	acc.deleted = s.Writer().Deleted(held)
	acc.fresh, err = s.Writer().Unknown(s.Env.Context, held.Public)
	return err
}

// checkNeverCreated refuses to create an account for a space that is already provisioned. space.yaml is written after the accounts, so the
// JWT must have been lost. A new account would orphan the data while the old credentials kept working.
func (u *AccountUpdate) checkNeverCreated(account string) error {
	if !u.Provisioned() || slices.Contains(u.Edit.Added, account) {
		return nil
	}
	return exit.Refused(fmt.Errorf("space %s was provisioned, but the JWT of its account %s is missing from %s", u.Name, account, show.Path(u.Request.Dir)),
		"restore it from a backup; the broker's copy is in "+filepath.Join(show.Path(u.Request.Dir), "resolver"))
}

// AccountEdit lists the rotations and revocations to apply to a space's accounts. The zero value changes nothing.
type AccountEdit struct {
	Rotations map[string]*keydir.Rotation // keyed by account
	DropOld   bool
	Revoked   []keydir.Issued // credentials that apply revokes
	Added     []string        // accounts that a policy adds to its space
	Dropped   []string        // scoped signing keys to remove
	Keep      bool            // change no grant, limit or export: the contract's file may not be what was last provisioned
	scoped    string          // with keep: the one scoped key whose template is compiled
	Reclaim   bool            // see keydir.AccountSpec
	Adopt     bool            // see keydir.AccountSpec
}

// AccountSpec returns the desired state of an account: the contract's settings with the edit applied.
func (u *AccountUpdate) AccountSpec(name string) keydir.AccountSpec {
	rotation := u.Edit.Rotations[name]
	keep := u.Edit.Keep || u.WithoutContract
	return keydir.AccountSpec{Space: u.Name, Account: keydir.AccountID(u.Topology.Accounts, name), Now: u.Env.Now(), Rand: u.Env.Rand,
		Rotation: rotation, DropOld: u.Edit.DropOld && rotation != nil, Keep: keep,
		Reclaim: u.Edit.Reclaim, Adopt: u.Edit.Adopt,
		Claims: func(claims *jwt.AccountClaims) {
			claims.SigningKeys.Remove(u.Edit.Dropped...)
			switch {
			case !keep:
				u.PartsOf(name).logins.allow(claims)
				for key, limit := range u.Topology.Limits[name] {
					*jwtplan.LimitIn(claims, key) = limit.Value
				}
				u.shareErr = errors.Join(u.shareErr, u.share(name, claims), u.scopes(name, claims))
			case u.Edit.scoped != "":
				u.shareErr = errors.Join(u.shareErr, u.scopes(name, claims))
			case len(u.Edit.Rotations) > 0:
				u.shareErr = errors.Join(u.shareErr, u.renewImports(name, claims))
			}
			for _, i := range u.Edit.Revoked {
				if i.Account == claims.Subject {
					claims.RevokeAt(i.User, time.Unix(i.IssuedAt, 0))
				}
			}
		}}
}

// Ensure writes the JWT of each account that differs from its spec.
func (u *AccountUpdate) Ensure(specs ...keydir.AccountSpec) error {
	return u.Update(func(r accounts.Locked) error {
		for _, spec := range specs {
			if _, _, err := r.Ensure(spec); err != nil || u.shareErr != nil {
				return errors.Join(err, u.shareErr)
			}
		}
		return nil
	})
}

// Revise lets a copy of the directory notice a change that no account shows, such as one of the roster or the contract. But such a change
// must not need a push where it can have none.
func (u *AccountUpdate) Revise() error {
	if !u.Provisioned() || u.Request.Offline || u.Servers.Home.TakesNoPush() {
		return nil
	}
	spec := u.Accounts[0].Spec
	spec.Revise = true
	return u.Ensure(spec)
}

// ChosenAccounts returns the accounts that a command acts on: the named account, or all for "".
func (s *Space) ChosenAccounts(account string) ([]string, error) {
	declared := s.Topology.Accounts // the check may replace them with the directory's
	if err := s.checkAccountsDeclared(); err != nil {
		return nil, err
	}
	unknown := func(name string) bool { return !slices.Contains(s.Topology.Accounts, name) }
	switch {
	case account == "":
		return s.Topology.Accounts, nil
	case account == contract.SystemAccount:
		return nil, exit.Usage(fmt.Errorf("--account %q is not an account of a space", account), "its key is replaced with cotalctl rotate system")
	case account == declared[0] && unknown(account) && !slices.ContainsFunc(declared[1:], unknown):
		// The directory stores the first account as "". It has all others of the contract by name, so this one must be the first.
		return s.Topology.Accounts[:1], nil
	case s.WithoutContract && unknown(account):
		return nil, exit.Usage(fmt.Errorf("--account %q cannot be resolved until the contract loads", account), "leave it out")
	case unknown(account):
		return nil, exit.Usage(fmt.Errorf("--account must be one of %s, not %q", strings.Join(s.Topology.Accounts, ", "), account),
			source.Suggest(account, s.Topology.Accounts))
	}
	return []string{account}, nil
}

// AccountUpdates returns the plan actions for the inspected accounts, including a push of those that the broker lacks.
func (u *AccountUpdate) AccountUpdates() []provision.Action {
	var out []provision.Action
	for _, acc := range u.Accounts {
		a := u.AccountActions(&acc)[0]
		if acc.fresh && a.Action == provision.None {
			a.Action, a.Diff = provision.Update, []string{"broker: none → the directory's JWT"}
		}
		out = append(out, a)
	}
	return out
}

// EnsureAccounts writes the JWT of each inspected account. It makes two passes, because an import needs a token from the exporting account,
// which the first pass may only just create or give a new key.
func (u *AccountUpdate) EnsureAccounts() error {
	specs := slice.Map(u.Accounts, func(acc AccountState) keydir.AccountSpec { return acc.Spec })
	return u.Ensure(slices.Concat(specs, specs)...)
}

// freshAccounts names the accounts that no server knows yet.
func (u *AccountUpdate) freshAccounts() (names []string) {
	for _, acc := range u.Accounts {
		if acc.fresh {
			names = append(names, acc.Name)
		}
	}
	return names
}

// CheckCalloutName refuses a contract that has an account with the name of the callout's account.
func (s *Space) CheckCalloutName() error {
	if s.Info.Callout && slices.Contains(s.Topology.Accounts, keydir.CalloutAccount) {
		return exit.Refused(fmt.Errorf("the callout of space %s needs the account name %s", s.Name, keydir.CalloutAccount),
			"give the contract's account another name")
	}
	return nil
}

// AccountWithServerJWTs returns an account and the servers' JWTs of it.
func (s *Space) AccountWithServerJWTs(name string) (*keydir.Account, []string, error) {
	a, err := s.Account(name)
	if err != nil {
		return nil, nil, err
	}
	held, err := s.Servers.JWTsOf(a.Public)
	return a, held, err
}
