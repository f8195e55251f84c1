package record

import (
	"cmp"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/matrix"
)

// EnvironmentsOf returns the environments of a policy file. Any other contract has none.
func EnvironmentsOf(name string) []string {
	files, err := policyfiles.Read(name)
	if err != nil || BuiltIn(name) {
		return nil
	}
	return files.Environments()
}

// LoadIn is [LoadContract] with the environment of a policy, which may be "".
func LoadIn(name, environment string) (*contract.Contract, error) {
	return Place{}.load(name, environment)
}

// load is [LoadIn]. Without an environment it takes the one that the place remembers.
func (p Place) load(name, environment string) (*contract.Contract, error) {
	files, err := policyfiles.Read(name)
	if err != nil || BuiltIn(name) {
		c, err := LoadContract(name)
		if err != nil {
			return nil, err
		}
		return c, checkEnvironment(c, environment)
	}
	files = files.In(environment)
	if p.Dir != "" {
		files = target.Recall(cmp.Or(p.Home, Home(p.Dir)), files, p.Notes)
	}
	return matrix.LoadPolicy(files)
}

// checkEnvironment refuses an environment that was asked for, if a contract is not loaded for it.
func checkEnvironment(c *contract.Contract, environment string) error {
	switch {
	case environment == "":
		return nil
	case c.Policy:
		return policyfiles.CheckEnvironment(policyfiles.Of(c).In(environment))
	}
	return exit.Usage(fmt.Errorf("--env needs a policy, and %s is a contract", c.Name), "name the policy's file")
}
