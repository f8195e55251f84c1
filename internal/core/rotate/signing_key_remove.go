package rotate

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// RemoveOldKey plans to remove the old signing key of one account, or of all accounts if account is "". Unless abandon is set, it refuses if a user
// has no credential from the new key, or if a file that apply has delivered still depends on the old key.
func RemoveOldKey(s *space.Space, account string, abandon bool, findDelivered func(space string) ([]Delivered, error)) (*space.Change, error) {
	keys, err := readRotations(s, account)
	if err != nil {
		return nil, err
	}
	accountPlan, err := planRotations(s, keys, dropOldKeys)
	if err != nil {
		return nil, err
	}
	delivered, err := findDelivered(s.Name)
	if err != nil && !abandon { // with abandon, no error may delay the removal of a stolen key
		return nil, err
	}
	var keyActions []provision.Action
	for _, k := range keys {
		serverJWTs, err := s.Servers.JWTsOf(k.account.Public)
		if err != nil {
			return nil, err
		}
		revoked := minted.AllRevocations(s.Loaded, k.account, serverJWTs, s.Env.Now())
		act, err := planRemoval(s, k, revoked, abandon)
		if err != nil {
			return nil, err
		}
		if act.Action == provision.Delete && !k.oldRemoved {
			checkDelivered(s, k, revoked, &act, abandon, delivered)
		}
		keyActions = append(keyActions, act)
	}
	plan := space.NewPlan(s.Name, append(keyActions, accountPlan.Actions()...)...)
	return s.AccountChange(plan, func() error { return removeOldKeys(s, keys, accountPlan) }), nil
}

// planRemoval returns the plan action for removing an old key.
func planRemoval(s *space.Space, k *keyRotation, revoked jwt.RevocationList, abandon bool) (provision.Action, error) {
	act := keyAction(s, k)
	switch {
	case k.rotation == nil:
		act.Diff = []string{"no rotation is in progress"}
		return act, nil
	case !k.hasSeed:
		act.Action = provision.Refuse
		act.Reason = fmt.Sprintf("the seed of the new key %s is missing, so no key would be left to sign with: restore it from a backup of %s",
			k.rotation.New, show.Path(s.Dir.Path()))
		return act, nil
	case !k.hasBothKeys && !k.oldRemoved:
		act.Action, act.Reason = provision.Refuse, "the account does not name the new key yet: run it without --remove-old first"
		return act, nil
	}
	act.Action, act.Diff = provision.Delete, []string{fmt.Sprintf("%s → %s", k.rotation.Old, k.rotation.New)}
	if slices.ContainsFunc(s.Info.Scoped, func(scoped keydir.ScopedKey) bool { return scoped.Account == k.name }) {
		act.Diff = append(act.Diff, "the scoped keys of profiles stay, and so do their users; cotalctl deprovision scoped NAME removes one")
	}
	if k.oldRemoved {
		return act, nil // an earlier run checked the credentials before it removed the key
	}
	return act, listInvalidated(s, k, revoked, &act, abandon)
}

// listInvalidated adds to act the credentials that stop working without the old key. Unless abandon is set, it refuses the
// action if a user has no other credential, or if the records are incomplete and have no credential from the new key.
func listInvalidated(s *space.Space, k *keyRotation, revoked jwt.RevocationList, act *provision.Action, abandon bool) error {
	withConnected := !abandon // also ask the servers for the users who are connected
	records, err := credentialsOf(s, k.account, withConnected)
	if err != nil {
		return err
	}
	complete, err := s.Dir.IssuedComplete(s.Name) // false if the space has issued credentials that are not on record
	if err != nil {
		return err
	}
	classes := classifyCredentials(s.Contract, records, revoked, k.rotation)
	for _, i := range classes.replaced {
		act.Diff = append(act.Diff, "invalidates "+minted.Describe(i)+" whose user has a credential from the new key")
	}
	for _, i := range classes.unreplaced {
		act.Diff = append(act.Diff, "invalidates "+minted.Describe(i)+" whose user has no other credential")
	}
	switch {
	case abandon: // the administrator gives up these credentials, so nothing is refused
	case len(classes.unreplaced) > 0:
		act.Action = provision.Refuse
		act.Reason = fmt.Sprintf("%s is signed by the old key, and its user has no other credential (%d in all): mint it again, revoke it, "+
			"wait until it expires, or give it up with --abandon", minted.Describe(classes.unreplaced[0]), len(classes.unreplaced))
	case classes.newCount == 0 && !complete:
		act.Action = provision.Refuse
		act.Reason = "no credential is known to be minted with the new key, and older ones may not be on record: " +
			"mint the credentials that you need again, or run this with --abandon"
	}
	return nil
}

