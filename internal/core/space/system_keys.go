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
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// hasSystemKey reports whether a profile is minted with a scoped key of the system account (docs/design/compiler.md#policy-profiles-in-the-system-account).
func hasSystemKey(c *contract.Contract, t *contract.Topology, p *contract.Profile) bool {
	return c.Policy && !p.Builtin && t.Account(p.Name, p.Home) == contract.SystemAccount
}

// mintedWithDirectory reports whether a profile's only credential is the one that the directory keeps in creds/.
func mintedWithDirectory(c *contract.Contract, t *contract.Topology, p *contract.Profile) bool {
	return t.Account(p.Name, p.Home) == contract.SystemAccount && !hasSystemKey(c, t, p)
}

// systemRole returns the role of a profile's scoped system key. It starts with the space's name, because all spaces share the system
// account.
func systemRole(space, profile string) string { return space + "/" + profile }

// systemEdit is a planned change of the space's keys in the system account.
type systemEdit struct {
	actions []provision.Action
	next    *jwt.AccountClaims
	tokens  []string             // the servers' JWTs
	held    []*jwt.AccountClaims // the directory's claims, then the servers'
	seeds   []nkeys.KeyPair      // new keys to store
}

// editSystem starts an edit from the system account of the directory and of the servers.
func (s *Space) editSystem() (e *systemEdit, err error) {
	if s.dir == nil { // a plan for a directory that does not exist yet
		return &systemEdit{next: jwt.NewAccountClaims("SYS"), held: []*jwt.AccountClaims{{}}}, nil
	}
	e = &systemEdit{held: []*jwt.AccountClaims{s.dir.SystemClaims()}}
	if s.dir.Guest() { // the servers' JWT is the operator's business
		e.next = s.dir.SystemClaims()
		return e, nil
	}
	if e.tokens, err = s.servers.held(s.dir.SystemAccount()); err != nil {
		return nil, err
	}
	if e.next, err = s.dir.MergedSystem(e.tokens); err != nil {
		return nil, err
	}
	for _, token := range slice.Filter(e.tokens, func(t string) bool { return t != "" && t != s.dir.System().JWT }) {
		claims, err := jwt.DecodeAccountClaims(token)
		if err != nil {
			return nil, fmt.Errorf("system account of a server: %w", err)
		}
		e.held = append(e.held, claims)
	}
	return e, nil
}

// checkSystem refuses to change a key of the system account if a server has a newer JWT with other keys or settings. Those are not merged.
func (s *Space) checkSystem(e *systemEdit) error {
	if len(e.actions) > 0 && s.dir != nil && s.dir.SystemAhead(e.tokens) {
		return exit.Refused(fmt.Errorf("a server holds a newer JWT of the system account %s than this directory", e.next.Subject),
			"use the directory that changed it, or replace it with cotalctl rotate system")
	}
	return nil
}

