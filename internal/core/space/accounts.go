package space

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// accountState compares one account in the directory with the broker's copy.
type accountState struct {
	name   string
	spec   keydir.AccountSpec
	change keydir.Change
	diff   []string
	kept   []string // plan lines for the claims that other programs added
	had    *keydir.Account
	fresh  bool // no server knows the account yet
	stale  bool // some server has a different JWT than the directory, or none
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
			out = append(out, "broker: none on some server → the directory's JWT")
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

// catchUp pushes a signing key that was rotated while the servers were not reached. Until then they reject the credentials that
// provisioning needs to inspect the streams.
func (s *Space) catchUp() error {
	if !slices.ContainsFunc(s.accounts, func(acc accountState) bool { return acc.outdated() }) {
		return nil
	}
	if s.req.PlanOnly {
		return exit.Refused(fmt.Errorf("the servers have not been told of the new signing key of space %s, so its streams cannot be inspected", s.name),
			"run it without --plan, which pushes the key first")
	}
	if err := s.syncAccounts(); err != nil {
		return err
	}
	return s.inspectAccounts()
}

// inspectAccounts compares the spec of each account with the directory and with the running broker.
func (s *Space) inspectAccounts() error {
	if err := s.checkCalloutName(); err != nil {
		return err
	}
	s.accounts = nil
	for _, name := range s.topology.Accounts {
		acc := accountState{name: name, spec: s.accountSpec(name), change: keydir.Create, fresh: true}
		if s.dir != nil {
			if err := s.inspect(&acc); err != nil {
				return err
			}
		}
		s.accounts = append(s.accounts, acc)
	}
	return nil
}

// inspect plans the change of one account.
func (s *Space) inspect(acc *accountState) error {
	held, err := s.dir.Account(s.name, acc.spec.Account)
	switch {
	case errors.Is(err, keydir.ErrNotFound):
	case err != nil:
		return err
	default:
		if err := s.lookUp(acc, held); err != nil {
			return err
		}
	}
	plan, err := s.dir.PlanAccount(acc.spec)
	if err := errors.Join(err, s.shareErr); err != nil {
		return err
	}
	acc.change, acc.diff = plan.Change, plan.Diff
	switch {
	case plan.Change == keydir.Create:
		return s.checkNeverCreated(acc.name)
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
	if acc.spec.Held, err = s.heldByServers(held.Public); err != nil {
		return err
	}
	acc.fresh = !slices.ContainsFunc(acc.spec.Held, func(token string) bool { return token != "" })
	acc.had, acc.stale = held, !slices.Equal(acc.spec.Held, []string{held.JWT})
	if s.system != nil {
		acc.spec.MaxJWT = int(s.system.MaxPayload())
	} else if s.broker != nil {
		acc.spec.MaxJWT = s.dir.ConfigOptions().MaxPayload
	}
	return nil
}

// checkNeverCreated refuses to create an account for a space that is already provisioned. The record is written after the accounts, so the
// JWT must have been lost. A new account would orphan the data while the old credentials kept working.
func (s *Space) checkNeverCreated(account string) error {
	if !s.known || slices.Contains(s.edit.added, account) {
		return nil
	}
	return exit.Refused(fmt.Errorf("space %s was provisioned, and the JWT of its account %s is missing from %s", s.name, account, show.Path(s.req.Dir)),
		"restore it from a backup; the broker's copy is in "+filepath.Join(show.Path(s.req.Dir), "resolver"))
}

// accountEdit lists the rotations and revocations to apply to a space's accounts. The zero value changes nothing.
type accountEdit struct {
	rotations map[string]*keydir.Rotation // keyed by account
	dropOld   bool
	revoke    map[string][]revocation // keyed by account
	untrust   map[string][]string     // signing keys to remove, by account
	outdated  []keydir.Issued         // credentials that apply revokes
	added     []string                // accounts that a policy adds to its space
	rekeyed   []string                // profiles that get a new key in the system account
}

// accountSpec returns the desired state of an account: the contract's settings with s.edit applied.
func (s *Space) accountSpec(name string) keydir.AccountSpec {
	rotation := s.edit.rotations[name]
	return keydir.AccountSpec{Space: s.name, Account: keydir.AccountID(s.topology.Accounts, name), Now: s.env.Now(), Rand: s.env.Rand,
		Rotation: rotation, DropOld: s.edit.dropOld && rotation != nil, Untrust: s.edit.untrust[name], Keep: s.unread,
		Reclaim: s.applying,
		Claims: func(claims *jwt.AccountClaims) {
			if !s.unread {
				LoginsOf(s.contract, s.topology, name).allow(claims)
				s.shareErr = errors.Join(s.shareErr, s.share(name, claims), s.scopes(name, claims))
			}
			for _, i := range s.edit.outdated {
				if i.Account == claims.Subject {
					claims.RevokeAt(i.User, time.Unix(i.IssuedAt, 0))
				}
			}
			for _, r := range s.edit.revoke[name] {
				claims.RevokeAt(r.user, r.at)
			}
		}}
}

// ensureAccount writes the account's JWT if it differs from the spec.
func (s *Space) ensureAccount(spec keydir.AccountSpec) (keydir.Change, error) {
	_, change, err := s.dir.EnsureAccount(spec)
	return change, errors.Join(err, s.shareErr)
}

// chosen returns the accounts that a command acts on: the named account, or all for "".
func (s *Space) chosen(account string) ([]string, error) {
	switch {
	case account == "":
		return s.topology.Accounts, nil
	case account == contract.SystemAccount:
		return nil, exit.Usage(fmt.Errorf("--account, got %q, which is not an account of a space", account), "its key is replaced with cotalctl rotate system")
	case s.unread && !slices.Contains(s.topology.Accounts, account):
		return nil, exit.Usage(fmt.Errorf("--account, got %q, which cannot be resolved until the contract loads", account), "leave it out")
	case !slices.Contains(s.topology.Accounts, account):
		return nil, exit.Usage(fmt.Errorf("--account, got %q, want one of %s", account, strings.Join(s.topology.Accounts, ", ")),
			source.Suggest(account, s.topology.Accounts))
	}
	return []string{account}, nil
}

// accountLabel returns the name of an account as plans print it.
func (s *Space) accountLabel(account string) string {
	if len(s.topology.Accounts) > 1 && account != "" {
		return s.name + "/" + account
	}
	return s.name
}

// accountUpdates returns the plan actions for the inspected accounts, including a push of those that the broker lacks.
func (s *Space) accountUpdates() []provision.Action {
	var out []provision.Action
	for _, acc := range s.accounts {
		a := s.accountActions(&acc)[0]
		if acc.fresh && a.Action == provision.None {
			a.Action, a.Diff = provision.Update, []string{"broker: none → the directory's JWT"}
		}
		out = append(out, a)
	}
	return out
}

// account reads an account by its name in the topology. It is cached only while findTargets runs.
func (s *Space) account(name string) (*keydir.Account, error) {
	return s.read.get(name, func() (*keydir.Account, error) {
		return s.dir.Account(s.name, keydir.AccountID(s.topology.Accounts, name))
	})
}

// ensureAccounts writes the JWT of each inspected account, and reports whether any changed. It makes two passes, because an import
// needs a token from the exporting account, which the first pass may only just create or give a new key.
func (s *Space) ensureAccounts() (changed bool, err error) {
	for range 2 {
		for _, acc := range s.accounts {
			change, err := s.ensureAccount(acc.spec)
			if err != nil {
				return false, err
			}
			changed = changed || change != keydir.None
		}
	}
	return changed, nil
}

// freshAccounts names the accounts that no server knows yet.
func (s *Space) freshAccounts() (names []string) {
	for _, acc := range s.accounts {
		if acc.fresh {
			names = append(names, acc.name)
		}
	}
	return names
}
