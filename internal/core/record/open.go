package record

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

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

// Open opens the directory and reads the record of a space. An empty name selects the only space.
func Open(dir, name string) (*keydir.Dir, Record, error) {
	return OpenWith(keydir.Open, dir, name)
}

// OpenWith is like [Open], but calls open to open the directory.
func OpenWith(open func(string) (*keydir.Dir, error), dir, name string) (*keydir.Dir, Record, error) {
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
		if len(names) == 0 {
			return nil, Record{}, exit.Usage(fmt.Errorf("there is no space in %s", show.Path(dir)), "provision, apply or restore one first")
		}
		if len(names) > 1 {
			return nil, Record{}, exit.Usage(fmt.Errorf("--space is required, because there are %d spaces in %s", len(names), show.Path(dir)),
				"name one of: "+strings.Join(names, ", "))
		}
		name = names[0]
	}
	rec, err := ReadIn(d, dir, name)
	if exists := rec.Contract != ""; err != nil || exists {
		return d, rec, err
	}
	names, err := d.Spaces()
	if err != nil {
		return nil, Record{}, err
	}
	return nil, Record{}, NoSpace(dir, name, names)
}

// plainName matches the space names that can be used as a folder name.
var plainName = lazy.Regexp(`^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$`)

// Read reads a space's record. If there is none, it returns a Record with an empty Contract and no error.
func Read(dir, name string) (Record, error) {
	if !plainName().MatchString(name) {
		return Record{Dir: dir, Space: name}, nil
	}
	d, err := OpenIfMade(dir)
	if d == nil {
		return Record{Dir: dir, Space: name}, err
	}
	return ReadIn(d, dir, name)
}

// ReadIn is like [Read] for a directory d that is already open. dir is the path of d as the user gave it.
func ReadIn(d *keydir.Dir, dir, name string) (Record, error) {
	empty := Record{Dir: dir, Space: name}
	if !plainName().MatchString(name) {
		return empty, nil
	}
	info, err := d.Space(name)
	if errors.Is(err, keydir.ErrNotFound) {
		return empty, nil
	}
	return Record{info, dir, name}, err
}

// NoDir returns the usage error for a path that is not a space directory.
func NoDir(dir string, err error) error {
	return exit.Usage(fmt.Errorf("%s: %w", show.Path(dir), err),
		"make it with cotalctl provision space NAME --dir "+show.Arg(dir)+"; for a policy, with cotalctl apply FILE --dir "+show.Arg(dir))
}

// ErrNoSpace matches, with [errors.Is], the errors that [NoSpace] returns.
var ErrNoSpace = errors.New("no such space")

type noSpaceError struct{ error }

func (noSpaceError) Is(target error) bool { return target == ErrNoSpace }

func (e noSpaceError) Unwrap() error { return e.error }

// NoSpace returns the usage error for a space that the directory does not have. names lists the spaces that the directory has.
func NoSpace(dir, space string, names []string) error {
	return noSpaceError{explainNoSpace(dir, space, names)}
}

func explainNoSpace(dir, space string, names []string) error {
	remedy := "make it with cotalctl provision space " + space + " --dir " + show.Arg(dir)
	switch {
	case slices.Contains(names, space): // no record yet: provisioning was killed
		return exit.Usage(fmt.Errorf("space %q has no record in %s: its provisioning did not finish", space, show.Path(dir)),
			"run the command again that began it: cotalctl apply FILE for a policy, else cotalctl provision space "+space+" --dir "+show.Arg(dir))
	case len(names) == 0:
		return exit.Usage(fmt.Errorf("%s has no spaces, so none named %q", show.Path(dir), space), remedy+"; or name its directory with --dir")
	}
	return exit.Usage(fmt.Errorf("%s has no space %q; its spaces are %s", show.Path(dir), space, strings.Join(names, ", ")),
		cmp.Or(source.Suggest(space, names), remedy))
}

// IsVacant reports whether dir is missing or contains only lock files, which a failed first run leaves behind.
func IsVacant(dir string) bool {
	entries, err := source.ReadDir(dir)
	notLock := func(e fs.DirEntry) bool { return !keydir.IsLock(e.Name()) }
	return errors.Is(err, fs.ErrNotExist) || err == nil && !slices.ContainsFunc(entries, notLock)
}
