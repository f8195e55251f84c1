// Package conf applies a policy to a nats-server configuration without JWTs. It keeps the policy's users, exports and imports between
// marker comments ("marks"), proves that nothing else changes, and asks each server whether it has reloaded. Plan and Apply in rollout.go
// list the steps. See docs/apply.md#a-server-configuration and docs/design/keys.md#a-server-configuration.
package conf

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// Target is a server configuration.
type Target struct {
	Path        string        // the file that the server is started with
	Account     string        // the configuration's account for the policy's first account; "" if there is only one
	AdoptLogins []string      // LOGIN or LOGIN=USER
	Without     []string      // profile settings that the user agrees not to enforce
	Wait        time.Duration // how long to wait for the user to reload the servers
	Records     string        // the folder for apply's records; "" means cotalctl, beside Path
}

// Home implements target.Target.
func (t Target) Home() string {
	return cmp.Or(t.Records, filepath.Join(filepath.Dir(t.Path), "cotalctl"))
}

type rollout struct {
	Target
	target.Request
	asked    target.Request // as it was given; planning adds to the policy
	state    target.State
	topology *contract.Topology
	active   []string // its accounts in which apply has a login
	now      int64
	unlock   func()
	plan     *apply.Plan
	stores   *target.Stores
	items    []apply.Item // added to the plan in one call, because every Plan.Add sorts

	conf            *config
	inside, outside map[string]entry   // logins inside and outside the marks, by id
	accounts        map[string]string  // the configuration's name for each account of the policy
	old             *contract.Contract // the policy as last applied, or nil
	stored          []byte             // the record as it was read
	rec             *record
	drifted         bool             // the sections differ from what apply last wrote
	deleted         []*login         // logins deleted by hand since the last run
	strays          map[string]entry // logins between the marks that are not on record, by id

	draft  draft
	change *change             // nil if the configuration needs no edit
	needs  map[string][]string // see [target.Stores.Needs]

	addresses   []string
	servers     []server
	home        string       // the id of the server at the first address
	unreached   bool         // no server answers, although one is expected to run
	firstReach  bool         // this is the first run that reached a server
	unproven    bool         // a server was signaled, but cannot be asked whether it reloaded
	behind      int          // the most servers that were found at one address
	unreachable []string     // advertised addresses that cannot be reached from here
	lingering   []string     // leaf nodes that have old grants
	sessions    []apply.Item // about MQTT clients that have old grants
	importers   []string     // accounts that may be new to the servers, and import a service; see reloadAgain
	reloadsDue  bool         // some server needs another reload for those
}

// Plan implements target.Target.
func (t Target) Plan(req target.Request) (target.Rollout, error) {
	return target.WithFound(req, t.Home(), t.Path, t.newRollout)
}

