package sandbox

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// coveredActions maps audit checks to the action that reproduces their finding.
var coveredActions = map[string]string{
	"A014": contract.ActionAnyFilter,
	"A015": contract.ActionAnyFilter,
	"A016": contract.ActionAnyConsumer,
	"A017": contract.VerbStreamRead,
	"A018": contract.VerbMetadata,
	"A021": contract.VerbStreamManage,
}

// actionsOf returns the actions that reproduce a residual: those in r.Probe if it is set. Otherwise they are the classes in r.Deputy,
// and the actions of the audit checks in r.Covers.
func actionsOf(r *contract.Residual) []string {
	if len(r.Probe) > 0 {
		return deputy.Union(nil, r.Probe...)
	}
	actions := deputy.Union(nil, r.Deputy...)
	for _, code := range r.Covers {
		if action, ok := coveredActions[code]; ok {
			actions = deputy.Union(actions, action)
		}
	}
	return actions
}

// listResiduals registers the residuals of every row of the probed profiles, even if no sample uses the row.
func (r *run) listResiduals() {
	for _, row := range r.plan.Contract.Rows {
		if row.In(r.plan.Topology.Name) && slices.ContainsFunc(r.plan.Users, func(u *probe.User) bool { return row.Holds(u.Profile.Name) }) {
			for _, id := range row.Residuals {
				r.residuals[id] = &probe.Residual{ID: id, Shown: map[string]string{}, NotShown: actionsOf(r.plan.Contract.Residuals[id])}
			}
		}
	}
}

func (r *run) reportResiduals() {
	for _, result := range sorted.Values(r.residuals) {
		r.report.Residuals = append(r.report.Residuals, *result)
	}
}

// showResiduals tries each residual with the grants of the rows that declare it. These grants can be narrower than the credential's
// entries, because the compiler merges rows.
func (s *session) showResiduals() error {
	scope, err := compile.NewScope(s.plan.Contract, s.plan.Topology, s.user.Profile, s.user.Input)
	if err != nil {
		return err
	}
	grants, err := compile.Resolve(scope, s.user.Account)
	for _, granted := range slices.DeleteFunc(grants, func(g compile.Grant) bool { return g.Deny }) {
		g := subject.Grant{Entry: granted.Entry, Dir: subject.Sub}
		if granted.Dir == compile.Pub {
			g.Dir = subject.Pub
		}
		for _, id := range granted.Row.Residuals {
			if err := s.showWithin(s.plan.Contract.Residuals[id], g); err != nil {
				return fmt.Errorf("residual %s: %w", id, err)
			}
		}
	}
	return err
}

// showWithin narrows a grant to the subjects that the residual is about.
func (s *session) showWithin(r *contract.Residual, g subject.Grant) error {
	if len(r.Reaches) == 0 {
		return s.show(s.residuals[r.ID], g)
	}
	for _, t := range r.Reaches {
		family, err := s.plan.Scope.Text(t)
		if err != nil {
			return err
		}
		if both, ok := subject.Intersect(g.Pattern, subject.Pattern(family)); ok {
			if err := s.show(s.residuals[r.ID], subject.Grant{Entry: subject.Entry{Pattern: both, Queue: g.Queue}, Dir: g.Dir}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *session) show(result *probe.Residual, g subject.Grant) error {
	for _, action := range slices.Clone(result.NotShown) {
		for sc := range s.scenes(g, func(t trial) bool { return slices.Contains(t.actions, action) }) {
			result.Tried = true
			if err := sc.play(); errors.As(err, new(noEffect)) {
				continue
			} else if err != nil {
				return err
			}
			result.Possible, result.Shown[action] = true, s.user.Name+", "+sc.subject
			if sc.landed != "" {
				result.Shown[action] += " into " + sc.landed
			}
			result.NotShown = slices.DeleteFunc(result.NotShown, func(a string) bool { return a == action })
			break
		}
	}
	return nil
}
