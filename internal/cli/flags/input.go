package flags

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/mesh"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/matrix"
	"github.com/cotalctl/cotalctl/spaces"
)

// InputFlags say which contract and space directory describe the files that a command reads.
type InputFlags struct {
	Space string `help:"Space whose contract to use. Default: the directory's only one." placeholder:"NAME"`
	DirFlag
	ContractFlags

	Seen *inventory.Seen `kong:"-"` // read beside the files; may be nil
}

// ErrNothingNamed is the error for a command line that names neither a contract nor a path.
var ErrNothingNamed = exit.Usage(errors.New("--contract none needs a path to check"), "name credentials, or a directory of them")

// OrMesh returns the paths. If there are none and the directory is a mesh of the reference implementation, it returns that, and says so.
func (c InputFlags) OrMesh(a *app.App, paths []string) []string {
	if len(paths) > 0 || c.Seen != nil || c.Contract != "" && c.Contract != NoContract || !mesh.Is(c.Dir) {
		return paths
	}
	app.PrintLines(a.Stderr, "cotalctl: note: "+show.Path(c.Dir)+" is a mesh of "+mesh.Maker+". Credentials that it mints on demand are in "+
		"no file, and are not checked. Its services and its v0.3 credentials get the general checks only; see cotalctl explain "+mesh.Page)
	return []string{show.Relative(c.Dir)}
}

// Open reads the paths, or the contract if there are none. A policy file among the paths is the contract.
func (c InputFlags) Open(a *app.App, paths ...string) (*input.Input, error) {
	s, _, _, err := c.load(a, readOnce(a.Files.Read), nil, paths)
	return s, err
}

// Load is Open that also returns the configuration and the paths for an audit of the same files.
func (c InputFlags) Load(a *app.App, paths []string) (*input.Input, audit.Config, []string, error) {
	return c.load(a, readOnce(a.Files.Read), &inventory.Cache{}, paths)
}

// load reads the paths. If no contract is named and they contain exactly one policy, it uses that policy.
func (c InputFlags) load(a *app.App, read func(string, int64) ([]byte, error), cache *inventory.Cache,
	paths []string) (*input.Input, audit.Config, []string, error) {
	if c.Env != "" && c.Contract == "" && !slices.ContainsFunc(paths, policyfiles.IsMain) { // a folder may have the policy
		c.Contract = onlyPolicyIn(paths)
	}
	cfg, rest, err := c.resolve(a, paths)
	if err != nil {
		return nil, cfg, nil, err
	}
	if cfg.Contract != nil && cfg.Contract.Policy && cfg.Space != "" && len(rest) > 0 {
		// The policy was applied to the space directory, so load that directory's accounts: they hold the permissions of the policy's users.
		cfg.Provisioned = nil
		if err := (InputFlags{DirFlag: c.DirFlag}).provisioned(a, &cfg, rest); err != nil {
			return nil, cfg, nil, err
		}
	}
	cfg.Stream, cfg.Cache = read, cache
	s, err := input.Open(cfg, rest...)
	if err == nil {
		s.NscThrough = a.Work.NscThrough()
	}
	if err != nil || s.Estate == nil || c.Contract != "" || len(rest) < len(paths) {
		return s, cfg, rest, err
	}
	unused := unusedPolicies(s)
	if len(unused) == 1 && s.Contract == nil {
		c.Contract = unused[0]
		return c.load(a, read, cache, paths)
	}
	for _, path := range unused {
		s.Partial = append(s.Partial, show.Name(path)+": this policy was not used; choose one with --contract FILE, or --contract none")
	}
	return s, cfg, rest, nil
}

// onlyPolicyIn returns the policy with environments in the folders among some paths, or "" unless there is exactly one.
func onlyPolicyIn(paths []string) string {
	folders := slice.Filter(paths, func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.IsDir()
	})
	estate, err := inventory.Read(inventory.Options{}, folders...)
	if err != nil {
		return ""
	}
	found := slice.Filter(unusedPolicies(&input.Input{Estate: estate}), func(path string) bool {
		return !policyfiles.IsStoredFile(path) && len(record.EnvironmentsOf(path)) > 0
	})
	if len(found) != 1 {
		return ""
	}
	return found[0]
}

// unusedPolicies lists the policy files found in the paths, except other versions of the policy in use.
func unusedPolicies(s *input.Input) (paths []string) {
	for _, f := range s.Estate.Skipped {
		path := show.Locate(f.File)
		if !policyfiles.IsMain(path) {
			continue
		}
		if p, err := policyfiles.Read(path); err != nil || s.Contract == nil || p.Name() != s.Contract.Name {
			paths = append(paths, path)
		}
	}
	return paths
}

// resolve returns the configuration, and the paths without the policy file.
func (c InputFlags) resolve(a *app.App, paths []string) (audit.Config, []string, error) {
	if i := slices.IndexFunc(paths, policyfiles.IsMain); i >= 0 && c.Contract == "" {
		c.Contract, paths = paths[i], slices.Concat(paths[:i], paths[i+1:])
	}
	cfg, err := c.Config(a, paths)
	if err == nil && cfg.Contract == nil && len(paths) == 0 && c.Seen == nil {
		err = ErrNothingNamed
	}
	return cfg, paths, err
}

// Config returns how the paths are to be read.
func (c InputFlags) Config(a *app.App, paths []string) (audit.Config, error) {
	cfg := audit.Config{Now: a.Now(), Stream: a.Files.Read, Others: mesh.Reference{}}
	if c.Seen != nil {
		cfg.Seen = c.Seen
	}
	if err := c.contract(a, &cfg); err != nil {
		return cfg, err
	}
	err := c.provisioned(a, &cfg, paths)
	return cfg, err
}