func (t Target) newRollout(req target.Request) (target.Rollout, error) {
	req.AdoptLogins = t.AdoptLogins
	r := t.start(req)
	if err := target.InTurn(r.checkLimits, r.lock, r.makePlan); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

func (t Target) start(req target.Request) *rollout {
	r := &rollout{Target: t, Request: req, asked: req, state: target.State{Home: t.Home(), Policy: req.Policy.Name}, now: req.Now().Unix(),
		unlock: func() {}, plan: apply.NewPlan(req.Policy.Name, t.Path), draft: draft{lines: map[place][]string{}}}
	r.topology, _ = req.Policy.Topology("")
	return r
}

func (r *rollout) makePlan() error {
	return target.InTurn(r.read, r.readRecord, r.catchUp, r.keepLeftAccounts, r.chooseAccounts, r.planMoves, r.checkAccounts, r.review,
		r.planNeighbors, r.findServers, r.planReturns, r.planRenames, r.planUsers, r.chooseOwnLogin, r.reportStrays, r.draftLogins,
		r.draftExports, r.planFiles, r.planChange, r.planLeaves, r.planImporters, r.planStores, r.assessUnseen, r.planNeeds, r.planDisconnects,
		r.planSubscriptions, r.checkSessions, r.listOutsiders, r.finishPlan)
}

func (r *rollout) lock() error {
	if _, err := os.Stat(r.Path); err == nil { // lock only if the file exists: locking would create the folders of a mistyped path
		unlock, err := target.Lock(r.Request, r.Home())
		if err != nil {
			return err
		}
		r.unlock = unlock
	}
	return nil
}

func (r *rollout) read() (err error) {
	if r.conf, err = readSite(r.Path, r.Policy.Name, natsconf.ReadFile); err == nil {
		r.old, err = r.state.Applied()
	}
	if err != nil || r.Kept != "" {
		return err
	}
	for _, c := range r.conf.marked {
		isNew := len(r.conf.sections) == 0 && r.old == nil && contract.EnvironmentOf(r.Policy) != ""
		if c.policy == r.Policy.Name || isNew {
			err = cmp.Or(err, r.Accept(r.Path, c.environment))
		}
	}
	return err
}

func (r *rollout) say(mark string, effect apply.Effect, user, text string) {
	_, stray := r.strays[user]
	r.items = append(r.items, apply.Item{Mark: mark, Kind: apply.KindUser, Name: user, Text: text, Effect: effect, Stranger: stray})
}

func (r *rollout) warn(effect apply.Effect, text string) {
	r.plan.Warn(effect, apply.KindPolicy, r.Policy.Name, text)
}

func (r *rollout) beforeEffect() error { return effect.Before(r.Context) }

func (r *rollout) step(name string) func() error { return func() error { return r.Step(name) } }

// finishPlan adds the edits of the policy file to the plan. If the run has work to do but the plan shows none, it adds an item for it.
func (r *rollout) finishPlan() error {
	if names := sorted.Values(r.accounts); len(names) > 1 {
		r.plan.Target = "accounts " + apply.Names(names) + " of " + r.Path
	} else if names[0] != natsconf.GlobalAccount {
		r.plan.Target = "account " + names[0] + " of " + r.Path
	}
	if r.Checking && !slices.ContainsFunc(slices.Collect(r.conf.Root.All()), func(n *natsconf.Node) bool { return n.FromEnv || n.Unset }) {
		r.plan.ConfDigest, _ = r.conf.Digest()
	}
	for _, role := range sorted.Keys(r.accounts) {
		account := r.accounts[role]
		r.plan.Accounts = append(r.plan.Accounts, r.served(role, account))
		r.checkMQTT(role, account)
	}
	if r.conf.callout().Get("account").Text() == calloutAccount { // another service decides about none of the policy's users
		r.plan.Callout = calloutAccount
	}
	if r.Checking {
		r.plan.Listed = r.listed()
	}
	r.plan.Logins.Lasting = true
	r.plan.Logins.Barred = slice.Filter(sorted.Keys(r.rec.Logins), func(name string) bool { return r.rec.Logins[name].Kind == removed })
	diff := apply.Diff(r.old, r.Policy)
	r.items = append(r.items, slices.DeleteFunc(slices.Clone(diff), apply.Item.AboutStore)...)
	r.plan.Add(append(r.items, apply.Notes(r.old, r.Policy)...)...)
	stays := sorted.Values(r.accounts)
	emptied := slice.Filter(sorted.Values(r.rec.Accounts), func(account string) bool { return !slices.Contains(stays, account) })
	switch {
	case r.plan.Pending():
	case r.change != nil && len(emptied) > 0:
		r.warn(apply.Change, "apply's own login leaves "+apply.Names(emptied)+", where nothing of the policy is left")
	case r.change != nil:
		r.warn(apply.Change, "the lines between the marks are out of date and are rewritten")
	case len(diff) > 0 || len(r.rec.Ended) > 0 || r.old == nil || len(r.old.Users) != len(r.Policy.Users):
		r.warn(apply.Change, "only the records in "+r.state.Path("")+" change")
	}
	if r.change != nil && len(r.servers) > 0 && r.conf.Root.Get("jetstream").Enabled() {
		r.warn(apply.Note, "while a server reloads, a JetStream request or a login can fail once")
	}
	if r.conf.callout() != nil {
		r.plan.NoteCallout()
		if r.change != nil || len(r.lacking()) > 0 {
			r.warn(apply.Note, "the reload disconnects the logins through the callout, and their clients must log in again")
		}
	}
	return nil
}

// Plan implements target.Rollout.
func (r *rollout) Plan() *apply.Plan { return r.plan }

// Close implements target.Rollout.
func (r *rollout) Close() {
	r.stores.Close()
	r.unlock()
}

// Apply implements target.Rollout. New secrets go into logins.json before the configuration refers to them, and stay there until their own
// files are written. If the run is killed, the next one can therefore finish it.
func (r *rollout) Apply() error {
	if len(r.undelivered()) > 0 {
		if err := r.Out.Prepare(); err != nil {
			return err
		}
	}
	policy := func() error { return r.state.Record(r.Request) }
	err := target.InTurn(r.lookFirst, r.writeChange, policy, r.reload, r.deliver, r.applyStores, r.reloadAgain)
	r.plan.Applied = err == nil
	return err
}
