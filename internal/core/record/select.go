package record

import (
	"fmt"
	"io"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Place is where a command looks for a space.
type Place struct {
	Dir   string
	Named bool   // the user gave --dir, so the directory must exist
	Space string // "" means the only space

	Home  string    // the folder in which apply has recorded the policy's environment; "" means the folder Home(Dir)
	Notes io.Writer // may be nil
}

// Absence says how LoadFor treats a named space that does not exist.
type Absence int

// The values of Absence.
const (
	MustExist Absence = iota // a missing space is always an error
	MayBeFree                // a missing space is allowed if the directory has no spaces; the name is then only used to compile
)

// LoadFor is like [Choice.Load], but finds the record at p and also returns the space's name. An empty p.Space selects the only space. If there are
// several, they must have the same contract and topology, and the returned name is "". With --contract, the space need not exist.
func (choice Choice) LoadFor(p Place, absence Absence) (*contract.Contract, *contract.Topology, string, error) {
	if err := p.check(); err != nil {
		return nil, nil, "", err
	}
	dir, space := p.Dir, p.Space
	switch {
	case choice.Contract != "":
		return choice.loadNamed(p)
	case space == "":
		only, rec, err := choice.onlySpace(dir)
		if err != nil {
			return nil, nil, "", err
		}
		c, t, err := choice.Load(rec)
		return c, t, only, err
	}
	names, err := SpacesIn(dir)
	if err != nil {
		return nil, nil, "", err
	}
	rec, err := Read(dir, space)
	missing := err == nil && rec.Contract == ""
	if mustExist := absence == MustExist || len(names) > 0; missing && mustExist {
		err = NoSpace(dir, space, names)
	}
	if err != nil {
		return nil, nil, "", err
	}
	c, t, err := choice.Load(rec)
	return c, t, space, err
}

// loadNamed implements [Choice.LoadFor] for --contract. An empty p.Space selects the directory's only space, if that space uses the same contract.
func (choice Choice) loadNamed(p Place) (*contract.Contract, *contract.Topology, string, error) {
	dir, space := p.Dir, p.Space
	c, err := p.load(choice.Contract, choice.Environment)
	if err != nil {
		return nil, nil, "", err
	}
	if space == "" {
		if names, err := SpacesIn(dir); err != nil {
			return nil, nil, "", err
		} else if len(names) == 1 {
			rec, err := Read(dir, names[0])
			if err != nil {
				return nil, nil, "", err
			}
			if ContractName(rec) == c.Name {
				space = names[0]
			}
		}
	}
	rec, err := Read(dir, space)
	if err != nil {
		return nil, nil, "", err
	}
	t, err := TopologyOf(choice, c, rec)
	return c, t, space, err
}

// check fails if the user named a path that is not a space directory.
func (p Place) check() error {
	if !p.Named {
		return nil
	}
	d, err := OpenIfMade(p.Dir)
	if err == nil && d == nil {
		return NoDir(p.Dir, keydir.ErrNotMade)
	}
	return err
}

// onlySpace returns the name of the directory's space if there is exactly one, and the first record. It fails if the spaces differ in
// contract or topology.
func (choice Choice) onlySpace(dir string) (only string, rec Record, err error) {
	names, err := SpacesIn(dir)
	if err != nil || len(names) == 0 {
		return "", rec, err
	}
	for i, name := range names {
		other, err := Read(dir, name)
		var difference, flag string // what differs from the first space, and the flag that would decide it
		switch {
		case err != nil:
			return "", rec, err
		case other.Contract == "": // the space has a folder, but no record
			return "", rec, NoSpace(dir, name, names)
		case i == 0:
			rec = other
		case other.Contract != rec.Contract:
			difference, flag = "contracts", "contract"
		case other.Topology != rec.Topology && choice.Topology == "":
			difference, flag = "topologies", "topology"
		}
		if difference != "" {
			return "", rec, exit.Usage(fmt.Errorf("--space is required, because there are %d spaces with different %s in %s",
				len(names), difference, show.Path(dir)), "name one of: "+strings.Join(names, ", ")+"; or --"+flag)
		}
	}
	if len(names) == 1 {
		only = names[0]
	}
	return only, rec, nil
}
