package credential

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// Granted compiles a profile in each account. Every set that is minted or printed passes through here. It refuses parameters that grant
// nothing in any account, and sets that violate an invariant of the contract.
func Granted(c *contract.Contract, t *contract.Topology, scope *compile.Scope, profile *contract.Profile,
	accounts []string) ([]*compile.PermissionSet, error) {
	return Order{Contract: c, Topology: t, Profile: profile}.Granted(scope, accounts)
}

// Judge caches the resolved invariants of a space between credentials, in a sync.Pool. The zero value is ready and safe for concurrent use.
type Judge struct{ idle sync.Pool }

type keptJudge struct {
	*audit.Judge
	contract        *contract.Contract
	topology, space string
}

func (j *Judge) compiled(cfg audit.Config, scope *compile.Scope, p *contract.Profile, set *compile.PermissionSet) ([]audit.Finding, error) {
	if len(cfg.Contract.Invariants) == 0 {
		return nil, nil
	} else if j == nil {
		return audit.Compiled(cfg, scope, p, set)
	}
	kept, _ := j.idle.Get().(*keptJudge)
	if kept == nil || kept.contract != cfg.Contract || kept.topology != cfg.Topology || kept.space != cfg.Space {
		judge, err := audit.NewJudge(cfg)
		if err != nil {
			return nil, err
		}
		kept = &keptJudge{judge, cfg.Contract, cfg.Topology, cfg.Space}
	}
	found, err := kept.Compiled(scope, p, set)
	if err == nil { // a judge reports each error only once, so reuse only one that found none
		j.idle.Put(kept)
	}
	return found, err
}

// Granted is like the function [Granted], but uses o.Judge.
func (o Order) Granted(scope *compile.Scope, accounts []string) ([]*compile.PermissionSet, error) {
	return o.judged(scope, accounts, func(set *compile.PermissionSet) ([]audit.Finding, error) {
		return o.Judge.compiled(audit.Config{Contract: o.Contract, Topology: o.Topology.Name, Space: set.Space}, scope, o.Profile, set)
	})
}

// GrantedBy is [Granted] for a caller that compiles many sets of one space and keeps a judge for them.
func GrantedBy(judge judgeFunc, scope *compile.Scope, profile *contract.Profile, accounts []string) ([]*compile.PermissionSet, error) {
	return Order{Profile: profile}.judged(scope, accounts, judge)
}

type judgeFunc func(*compile.PermissionSet) ([]audit.Finding, error)

func (o Order) judged(scope *compile.Scope, accounts []string, judge judgeFunc) ([]*compile.PermissionSet, error) {
	out := make([]*compile.PermissionSet, len(accounts))
	for i, account := range accounts {
		set, err := compile.Compile(scope, account)
		if err != nil {
			return nil, BadInput(err)
		}
		out[i] = set
	}
	if err := scope.Unused(); err != nil && !o.Sample {
		return nil, BadInput(err)
	}
	for _, set := range out {
		if err := gate(judge, o.Profile, set); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// Document returns the set's JSON form with the sizes that its credential would have.
func Document(c *contract.Contract, set *compile.PermissionSet, profile *contract.Profile, scope *compile.Scope) (*compile.Document, error) {
	doc := set.Document()
	tags, err := scope.Tags()
	if err != nil {
		return nil, err
	}
	if _, doc.JWTBytes, err = mint.Measure(c, profile, set, tags); err != nil {
		return nil, err
	}
	doc.ConnectBytes = mint.ConnectBytes(doc.JWTBytes, "")
	return doc, nil
}

// gate refuses a set that violates an invariant of the contract. Parameters can cause that by naming something reserved for another
// profile, such as a command that only one service may call.
func gate(judge judgeFunc, profile *contract.Profile, set *compile.PermissionSet) error {
	findings, err := judge(set)
	if err != nil || len(findings) == 0 {
		return err
	}
	var probs problem.Problems
	for _, f := range findings {
		cited := strings.TrimSuffix(f.Code+" ("+f.Cite+")", " ()")
		probs = append(probs, &problem.Problem{What: fmt.Sprintf("%s violates invariant %s: %s", strings.TrimSpace(profile.Name+" "+f.Entry), cited, f.Message),
			Hint: "it comes from row " + strings.Join(f.Rows, ", ") + ": take it out of the parameters"})
	}
	return exit.Refused(probs.Err(), "")
}

// NewScope is [compile.NewScope], with invalid flag values reported as usage errors.
func NewScope(c *contract.Contract, t *contract.Topology, p *contract.Profile, in compile.Input) (*compile.Scope, error) {
	s, err := compile.NewScope(c, t, p, in)
	return s, BadInput(err)
}

// BadInput turns problems without a file position, which came from flags, into a usage error. It returns other errors unchanged.
func BadInput(err error) error {
	problems, ok := errors.AsType[problem.Problems](err)
	if ok && !slices.ContainsFunc(problems, func(p *problem.Problem) bool { return p.Pos != (problem.Pos{}) }) {
		return exit.Usage(err, "")
	}
	return err
}

// Unscopable returns an error if the profile cannot have a scoped signing key, because it is sealed or in the system account.
func Unscopable(profile *contract.Profile, account string) error {
	if profile.Trust == contract.TrustSealed || profile.Lifetime.Class == contract.LifetimeNone {
		return &mint.SealedError{Profile: profile.Name, Reason: "trust " + profile.Trust + ", lifetime " + profile.Lifetime.Class}
	}
	if account == contract.SystemAccount {
		return exit.Refused(fmt.Errorf("profile %s is in the system account, whose signing key is not kept", profile.Name),
			"no key of that account can be added")
	}
	return nil
}

// CheckTemplate refuses the template of a scoped key if one of its rows violates an invariant, for sample users with and without the values
// that it fixes. Whoever has the key can make users that never pass [Granted].
func CheckTemplate(c *contract.Contract, topology *contract.Topology, t *compile.Template, fixed compile.Input) error {
	if len(c.Invariants) == 0 {
		return nil
	}
	judge, err := audit.NewJudge(audit.Config{Contract: c, Topology: topology.Name, Space: t.Set.Space})
	if err != nil {
		return err
	}
	var rows []string
	for _, e := range slices.Concat(t.Set.Pub.Allow, t.Set.Sub.Allow) {
		rows = append(rows, e.Rows...)
	}
	ofTemplate := func(f audit.Finding) bool {
		return len(f.Rows) == 0 || slices.ContainsFunc(f.Rows, func(id string) bool { return slices.Contains(rows, id) })
	}
	profile := c.Profiles[t.Set.Profile]
	for _, sample := range compile.DistinctSamples(c, profile, t.Set.Space) {
		own := maps.Clone(sample.Input.Values)
		maps.Copy(own, fixed.Values)
		maps.DeleteFunc(own, func(_ string, v any) bool { return v == problem.Null{} })
		for _, values := range []map[string]any{own, sample.Input.Values} {
			scope, err := compile.NewScope(c, topology, profile, compile.Input{Values: values})
			if err != nil {
				continue // these sample values do not go with the fixed ones
			}
			set, err := compile.Compile(scope, t.Set.Account)
			if err != nil {
				continue
			}
			err = gate(func(set *compile.PermissionSet) ([]audit.Finding, error) {
				found, err := judge.Compiled(scope, profile, set)
				return slice.Filter(found, ofTemplate), err
			}, profile, set)
			if err != nil {
				return err
			}
		}
	}
	return nil
}
