package conf

import (
	"fmt"
	"io"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
)

// tightensBlindly reports whether the run tightens a user although apply has no login yet with which to see the stores, and whether it
// can get one without anybody's help.
func (r *rollout) tightensBlindly() bool {
	unseen := func(role string) bool { return r.rec.Accounts[role] == "" && target.HasStores(r.Policy, role) }
	moved := func(role string) bool { return r.accounts[role] != r.rec.Accounts[role] }
	onlyAdds := !r.drifted && !slices.ContainsFunc(sorted.Keys(r.rec.Accounts), moved)
	canReload := len(r.servers) > 0 && r.signal(0)
	return r.plan.CanWait() && !r.Force && onlyAdds && canReload && slices.ContainsFunc(r.active, unseen)
}

// lookFirst adds apply's own login by itself, and plans again. So a store that is in the way stops the run while the user has its old
// permissions.
func (r *rollout) lookFirst() error {
	if !r.tightensBlindly() {
		return nil
	}
	if err := r.addOwnLogin(); err != nil {
		return err
	}
	next := r.start(r.asked)
	next.unlock = r.unlock
	if err := next.makePlan(); err != nil {
		next.stores.Close()
		return err
	}
	obstacles := next.plan.Obstacles()
	shown := r.plan
	r.stores.Close()
	*r = *next.rollout
	r.plan = shown
	r.stores.Plan = shown
	if len(obstacles) == 0 {
		return nil
	}
	shown.Add(obstacles...)
	for _, item := range obstacles {
		r.printLine(item.String())
	}
	return exit.Refused(fmt.Errorf("%w; only apply's own login was added", apply.InTheWay(obstacles)), apply.InTheWayHint)
}

// addOwnLogin adds apply's login in each account that the policy needs, and reloads only the local server.
func (r *rollout) addOwnLogin() error {
	s := r.start(r.asked)
	s.Notes = io.Discard
	s.Wait = 0
	return target.InTurn(r.conf.unchanged, s.rewriteOwnLogins)
}
