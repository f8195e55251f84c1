package nsc

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// calloutRollout is a run of callout provision against a store.
type calloutRollout struct {
	*rollout
	want    calloutsetup.Request
	plan    *calloutsetup.Plan
	had     keydir.Callout
	own     *account // the callout's own account; nil until it is created
	callout *calloutsetup.Operator
}

// PlanCallout implements calloutsetup.Target.
func (t Target) PlanCallout(req calloutsetup.Request) (_ calloutsetup.Rollout, err error) {
	r := &calloutRollout{want: req, plan: calloutsetup.NewPlan(req.Space, "account "+t.Account+" of operator "+filepath.Base(t.Dir)),
		rollout: &rollout{store: t, state: target.State{Home: t.Home(), Policy: req.Space}, rec: &record{}}}
	r.Planner = &jwtplan.Planner{Req: req.Request, Plan: apply.NewPlan(req.Space, ""), Topology: req.Topology,
		Accounts: map[string]*jwtplan.Account{}}
	if r.operator, _, err = t.readOperator(); err != nil {
		return nil, err
	}
	if r.unlock, err = target.Lock(req.Request, filepath.Dir(t.Home())); err != nil {
		return nil, err
	}
	if applied, err := readRecord(r.state); err == nil { // apply reports a damaged record
		r.rec.Servers = applied.Servers
	}
	if err := target.InTurn(r.readTopology, r.readOwn, r.readFormer, r.connect, r.planSecrets, r.planParts); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// Plan implements calloutsetup.Rollout.
func (r *calloutRollout) Plan() *calloutsetup.Plan { return r.plan }

func (r *rollout) ownName() string { return r.store.Account + "_CALLOUT" }

// proveCallout fails unless the callout's instances serve the policy. It names the open logins that the change does not reach.
func (r *rollout) proveCallout() error {
	if !exists(r.state.Path(keydir.CalloutFile)) || !exists(r.store.accountFile(r.ownName())) {
		return nil
	}
	callout, err := r.store.readAccount(r.ownName())
	if err != nil {
		return err
	}
	r.Plan().Callout = callout.Subject
	r.Plan().Accounts = append(r.Plan().Accounts, apply.Served{Key: callout.Subject})
	want := issuer.Expected{Callout: callout.Subject, Accounts: sorted.Keys(r.Accounts)}
	return want.Conclude(r.Req, r.state, r.Plan(), r.Old, issuer.On(r.servers.Links()))
}

// mark returns the account description that identifies the callout's own account.
func (r *calloutRollout) mark() string { return "auth callout of " + r.want.Space }

func (r *calloutRollout) readOwn() error {
	if !exists(r.store.accountFile(r.ownName())) {
		return nil
	}
	if err := r.addAccount(r.ownName(), ""); err != nil {
		return err
	}
	if r.own = r.accounts[len(r.accounts)-1]; r.own.stored.Description != r.mark() {
		return exit.Refused(fmt.Errorf("account %s exists, and its description is not %q", r.ownName(), r.mark()),
			"the callout needs an account of its own with this name")
	}
	return nil
}

// readFormer reads the callout's record, and the accounts that the contract no longer uses but that still trust the service.
func (r *calloutRollout) readFormer() error {
	text, err := r.state.Read(keydir.CalloutFile)
	if err != nil || text == nil {
		return err
	}
	if r.had, err = keydir.ParseCallout(show.Path(r.state.Path(keydir.CalloutFile)), text); err != nil {
		return err
	}
	for _, name := range r.store.accounts() {
		v, err := r.store.readAccount(name)
		if err == nil && r.Accounts[v.Subject] == nil && slices.ContainsFunc(r.had.Keys(), v.SigningKeys.Contains) {
			if err := r.addAccount(name, ""); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *calloutRollout) planSecrets() (err error) {
	had := calloutsetup.Stored{Record: r.had, Accounts: map[string]*jwt.AccountClaims{}, Names: map[string]string{}}
	for _, a := range r.accounts {
		had.Names[a.role] = a.name
	}
	for _, role := range r.want.Accounts {
		had.Accounts[role] = r.accountFor(role).stored.AccountClaims
	}
	if r.own != nil {
		had.Callout = r.own.stored.AccountClaims
	}
	r.callout, err = calloutsetup.ForOperator(r.want, r.plan, had)
	return err
}

func (r *calloutRollout) planParts() error {
	for _, a := range r.accounts {
		switch err := r.planPart(a); {
		case err != nil:
			return err
		case a.changes && a == r.own:
			r.plan.Change("~ account %s: keys, allowed accounts, and the limits on bearer tokens and leaf nodes are set", a.name)
		case a.changes:
			r.plan.Change("~ account %s: trusts the service's current keys", a.name)
		case len(r.lacking(a)) > 0:
			r.plan.Change("~ account %s: needs a push", a.name)
		}
	}
	if r.own == nil {
		r.plan.Change("+ account %s: holds only the service and the sentinel", r.ownName())
	}
	r.plan.Note(fmt.Sprintf("each server needs max_control_line: %d for tokens above 3 KB, and an authorization timeout of at least %d s",
		calloutsetup.ControlLine, calloutsetup.AuthTimeout))
	if r.want.MQTT {
		r.plan.Note("MQTT logins work only on a server whose configuration includes " + r.Req.Out.Path(calloutsetup.SentinelConfig))
	}
	return nil
}

// planPart drafts the claims that the callout manages in an account. No policy can have the part's name, so it owns only the recorded keys.
func (r *calloutRollout) planPart(a *account) error {
	a.part = part{Policy: r.mark(), Keys: r.callout.Record.Keys(), plain: strings.Fields(r.callout.Record.Signers[a.role])}
	if a == r.own {
		a.part.plain, a.part.callout = []string{r.callout.Issuer()}, &jwt.AccountClaims{}
		r.callout.Delegate(a.part.callout)
	}
	if _, err := r.draft(a); err != nil {
		return err
	}
	return r.compareServers(a)
}

// Apply implements calloutsetup.Rollout.
func (r *calloutRollout) Apply() error {
	operator := r.operatorKey(r.accounts[0])
	if operator == "" {
		return r.store.noSeed("a key of the operator", "run this where that key is, with --offline")
	}
	if err := target.InTurn(r.checkUnmoved, func() error { return r.makeOwn(operator) }, r.signAccounts); err != nil {
		return err
	}
	public := r.plainKey(r.own.stored)
	if public == "" {
		return r.noPlainKey(r.own, "the sentinel")
	}
	key, err := r.store.key(public)
	if err != nil {
		return err
	}
	defer key.Wipe()
	record := func(c keydir.Callout) error { return r.state.WriteJSON(r.Req, keydir.CalloutFile, c) }
	return r.callout.Commit(r.own.stored.Subject, key, record, func() error { return target.InTurn(r.writeAccounts, r.push) })
}

// makeOwn creates the callout's account without the callout settings. It must exist first, because the service's files refer to it.
func (r *calloutRollout) makeOwn(operator string) error {
	if r.own != nil {
		return nil
	}
	var keys [2]string // the account's identity key, and the key that signs sentinels
	seeds := map[string][]byte{}
	for i := range keys {
		key, public, err := keydir.NewSigningKey(r.Req.Rand)
		if err != nil {
			return err
		}
		keys[i] = public
		if seeds[r.store.seedFile(public)], err = key.Seed(); err != nil {
			return err
		}
	}
	claims := jwt.NewAccountClaims(keys[0])
	claims.Name, claims.Description = r.ownName(), r.mark()
	claims.SigningKeys.Add(keys[1])
	key, err := r.store.key(operator)
	if err != nil {
		return err
	}
	defer key.Wipe()
	doc, err := keydir.Hardened(claims)
	if err != nil {
		return err
	}
	token, err := accounts.Sign(doc, key, r.Req.Now().Add(-time.Second), 0) // backdated, so that the next version is not dated in the future
	if err != nil {
		return err
	}
	return target.InTurn(
		func() error { return writeFiles(r.Req, "seeds", seeds) },
		func() error {
			return writeFiles(r.Req, "new account", map[string][]byte{r.store.accountFile(claims.Name): []byte(token)})
		},
		r.readOwn, func() error { return r.planPart(r.own) })
}

// Conclude implements calloutsetup.Rollout.
func (r *calloutRollout) Conclude() error {
	err := r.proveInForce("callout", "callout provision")
	r.plan.Servers = append(r.plan.Servers, r.rollout.Plan().Servers...)
	return err
}
