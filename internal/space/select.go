package space

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// Place is where a command looks for a space.
type Place struct {
	Dir   string
	Named bool   // the user named the directory, so that it must be there
	Space string // "" is the only one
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
