package space

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// AccountState compares one account's spec with the directory and with the servers.
type AccountState struct {
	Name      string
	Spec      Spec               // Spec.Held has the servers' JWTs
	Stored    *keydir.Account    // nil if the directory does not have the account yet
	Scoped    []keydir.ScopedKey // the account's scoped keys, in a plan from [PlanAccounts]
	Change    keydir.Change      // what happens to the directory's JWT
	Diff      []string           // plan lines for that change
	Kept      []string           // plan lines for the claims that other programs have added
	NotPushed bool               // some server has another JWT than the directory, or none

	unknown bool // no server knows the account
	deleted bool // a server still has the JWT loaded, but no resolver stores it; the server refuses its users
}

// InspectAccount plans the change of one account. It reads the directory and the servers, and changes nothing.
func InspectAccount(s *Space, name string, spec Spec) (AccountState, error) {
	if s.Dir == nil {
		return AccountState{Name: name, Spec: spec, Change: keydir.Create, unknown: true}, nil
	}
	acc, err := readAccount(s, name, spec)
	if err != nil {
		return acc, err
	}
	plan, err := s.Dir.PlanAccount(acc.Spec.AccountSpec)
	if err := errors.Join(err, spec.claimsError()); err != nil {
		return acc, err
	}
	mustExist := s.Provisioned() && !spec.MayBeNew // space.yaml is written after the accounts
	if plan.Change == keydir.Create && mustExist { // a new account would orphan the data, and old credentials would still work
		dir := show.Path(s.Request.Dir)
		return acc, exit.Refused(fmt.Errorf("space %s was provisioned, but the JWT of its account %s is missing from %s", s.Name, name, dir),
			"restore it from a backup; the broker's copy is in "+filepath.Join(dir, "resolver"))
	}
	acc.Change = plan.Change
	acc.Diff = plan.Diff
	acc.Kept = slice.Map(plan.Kept, func(path string) string { return "kept: " + path })
	if plan.Adopt { // a server has the right JWT already
		acc.NotPushed = len(acc.Spec.Held) > 1 // the JWTs are distinct, so another server has a different one, or none
	}
	return acc, nil
}

// readAccount returns the account's JWTs in the directory and on the servers, without a planned change.
func readAccount(s *Space, name string, spec Spec) (AccountState, error) {
	acc := AccountState{Name: name, Spec: spec, unknown: true}
	stored, err := s.Dir.Account(s.Name, spec.Account)
	if errors.Is(err, keydir.ErrNotFound) {
		return acc, nil
	} else if err != nil {
		return acc, err
	}
	if acc.Spec.Held, err = s.Servers.JWTsOf(stored.Public); err != nil {
		return acc, err
	}
	acc.Stored = stored
	acc.NotPushed = !slices.Equal(acc.Spec.Held, []string{stored.JWT})
	acc.deleted = s.Writer().Deleted(stored)
	acc.unknown, err = s.Writer().Unknown(s.Env.Context, stored.Public)
	return acc, err
}

// InspectCallout returns the state of the callout's account if a server has another version of it, and otherwise nothing.
func InspectCallout(s *Space, adopt bool) ([]AccountState, error) {
	if !s.Info.Callout || s.Dir == nil {
		return nil, nil
	}
	stored, err := s.Dir.Account(s.Name, keydir.CalloutAccount)
	if errors.Is(err, keydir.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	unchanged := Spec{AccountSpec: accounts.RevocationSpec(stored, keydir.RevocationSet{}, nil, s.Env.Now())}
	unchanged.Adopt = adopt
	acc, err := InspectAccount(s, keydir.CalloutAccount, unchanged)
	if !acc.NotPushed {
		return nil, err
	}
	return []AccountState{acc}, err
}

// Action returns the account's line in a plan.
func (acc AccountState) Action(s record.Loaded) provision.Action {
	action := string(acc.Change)
	diff := append([]string{}, acc.Diff...) // never nil, so the JSON has an array
	if acc.Change == keydir.None && acc.NotPushed {
		action = provision.Update
		diff = acc.serverDiff()
	}
	if action != provision.None {
		diff = append(diff, acc.Kept...)
	}
	return provision.Action{Kind: provision.KindAccount, Name: s.AccountLabel(acc.Name), Account: acc.Name, Action: action, Diff: diff}
}

func (acc AccountState) keyAction(s record.Loaded) provision.Action {
	key := provision.Action{Kind: provision.KindKey, Name: s.AccountLabel(acc.Name) + " signing key", Account: acc.Name,
		Action: provision.None, Diff: []string{}}
	if acc.Change == keydir.Create {
		key.Action = provision.Create
	}
	return key
}

// serverDiff returns plan lines that show how the servers' JWTs differ from the directory's JWT.
func (acc AccountState) serverDiff() []string {
	out := []string{}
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

// lacksSigningKey reports whether a server lacks the account's current signing key, and so rejects all new credentials.
func (acc AccountState) lacksSigningKey() bool {
	lacks := func(token string) bool { return token != "" && !keydir.ListsSigningKey(token, acc.Stored.Signing) }
	return acc.Stored != nil && slices.ContainsFunc(acc.Spec.Held, lacks)
}

// AccountWithServerJWTs returns an account and the JWTs that the servers have for it.
func (s *Space) AccountWithServerJWTs(name string) (*keydir.Account, []string, error) {
	a, err := s.Account(name)
	if err != nil {
		return nil, nil, err
	}
	serverJWTs, err := s.Servers.JWTsOf(a.Public)
	return a, serverJWTs, err
}
