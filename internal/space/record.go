package space

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/internal/trust"
	"github.com/cotalctl/cotalctl/matrix"
)

// Record is what a directory says of a space; the zero record is of none.
type Record struct {
	trust.SpaceInfo
	Dir, Space string
}

// Load returns the contract and topology that the flags, the space's record, or the default name. Where the flags name a contract,
// the recorded one is not looked at: it may have moved.
func (f Choice) Load(rec Record) (*contract.Contract, *contract.Topology, error) {
	var c *contract.Contract
	var err error
	if f.Contract == "" && rec.Contract != "" {
		c, err = rec.contract()
	} else {
		c, err = LoadContract(cmp.Or(f.Contract, f.Default))
	}
	if err != nil {
		return nil, nil, err
	}
	t, err := f.topology(c, rec)
	return c, t, err
}

func (f Choice) topology(c *contract.Contract, rec Record) (*contract.Topology, error) {
	topology, ok := c.Topology(cmp.Or(f.Topology, rec.Topology))
	if !ok && f.Topology == "" && f.Contract != "" && f.Contract != rec.Contract {
		topology, ok = c.Topology("") // the record is of another contract, which provisioning refuses
	}
	switch {
	case ok:
		return topology, nil
	case f.Topology == "":
		return nil, exit.Failed(fmt.Errorf("topology of the space's record is not declared by %s, got %q", c.Name, rec.Topology),
			"restore its space.yaml, or the contract that it names")
	}
	var names []string
	for _, t := range c.Topologies {
		names = append(names, t.Name)
	}
	want := strings.Join(names, ", ")
	return nil, exit.Usage(fmt.Errorf("topology is not declared by %s, got %q, want one of %s", c.Name, f.Topology, want),
		source.Suggest(f.Topology, names))
}

// contract loads the contract that the record names: a directory or policy by its path, which must still hold the contract of that name.
func (r Record) contract() (*contract.Contract, error) {
	at := show.Path(filepath.Join(r.Dir, "spaces", r.Space, "space.yaml"))
	point := "cotalctl provision space " + r.Space + " --dir " + show.Arg(r.Dir) + " --contract "
	if r.applied() {
		return matrix.LoadFile(show.Path(filepath.Join(r.Dir, r.Contract)))
	}
	if info, err := os.Stat(r.Contract); filepath.IsAbs(r.Contract) && (err != nil || info.IsDir()) {
		if err := statContract(r.Contract); err != nil && !errors.Is(err, fs.ErrPermission) {
			return nil, exit.Failed(fmt.Errorf("contract of space %s is not at %s, where %s records it", r.Space, r.Contract, at),
				"where it was moved, name its new place: "+point+r.contractNow())
		}
	}
	c, err := sharedContract(r.Contract)
	if err != nil {
		return nil, err
	}
	if r.Name != "" && r.Name != c.Name {
		return nil, exit.Refused(fmt.Errorf("contract of space %s, got %q at %s, want %q as provisioned (%s)",
			r.Space, c.Name, r.Contract, r.Name, at),
			"put it back, or name its new place: "+point+"DIR")
	}
	return c, nil
}

// embeddedContracts has each embedded contract that a record has named. No caller changes one.
var embeddedContracts sync.Map

// sharedContract loads an embedded contract once, for all spaces of a process. Files may change, and are read each time.
func sharedContract(name string) (*contract.Contract, error) {
	if !slices.Contains(matrix.EmbeddedNames(), name) {
		return LoadContract(name)
	}
	load, _ := embeddedContracts.LoadOrStore(name, sync.OnceValues(func() (*contract.Contract, error) { return LoadContract(name) }))
	return load.(func() (*contract.Contract, error))()
}

// contractFile is in every directory that is a contract.
const contractFile = "contract.yaml"

// statContract fails unless a policy file or a contract directory is at path.
func statContract(path string) error {
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		_, err = os.Stat(filepath.Join(path, contractFile))
	}
	return err
}

// named is the name of the contract that the record is of, "" where an older release wrote it and it is not of an embedded one.
func (r Record) named() string {
	if slices.Contains(matrix.EmbeddedNames(), r.Contract) {
		return r.Contract
	}
	return r.Name
}

// Absence says what a space that is named and not there means to a command.
type Absence int

// What the absence of a space means.
const (
	MustExist Absence = iota // its record was asked for
	MayBeFree                // it is a name to compile for, where there is no directory of spaces
)

// LoadFor is Load for a space that may have been provisioned in a directory, and returns its name. An unnamed space is the only
// one that the directory has; among several the caller must choose where their contracts differ, and then "" is returned. With
// --contract any space may be named.
func (f Choice) LoadFor(p Place, absent Absence) (*contract.Contract, *contract.Topology, string, error) {
	if err := p.check(); err != nil {
		return nil, nil, "", err
	}
	dir, space := p.Dir, p.Space
	switch {
	case f.Contract != "":
		return f.loadNamed(dir, space)
	case space == "":
		only, rec, err := f.onlySpace(dir)
		if err != nil {
			return nil, nil, "", err
		}
		c, t, err := f.Load(rec)
		return c, t, only, err
	}
	names, err := SpacesIn(dir)
	if err != nil {
		return nil, nil, "", err
	}
	rec, err := Recorded(dir, space)
	if err == nil && rec.Contract == "" && (absent == MustExist || len(names) > 0) {
		err = noSpace(dir, space, names)
	}
	if err != nil {
		return nil, nil, "", err
	}
	c, t, err := f.Load(rec)
	return c, t, space, err
}

