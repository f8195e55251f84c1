package grantee

import (
	"fmt"
	"iter"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// OfScope returns the grantee of a set that was compiled in this process. identity comes from [IdentityOf].
func (c *Contract) OfScope(source Source, u *inventory.User, scope *compile.Scope, identity map[string]string) *Grantee {
	h := New(c, u)
	h.Source, h.Scope, h.Identity = source, scope, identity
	return h
}

// IdentityOf returns the parameters and derived names of a scope that are single strings. It omits lists, records and absent parameters.
func IdentityOf(scope *compile.Scope, profile *contract.Profile) map[string]string {
	names := []string{compile.SpaceParam}
	for _, param := range profile.Params {
		names = append(names, param.Name)
	}
	for _, d := range profile.Derive {
		names = append(names, d.Name)
	}
	if profile.Family != nil {
		names = append(names, profile.Family.Param)
	}
	identity := map[string]string{}
	for _, name := range names {
		if text, err := scope.Text(contract.Template{Source: "{" + name + "}", Parts: []contract.Part{{Path: []string{name}}}}); err == nil {
			identity[name] = text
		}
	}
	return identity
}

// Samples compiles a profile for each sample of its parameters and each of its accounts. n selects the sample identity.
func (c *Contract) Samples(profile *contract.Profile, n int) iter.Seq2[*inventory.User, *Grantee] {
	return c.CompileAll(profile, compile.Samples(c.Contract, profile, c.SampleSpace, n))
}

// CompileAll compiles a profile for the given samples, in each of its accounts.
func (c *Contract) CompileAll(profile *contract.Profile, samples []compile.Sample) iter.Seq2[*inventory.User, *Grantee] {
	return func(yield func(*inventory.User, *Grantee) bool) {
		for _, sample := range samples {
			scope, err := compile.NewScope(c.Contract, c.Placed, profile, sample.Input)
			if err != nil {
				c.Fail(fmt.Errorf("profile %s: its sample parameters are not valid: %w", profile.Name, err))
				continue
			}
			for _, account := range c.AccountsOf(profile) {
				set, err := compile.Compile(scope, account)
				if c.Fail(err) {
					continue
				}
				if u := inventory.Compiled(set); !yield(u, c.OfScope(Sample, u, scope, IdentityOf(scope, profile))) {
					return
				}
			}
		}
	}
}

// AppliesElsewhere reports whether a row is only for other topologies, or for other spaces than the samples'.
func (c *Contract) AppliesElsewhere(row *contract.Row) bool {
	spaces := contract.SpacesOf(c.Contract, row)
	return !row.In(c.Placed.Name) || slices.ContainsFunc(spaces, c.IsSpace) && !slices.Contains(spaces, c.SampleSpace)
}
