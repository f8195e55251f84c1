package space

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/matrix"
)

// Record is a space's space.yaml and its location. Contract is "" if the space does not exist.
type Record struct {
	keydir.SpaceInfo
	Dir, Space string
}

// contract loads the recorded contract from its file, or the stored one if the file is not there. A path must still contain the contract of
// the recorded name.
func (r Record) contract() (*contract.Contract, error) {
	if r.applied() {
		return matrix.LoadFile(show.Relative(filepath.Join(r.Dir, r.Contract)))
	}
	r = r.orStored()
	if info, err := os.Stat(r.Contract); filepath.IsAbs(r.Contract) && (err != nil || info.IsDir()) {
		if err := statContract(r.Contract); err != nil && !errors.Is(err, fs.ErrPermission) {
			return nil, r.errMoved()
		}
	}
	c, err := sharedContract(r.Contract)
	if err != nil {
		return nil, err
	}
	if r.Name != "" && r.Name != c.Name {
		return nil, exit.Refused(fmt.Errorf("space %s: the contract is %q at %s, but the space was provisioned with %q (%s)",
			r.Space, c.Name, r.Contract, r.Name, r.file()),
			"put it back, or name its new path: "+r.pointCommand("DIR"))
	}
	return c, nil
}

func (r Record) errMoved() error {
	return exit.Failed(fmt.Errorf("the contract of space %s is not at %s, the path recorded in %s", r.Space, r.Contract, r.file()),
		"where it was moved, name its new place: "+r.pointCommand(r.contractNow()))
}

func (r Record) file() string {
	return show.Path(filepath.Join(r.Dir, "spaces", r.Space, "space.yaml"))
}

func (r Record) pointCommand(contract string) string {
	return "cotalctl provision space " + r.Space + " --dir " + show.Arg(r.Dir) + " --contract " + contract
}

// embeddedContracts caches the embedded contracts that records have named. Callers must not modify them.
var embeddedContracts sync.Map

// sharedContract loads an embedded contract once, for all spaces of a process. A contract from a file is read each time, as it may change.
func sharedContract(name string) (*contract.Contract, error) {
	if !slices.Contains(matrix.EmbeddedNames(), name) {
		return LoadContract(name)
	}
	load, _ := embeddedContracts.LoadOrStore(name, sync.OnceValues(func() (*contract.Contract, error) { return LoadContract(name) }))
	return load.(func() (*contract.Contract, error))()
}

// contractFile marks a directory as a contract.
const contractFile = "contract.yaml"

// statContract fails unless a policy file or a contract directory is at path.
func statContract(path string) error {
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		_, err = os.Stat(filepath.Join(path, contractFile))
	}
	return err
}

// named returns the name of the recorded contract. It is "" if an older release recorded only a path.
func (r Record) named() string {
	if slices.Contains(matrix.EmbeddedNames(), r.Contract) {
		return r.Contract
	}
	return r.Name
}

// SpacesIn lists the spaces of a directory. A missing directory has none.
func SpacesIn(dir string) ([]string, error) {
	d, err := OpenIfMade(dir)
	if d == nil {
		return nil, err
	}
	return d.Spaces()
}

// OpenIfMade opens a directory for reading records. It returns nil, nil if there is no space directory.
func OpenIfMade(dir string) (*keydir.Dir, error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	d, err := keydir.OpenRecords(dir)
	if errors.Is(err, keydir.ErrNotMade) {
		return nil, nil
	}
	return d, err
}

// OpenRecorded opens the directory and reads the record of a space. An empty name selects the only space.
func OpenRecorded(dir, name string) (*keydir.Dir, Record, error) {
	return openRecorded(keydir.Open, dir, name)
}

func openRecorded(open func(string) (*keydir.Dir, error), dir, name string) (*keydir.Dir, Record, error) {
	d, err := open(dir)
	if errors.Is(err, keydir.ErrNotMade) {
		return nil, Record{}, NoDir(dir, keydir.ErrNotMade)
	}
	if err != nil {
		return nil, Record{}, err
	}
	if name == "" {
		names, err := d.Spaces()
		if err != nil {
			return nil, Record{}, err
		}
		if len(names) != 1 {
			return nil, Record{}, exit.Usage(fmt.Errorf("--space is required, because there are %d spaces in %s", len(names), show.Path(dir)),
				"name one of: "+strings.Join(names, ", "))
		}
		name = names[0]
	}
	rec, err := recordIn(d, dir, name)
	if err != nil || rec.Contract != "" {
		return d, rec, err
	}
	names, err := d.Spaces()
	if err != nil {
		return nil, Record{}, err
	}
	return nil, Record{}, noSpace(dir, name, names)
}

// plainName matches the space names that can be used as a folder name.
var plainName = lazy.Regexp(`^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$`)

// Recorded reads a space's record. If there is none, it returns a Record with an empty Contract and no error.
func Recorded(dir, name string) (Record, error) {
	if !plainName().MatchString(name) {
		return Record{Dir: dir, Space: name}, nil
	}
	d, err := OpenIfMade(dir)
	if d == nil {
		return Record{Dir: dir, Space: name}, err
	}
	return recordIn(d, dir, name)
}

