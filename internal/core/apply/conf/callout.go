package conf

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// calloutAccount is the name of the account whose only user is the callout service.
const calloutAccount = "CALLOUT"

// calloutRollout is a run of callout provision against a configuration.
type calloutRollout struct {
	*planner
	want    calloutsetup.Request
	result  *calloutsetup.Plan
	secrets *calloutsetup.Secrets
	exempt  []string               // existing logins that the server would hand to the callout
	edits   []calloutsetup.Setting // settings that the files still lack
}

// PlanCallout implements calloutsetup.Target.
func (t Target) PlanCallout(req calloutsetup.Request) (calloutsetup.Rollout, error) {
	run := &rollout{Target: t, Request: req.Request, state: target.State{Home: t.Home(), Policy: req.Policy.Name}, topology: req.Topology,
		unlock: func() {}}
	r := &calloutRollout{want: req, result: calloutsetup.NewPlan(req.Space, t.Path), planner: &planner{rollout: run}}
	r.PlanOnly = r.PlanOnly || !req.Write // without --write, not even a lock file is created beside the configuration
	if err := target.InTurn(r.lock, r.read, r.readRecord, r.checkSite, r.findExempt, r.planKeys, r.planEdits); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// Plan implements calloutsetup.Rollout.
func (r *calloutRollout) Plan() *calloutsetup.Plan { return r.result }

// hasCalloutAccount reports whether the configuration has the callout's account exactly as callout provision writes it.
func (s *config) hasCalloutAccount() bool {
	block := s.block(calloutAccount)
	users := block.Get(usersKey).Items()
	if len(block.Fields()) != 1 || len(users) != 1 {
		return false
	}
	hears := users[0].Get("permissions", "subscribe")
	return hasValues(hears, calloutsetup.Requests, calloutInbox+".>") || hasValues(hears, calloutsetup.Requests) // the latter up to version 1.0
}

func (r *calloutRollout) checkSite() error {
	if n := r.conf.callout(); n != nil && n.Get("account").Text() != calloutAccount {
		return refusal(n.At, "a server has one auth_callout, and this one belongs to another service", "remove it first")
	}
	if n := r.conf.block(calloutAccount); n != nil && !r.conf.hasCalloutAccount() {
		return refusal(n.At, "account "+calloutAccount+" must hold only the user of the callout service", "rename or remove it")
	}
	if err := r.chooseAccounts(); err != nil {
		return err
	}
	delete(r.accounts, contract.SystemAccount) // a callout admits nobody there
	if slices.Contains(sorted.Values(r.accounts), natsconf.GlobalAccount) {
		return refusal(r.conf.Root.At, "a callout needs named accounts: it takes over all logins to the global account, including that of apply",
			"add accounts { APP { jetstream: enabled } } and use --account APP; streams of the global account do not move there")
	}
	if r.conf.open() {
		r.result.Note("clients connect without a login now, and the callout locks them out")
	}
	for _, n := range r.conf.anonymous() {
		r.result.Note(n.At.String() + ": no_auth_user admits clients without a token, and the callout is not asked; remove it to require one")
	}
	return nil
}

// findExempt lists the logins that would go to the callout despite allowed_accounts: users of the global account, and leaf nodes.
func (r *calloutRollout) findExempt() error {
	var ids []*natsconf.Node
	leaves := r.conf.takesLeaves()
	for _, u := range r.conf.Users() {
		leaf := len(u.Types()) == 0 || strings.Contains(strings.Join(u.Types(), " "), "LEAFNODE")
		if u.ID != nil && (u.Account == "" || leaves && leaf) {
			ids = append(ids, u.ID)
		}
	}
	for _, listener := range []string{"websocket", "mqtt"} {
		auth := r.conf.Root.Get(listener, "authorization")
		if n := auth.Get("token"); n != nil {
			return refusal(n.At, "the callout would take over the clients of this token", "give them a user and a password first")
		}
		ids = append(ids, auth.Get("user").Items()...)
	}
	if list := r.conf.list(place{natsconf.GlobalAccount, usersKey}); list.Unknown() {
		ids = append(ids, list)
	}
	for _, id := range ids {
		if id.Unknown() {
			return refusal(id.At, "auth_users must name this login, but it comes from the server's environment", "write its name in the file")
		}
		r.exempt = append(r.exempt, id.Text())
	}
	if r.exempt = sorted.Set(r.exempt); len(r.exempt) > 0 {
		r.result.Note("listed in auth_users, so that they log in as before: " + apply.Names(r.exempt))
	}
	return nil
}

func (r *calloutRollout) planKeys() (err error) {
	had := r.conf.callout()
	if r.secrets, err = calloutsetup.ForConfig(r.want, r.result, calloutAccount, had != nil, r.accounts); err != nil {
		return err
	}
	if had != nil && !r.secrets.Supersede(had.Get("issuer").Text()) {
		return refusal(had.At, "auth_callout names other keys than those in "+string(r.Out),
			"name the folder of the current keys with --out, or replace them with --rotate")
	}
	return nil
}

// Apply implements calloutsetup.Rollout.
func (r *calloutRollout) Apply() error {
	if !r.want.Write {
		return r.secrets.Write()
	}
	r.edits = nil
	return r.withStaged(func(files []staged) error {
		if err := target.InTurn(r.conf.unchanged, r.secrets.Write); err != nil {
			return err
		}
		return r.rename(files, func() error { return nil })
	})
}

// Conclude implements calloutsetup.Rollout.
func (r *calloutRollout) Conclude() error {
	if r.result.Settings = append(r.result.Settings, r.edits...); len(r.edits) > 0 || r.Offline {
		return nil
	}
	var lacking []string
	seen := map[string]bool{}
	for _, url := range r.urls() {
		if s, err := r.try(url); err == nil {
			if !seen[s.id] {
				r.result.Servers, seen[s.id] = append(r.result.Servers, s.String()), true
			}
		} else if r.Server != "" || !errors.Is(err, nats.ErrNoServers) {
			lacking = append(lacking, fmt.Sprintf("%s (%s)", url, err))
		}
	}
	if len(lacking) > 0 {
		return exit.Refused(fmt.Errorf("%s has the callout, but it is not active on %s", r.Path, strings.Join(lacking, ", ")),
			"restart the server: a reload does not change auth_callout")
	}
	if len(seen) < r.Servers {
		return exit.Refused(fmt.Errorf("only %d of %d servers answered", len(seen), r.Servers), "name each one with --server")
	}
	return nil
}

// try fails unless the server at url accepts the callout service's login, and sends it a request for a trial login with a large token.
func (r *calloutRollout) try(url string) (server, error) {
	dial := func(login ...nats.Option) (*nats.Conn, error) {
		options := slices.Concat(login, []nats.Option{nats.Timeout(r.Timeout), nats.NoReconnect(),
			nats.IgnoreDiscoveredServers(), connect.Quiet()}, r.Options)
		return connect.To(r.Context, url, options...)
	}
	nc, err := dial(r.secrets.Login())
	if err != nil {
		return server{}, err
	}
	defer nc.Close()
	if len(r.change.order) > 0 {
		return server{}, errors.New("it was started before these edits")
	}
	size := calloutsetup.ControlLine - 1024 // leaves room for the rest of CONNECT
	if r.conf.Root.Get("max_control_line").Unknown() {
		size = 32
	}
	return server{url: url, id: nc.ConnectedServerId(), name: nc.ConnectedServerName()}, r.secrets.Try(nc, size, dial)
}
