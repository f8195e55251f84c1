package record

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/ahead"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/matrix"
)

// Choice names a contract and its topology. Empty fields default to the space's record.
//
// The loaders build on each other: [LoadContract] takes a name or a path, [LoadIn] adds a policy's environment, [Choice.Load] adds the
// record's defaults and the topology, and [Choice.LoadFor] first finds the record.
type Choice struct {
	Contract    string // an embedded name, a policy file or a directory
	Topology    string
	Environment string // the environment of a policy (--env), or ""
	Default     string // contract to use if neither Contract nor the record names one
}

// Digest identifies the content of the files from which [Choice.Load] reads the contract. For an overlay (a contract that extends an embedded
// one) it omits the base, which cannot change. It ignores unreadable files, because Load reports them.
func Digest(choice Choice, rec Record) string {
	path := cmp.Or(choice.Contract, OrStored(rec).Contract, choice.Default)
	if BuiltIn(path) {
		return path
	} else if choice.Contract == "" && ManagedByApply(rec) {
		path = filepath.Join(rec.Dir, path)
	}
	return keydir.ContractVersion(ContractFiles(path))
}

// Changes reports whether the chosen contract differs from the contract that the space was last provisioned with. Empty fields of the choice do not
// default to the space's record here. The result is true if the record or the stored version cannot be read.
func (choice Choice) Changes(dir, name string) bool {
	rec, errRecord := Read(dir, name)
	version, errVersion := StoredVersion(rec)
	if errRecord != nil || errVersion != nil {
		return true
	}
	return Digest(choice, Record{}) != cmp.Or(version, Digest(Choice{}, rec)) // without a stored version, the recorded contract counts
}

// LoadContract loads an embedded contract by name, a policy file, or a contract directory.
func LoadContract(name string) (*contract.Contract, error) {
	embedded := matrix.EmbeddedNames()
	if slices.Contains(embedded, name) {
		return ahead.Embedded(name) // like matrix.Embedded, but the program may have begun to load it at its start
	}
	info, err := os.Stat(name)
	switch {
	case err == nil && !info.IsDir():
		return matrix.LoadFile(name)
	case err != nil && matrix.IsPolicyName(name):
		return nil, exit.Failed(fmt.Errorf("policy: %w", err), "check the path, or create a policy: cotalctl init policy.yaml")
	case err != nil:
		return nil, exit.Failed(fmt.Errorf("contract %q is neither embedded nor a directory", name),
			"the embedded contracts are "+strings.Join(embedded, ", ")+"; to create one: cotalctl init DIR")
	}
	c, err := matrix.LoadDir(name)
	if err != nil {
		return nil, err
	}
	// Check every row of an overlay now, so that a faulty overlay also fails commands that compile only unaffected profiles.
	anySpaceName := compile.SampleText(c.Grammars[compile.SpaceParam], 0)
	if err := compile.CheckOverlay(c, anySpaceName); err != nil {
		return nil, err
	}
	return c, nil
}

// CheckName validates a space name against the contract's grammar and as a folder name.
func CheckName(c *contract.Contract, name string) error {
	grammar := c.Grammars[compile.SpaceParam]
	if err := compile.CheckGrammar(grammar, name); err != nil {
		return exit.Usage(fmt.Errorf("space name %q does not meet the rule for names: %s", name, err.Want), grammar.Hint)
	}
	if !plainName().MatchString(name) {
		return exit.Usage(fmt.Errorf("space name %q must start with a letter or digit, because it names a directory", name), "")
	}
	return nil
}

// Load returns the chosen contract and topology. An empty field defaults to the record, and the contract then to Default. If the choice names a
// contract, Load does not read the recorded contract, because its files may have moved.
func (choice Choice) Load(rec Record) (*contract.Contract, *contract.Topology, error) {
	var c *contract.Contract
	var err error
	if choice.Contract == "" && rec.Contract != "" {
		c, err = ContractOf(rec)
	} else {
		c, err = LoadIn(cmp.Or(choice.Contract, choice.Default), choice.Environment)
	}
	if err == nil {
		err = checkEnvironment(c, choice.Environment)
	}
	if err != nil {
		return nil, nil, err
	}
	t, err := TopologyOf(choice, c, rec)
	return c, t, err
}

// TopologyOf returns the topology of c that the choice names, or else the topology that the record names.
func TopologyOf(choice Choice, c *contract.Contract, rec Record) (*contract.Topology, error) {
	topology, ok := c.Topology(cmp.Or(choice.Topology, rec.Topology))
	otherContract := choice.Contract != "" && choice.Contract != rec.Contract
	if !ok && choice.Topology == "" && otherContract {
		topology, ok = c.Topology("") // the default, since the recorded topology is another contract's; provisioning reports the mismatch later
	}
	switch {
	case ok:
		return topology, nil
	case choice.Topology == "": // the unknown topology is the record's, not the user's
		return nil, exit.Failed(fmt.Errorf("%s has no topology %q, which the space's record names", c.Name, rec.Topology),
			"restore its space.yaml, or the contract that it names")
	}
	names := slice.Map(c.Topologies, func(t *contract.Topology) string { return t.Name })
	return nil, exit.Usage(fmt.Errorf("%s has no topology %q; its topologies are %s", c.Name, choice.Topology, strings.Join(names, ", ")),
		source.Suggest(choice.Topology, names))
}

// EnvironmentsOf returns the environments of a policy file. Any other contract has none.
func EnvironmentsOf(name string) []string {
	files, err := policyfiles.Read(name)
	if err != nil || BuiltIn(name) {
		return nil
	}
	return files.Environments()
}

// LoadIn is like [LoadContract], and also selects the environment of a policy. environment may be "".
func LoadIn(name, environment string) (*contract.Contract, error) {
	return Place{}.load(name, environment)
}

// load is like [LoadIn]. If environment is "", load uses the environment that apply has recorded for the policy at this place.
func (p Place) load(name, environment string) (*contract.Contract, error) {
	files, err := policyfiles.Read(name)
	if isPolicyFile := err == nil && !BuiltIn(name); !isPolicyFile {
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

// checkEnvironment fails if an environment is requested and c is not a policy that has this environment.
func checkEnvironment(c *contract.Contract, environment string) error {
	switch {
	case environment == "":
		return nil
	case c.Policy:
		return policyfiles.CheckEnvironment(policyfiles.Of(c).In(environment))
	}
	return exit.Usage(fmt.Errorf("--env needs a policy, and %s is a contract", c.Name), "name the policy's file")
}
