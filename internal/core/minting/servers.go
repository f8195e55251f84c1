package minting

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// checkServers judges a credential by the account JWT of each named server, which may differ from the directory's. It refuses a credential
// that a server would not accept, because that must not replace a working one. It also refuses to readmit a user whom a server has revoked.
// scope is the directory's scope of the signing key, or nil.
func (m *run) checkServers(user *jwt.UserClaims, account string, scope *jwt.UserScope) error {
	if m.Server == "" || m.Fit.SkipDoctor != "" {
		return nil
	}
	// Ask the servers only once for each account, however many credentials a batch mints.
	read, _ := m.serverAnswers.LoadOrStore(account, sync.OnceValues(func() (serverAnswer, error) { return m.askServers(account) }))
	found, err := read.(func() (serverAnswer, error))()
	if err != nil {
		return err
	}
	remedy := "push the account first: cotalctl provision space " + m.record.Space + " --server " + show.Word(connect.Redacted(m.Server))
	if found.superseded != nil {
		remedy = exit.Advice(found.superseded)
	}
	for _, onServer := range found.versions {
		switch {
		case !onServer.SigningKeys.Contains(user.Issuer):
			return exit.Refused(fmt.Errorf("a server does not trust the signing key %s, and would refuse the credential; nothing was written",
				user.Issuer), remedy)
		case onServer.Revocations[user.Subject] > 0:
			return exit.Refused(fmt.Errorf("user %s is revoked on a server", user.Subject), "leave out --key to mint a new user")
		case onServer.IsClaimRevoked(user):
			return exit.Refused(errors.New("a server has just revoked all users, and would refuse the credential; nothing was written"),
				"run it again")
		case m.breaksTemplate(user, onServer, scope):
			return exit.Refused(fmt.Errorf("a server has another version of profile %s, which needs a tag that the credential lacks; "+
				"nothing was written", m.profile.Name), remedy)
		}
	}
	return nil
}

// breaksTemplate reports whether the new credential would work worse on a server than the file that it replaces. That can happen if the server has
// another template for the signing key than the directory, and that template needs a tag which only the old credential has.
func (m *run) breaksTemplate(user *jwt.UserClaims, onServer *jwt.AccountClaims, dirScope *jwt.UserScope) bool {
	serverScope := jwtplan.ScopeIn(onServer, user.Issuer)
	if serverScope == nil || dirScope == nil || reflect.DeepEqual(serverScope.Template, dirScope.Template) {
		return false
	}
	existing := credential.ClaimsIn(m.Out)
	if existing == nil || existing.Issuer != user.Issuer {
		return false
	}
	_, before := inventory.Expand(serverScope.Template.Permissions, existing, onServer)
	_, after := inventory.Expand(serverScope.Template.Permissions, user, onServer)
	return len(after.Refused) > len(before.Refused) || len(after.Dropped) > len(before.Dropped)
}

// serverAnswer is the result of asking the servers for the account that signs the credential.
type serverAnswer struct {
	versions   []*jwt.AccountClaims // what the servers have of the account
	superseded error                // not nil if the servers have a later version of an account than the directory
}

// askServers asks the servers for an account, and prints the warnings that follow from their answers. It also asks for the space's first
// account, because a change of the contract or of the listed users raises only the first account's revision.
func (m *run) askServers(account string) (found serverAnswer, err error) {
	first, err := m.loaded().Account(m.topology.Accounts[0])
	if err != nil {
		return found, err
	}
	local, err := m.accounts()
	if err != nil {
		return found, err
	}
	jwts, err := m.dialer().ReadAccounts(sorted.Set([]string{account, first.Public}))
	if err != nil {
		fmt.Fprintf(m.env.Notes, "cotalctl: warning: it is not known whether the servers trust the signing key: %s\n", err)
		return found, nil
	}
	for _, token := range jwts[account] {
		if claims, err := jwt.DecodeAccountClaims(token); err == nil { // "" stands for a server that lacks the account
			found.versions = append(found.versions, claims)
		}
	}
	for _, key := range sorted.Keys(jwts) {
		if a := local[key]; a != nil {
			found.superseded = cmp.Or(found.superseded, m.dir.CheckCurrent(a, jwts[key]))
		}
	}
	keydir.SupersededFlag.Set(m.dir, m.record.Space, found.superseded != nil) // remember it for commands that ask no server
	condition.Find(condition.Superseded, condition.Facts{Superseded: found.superseded}).Warn(m.env.Notes)
	if len(found.versions) == 0 {
		fmt.Fprintf(m.env.Notes, "cotalctl: warning: no server has the account yet, so the credential works only after "+
			"cotalctl provision space %s\n", m.record.Space)
	}
	return found, nil
}

func (m *run) dialer() *space.Dialer {
	return space.NewDialer(m.env, m.loaded(), space.Request{Server: m.Server, Options: m.Options, Timeout: m.Timeout})
}
