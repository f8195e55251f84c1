package space

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// SystemEdit is a planned change of the space's keys in the system account.
type SystemEdit struct {
	Actions    []provision.Action
	next       *jwt.AccountClaims   // the claims after the edit
	serverJWTs []string             // the servers' JWTs of the system account
	Versions   []*jwt.AccountClaims // the directory's claims, and then the claims of each server JWT that differs
	seeds      []nkeys.KeyPair      // new keys to store
	space      *Space
}

// EditSystem starts an edit from the system account of the directory and of the servers.
func (s *Space) EditSystem() (e *SystemEdit, err error) {
	if s.Dir == nil { // a plan for a directory that does not exist yet
		return &SystemEdit{space: s, next: jwt.NewAccountClaims("SYS"), Versions: []*jwt.AccountClaims{{}}}, nil
	}
	e = &SystemEdit{space: s, Versions: []*jwt.AccountClaims{s.Dir.SystemClaims()}}
	if s.Dir.Guest() { // the directory is under an external operator, who manages the servers' JWT
		e.next = s.Dir.SystemClaims()
		return e, nil
	}
	if e.serverJWTs, err = s.Servers.JWTsOf(s.Dir.SystemAccount()); err != nil {
		return nil, err
	}
	if e.next, err = s.Dir.MergedSystem(e.serverJWTs); err != nil {
		return nil, err
	}
	for _, token := range slice.Filter(e.serverJWTs, func(t string) bool { return t != "" && t != s.Dir.System().JWT }) {
		claims, err := jwt.DecodeAccountClaims(token)
		if err != nil {
			return nil, fmt.Errorf("system account of a server: %w", err)
		}
		e.Versions = append(e.Versions, claims)
	}
	return e, nil
}

// Check refuses to change a key of the system account if a server has a newer JWT with other keys or settings, which cannot be merged.
func (e *SystemEdit) Check() error {
	s := e.space
	if len(e.Actions) == 0 || s.Dir == nil {
		return nil
	}
	if s.Dir.SystemAhead(e.serverJWTs) {
		return exit.Refused(fmt.Errorf("a server holds a newer JWT of the system account %s than this directory", e.next.Subject),
			"use the directory that changed it, or replace it with cotalctl rotate system")
	}
	return nil
}

// Store writes the edit's seeds, the system account and server.conf, unless the directory has these keys already. It pushes nothing.
func (e *SystemEdit) Store() error {
	s := e.space
	prefix := record.SystemRole(s.Name, "")
	next := keydir.ScopesByRole(e.next, prefix)
	if reflect.DeepEqual(next, keydir.ScopesByRole(e.Versions[0], prefix)) {
		return nil
	}
	for _, key := range e.seeds {
		err := s.Dir.KeepSigningKey(key)
		key.Wipe()
		if err != nil {
			return err
		}
	}
	err := s.Update(func(r accounts.Locked) error {
		return r.EditSystem(e.serverJWTs, func(c *jwt.AccountClaims) {
			for _, scope := range keydir.ScopesByRole(c, prefix) {
				c.SigningKeys.Remove(scope.Key)
			}
			for _, scope := range next {
				c.SigningKeys.AddScopedSigner(scope)
			}
		})
	})
	if err != nil {
		return err
	}
	return s.WriteConfig()
}

// Apply stores the edit, and returns once every server has it.
func (e *SystemEdit) Apply() error {
	return target.InTurn(e.Store, e.space.Servers.pushAndVerifySystem)
}

// SystemKeys plans one scoped key for each of a policy's profiles in the system account, and the removal of the space's other system keys.
// The rekeyed profiles get a new key. It also plans a push if a server has another version of the account.
func (s *Space) SystemKeys(rekeyed ...string) (*SystemEdit, error) {
	prefix := record.SystemRole(s.Name, "")
	e, err := s.EditSystem()
	if err != nil {
		return nil, err
	}
	if s.Dir != nil && s.Dir.Guest() {
		return e, s.CheckNoSystemProfile()
	}
	// Remove all keys of the space first. planKey then adds back those that the contract still needs.
	removedRoles := map[string]bool{}
	for _, version := range e.Versions {
		for role, scope := range keydir.ScopesByRole(version, prefix) {
			removedRoles[role] = true
			e.next.SigningKeys.Remove(scope.Key)
		}
	}
	for _, p := range sorted.Values(s.Contract.Profiles) {
		if record.HasSystemKey(s.Contract, s.Topology, p) {
			delete(removedRoles, record.SystemRole(s.Name, p.Name))
			if err := e.planKey(p, slices.Contains(rekeyed, p.Name)); err != nil {
				return nil, err
			}
		}
	}
	for _, role := range sorted.Keys(removedRoles) {
		e.Actions = append(e.Actions, SystemKeyAction(role, provision.Delete, "the users of the key are disconnected"))
	}
	if err := e.Check(); err != nil {
		return nil, err
	}
	return e, e.PlanPush(nil)
}

