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

// accountUpdate brings the accounts of a space, in the directory and on the servers, in line with the contract and with one command's edit.
type accountUpdate struct {
	*Space
	edit     accountEdit
	accounts []accountState           // filled by inspectAccounts
	shareErr error                    // from the AccountSpec.Claims callback, which cannot return one
	parts    map[string]*accountParts // by account; filled on first use
	names    map[string]string        // of the accounts, by public key; filled on first use
}

// accountParts is what the contract and the record put into one account.
type accountParts struct {
	logins   Logins
	passages []jwtplan.Passage // those that it exports or imports
	scoped   []keydir.ScopedKey
}

// partsOf deals out profiles, exports and scoped keys to all accounts at once, and returns those of one.
func (u *accountUpdate) partsOf(account string) *accountParts {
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
	for _, p := range u.contract.Profiles {
		for _, name := range compile.Accounts(u.contract, u.topology, p) {
			of(name).logins.add(p)
		}
	}
	passages, err := jwtplan.Passages(u.contract, u.topology, u.name)
	u.shareErr = errors.Join(u.shareErr, err)
	for _, x := range passages {
		of(x.From).passages, of(x.To).passages = append(of(x.From).passages, x), append(of(x.To).passages, x)
	}
	for _, k := range u.info.Scoped {
		of(k.Account).scoped = append(of(k.Account).scoped, k)
	}
	return of(account)
}

// planAccounts inspects every account of the space for an edit.
func (s *Space) planAccounts(edit accountEdit) (*accountUpdate, error) {
	u := &accountUpdate{Space: s, edit: edit}
	return u, u.inspectAccounts()
}

// accountState compares one account in the directory with the broker's copy.
type accountState struct {
	name    string
	spec    keydir.AccountSpec
	change  keydir.Change
	diff    []string
	kept    []string // plan lines for the claims that other programs added
	had     *keydir.Account
	fresh   bool // no server knows the account yet
	deleted bool // see [accounts.Writer.Deleted]
	stale   bool // some server has a different JWT than the directory, or none
}

func (s *Space) accountActions(acc *accountState) []provision.Action {
	name := s.accountLabel(acc.name)
	action := provision.Action{Kind: provision.KindAccount, Name: name, Account: acc.name, Action: string(acc.change), Diff: acc.diff}
	if acc.change == keydir.None && acc.stale {
		action.Action, action.Diff = provision.Update, acc.behind()
	}
	if action.Action != provision.None {
		action.Diff = append(action.Diff, acc.kept...)
	}
	action.Diff = append([]string{}, action.Diff...) // never nil, so the JSON has an array
	key := provision.Action{Kind: provision.KindKey, Name: name + " signing key", Account: acc.name, Action: provision.None, Diff: []string{}}
	if acc.change == keydir.Create {
		key.Action = provision.Create
	}
	return []provision.Action{action, key}
}