// Delivered is a file in a folder that apply has written credentials to.
type Delivered struct {
	Path      string
	Inherited bool // the space directory has been moved or copied since apply wrote the file
	keydir.Issued
}

// checkDelivered adds to act the valid delivered files that the old key signed. Unless abandon is set, it refuses the action if such a file has no
// renewed file in the same folder. Each run of apply renews the files of only one folder.
func checkDelivered(s *space.Space, k *keyRotation, revoked jwt.RevocationList, act *provision.Action, abandon bool, delivered []Delivered) {
	var unrenewed []Delivered
	folderAndUser := func(file Delivered) [2]string { return [2]string{filepath.Dir(file.Path), file.User} }
	works := func(file Delivered) bool {
		return file.Expires >= s.Env.Now().Unix() && !jwtplan.IsRevoked(revoked, file.Issued)
	}
	var listed map[string]*keydir.Member
	if users, err := s.Dir.Roster(s.Name); err == nil { // without the listed users, no file counts as renewed
		listed = users.Users
	}
	renewed := map[[2]string]bool{}
	for _, file := range delivered {
		name := filepath.Base(file.Path)
		isUserFile := listed[strings.TrimSuffix(name, filepath.Ext(name))] != nil // apply writes this file name, and clients read it
		if isUserFile && file.Issuer == k.rotation.New && works(file) {
			renewed[folderAndUser(file)] = true
		}
	}
	for _, file := range delivered {
		if works(file) && file.Issuer == k.rotation.Old {
			if !renewed[folderAndUser(file)] { // otherwise the file is only a saved copy
				unrenewed = append(unrenewed, file)
			}
			act.Diff = append(act.Diff, "invalidates the file "+show.Path(file.Path))
		}
	}
	if len(unrenewed) == 0 || abandon {
		return
	}
	remedy := "run apply with that folder, delete the file, or give it up with --abandon"
	if unrenewed[0].Inherited {
		remedy = "it was delivered from another place; in a drill, leave that folder alone and add --abandon; if the directory has moved, " + remedy
	}
	act.Action = provision.Refuse
	act.Reason = fmt.Sprintf("%s is signed by the old key (%d in all): %s", show.Path(unrenewed[0].Path), len(unrenewed), remedy)
}

// removeOldKeys pushes the accounts without their old keys. It ends a rotation once the servers refuse the old key and admit the new key.
func removeOldKeys(s *space.Space, all []*keyRotation, accountPlan *space.AccountPlan) error {
	keys := slice.Filter(all, func(k *keyRotation) bool { return k.rotation != nil })
	var oldKeyProbes []*keyProbe
	defer func() {
		for _, p := range oldKeyProbes {
			p.close()
		}
	}()
	for _, k := range keys {
		if k.hasBothKeys { // if a killed run dropped the old key, the servers may not know the new one yet
			if err := checkAdmits(s, k, k.rotation.New); err != nil {
				return err
			}
		}
		p, err := newProbe(s, k, k.rotation.Old)
		if err != nil {
			return err
		}
		oldKeyProbes = append(oldKeyProbes, p)
	}
	if err := accountPlan.Sync(); err != nil {
		return err
	}
	for i, k := range keys {
		if err := oldKeyProbes[i].awaitDistrusted(); err != nil {
			return err
		}
		if err := checkAdmits(s, k, k.rotation.New); err != nil {
			return err
		}
		if err := s.Dir.EndRotation(s.Name, keydir.AccountID(s.Topology.Accounts, k.name)); err != nil {
			return err
		}
	}
	return nil
}
