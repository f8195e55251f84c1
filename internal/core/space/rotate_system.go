package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// RotateSystem replaces the signing key of the system account and every system credential.
func (s *Space) RotateSystem() (*Change, error) {
	if err := RefuseGuest(s.dir, "replace the keys of its system account", replaceSystem(s.dir)); err != nil {
		return nil, err
	}
	if err := s.Unproven(); err != nil {
		return nil, err
	}
	if err := requireRole(s.contract, contract.RolePushClaims); err != nil {
		return nil, err
	}
	all, _ := s.dir.Accounts() // a damaged account must not block the replacement of a leaked key
	for _, a := range all {
		held, err := s.servers.held(a.Public)
		if err = cmp.Or(err, s.dir.CheckCurrent(a, held)); err != nil { // a stale copy would lock out the current one
			return nil, err
		}
	}
	old, err := s.dir.ListCreds("")
	if err != nil {
		return nil, err
	}
	next, err := s.nextSystemProfiles(old)
	if err != nil {
		return nil, err
	}
	plan, err := s.systemPlan(old, next)
	if err != nil {
		return nil, err
	}
	return s.accountChange(plan, func() error { return s.rotateSystem(s.env.mintSystem(next)) }), nil
}

// nextSystemProfiles returns the system profiles to mint: those of this space's contract, and those in old that only another space's
// contract declares. All spaces share creds/, and the other space's authority plane would stop without its credentials.
func (s *Space) nextSystemProfiles(old []string) (map[string]credential.Order, error) {
	next := systemProfiles(s.contract, s.topology, s.name)
	missing := func(name string) bool { return next[name].Profile == nil }
	spaces, err := s.dir.Spaces()
	for _, other := range spaces {
		if other == s.name || !slices.ContainsFunc(old, missing) {
			continue
		}
		theirs, err := systemProfilesOf(s.req.Dir, other)
		if err != nil { // a broken contract must not block the replacement of a leaked key
			reason, _, _ := strings.Cut(err.Error(), "\n")
			fmt.Fprintf(s.env.Notes, "cotalctl: warning: the system credentials of space %s are not renewed: %s\n", other, reason)
		}
		for name, p := range theirs {
			if missing(name) && slices.Contains(old, name) {
				next[name] = p
			}
		}
	}
	return next, err
}

func systemProfilesOf(dir, space string) (map[string]credential.Order, error) {
	rec, err := Recorded(dir, space)
	if err != nil || rec.Contract == "" {
		return nil, err
	}
	c, t, _, err := new(Env).loadProvisioned(Choice{}, rec)
	if err != nil {
		return nil, err
	}
	return systemProfiles(c, t, space), nil
}

// systemPlan lists the changes of a rotation. old names the files now in creds/.
func (s *Space) systemPlan(old []string, next map[string]credential.Order) (*provision.Plan, error) {
	begun, err := s.dir.SystemNext()
	if err != nil {
		return nil, err
	}
	key := provision.Action{Kind: provision.KindKey, Name: "system signing key", Account: contract.SystemAccount, Action: provision.Create,
		Diff: []string{strings.Join(s.dir.SystemSigners(), ", ") + " → a new one, whose seed is dropped"}}
	if begun != "" {
		key.Diff = append(key.Diff, "an interrupted rotation is resumed")
	}
	actions := []provision.Action{key, {Kind: provision.KindAccount, Name: "SYS", Account: contract.SystemAccount, Action: provision.Update,
		Diff: []string{"signing_keys: the new key only; users of the old one are disconnected"}}}
	for _, name := range old {
		act := provision.Action{Kind: provision.KindCredential, Name: name, Account: contract.SystemAccount, Action: provision.Update}
		if next[name].Profile == nil {
			act.Action, act.Diff = provision.Delete, []string{"contract " + s.contract.Name + " has no such profile in the system account"}
		}
		actions = append(actions, act)
	}
	for _, name := range sorted.Keys(next) {
		if !slices.Contains(old, name) {
			actions = append(actions, provision.Action{Kind: provision.KindCredential, Name: name, Account: contract.SystemAccount, Action: provision.Create})
		}
	}
	for _, role := range sorted.Keys(keydir.ScopesByRole(s.dir.SystemClaims(), "")) {
		then := "its users are disconnected: apply the policy and mint them again"
		if role == adminRole {
			then = "cotalctl login needs it: run callout provision again"
		}
		actions = append(actions, systemKeyAction(role, provision.Delete, then))
	}
	return newPlan("", actions...), nil
}

