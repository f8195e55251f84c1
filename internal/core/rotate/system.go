package rotate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// System plans to replace the signing key of the system account and every system credential.
func System(s *space.Space) (*space.Change, error) {
	if err := s.MissedServers(); err != nil {
		return nil, err
	}
	if err := record.RequireRole(s.Contract, contract.RolePushClaims); err != nil {
		return nil, err
	}
	old, err := s.Dir.ListCreds("") // the names of the system credentials
	if err != nil {
		return nil, err
	}
	next, err := nextSystemProfiles(s, old)
	if err != nil {
		return nil, err
	}
	plan, err := systemPlan(s, old, next)
	if err != nil {
		return nil, err
	}
	return s.AccountChange(plan, func() error { return replaceSystemKey(s, space.MintSystem(s.Env, next)) }), nil
}

// nextSystemProfiles returns the system profiles to mint: the profiles of this space's contract, and the profiles in old that only another space's
// contract declares. All spaces share creds/, and the other space's services would stop without their credentials.
func nextSystemProfiles(s *space.Space, old []string) (map[string]credential.Order, error) {
	next := space.SystemProfiles(s.Contract, s.Topology, s.Name)
	missing := func(name string) bool { return next[name].Profile == nil }
	spaces, err := s.Dir.Spaces()
	for _, other := range spaces {
		if other == s.Name || !slices.ContainsFunc(old, missing) {
			continue
		}
		theirs, err := systemProfilesOf(s.Request.Dir, other)
		if err != nil { // a broken contract must not block the replacement of a leaked key
			reason, _, _ := strings.Cut(err.Error(), "\n")
			fmt.Fprintf(s.Env.Notes, "cotalctl: warning: the system credentials of space %s are not renewed: %s\n", other, reason)
		}
		for name, p := range theirs {
			if missing(name) && slices.Contains(old, name) {
				next[name] = p
			}
		}
	}
	return next, err
}

func systemProfilesOf(dir, spaceName string) (map[string]credential.Order, error) {
	rec, err := record.Read(dir, spaceName)
	if err != nil || rec.Contract == "" {
		return nil, err
	}
	c, t, _, err := space.LoadProvisioned(new(space.Env), record.Choice{}, rec)
	if err != nil {
		return nil, err
	}
	return space.SystemProfiles(c, t, spaceName), nil
}

// systemPlan lists the changes of a rotation. old names the files now in creds/.
func systemPlan(s *space.Space, old []string, next map[string]credential.Order) (*provision.Plan, error) {
	begun, err := s.Dir.SystemNext() // the new key of an interrupted rotation, or ""
	if err != nil {
		return nil, err
	}
	key := provision.Action{Kind: provision.KindKey, Name: "system signing key", Account: contract.SystemAccount, Action: provision.Create,
		Diff: []string{strings.Join(s.Dir.SystemSigners(), ", ") + " → a new one, whose seed is dropped"}}
	if begun != "" {
		key.Diff = append(key.Diff, "an interrupted rotation is resumed")
	}
	actions := []provision.Action{key, {Kind: provision.KindAccount, Name: "SYS", Account: contract.SystemAccount, Action: provision.Update,
		Diff: []string{"signing_keys: the new key only; users of the old one are disconnected"}}}
	for _, name := range old {
		act := provision.Action{Kind: provision.KindCredential, Name: name, Account: contract.SystemAccount, Action: provision.Update}
		if next[name].Profile == nil {
			act.Action, act.Diff = provision.Delete, []string{"contract " + s.Contract.Name + " has no such profile in the system account"}
		}
		actions = append(actions, act)
	}
	for _, name := range sorted.Keys(next) {
		if !slices.Contains(old, name) {
			actions = append(actions,
				provision.Action{Kind: provision.KindCredential, Name: name, Account: contract.SystemAccount, Action: provision.Create})
		}
	}
	for _, role := range sorted.Keys(keydir.ScopesByRole(s.Dir.SystemClaims(), "")) { // all scoped keys of the system account
		consequence := "its users are disconnected: apply the policy and mint them again"
		if role == space.AdminRole {
			consequence = "cotalctl login needs it: run callout provision again"
		}
		actions = append(actions, space.SystemKeyAction(role, provision.Delete, consequence))
	}
	return space.NewPlan("", actions...), nil
}

// replaceSystemKey replaces the system key so that the credential for pushing accounts always works. The servers trust both keys before the
// files are replaced, and the new credential is tested before the old key is removed.
func replaceSystemKey(s *space.Space, mintAll space.SystemMinter) error {
	serverJWTs, err := s.Servers.JWTsOf(s.Dir.SystemAccount())
	if err != nil {
		return err
	}
	err = changeSystem(s, func(r accounts.Locked) error {
		return r.AddSystemKey(serverJWTs, keydir.Options{Now: s.Env.Now(), Rand: s.Env.Rand, MintSystem: mintAll})
	})
	if err != nil {
		return err
	}
	old, closed, err := space.OldPusher(&s.Servers) // the connection of the old push credential; may be nil
	if err != nil {
		return err
	}
	if err := space.NewPusher(&s.Servers); err != nil { // tests the new push credential, and switches to it
		return err
	}
	if err := s.Dir.AdoptSystem(); err != nil { // replaces the files in creds/
		return err
	}
	if err := changeSystem(s, accounts.Locked.DropOldSystemKeys); err != nil {
		return err
	}
	if old != nil {
		defer old.Close()
		if err := awaitClosed(s, "a system user of the old key is still connected", closed); err != nil {
			return err
		}
	}
	return s.Dir.EndSystem() // removes the rotation's temporary files
}

// changeSystem edits the system account, pushes it, and returns once every server has the change.
func changeSystem(s *space.Space, edit func(accounts.Locked) error) error {
	if err := target.InTurn(func() error { return s.Update(edit) }, s.WriteConfig, s.Servers.PushAndVerify); err != nil {
		return err
	}
	if s.Servers.Result.SystemAhead {
		return exit.Refused(errors.New("another copy of the directory has changed the system account meanwhile"), hintAgain)
	}
	return s.MissedServers()
}
