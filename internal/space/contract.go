package space

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/matrix"
)

// Choice names a contract and a topology of it; what is "" the space's record says.
type Choice struct {
	Contract string // an embedded name, a policy file or a directory
	Topology string
	Default  string // contract where neither this nor a record names one
}

// LoadContract loads an embedded contract by name, a policy file, or a contract directory.
func LoadContract(name string) (*contract.Contract, error) {
	embedded := matrix.EmbeddedNames()
	if slices.Contains(embedded, name) {
		return matrix.Embedded(name)
	}
	info, err := os.Stat(name)
	switch {
	case err == nil && !info.IsDir():
		return matrix.LoadFile(name)
	case err != nil && matrix.IsPolicyName(name):
		return nil, exit.Failed(fmt.Errorf("policy: %w", err), "check the path; a new one: cotalctl init policy.yaml")
	case err != nil:
		return nil, exit.Failed(fmt.Errorf("contract %q is neither embedded nor a directory", name),
			"embedded: "+strings.Join(embedded, ", ")+"; a new one: cotalctl init DIR")
	}
	c, err := matrix.LoadDir(name)
	if err != nil {
		return nil, err
	}
	// What an overlay gives is judged whole: also a command that compiles other profiles must not work with it.
	if err := compile.CheckOverlay(c, compile.SampleText(c.Grammars[compile.SpaceParam], 0)); err != nil {
		return nil, err
	}
	return c, nil
}

// FindProfile is a profile by name.
func FindProfile(c *contract.Contract, name string) (*contract.Profile, error) {
	p, ok := c.Profiles[name]
	if !ok {
		names := contract.DeclaredProfiles(c)
		return nil, exit.Usage(fmt.Errorf("profile is not declared by %s, got %q, want one of %s", c.Name, name, strings.Join(names, ", ")),
			source.Suggest(name, names))
	}
	return p, nil
}

// AccountOf is the account to compile or mint a profile for: the named one, where the profile has rows, else its own.
func AccountOf(c *contract.Contract, t *contract.Topology, p *contract.Profile, name string) (string, error) {
	accounts := compile.Accounts(c, t, p)
	if name == "" {
		return accounts[0], nil
	}
	if !slices.Contains(accounts, name) {
		return "", exit.Usage(fmt.Errorf("--account, got %q, want one in which %s has rows: %s", name, p.Name, strings.Join(accounts, ", ")),
			source.Suggest(name, accounts))
	}
	return name, nil
}

// CheckName holds a name against the contract's grammar, before any directory is touched.
func CheckName(c *contract.Contract, name string) error {
	g := c.Grammars[compile.SpaceParam]
	if err := compile.CheckGrammar(g, name); err != nil {
		return exit.Usage(fmt.Errorf("space name does not fit its grammar, got %q, want %s", name, err.Want), g.Hint)
	}
	if !plainName.MatchString(name) {
		return exit.Usage(fmt.Errorf("space name cannot name a directory, got %q, want a letter or digit first", name), "")
	}
	return nil
}