// PlanPush adds the revocations in more to the edit, and then an action that lists the revocations which must be pushed. If there are none
// and the edit has no other action, it adds one if a server has another JWT than the merged one.
func (e *SystemEdit) PlanPush(more jwt.RevocationList) error {
	s := e.space
	if s.Dir == nil {
		return nil
	}
	keydir.KeepRevocations(e.next, map[string]jwt.RevocationList{e.next.Subject: more})
	// List the revocations that a server's JWT lacks. The directory's JWT counts too if it gets new revocations, or if a server has that JWT.
	versions := e.Versions[1:] // Versions[0] is the directory's
	if len(more) > 0 || slices.Contains(e.serverJWTs, s.Dir.System().JWT) {
		versions = e.Versions
	}
	var diff []string
	for _, user := range sorted.Keys(e.next.Revocations) {
		if slices.ContainsFunc(versions, func(c *jwt.AccountClaims) bool { return c.Revocations[user] < e.next.Revocations[user] }) {
			diff = append(diff, "revocations: + "+user)
		}
	}
	merged, err := s.Dir.SystemWith(e.serverJWTs) // the JWT that has every version's revocations, or "" if it is yet to be signed
	notPushed := slices.ContainsFunc(e.serverJWTs, func(serverJWT string) bool { return serverJWT != merged })
	planIsEmpty := len(diff) == 0 && len(e.Actions) == 0
	if notPushed && planIsEmpty && !s.Dir.SystemAhead(e.serverJWTs) { // never push over changes that cannot be merged
		diff = []string{"broker: another JWT → the directory's"}
	}
	if len(diff) > 0 {
		e.Actions = append(e.Actions, provision.Action{Kind: provision.KindAccount, Name: "SYS", Account: contract.SystemAccount,
			Action: provision.Update, Diff: diff})
	}
	return err
}

// planKey adds the scoped key of a profile to the edit. The key is new if rekey is set, or if the directory has no seed for the profile. It
// adds an action if the directory or any server lacks that key, or has another scope for it.
func (e *SystemEdit) planKey(p *contract.Profile, rekey bool) error {
	s := e.space
	if p.Bearer() || p.Leaf() {
		return exit.Refused(&problem.Problem{Pos: p.Pos,
			What: "profile " + p.Name + ": the system account does not accept MQTT clients or leaf nodes",
			Hint: "remove them from connection_types, or use another account"}, "")
	}
	k := keydir.ScopedKey{Name: p.Name, Profile: p.Name, Account: contract.SystemAccount}
	template, err := s.Template(k, nil)
	if err != nil {
		return exit.Refused(fmt.Errorf("profile %s is in the system account, so it must fit a scoped key: %w", p.Name, err), "")
	}
	role := record.SystemRole(s.Name, p.Name)
	action := provision.Update
	if old := keydir.ScopesByRole(e.Versions[0], role)[role]; old != nil {
		k.Key = old.Key
	}
	usable, err := s.HasSeedOf(k)
	if err != nil {
		return err
	}
	if !usable || rekey {
		key, public, err := s.NewScopedKey(p.Name)
		if err != nil {
			return err
		}
		k.Key = public
		action = provision.Create
		e.seeds = append(e.seeds, key)
	}
	scope := template.Scope(k.Key, role, "profile "+p.Name+" of "+s.Contract.Name, p)
	e.next.SigningKeys.AddScopedSigner(scope)
	for _, version := range e.Versions {
		if !reflect.DeepEqual(keydir.ScopesByRole(version, role)[role], scope) {
			e.Actions = append(e.Actions, SystemKeyAction(role, action, scopeDiff(version, scope)...))
			break
		}
	}
	return nil
}

// SystemKeyAction returns the plan line of a scoped key in the system account.
func SystemKeyAction(role, action string, diff ...string) provision.Action {
	return provision.Action{Kind: provision.KindKey, Name: "SYS scoped " + role, Account: contract.SystemAccount, Action: action,
		Diff: append([]string{}, diff...)}
}

// SignedBySystemKey reports whether one of the space's scoped keys in the system account signed a credential. For a revocation, it also counts a key
// that a newer copy of the directory has pushed to the servers.
func (s *Space) SignedBySystemKey(i keydir.Issued) bool {
	if i.Account != s.Dir.SystemAccount() {
		return false
	}
	versions := []*jwt.AccountClaims{s.Dir.SystemClaims()}
	if isRevocation := s.Servers.noWait; isRevocation {
		if e, err := s.EditSystem(); err == nil { // the plan reports the error
			versions = e.Versions
		}
	}
	return slices.ContainsFunc(versions, func(c *jwt.AccountClaims) bool {
		scope := jwtplan.ScopeIn(c, i.Issuer)
		return scope != nil && strings.HasPrefix(scope.Role, record.SystemRole(s.Name, ""))
	})
}
