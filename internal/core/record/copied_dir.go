package record

import (
	"cmp"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// Copy is a directory that was copied, restored or moved, and still contains absolute paths of its old location: the paths of keys and stores in
// server.conf, and the paths of contracts in the records. After server.conf is rewritten, the directory is no longer a Copy.
type Copy struct {
	dir   *keydir.Dir
	from  string          // the old location
	Skip  string          // a space whose record is not updated, because the command line names its contract; may be ""
	found map[string]bool // cached results of hasContract, by "path\x00name"
}

// CopyOf returns d as a [Copy]. It returns nil if the directory is at its original location or does not exist.
func CopyOf(d *keydir.Dir) *Copy {
	if d == nil {
		return nil
	}
	from := d.CopiedFrom()
	if from == "" {
		return nil
	}
	return &Copy{dir: d, from: from, found: map[string]bool{}}
}

// WithCurrentPath returns rec with the new path of its contract, if the contract was copied or moved together with the directory.
func WithCurrentPath(rec Record) (Record, error) {
	if !filepath.IsAbs(rec.Contract) {
		return rec, nil
	}
	d, err := OpenIfMade(rec.Dir)
	if err != nil {
		return rec, err
	}
	if c := CopyOf(d); c != nil {
		rec.Contract = cmp.Or(c.newContractPath(rec), rec.Contract)
	}
	return rec, nil
}

// newContractPath returns the new path of a contract that was inside or next to the original directory and was copied with that directory. It
// returns "" if the record needs no change.
func (c *Copy) newContractPath(rec Record) string {
	if !filepath.IsAbs(rec.Contract) {
		return ""
	}
	for _, base := range []struct{ old, current string }{{c.from, c.dir.Path()}, {filepath.Dir(c.from), filepath.Dir(c.dir.Path())}} {
		rel, err := filepath.Rel(base.old, rec.Contract)
		path := filepath.Join(base.current, rel)
		wasInside := err == nil && !strings.HasPrefix(rel, "..")
		if !wasInside || path == rec.Contract {
			continue
		}
		if c.hasContract(path, rec) {
			return path
		}
	}
	return ""
}

// contractHint returns the text "DIR" for use in a hint, followed by the contract's new path in parentheses if that is known.
func (r Record) contractHint() string {
	if updated, err := WithCurrentPath(r); err == nil && updated.Contract != r.Contract {
		return "DIR (" + show.Path(updated.Contract) + ")"
	}
	return "DIR"
}

// hasContract reports whether the record's contract is at path. It caches the results, because many spaces may share a contract.
func (c *Copy) hasContract(path string, rec Record) bool {
	key := path + "\x00" + rec.Name
	if _, known := c.found[key]; !known {
		err := statContract(path)
		if err == nil {
			rec.Contract = path
			_, err = ContractOf(rec)
		}
		c.found[key] = err == nil
	}
	return c.found[key]
}

// recordsToUpdate returns the records whose contract path needs updating.
func (c *Copy) recordsToUpdate() ([]Record, error) {
	names, err := c.dir.Spaces()
	if err != nil {
		return nil, err
	}
	var out []Record
	for _, name := range names {
		rec, err := Read(c.dir.Path(), name)
		if err != nil {
			return nil, err
		}
		if name != c.Skip && c.newContractPath(rec) != "" {
			out = append(out, rec)
		}
	}
	return out, nil
}

// Actions returns the plan actions that update the paths in a copied directory.
func (c *Copy) Actions() ([]provision.Action, error) {
	if c == nil {
		return nil, nil
	}
	moved, err := c.recordsToUpdate()
	if err != nil {
		return nil, err
	}
	action := func(file, key, from, to string) provision.Action {
		return provision.Action{Kind: provision.KindConfig, Name: file, Action: provision.Update, Diff: []string{key + ": " + from + " → " + to}}
	}
	out := []provision.Action{action("server.conf", "directory", c.from, c.dir.Path())}
	for _, rec := range moved {
		out = append(out, action("spaces/"+rec.Space+"/space.yaml", "contract", rec.Contract, c.newContractPath(rec)))
	}
	return out, nil
}

// Rewrite writes the new contract paths. It must run before server.conf is rewritten, because only that file names the old location.
func (c *Copy) Rewrite() error {
	if c == nil {
		return nil
	}
	moved, err := c.recordsToUpdate()
	if err != nil {
		return err
	}
	for _, rec := range moved {
		rec.Contract = c.newContractPath(rec)
		if _, err := c.dir.WriteSpace(rec.Space, rec.SpaceInfo); err != nil {
			return err
		}
	}
	return nil
}
