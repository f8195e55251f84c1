package conf

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// This file changes apply's own logins and no other line, in a step before or after the change of a run.

// rewriteOwnLogins writes the sections as they are, with apply's login in each account that the policy needs, and reloads the servers.
func (r *planner) rewriteOwnLogins() (err error) {
	r.Begins = nil
	r.Before = nil
	r.Request.AdoptLogins = nil
	if r.Text, err = r.state.AppliedText(); err != nil { // the policy on record stays
		return err
	}
	return target.InTurn(r.read, r.readRecord, r.catchUp, r.keepLeftAccounts, r.chooseAccounts, r.review, r.findServers,
		r.chooseOwnLogin, r.draftUnchanged, r.planChange, r.checkCaughtUp, r.writeChange, r.reload)
}

// draftUnchanged drafts the lines that are between the marks, without apply's own logins.
func (r *planner) draftUnchanged() error {
	for p, section := range r.conf.sections {
		for line := range strings.Lines(section.text) {
			if !markLine().MatchString(line) && !strings.Contains(line, r.toolKey(p.account).public) {
				r.draft.lines[p] = append(r.draft.lines[p], strings.TrimSpace(line))
			}
		}
	}
	return nil
}

// emptied returns the configuration's names of the removed accounts that have apply's login, and no longer need it.
func (r *rollout) emptied(withLeftovers []string) []string {
	roles := slice.Filter(r.left, func(role string) bool {
		return !slices.Contains(withLeftovers, role) && !r.confAfter().usesVariable(r.accounts[role])
	})
	return slice.Map(roles, func(role string) string { return r.accounts[role] })
}

func (r *rollout) confAfter() *config {
	if r.change != nil {
		return r.change.after
	}
	return r.conf
}

// usesVariable reports whether the policy's users in an account mention a variable of the file. A server refuses one that is unused.
func (s *config) usesVariable(account string) bool {
	users := place{account, usersKey}
	section := s.sections[users]
	return section != nil && slices.ContainsFunc(s.entries(users), func(e entry) bool { return section.holds(e.span) && s.hasVariable(e.span) })
}

func (s *config) hasVariable(span *natsconf.Span) bool {
	name, isVariable := strings.CutPrefix(s.texts[span.File][span.Start:span.End], "$")
	return isVariable && s.defines(name) || slices.ContainsFunc(span.Children, s.hasVariable)
}

// planLeaving announces the work of [rollout.leaveEmptied], as far as the stores were seen.
func (r *planner) planLeaving() error {
	withLeftovers, known := r.stores.LeftoverAccounts()
	emptied := r.emptied(withLeftovers)
	r.leaving = known && len(emptied) > 0
	if r.leaving {
		r.warn(apply.Change, ownLoginLeaves(emptied)+"; that takes a reload of its own, after all other changes")
	}
	for _, role := range r.left {
		if account := r.accounts[role]; r.confAfter().usesVariable(account) {
			r.warn(apply.Note, "apply's own login stays in "+account+", where it keeps a variable in use; "+
				"once nothing else needs that variable, delete it, and apply again")
		}
	}
	return nil
}

func ownLoginLeaves(accounts []string) string {
	return "apply's own login leaves " + apply.Names(accounts) + ", where nothing of the policy is left"
}

// leaveEmptied takes apply's login out of the removed accounts that have no leftovers. Until now it was needed to find or delete those.
func (r *rollout) leaveEmptied() error {
	if len(r.left) == 0 || !r.plan.Applied || r.Interim {
		return nil
	}
	withLeftovers, err := r.state.LeftAccounts(r.asked.Policy, r.asked.Policy)
	emptied := r.emptied(withLeftovers)
	if err != nil || len(emptied) == 0 {
		return err
	}
	next := r.start(r.asked)
	if err := target.InTurn(next.rewriteOwnLogins, next.checkServers); err != nil {
		what := "the policy is applied, but apply's own login is still in account " + apply.Names(emptied)
		r.warn(apply.Unmet, what)
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}