// loadNamed is LoadFor with --contract. An unnamed space is the only one of the directory where that is of the same contract.
func (f Choice) loadNamed(dir, space string) (*contract.Contract, *contract.Topology, string, error) {
	c, err := LoadContract(f.Contract)
	if err != nil {
		return nil, nil, "", err
	}
	if space == "" {
		if names, err := SpacesIn(dir); err != nil {
			return nil, nil, "", err
		} else if len(names) == 1 {
			rec, err := Recorded(dir, names[0])
			if err != nil {
				return nil, nil, "", err
			}
			if rec.named() == c.Name {
				space = names[0]
			}
		}
	}
	rec, err := Recorded(dir, space)
	if err != nil {
		return nil, nil, "", err
	}
	t, err := f.topology(c, rec)
	return c, t, space, err
}

// Place is where a command looks for a space.
type Place struct {
	Dir   string
	Named bool   // the user named the directory, so that it must be there
	Space string // "" is the only one
}

// check refuses a directory that was named and holds no spaces: what is not there names no contract.
func (p Place) check() error {
	if !p.Named {
		return nil
	}
	d, err := OpenIfMade(p.Dir)
	if err == nil && d == nil {
		return NoDir(p.Dir, trust.ErrNotMade)
	}
	return err
}

// NoDir refuses a path that is no space directory.
func NoDir(dir string, err error) error {
	return exit.Usage(fmt.Errorf("%s: %w", show.Path(dir), err),
		"make it with cotalctl provision space NAME --dir "+show.Arg(dir)+"; for a policy, with cotalctl apply FILE --dir "+show.Arg(dir))
}

// noSpace refuses the name of a space that the directory does not have.
func noSpace(dir, space string, names []string) error {
	remedy := "make it with cotalctl provision space " + space + " --dir " + show.Arg(dir)
	switch {
	case slices.Contains(names, space): // an account without a record: provisioning was killed, and will go on
		return exit.Usage(fmt.Errorf("space has no record in %s, got %q: its provisioning did not end", show.Path(dir), space), remedy)
	case len(names) == 0:
		return exit.Usage(fmt.Errorf("space is not in %s, which has none, got %q", show.Path(dir), space), remedy+"; or name its directory with --dir")
	}
	return exit.Usage(fmt.Errorf("space is not in %s, got %q, want one of %s", show.Path(dir), space, strings.Join(names, ", ")),
		cmp.Or(source.Suggest(space, names), remedy))
}

// onlySpace returns the one space of a directory, or none, and the record of a space whose contract and topology are that of all.
func (f Choice) onlySpace(dir string) (only string, rec Record, err error) {
	names, err := SpacesIn(dir)
	if err != nil || len(names) == 0 {
		return "", rec, err
	}
	for i, name := range names {
		other, err := Recorded(dir, name)
		differ := ""
		switch {
		case err != nil:
			return "", rec, err
		case other.Contract == "":
			return "", rec, noSpace(dir, name, names)
		case i == 0:
			rec = other
		case other.Contract != rec.Contract:
			differ = "contracts"
		case other.Topology != rec.Topology && f.Topology == "":
			differ = "topologies"
		}
		if differ != "" {
			return "", rec, exit.Usage(fmt.Errorf("--space is missing, got %d spaces of several %s in %s", len(names), differ, show.Path(dir)),
				"name one of: "+strings.Join(names, ", ")+"; or --"+map[string]string{"contracts": "contract", "topologies": "topology"}[differ])
		}
	}
	if len(names) == 1 {
		only = names[0]
	}
	return only, rec, nil
}

// SpacesIn lists the spaces of a directory; one that was not made has none.
func SpacesIn(dir string) ([]string, error) {
	d, err := OpenIfMade(dir)
	if d == nil {
		return nil, err
	}
	return d.Spaces()
}

// OpenIfMade opens a directory for its records; one that was not made is nil and no error.
func OpenIfMade(dir string) (*trust.Dir, error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	d, err := trust.OpenRecords(dir)
	if errors.Is(err, trust.ErrNotMade) {
		return nil, nil
	}
	return d, err
}

// OpenRecorded opens the directory and reads the record of the named space; an empty name is the only space there is.
func OpenRecorded(dir, name string) (*trust.Dir, Record, error) {
	d, err := trust.Open(dir)
	if errors.Is(err, trust.ErrNotMade) {
		return nil, Record{}, NoDir(dir, trust.ErrNotMade)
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
			return nil, Record{}, exit.Usage(fmt.Errorf("--space is missing, got %d spaces in %s", len(names), show.Path(dir)),
				"name one of: "+strings.Join(names, ", "))
		}
		name = names[0]
	}
	rec, err := Recorded(dir, name)
	if err != nil || rec.Contract != "" {
		return d, rec, err
	}
	names, err := d.Spaces()
	if err != nil {
		return nil, Record{}, err
	}
	return nil, Record{}, noSpace(dir, name, names)
}

// plainName is what any contract's space name must at least be to have a record in a directory.
var plainName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$`)

// Recorded reads a space's record where the directory has one; its absence is no error.
func Recorded(dir, name string) (Record, error) {
	none := Record{Dir: dir, Space: name}
	if !plainName.MatchString(name) {
		return none, nil
	}
	d, err := OpenIfMade(dir)
	if d == nil {
		return none, err
	}
	info, err := d.Space(name)
	if errors.Is(err, trust.ErrNotFound) {
		return none, nil
	}
	return Record{info, dir, name}, err
}
