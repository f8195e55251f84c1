package minting

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// checkTrusted refuses a credential if a named server has its account but does not trust its signing key. Such a credential must not replace a
// working credential. checkTrusted also warns if the servers show that another copy of the directory has changed the space.
func (m *run) checkTrusted(issuer *mint.Issuer) error {
	if m.Server == "" || m.Fit.SkipDoctor != "" {
		return nil
	}
	account := issuer.Account()
	// Ask the servers only once for each account, however many credentials a batch mints.
	read, _ := m.serverAnswers.LoadOrStore(account, sync.OnceValues(func() (serverAnswer, error) { return m.serverJWTs(account) }))
	found, err := read.(func() (serverAnswer, error))()
	if err != nil {
		return err
	}
	remedy := "push the account first: cotalctl provision space " + m.record.Space + " --server " + show.Word(connect.Redacted(m.Server))
	if found.superseded != nil {
		remedy = exit.Advice(found.superseded)
	}
	for _, token := range found.jwts {
		if token != "" && !keydir.ListsSigningKey(token, issuer.PublicKey()) {
			return exit.Refused(fmt.Errorf("a server does not trust the signing key %s, and would refuse the credential; nothing was written",
				issuer.PublicKey()), remedy)
		}
	}
	return nil
}

// serverAnswer is the result of asking the servers for the account that signs the credential.
type serverAnswer struct {
	jwts       []string // one JWT for each server; "" if the server lacks the account
	superseded error    // not nil if the servers have a later version of an account than the directory
}

// serverJWTs asks the servers for an account, and prints the warnings that follow from their answers. It also asks for the space's first
// account, because a change of the contract or of the listed users raises only the first account's revision.
func (m *run) serverJWTs(account string) (found serverAnswer, err error) {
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
	found.jwts = jwts[account]
	for _, key := range sorted.Keys(jwts) {
		if a := local[key]; a != nil {
			found.superseded = cmp.Or(found.superseded, m.dir.CheckCurrent(a, jwts[key]))
		}
	}
	keydir.SupersededFlag.Set(m.dir, m.record.Space, found.superseded != nil) // remember it for commands that ask no server
	condition.Find(condition.Superseded, condition.Facts{Superseded: found.superseded}).Warn(m.env.Notes)
	if !slices.ContainsFunc(found.jwts, func(token string) bool { return token != "" }) {
		fmt.Fprintf(m.env.Notes, "cotalctl: warning: no server has the account yet, so the credential works only after "+
			"cotalctl provision space %s\n", m.record.Space)
	}
	return found, nil
}

func (m *run) dialer() *space.Dialer {
	return space.NewDialer(m.env, m.loaded(), space.Request{Server: m.Server, Options: m.Options, Timeout: m.Timeout})
}