func recordIn(d *keydir.Dir, dir, name string) (Record, error) {
	none := Record{Dir: dir, Space: name}
	if !plainName().MatchString(name) {
		return none, nil
	}
	info, err := d.Space(name)
	if errors.Is(err, keydir.ErrNotFound) {
		return none, nil
	}
	return Record{info, dir, name}, err
}

// record returns the new content of space.yaml: old with the request merged in. It refuses to change the topology or a setting.
func (s *Space) record(old Record) (keydir.SpaceInfo, error) {
	info := keydir.SpaceInfo{Topology: s.topology.Name, Settings: map[string]string{}, Replicas: max(1, old.Replicas), Scoped: old.Scoped,
		Callout: old.Callout, Plane: old.Plane, LedgerFirst: old.LedgerFirst, Away: old.Away}
	var err error
	if old.applied() {
		info.Contract = old.Contract
	} else if info.Contract, err = lastingName(cmp.Or(s.req.Contract, old.Contract, s.req.Default)); err != nil {
		return info, err
	}
	if info.Contract != s.contract.Name {
		info.Name = s.contract.Name // detects another contract that later appears at this path
	}
	if s.req.Replicas != 0 {
		info.Replicas = s.req.Replicas
	}
	if info.Limits, err = s.limits(old); err != nil {
		return info, err
	}
	if info.Shares, err = s.shares(old); err != nil {
		return info, err
	}
	if info.CutAt, err = s.cutAt(old); err != nil {
		return info, err
	}
	if old.Topology != "" && old.Topology != s.topology.Name {
		return info, exit.Refused(fmt.Errorf("space %s cannot use topology %q: it was provisioned with %q", s.name, s.topology.Name, old.Topology),
			"a space keeps its topology: provision another space")
	}
	for name := range s.req.Settings {
		if s.contract.Settings[name] == nil {
			return info, exit.Usage(fmt.Errorf("contract %s has no setting %q", s.contract.Name, name), "")
		}
	}
	for _, choice := range sorted.Values(s.contract.Settings) {
		given, was := s.req.Settings[choice.Name], old.Settings[choice.Name]
		if given != "" && was != "" && given != was {
			return info, exit.Refused(fmt.Errorf("setting %s of space %s cannot be %q: it was provisioned with %q", choice.Name, s.name, given, was),
				"a setting applies only when the space is first provisioned: edit the stored record itself")
		}
		value := cmp.Or(given, was, choice.Default)
		if _, ok := choice.Values[value]; !ok {
			return info, exit.Usage(fmt.Errorf("--%s must be one of %s, not %q", choice.Name, strings.Join(sorted.Keys(choice.Values), ", "), value), "")
		}
		info.Settings[choice.Name] = value
	}
	return info, nil
}

func (s *Space) writeRecord() error {
	return s.update(func(accounts.Record) error { // a revocation must see an Away mark, or be seen by the move
		_, err := s.dir.WriteSpace(s.name, s.info)
		return err
	})
}

// sameContract refuses to switch a space to a contract of another name, which would strand its profiles and resources. A new edition, an
// overlay, a declared successor or predecessor, or a new path is allowed. The old path may be gone, so it is read only if the record has no name.
func (s *Space) sameContract(old Record) error {
	if old.Contract == "" || s.req.Contract == "" {
		return nil
	}
	was := old.named()
	if was == "" { // recorded without a name, by an older release
		c, err := old.contract()
		if err != nil {
			return exit.Failed(err, "the record lacks the contract's name: put the contract back at that path once, or write its new path into the record")
		}
		was = c.Name
	}
	extended := s.contract.Base != nil && s.contract.Base.Name == was // an overlay keeps everything of its base
	if was == s.contract.Name || extended {
		return nil
	}
	before, placed, _, err := s.env.loadProvisioned(Choice{}, old)
	succeeds := slices.Contains(s.contract.Succeeds, was)
	switch {
	case succeeds && err != nil:
		return err
	case succeeds, err == nil && slices.Contains(before.Succeeds, s.contract.Name):
		return s.keepsStores(before, placed)
	}
	hint := "a space keeps its contract: provision another space, or write succeeds: [" + was + "] in the contract.yaml of a compatible version"
	if cut := s.contract.Cutover; cut != nil && cut.From == was {
		hint = "cotalctl cutover plan lists the steps of this change"
	}
	return exit.Refused(fmt.Errorf("space %s cannot use contract %q: it was provisioned with %q", s.name, s.contract.Name, was), hint)
}

// keepsStores refuses a successor of the space's contract that would strand the messages of a store.
func (s *Space) keepsStores(was *contract.Contract, placed *contract.Topology) error {
	stranded := s.strandedStores(was, placed)
	if len(stranded) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("contract %s cannot succeed %s in space %s: it has no %s", s.contract.Name, was.Name, s.name, stranded[0]),
		"keep each store's name and account, or provision another space")
}

// lastingName returns an embedded contract's name or an absolute path, so that the record works from any working directory.
func lastingName(name string) (string, error) {
	if slices.Contains(matrix.EmbeddedNames(), name) {
		return name, nil
	}
	return filepath.Abs(name)
}
