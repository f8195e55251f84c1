package audit

import (
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Judge runs every check on compiled permission sets, one at a time. Mutation tests use it. It is not safe for concurrent use.
type Judge struct {
	run    *run
	scopes map[*compile.Scope]*compile.Scope // private copies, because other judges may use the same scopes
}

// Holder describes a user by its profile and its parameter values. The zero value is a user without a known profile.
type Holder struct {
	profile  *contract.Profile
	identity map[string]string
	scope    *compile.Scope
}

// NewHolder describes a user that has the given profile and the parameter values in scope.
func NewHolder(scope *compile.Scope, profile *contract.Profile) Holder {
	return Holder{profile, grantee.IdentityOf(scope, profile), scope}
}

// NewJudge resolves the invariants of a contract once for all sets.
func NewJudge(cfg Config) (*Judge, error) {
	r, err := newContractRun("judge", cfg)
	if err != nil {
		return nil, err
	}
	r.rulesOf(r.Contract.SampleSpace)
	return &Judge{r, map[*compile.Scope]*compile.Scope{}}, r.Contract.Problems.Err()
}

// Set checks one compiled set, and returns the findings of severity Error that an audit of the contract would report for it.
func (j *Judge) Set(h Holder, set *compile.PermissionSet) (found []Finding, err error) {
	source := grantee.Compiled
	if h.profile != nil {
		if j.scopes[h.scope] == nil {
			if j.scopes[h.scope], err = h.scope.Fork(); err != nil {
				return nil, err
			}
		}
		source, h.scope = grantee.Sample, j.scopes[h.scope]
	}
	o := j.run.ownerOfSet(source, h, set)
	return j.run.errors(o, append(checks.RunSet(o.holder), j.run.violations(o.holder)...))
}

// Declared returns the errors in the profiles and resources of the contract.
func (j *Judge) Declared() ([]Finding, error) { return j.run.errors(noOwner, j.run.declared()) }

// Compiled checks one compiled set against the invariants of cfg.Contract and returns the errors. It runs no generic check. Call it before
// issuing the set.
func Compiled(cfg Config, scope *compile.Scope, profile *contract.Profile, set *compile.PermissionSet) ([]Finding, error) {
	r, err := newContractRun("audit", cfg)
	if err != nil {
		return nil, err
	}
	return r.violationsOfSet(scope, profile, set)
}

// Compiled is like the function [Compiled], but reuses the resolved invariants. It keeps no reference to the set.
func (j *Judge) Compiled(scope *compile.Scope, profile *contract.Profile, set *compile.PermissionSet) ([]Finding, error) {
	found, err := j.run.violationsOfSet(scope, profile, set)
	for _, rules := range j.run.rules {
		rules.ForgetHolders()
	}
	return found, err
}

func (r *run) violationsOfSet(scope *compile.Scope, profile *contract.Profile, set *compile.PermissionSet) (_ []Finding, err error) {
	h := NewHolder(scope, profile)
	if h.scope, err = scope.Fork(); err != nil { // a parameter that only an invariant reads must not count as used
		return nil, err
	}
	o := r.ownerOfSet(grantee.Compiled, h, set)
	return r.errors(o, r.violations(o.holder))
}

// ownerOfSet returns the owner to which the findings about a set belong. It uses the profile of h, not the profile that the set names.
func (r *run) ownerOfSet(source grantee.Source, h Holder, set *compile.PermissionSet) *owner {
	u := inventory.Compiled(new(*set))
	if u.Set.Profile = ""; h.profile != nil {
		u.Set.Profile = h.profile.Name
	}
	return r.ownerOf(u, r.Contract.OfScope(source, u, h.scope, h.identity))
}

// errors converts the hits of severity Error to findings. If problems with the contract arose since the last call, it returns those instead.
func (r *run) errors(o *owner, hits []checks.Hit) ([]Finding, error) {
	if err := r.Contract.Problems.Err(); err != nil {
		r.Contract.Problems = nil
		return nil, err
	}
	list := newFindings(r.Contract)
	list.addHits(o, slices.DeleteFunc(hits, func(h checks.Hit) bool { return h.Severity != Error }))
	report := Report{Findings: list.finish(nil)}
	report.sort()
	return report.Findings, nil
}