// writeSystem stores the keys of an edit, unless the directory has them.
func (s *Space) writeSystem(e *systemEdit) error {
	prefix := systemRole(s.name, "")
	next := keydir.ScopesByRole(e.next, prefix)
	if reflect.DeepEqual(next, keydir.ScopesByRole(e.held[0], prefix)) {
		return nil
	}
	for _, key := range e.seeds {
		err := s.dir.KeepSigningKey(key)
		key.Wipe()
		if err != nil {
			return err
		}
	}
	err := s.update(func(r accounts.Record) error {
		return r.EditSystem(e.tokens, func(c *jwt.AccountClaims) {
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
	return s.writeConfig()
}

// applySystem writes an edit, and returns once every server has it.
func (s *Space) applySystem(e *systemEdit) error {
	if err := s.writeSystem(e); err != nil {
		return err
	}
	return s.servers.convergeSystem()
}

// systemKeys plans one scoped key for each of a policy's profiles in the system account, and the removal of the space's other system keys.
// The rekeyed profiles get a new key. It also plans a push if a server has another version of the account.
func (s *Space) systemKeys(rekeyed ...string) (*systemEdit, error) {
	prefix := systemRole(s.name, "")
	e, err := s.editSystem()
	if err != nil {
		return nil, err
	}
	if s.dir != nil && s.dir.Guest() {
		return e, s.checkNoSystemProfile()
	}
	gone := map[string]bool{}
	for _, held := range e.held {
		for role, scope := range keydir.ScopesByRole(held, prefix) {
			gone[role] = true
			e.next.SigningKeys.Remove(scope.Key)
		}
	}
	for _, p := range sorted.Values(s.contract.Profiles) {
		if hasSystemKey(s.contract, s.topology, p) {
			delete(gone, systemRole(s.name, p.Name))
			if err := s.planSystemKey(e, p, slices.Contains(rekeyed, p.Name)); err != nil {
				return nil, err
			}
		}
	}
	for _, role := range sorted.Keys(gone) {
		e.actions = append(e.actions, systemKeyAction(role, provision.Delete, "the users of the key are disconnected"))
	}
	if err := s.checkSystem(e); err != nil {
		return nil, err
	}
	return e, s.planSystemPush(e, nil)
}

// planSystemPush adds an action if a convergence would push the system account, with more revocations, and no action says so yet.
func (s *Space) planSystemPush(e *systemEdit, more jwt.RevocationList) error {
	if s.dir == nil {
		return nil
	}
	keydir.KeepRevocations(e.next, map[string]jwt.RevocationList{e.next.Subject: more})
	versions := e.held[1:]
	if len(more) > 0 || slices.Contains(e.tokens, s.dir.System().JWT) {
		versions = e.held
	}
	var diff []string
	for _, user := range sorted.Keys(e.next.Revocations) {
		if slices.ContainsFunc(versions, func(c *jwt.AccountClaims) bool { return c.Revocations[user] < e.next.Revocations[user] }) {
			diff = append(diff, "revocations: + "+user)
		}
	}
	token, err := s.dir.SystemWith(e.tokens)
	other := slices.ContainsFunc(e.tokens, func(held string) bool { return held != token })
	if other && len(diff)+len(e.actions) == 0 && !s.dir.SystemAhead(e.tokens) {
		diff = []string{"broker: another JWT → the directory's"}
	}
	if len(diff) > 0 {
		e.actions = append(e.actions, provision.Action{Kind: provision.KindAccount, Name: "SYS", Account: contract.SystemAccount,
			Action: provision.Update, Diff: diff})
	}
	return err
}

func (s *Space) planSystemKey(e *systemEdit, p *contract.Profile, rekey bool) error {
	if p.Bearer() || p.Leaf() {
		return exit.Refused(&problem.Problem{Pos: p.Pos, What: "profile " + p.Name + ": the system account does not accept MQTT clients or leaf nodes",
			Hint: "remove them from connection_types, or use another account"}, "")
	}
	k := keydir.ScopedKey{Name: p.Name, Profile: p.Name, Account: contract.SystemAccount}
	template, err := s.template(k, nil)
	if err != nil {
		return exit.Refused(fmt.Errorf("profile %s is in the system account, so it must fit a scoped key: %w", p.Name, err), "")
	}
	role, action := systemRole(s.name, p.Name), provision.Update
	if old := keydir.ScopesByRole(e.held[0], role)[role]; old != nil {
		k.Key = old.Key
	}
	usable, err := s.usable(k)
	if err != nil {
		return err
	}
	if !usable || rekey {
		key, public, err := s.drawScoped(p.Name)
		if err != nil {
			return err
		}
		k.Key, action, e.seeds = public, provision.Create, append(e.seeds, key)
	}
	scope := template.Scope(k.Key, role, "profile "+p.Name+" of "+s.contract.Name, p)
	e.next.SigningKeys.AddScopedSigner(scope)
	for _, held := range e.held {
		if !reflect.DeepEqual(keydir.ScopesByRole(held, role)[role], scope) {
			e.actions = append(e.actions, systemKeyAction(role, action, scopeDiff(held, scope)...))
			break
		}
	}
	return nil
}

func systemKeyAction(role, action string, diff ...string) provision.Action {
	return provision.Action{Kind: provision.KindKey, Name: "SYS scoped " + role, Account: contract.SystemAccount, Action: action,
		Diff: append([]string{}, diff...)}
}

// signedBySystemKey reports whether one of the space's scoped keys in the system account signed a credential. For a revocation, a key counts
// too that only a newer copy of the directory has.
func (s *Space) signedBySystemKey(i keydir.Issued) bool {
	if i.Account != s.dir.SystemAccount() {
		return false
	}
	versions := []*jwt.AccountClaims{s.dir.SystemClaims()}
	if s.servers.urgent {
		if e, err := s.editSystem(); err == nil { // the plan reports the error
			versions = e.held
		}
	}
	return slices.ContainsFunc(versions, func(c *jwt.AccountClaims) bool {
		scope := jwtplan.ScopeIn(c, i.Issuer)
		return scope != nil && strings.HasPrefix(scope.Role, systemRole(s.name, ""))
	})
}
