package files

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Names is a set of names that finds twins: names that differ only by case. The disks of macOS and Windows take twins for one file. New
// twins are refused on every system, because directories, states and backups move between systems.
type Names map[string][]string

func foldCase(name string) string { return strings.ToLower(strings.ToUpper(name)) }

// Add adds a name that exists already, even if it has a twin.
func (n Names) Add(name string) {
	key := foldCase(name)
	n[key] = append(n[key], name)
}

// Claim adds a new name and returns "", or returns the twin that is in its way. A name that is in the set can always be claimed.
func (n Names) Claim(name string) (twin string) {
	alike := n[foldCase(name)]
	switch {
	case len(alike) == 0:
		n.Add(name)
	case !slices.Contains(alike, name):
		return alike[0]
	}
	return ""
}

// Paths finds the twins of paths, on the disk and among the paths that were claimed before. It reads each folder once, and writes
// nothing. The zero value is ready for use.
type Paths struct {
	folders map[string]Names
	workDir string
}

// Twins are two absolute paths whose last elements differ only by case.
type Twins struct{ New, Old string }

// String says why the new path is refused.
func (t *Twins) String() string { return TwinReason(filepath.Base(t.New), filepath.Base(t.Old)) }

// TwinReason says why a name is refused beside its twin.
func TwinReason(name, twin string) string {
	return fmt.Sprintf("%s and %s differ only by case, so they would share a path on macOS and Windows", name, twin)
}

// TwinHint is the remedy for [TwinReason].
const TwinHint = "choose a name that differs by more than case"

// Claim is [Names.Claim] for a path, its folder, and the folders above that do not exist yet. It returns nil if no twin is in the way.
func (p *Paths) Claim(path string) *Twins {
	if p.folders == nil {
		p.folders = map[string]Names{}
		p.workDir, _ = os.Getwd() // without it, its folders are checked too
	}
	path, _ = filepath.Abs(path)
	return p.claim(path, true)
}

func (p *Paths) claim(path string, last bool) *Twins {
	folder := filepath.Dir(path)
	if folder == path || Inside(path, p.workDir) { // a shell may spell the working directory in another case than the disk
		return nil
	}
	if _, missing := os.Stat(folder); last || missing != nil {
		if twins := p.claim(folder, false); twins != nil {
			return twins
		}
	}
	if twin := p.namesIn(folder).Claim(filepath.Base(path)); twin != "" {
		return &Twins{New: path, Old: filepath.Join(folder, twin)}
	}
	return nil
}

func (p *Paths) namesIn(folder string) Names {
	if p.folders[folder] == nil {
		entries, _ := os.ReadDir(folder) // it may not exist yet, or allow only writing
		names := make(Names, len(entries))
		for _, e := range entries {
			names.Add(e.Name())
		}
		p.folders[folder] = names
	}
	return p.folders[folder]
}