// rotateSystem replaces the system key so that the credential for pushing accounts always works. The servers trust both keys before the
// files are replaced, and the new credential is tested before the old key is removed.
func (s *Space) rotateSystem(mintAll systemMinter) error {
	held, err := s.servers.held(s.dir.SystemAccount())
	if err != nil {
		return err
	}
	err = s.changeSystem(func(r accounts.Record) error {
		return r.AddSystemKey(held, keydir.Options{Now: s.env.Now(), Rand: s.env.Rand, MintSystem: mintAll})
	})
	if err != nil {
		return err
	}
	old, closed, err := s.servers.oldPusher()
	if err != nil {
		return err
	}
	if err := s.servers.newPusher(); err != nil {
		return err
	}
	if err := s.dir.AdoptSystem(); err != nil {
		return err
	}
	if err := s.changeSystem(accounts.Record.DropOldSystemKeys); err != nil {
		return err
	}
	if old != nil {
		defer old.Close()
		if err := s.awaitClosed("a system user of the old key is still connected", closed); err != nil {
			return err
		}
	}
	return s.dir.EndSystem()
}

// changeSystem returns once every server has a change of the system account.
func (s *Space) changeSystem(edit func(accounts.Record) error) error {
	if err := target.InTurn(func() error { return s.update(edit) }, s.writeConfig, s.servers.converge); err != nil {
		return err
	}
	if s.servers.proof.SystemAhead {
		return exit.Refused(errors.New("another copy of the directory has changed the system account meanwhile"), hintAgain)
	}
	return s.Unproven()
}

// oldPusher returns the connection made with the old credential for pushing accounts. The channel closes with it, which shows that the old
// key is no longer trusted. It returns nil if there is no connection, or if a killed run already replaced the credential.
func (v *servers) oldPusher() (*nats.Conn, chan struct{}, error) {
	if v.home.Pusher == nil {
		return nil, nil, nil
	}
	path, err := SystemCreds(v.dir, v.contract, contract.RolePushClaims)
	if err != nil {
		return nil, nil, err
	}
	used, err := credential.Credential(cmp.Or(v.req.Creds, path))
	if err != nil {
		return nil, nil, err
	}
	next, err := v.dir.SystemNext()
	if err != nil || used.Issuer == next {
		return nil, nil, err
	}
	old, closed := v.home.Pusher, make(chan struct{})
	old.SetClosedHandler(func(*nats.Conn) { close(closed) })
	return old, closed, nil
}

// newPusher tests the new push credential on every named server, and then switches all links to the new credentials.
func (v *servers) newPusher() error {
	path, err := v.dir.StagedCreds(v.contract.Roles[contract.RolePushClaims])
	if err != nil {
		return err
	}
	for _, url := range v.memberURLs() {
		nc, err := v.at(url).systemFile(path)
		if err != nil {
			return err
		}
		nc.Close()
	}
	if !v.external() {
		return nil
	}
	monitor, err := v.dir.StagedCreds(v.contract.Roles[contract.RoleDoctor])
	for _, l := range v.writer.Links { // the servers close the old connections
		if err == nil {
			l.Pusher, err = v.at(l.URL).systemFile(path)
		}
		if err == nil {
			l.Doctor, err = v.at(l.URL).systemFile(monitor)
		}
	}
	return err
}