// behind returns plan lines that show how the servers' JWTs differ from the directory's.
func (acc *accountState) behind() []string {
	var out []string
	for _, token := range acc.spec.Held {
		if token == "" {
			out = append(out, "broker: missing on a server → the directory's JWT")
			continue
		}
		diff, err := acc.had.DiffAccount(token)
		if err != nil || len(diff) == 0 {
			diff = []string{"broker: another JWT → the directory's"}
		}
		out = append(out, diff...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// outdated reports whether a server lacks the account's current signing key, and so rejects all new credentials.
func (acc *accountState) outdated() bool {
	return acc.had != nil && slices.ContainsFunc(acc.spec.Held, func(token string) bool { return token != "" && !keydir.SignedBy(token, acc.had.Signing) })
}

// storelessAccounts returns the accounts that need not be asked for their stores: new ones, or all if nothing has or needs JetStream.
func (u *accountUpdate) storelessAccounts() []string {
	c := u.servers.home.Census
	if c == nil || len(u.contract.Resources) > 0 || slices.ContainsFunc(c.Servers, func(s *census.Server) bool { return s.JetStream }) {
		return u.freshAccounts()
	}
	return u.topology.Accounts
}

// catchUp pushes a signing key that was rotated while the servers were not reached, and an account that was deleted from them or that they
// have under a retired key. Until then they reject the credentials that provisioning needs to inspect the streams.
func (u *accountUpdate) catchUp(push func() error) error {
	refused := func(acc accountState) bool {
		return acc.outdated() || slices.ContainsFunc(acc.spec.Held, u.servers.home.Distrusts) || acc.deleted && !u.req.PlanOnly
	}
	if !slices.ContainsFunc(u.accounts, refused) {
		return nil
	}
	if u.req.PlanOnly {
		return exit.Refused(fmt.Errorf("the servers do not have the new signing key of space %s yet, so its streams cannot be inspected", u.name),
			"run it without --plan, which pushes the key first")
	}
	return target.InTurn(push, u.inspectAccounts)
}

// inspectAccounts compares the spec of each account with the directory and with the running broker.
func (u *accountUpdate) inspectAccounts() error {
	if err := u.checkCalloutName(); err != nil {
		return err
	}
	u.accounts, u.parts = nil, nil
	most := u.servers.maxPayload()
	for _, name := range u.topology.Accounts {
		acc := accountState{name: name, spec: u.accountSpec(name), change: keydir.Create, fresh: true}
		acc.spec.MaxJWT = most
		if u.dir != nil {
			if err := u.inspect(&acc); err != nil {
				return err
			}
		}
		if acc.change == keydir.Create {
			if err := u.reserveAccount(acc.spec); err != nil {
				return err
			}
		}
		u.accounts = append(u.accounts, acc)
	}
	return u.inspectCallout()
}

// inspectCallout adds the callout's account to the plan, if the servers have another version of it.
func (u *accountUpdate) inspectCallout() error {
	if !u.info.Callout || u.dir == nil {
		return nil
	}
	a, err := u.dir.Account(u.name, keydir.CalloutAccount)
	if errors.Is(err, keydir.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	acc := accountState{name: keydir.CalloutAccount, spec: accounts.DenialSpec(a, keydir.Denial{}, nil, u.env.Now())}
	acc.spec.Adopt = u.edit.adopt
	err = u.inspect(&acc)
	if acc.stale {
		u.accounts = append(u.accounts, acc)
	}
	return err
}

// inspect plans the change of one account.
func (u *accountUpdate) inspect(acc *accountState) error {
	held, err := u.dir.Account(u.name, acc.spec.Account)
	switch {
	case errors.Is(err, keydir.ErrNotFound):
	case err != nil:
		return err
	default:
		if err := u.lookUp(acc, held); err != nil {
			return err
		}
	}
	plan, err := u.dir.PlanAccount(acc.spec)
	if err := errors.Join(err, u.shareErr); err != nil {
		return err
	}
	acc.change, acc.diff = plan.Change, plan.Diff
	switch {
	case plan.Change == keydir.Create:
		return u.checkNeverCreated(acc.name)
	case plan.Adopt: // the servers already have the right JWT
		acc.stale = len(acc.spec.Held) > 1
	}
	for _, path := range plan.Kept {
		acc.kept = append(acc.kept, "kept: "+path)
	}
	return nil
}

// lookUp fetches the JWTs that the servers have for an account.
func (s *Space) lookUp(acc *accountState, held *keydir.Account) error {
	var err error
	if acc.spec.Held, err = s.servers.held(held.Public); err != nil {
		return err
	}
	acc.had, acc.stale = held, !slices.Equal(acc.spec.Held, []string{held.JWT})
	acc.deleted = s.writer().Deleted(held)
	acc.fresh, err = s.writer().Unknown(s.env.Context, held.Public)
	return err
}

// checkNeverCreated refuses to create an account for a space that is already provisioned. space.yaml is written after the accounts, so the
// JWT must have been lost. A new account would orphan the data while the old credentials kept working.
func (u *accountUpdate) checkNeverCreated(account string) error {
	if !u.provisioned() || slices.Contains(u.edit.added, account) {
		return nil
	}
	return exit.Refused(fmt.Errorf("space %s was provisioned, but the JWT of its account %s is missing from %s", u.name, account, show.Path(u.req.Dir)),
		"restore it from a backup; the broker's copy is in "+filepath.Join(show.Path(u.req.Dir), "resolver"))
}

// accountEdit lists the rotations and revocations to apply to a space's accounts. The zero value changes nothing.
type accountEdit struct {
	rotations map[string]*keydir.Rotation // keyed by account
	dropOld   bool
	outdated  []keydir.Issued // credentials that apply revokes
	added     []string        // accounts that a policy adds to its space
	dropped   []string        // scoped signing keys to remove
	keep      bool            // change no grant, limit or export: the contract's file may not be what was last provisioned
	scoped    string          // with keep: the one scoped key whose template is compiled
	reclaim   bool            // see keydir.AccountSpec
	adopt     bool            // see keydir.AccountSpec
}

// accountSpec returns the desired state of an account: the contract's settings with the edit applied.
func (u *accountUpdate) accountSpec(name string) keydir.AccountSpec {
	rotation := u.edit.rotations[name]
	keep := u.edit.keep || u.unread
	return keydir.AccountSpec{Space: u.name, Account: keydir.AccountID(u.topology.Accounts, name), Now: u.env.Now(), Rand: u.env.Rand,
		Rotation: rotation, DropOld: u.edit.dropOld && rotation != nil, Keep: keep,
		Reclaim: u.edit.reclaim, Adopt: u.edit.adopt,
		Claims: func(claims *jwt.AccountClaims) {
			claims.SigningKeys.Remove(u.edit.dropped...)
			switch {
			case !keep:
				u.partsOf(name).logins.allow(claims)
				for key, limit := range u.topology.Limits[name] {
					*jwtplan.LimitIn(claims, key) = limit.Value
				}
				u.shareErr = errors.Join(u.shareErr, u.share(name, claims), u.scopes(name, claims))
			case u.edit.scoped != "":
				u.shareErr = errors.Join(u.shareErr, u.scopes(name, claims))
			case len(u.edit.rotations) > 0:
				u.shareErr = errors.Join(u.shareErr, u.renewImports(name, claims))
			}
			for _, i := range u.edit.outdated {
				if i.Account == claims.Subject {
					claims.RevokeAt(i.User, time.Unix(i.IssuedAt, 0))
				}
			}
		}}
}

// ensure writes the JWT of each account that differs from its spec.
func (u *accountUpdate) ensure(specs ...keydir.AccountSpec) error {
	return u.update(func(r accounts.Record) error {
		for _, spec := range specs {
			if _, _, err := r.Ensure(spec); err != nil || u.shareErr != nil {
				return errors.Join(err, u.shareErr)
			}
		}
		return nil
	})
}

// revise lets a copy of the directory notice a change that no account shows, such as one of the roster or the contract. But such a change
// must not need a push where it can have none.
func (u *accountUpdate) revise() error {
	if !u.provisioned() || u.req.Offline || u.servers.home.TakesNoPush() {
		return nil
	}
	spec := u.accounts[0].spec
	spec.Revise = true
	return u.ensure(spec)
}

// chosen returns the accounts that a command acts on: the named account, or all for "".
func (s *Space) chosen(account string) ([]string, error) {
	declared := s.topology.Accounts // the check may replace them with the directory's
	if err := s.checkAccountsDeclared(); err != nil {
		return nil, err
	}
	unknown := func(name string) bool { return !slices.Contains(s.topology.Accounts, name) }
	switch {
	case account == "":
		return s.topology.Accounts, nil
	case account == contract.SystemAccount:
		return nil, exit.Usage(fmt.Errorf("--account %q is not an account of a space", account), "its key is replaced with cotalctl rotate system")
	case account == declared[0] && unknown(account) && !slices.ContainsFunc(declared[1:], unknown):
		// The directory stores the first account as "". It has all others of the contract by name, so this one must be the first.
		return s.topology.Accounts[:1], nil
	case s.unread && unknown(account):
		return nil, exit.Usage(fmt.Errorf("--account %q cannot be resolved until the contract loads", account), "leave it out")
	case unknown(account):
		return nil, exit.Usage(fmt.Errorf("--account must be one of %s, not %q", strings.Join(s.topology.Accounts, ", "), account),
			source.Suggest(account, s.topology.Accounts))
	}
	return []string{account}, nil
}

// accountLabel returns the name of an account as plans print it.
func (s *Space) accountLabel(account string) string {
	if len(s.topology.Accounts) > 1 && account != "" || s.info.Callout && account == keydir.CalloutAccount {
		return s.name + "/" + account
	}
	return s.name
}

// accountUpdates returns the plan actions for the inspected accounts, including a push of those that the broker lacks.
func (u *accountUpdate) accountUpdates() []provision.Action {
	var out []provision.Action
	for _, acc := range u.accounts {
		a := u.accountActions(&acc)[0]
		if acc.fresh && a.Action == provision.None {
			a.Action, a.Diff = provision.Update, []string{"broker: none → the directory's JWT"}
		}
		out = append(out, a)
	}
	return out
}

// account reads an account by its name in the topology.
func (s *Space) account(name string) (*keydir.Account, error) {
	return s.dir.Account(s.name, keydir.AccountID(s.topology.Accounts, name))
}

// ensureAccounts writes the JWT of each inspected account. It makes two passes, because an import needs a token from the exporting account,
// which the first pass may only just create or give a new key.
func (u *accountUpdate) ensureAccounts() error {
	specs := slice.Map(u.accounts, func(acc accountState) keydir.AccountSpec { return acc.spec })
	return u.ensure(slices.Concat(specs, specs)...)
}

// freshAccounts names the accounts that no server knows yet.
func (u *accountUpdate) freshAccounts() (names []string) {
	for _, acc := range u.accounts {
		if acc.fresh {
			names = append(names, acc.name)
		}
	}
	return names
}
