package jobs

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/check"
	"github.com/cotalctl/cotalctl/internal/login/loader"
)

// loginsChange is a logins file beside a new version of its contract. The file may have been changed for that version.
type loginsChange struct {
	path      string
	text      []byte
	was       []byte // an earlier text, which counts if the old contract does not load this one
	old, next loader.Options
	hint      string
}

// recordedLogins reads the file where callout provision found it, else in folder, and else takes the recorded text. Without a record, the
// change has no path.
func recordedLogins(at target.State, folder, what string) (loginsChange, error) {
	r, err := issuer.Recorded(at)
	if err != nil || r.Path == "" {
		return loginsChange{}, err
	}
	path, text, here := r.Current(folder)
	c := loginsChange{path: path, text: text, was: []byte(r.Text), hint: "change the logins file with the " + what}
	if !here {
		c.hint += ", and run cotalctl callout provision with it"
	}
	return c, nil
}

func (c loginsChange) load(text []byte, with loader.Options) (*login.Rules, problem.Problems) {
	if with.Loaded == nil { // the plan reports a contract that cannot be read
		return nil, nil
	}
	with.RulesOnly = true
	rules, err := loader.Parse(c.path, text, with)
	all, _ := errors.AsType[problem.Problems](err)
	return rules, all
}

// try refuses a contract with which the file would no longer load, because the service would keep the old one and could not start again.
// Otherwise it returns a harm for each rule that would refuse a sample which it admits now, and a note for each that would refuse
// some connections.
func (c loginsChange) try(what string) ([]apply.Item, error) {
	next, faults := c.load(c.text, c.next)
	old, known := c.load(c.text, c.old)
	faults = slices.DeleteFunc(faults, func(p *problem.Problem) bool {
		return slices.ContainsFunc(known, func(k *problem.Problem) bool { return k.Pos == p.Pos && k.Kind == p.Kind })
	})
	if len(faults) > 0 {
		return nil, exit.Refused(fmt.Errorf("the callout could not load this %s, and would keep the old one; nothing was changed: %s: %s",
			what, faults[0].Pos, faults[0].What), c.hint)
	}
	if old == nil {
		old, _ = c.load(c.was, c.old) // without it, no rule admits anybody now
	}
	if old == nil || next == nil {
		return nil, nil
	}
	// With OfGrants, a refused run still removes users and profiles. If a rule grants such a profile, the file would then not load.
	keepsProfiles := !slices.ContainsFunc(old.Profiles(), func(name string) bool { return next.Contract.Profiles[name] == nil })
	item := func(effect apply.Effect) func(check.Loss) apply.Item {
		return func(l check.Loss) apply.Item {
			return apply.Item{Mark: apply.Look, Kind: apply.KindProfile, Name: l.Rule.Profile.Name, Effect: effect, OfGrants: keepsProfiles,
				Text: "in the logins of the callout, " + l.Text}
		}
	}
	harms := slice.Map(check.Lost(check.Try(old), check.Try(next)), item(apply.Revokes))
	return append(harms, slice.Map(check.Confined(old, next), item(apply.Note))...), nil
}

// tryPolicy tries the recorded logins file with a policy that is about to be applied.
func tryPolicy(at target.State, req target.Request, policyFile string) ([]apply.Item, error) {
	c, err := recordedLogins(at, filepath.Dir(policyFile), "policy")
	if err != nil || c.path == "" {
		return nil, err
	}
	applied, _ := at.AppliedText() // the plan reports the error
	if applied != nil && bytes.Equal(applied, req.Text) {
		return nil, nil
	}
	c.old.Loaded, _ = at.Applied() // the plan reports a policy that cannot be read
	c.next.Loaded = req.Policy
	harms, err := c.try("policy")
	if err != nil || c.old.Loaded == nil {
		return nil, err
	}
	return harms, loader.CheckNames(c.old.Loaded, req.Policy, c.path, c.text)
}

// tryContract tries the logins of a space, or those of its plane, with a contract that is about to be provisioned.
func tryContract(s *space.Space) ([]apply.Item, error) {
	if !s.Recorded.Callout {
		return nil, nil
	}
	old, topology := space.Replaced(s)
	if old == nil {
		return nil, nil
	}
	c, err := loginsOf(s, old, topology)
	if err != nil || c.text == nil {
		return nil, err
	}
	c.old = loader.Options{Loaded: old, Topology: topology.Name, Space: s.Name}
	c.next = loader.Options{Loaded: s.Contract, Topology: s.Topology.Name, Space: s.Name}
	return c.try("contract")
}

func loginsOf(s *space.Space, old *contract.Contract, topology *contract.Topology) (loginsChange, error) {
	if !s.Recorded.Plane {
		return recordedLogins(target.State{Home: record.Home(s.Dir.Path()), Policy: s.Name}, ".", "contract")
	}
	return loginsChange{path: "the plane's logins", hint: "the plane makes its logins from the contract, and needs these profiles and parameters",
		text: space.LoginsOfPlane(s.Env, s.Contract, s.Topology, s.Name), was: space.LoginsOfPlane(s.Env, old, topology, s.Name)}, nil
}