// NoContract is the value of --contract that selects only the checks that need no contract. Write ./none for a directory of that name.
const NoContract = "none"

// contract loads the contract into cfg. If none is named, it sets cfg.Unnamed. The default contract then applies only to input that refers to
// it.
func (c InputFlags) contract(a *app.App, cfg *audit.Config) error {
	if c.Contract == NoContract {
		if c.Env != "" {
			return exit.Usage(errors.New("--contract none cannot be used with --env, which needs a policy"), "leave it out")
		}
		if c.Topology != "" || c.Space != "" || a.Given["dir"] {
			return exit.Usage(errors.New("--contract none cannot be used with --topology, --space or --dir, which need a contract"), "leave them out")
		}
		return nil
	}
	if c.Contract == "" && mesh.Is(c.Dir) {
		ct, err := matrix.Embedded(spaces.DefaultContract)
		if cfg.Contract, cfg.Topology, cfg.Unnamed = ct, cmp.Or(c.Topology, mesh.Topology), true; err == nil {
			mesh.Adapt(ct)
		}
		return err
	}
	ct, topology, name, err := c.LoadFor(a, c.Dir, c.Space, record.MustExist)
	if err != nil {
		return err
	}
	spaces, err := record.SpacesIn(c.Dir)
	if err != nil {
		return err
	}
	cfg.Contract, cfg.Topology, cfg.Space = ct, topology.Name, name
	cfg.Unnamed = c.Contract == "" && c.Topology == "" && name == "" && len(spaces) == 0 && !a.Given["dir"]
	if cfg.Unnamed && c.Seen != nil { // one connected user of a contract says nothing about the other accounts
		cfg.Contract, cfg.Topology, cfg.Unnamed = nil, "", false
	}
	return nil
}

// provisioned adds to cfg the operator and account JWTs of each space directory among the paths. It adds those of --dir too, unless --contract
// was given without --dir.
func (c InputFlags) provisioned(a *app.App, cfg *audit.Config, paths []string) error {
	dirs := paths
	if c.Contract == "" || a.Given["dir"] {
		dirs = append([]string{c.Dir}, dirs...)
	}
	for i, path := range dirs {
		if mesh.Is(path) {
			continue
		}
		d, err := record.OpenIfMade(path)
		if i < len(dirs)-len(paths) && err != nil {
			return err
		}
		if err != nil || d == nil {
			continue // not a space directory; it is read as plain files
		}
		tokens, err := d.JWTs()
		if err != nil {
			return err
		}
		cfg.Provisioned = append(cfg.Provisioned, tokens...)
	}
	return nil
}

// LocalPolicy is the file that learn writes by default.
const LocalPolicy = "policy.yaml"

// Unapplied returns a policy file of the working directory that a command leaves out, because no contract was named and it took another
// one, or another version. It returns "" if there is none, or if one of the files is what it took.
func (f *ContractFlags) Unapplied(taken *contract.Contract) string {
	if f.Contract != "" {
		return ""
	}
	names := []string{LocalPolicy}
	if !policyfiles.IsMain(LocalPolicy) {
		all, _ := filepath.Glob("*.y*ml") // the pattern is valid
		names = slice.Filter(all, policyfiles.IsMain)
	}
	for _, name := range names {
		if p, err := record.LoadIn(name, contract.EnvironmentOf(taken)); err == nil && taken.Policy && SameStatements(p, taken) {
			return ""
		}
	}
	return cmp.Or(names...)
}

// ImplyContract chooses and prints the contract for probe and report if none was named: that of the space directory, else the local policy,
// else the built-in contract.
func (f *ContractFlags) ImplyContract(a *app.App, dir, name string) {
	if f.Contract != "" {
		return
	}
	ct, _, found, err := ContractFlags{Topology: f.Topology}.LoadFor(a, dir, name, record.MayBeFree)
	spaces, errSpaces := record.SpacesIn(dir)
	if err != nil || errSpaces != nil {
		return // the command's own load reports the error
	}
	var what string
	switch {
	case len(spaces) > 0 && found != "":
		what = fmt.Sprintf("%s as applied in %s", ct.Name, show.Path(dir))
		if p, err := record.LoadIn(LocalPolicy, contract.EnvironmentOf(ct)); err == nil && !SameStatements(p, ct) {
			what += "; " + LocalPolicy + " differs: apply it, or name it"
		}
	case len(spaces) > 0:
		what = ct.Name
	case f.Topology == "" && !a.Given["dir"] && policyfiles.IsMain(LocalPolicy):
		f.Contract, what = LocalPolicy, LocalPolicy
	default:
		what = "the built-in contract " + ct.Name + ", because you named no file"
	}
	app.PrintLines(a.Stderr, "cotalctl: note: using "+what)
}

// SameStatements reports whether two contracts have the same statements, in whichever files and order.
func SameStatements(a, b *contract.Contract) bool {
	inB := slice.Group(b.Statements, func(s contract.Statement) contract.Statement { return s })
	onlyInA := slices.ContainsFunc(a.Statements, func(s contract.Statement) bool { return inB[s] == nil })
	sameDefault := a.Topologies[0].Accounts[0] == b.Topologies[0].Accounts[0]
	return a.Name == b.Name && len(a.Statements) == len(b.Statements) && !onlyInA && sameDefault
}

// readOnce caches the results of read, because a pipe can be read only once.
func readOnce(read func(string, int64) ([]byte, error)) func(string, int64) ([]byte, error) {
	kept := map[string][]byte{}
	return func(path string, most int64) (data []byte, err error) {
		if _, ok := kept[path]; !ok {
			kept[path], err = read(path, most)
		}
		return bytes.Clone(kept[path]), err
	}
}
