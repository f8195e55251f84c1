// Package conf applies a policy to a nats-server configuration without JWTs. It keeps the policy's users, exports and imports between
// marker comments ("marks"), proves that nothing else changes, and asks each server whether it has reloaded. makePlan in planner.go and
// Apply in rollout.go list the steps. See docs/apply.md#apply-to-a-server-configuration and docs/design/keys.md#a-server-configuration.
package conf

import (
	"cmp"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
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

// rollout carries out what a [planner] has decided.
type rollout struct {
	Target
	target.Request
	asked    target.Request // as it was given; planning adds to the policy
	state    target.State
	topology *contract.Topology
	active   []string // its accounts in which apply has a login
	left     []string // those among them that the policy no longer has
	now      int64
	unlock   func()
	plan     *apply.Plan
	stores   *target.Stores

	conf     *config
	outside  map[string]entry   // logins outside the marks, by id
	accounts map[string]string  // the configuration's name for each account of the policy
	old      *contract.Contract // the policy as last applied, or nil
	rec      *record
	stranded []string // users whose file has a revoked login
	drifted  bool     // the sections differ from what apply last wrote

	change *change // nil if the configuration needs no edit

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
	return r.rollout, nil
}

func (r *rollout) warn(effect apply.Effect, text string) {
	r.plan.Warn(effect, apply.KindPolicy, r.Policy.Name, text)
}

func (r *rollout) beforeEffect() error { return effect.Before(r.Context) }

func (r *rollout) step(name string) func() error { return func() error { return r.Step(name) } }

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
	policy := func() error {
		r.rec.Run = max(r.rec.Run+1, r.Now().UnixMilli())
		r.stores.Run = r.rec.Run
		return r.state.Record(r.Request)
	}
	err := target.InTurn(r.lookFirst, r.writeChange, policy, r.reload, r.deliver, r.applyStores, r.reloadAgain)
	r.plan.Applied = err == nil
	return err
}
