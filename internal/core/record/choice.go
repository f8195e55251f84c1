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
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/matrix"
)

// Choice names a contract and its topology. Empty fields default to the space's record.
type Choice struct {
	Contract    string // an embedded name, a policy file or a directory
	Topology    string
	Environment string // of a policy
	Default     string // contract to use if neither Contract nor the record names one
}

// Digest identifies the files from which [Choice.Load] reads the contract. The base of an overlay is embedded, and so cannot change.
// It ignores files that cannot be read, because Load reports them.
func Digest(f Choice, rec Record) string {
	path := cmp.Or(f.Contract, OrStored(rec).Contract, f.Default)
	if slices.Contains(matrix.EmbeddedNames(), path) {
		return path
	} else if f.Contract == "" && ManagedByApply(rec) {
		path = filepath.Join(rec.Dir, path)
	}
	return keydir.ContractVersion(ContractFiles(path))
}

// Changes reports whether the choice, as a new directory would take it, differs from what a space was last provisioned with. It is true if
// that cannot be read.
func (f Choice) Changes(dir, name string) bool {
	rec, errRecord := Read(dir, name)
	version, errVersion := StoredVersion(rec)
	if errRecord != nil || errVersion != nil {
		return true
	}
	return Digest(f, Record{}) != cmp.Or(version, Digest(Choice{}, rec))
}

// LoadContract loads an embedded contract by name, a policy file, or a contract directory.
func LoadContract(name string) (*contract.Contract, error) {
	embedded := matrix.EmbeddedNames()
	if slices.Contains(embedded, name) {
		return ahead.Embedded(name)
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
	if err := compile.CheckOverlay(c, compile.SampleText(c.Grammars[compile.SpaceParam], 0)); err != nil {
		return nil, err
	}
	return c, nil
}

// CheckName validates a space name against the contract's grammar and as a folder name.
func CheckName(c *contract.Contract, name string) error {
	g := c.Grammars[compile.SpaceParam]
	if err := compile.CheckGrammar(g, name); err != nil {
		return exit.Usage(fmt.Errorf("space name %q does not meet the rule for names: %s", name, err.Want), g.Hint)
	}
	if !plainName().MatchString(name) {
		return exit.Usage(fmt.Errorf("space name %q must start with a letter or digit, because it names a directory", name), "")
	}
	return nil
}

// Load returns the contract and topology named by f, or else by the record, or else the default. If f names a contract, the recorded one is
// not read, since it may have moved.
func (f Choice) Load(rec Record) (*contract.Contract, *contract.Topology, error) {
	var c *contract.Contract
	var err error
	if f.Contract == "" && rec.Contract != "" {
		c, err = ContractOf(rec)
	} else {
		c, err = LoadIn(cmp.Or(f.Contract, f.Default), f.Environment)
	}
	if err == nil {
		err = checkEnvironment(c, f.Environment)
	}
	if err != nil {
		return nil, nil, err
	}
	t, err := TopologyOf(f, c, rec)
	return c, t, err
}

func TopologyOf(f Choice, c *contract.Contract, rec Record) (*contract.Topology, error) {
	topology, ok := c.Topology(cmp.Or(f.Topology, rec.Topology))
	if !ok && f.Topology == "" && f.Contract != "" && f.Contract != rec.Contract {
		topology, ok = c.Topology("") // the record's topology is of another contract; provisioning reports that later
	}
	switch {
	case ok:
		return topology, nil
	case f.Topology == "":
		return nil, exit.Failed(fmt.Errorf("%s has no topology %q, which the space's record names", c.Name, rec.Topology),
			"restore its space.yaml, or the contract that it names")
	}
	names := slice.Map(c.Topologies, func(t *contract.Topology) string { return t.Name })
	want := strings.Join(names, ", ")
	return nil, exit.Usage(fmt.Errorf("%s has no topology %q; its topologies are %s", c.Name, f.Topology, want),
		source.Suggest(f.Topology, names))
}
