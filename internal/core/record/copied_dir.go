package record

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// Copy is a directory that was copied, restored or moved, and still has absolute paths of its old location: those of keys and stores in
// server.conf, and those of contracts in the records. Rewriting server.conf ends this state.
type Copy struct {
	dir   *keydir.Dir
	from  string          // the old location
	Skip  string          // the space whose contract was given on the command line, or ""
	holds map[string]bool // cached results of has, by "path\x00name"
}

// CopyOf returns nil if the directory is at its original location or does not exist.
func CopyOf(d *keydir.Dir) *Copy {
	if d == nil {
		return nil
	}
	from := d.CopiedFrom()
	if from == "" {
		return nil
	}
	return &Copy{dir: d, from: from, holds: map[string]bool{}}
}

// WithCurrentPath returns rec with the contract's current path.
func WithCurrentPath(rec Record) (Record, error) {
	if !filepath.IsAbs(rec.Contract) {
		return rec, nil
	}
	d, err := OpenIfMade(rec.Dir)
	if err != nil {
		return rec, err
	}
	if c := CopyOf(d); c != nil {
		rec.Contract = cmp.Or(c.contract(rec), rec.Contract)
	}
	return rec, nil
}

// contract returns the new path of a contract that was inside or next to the original directory and was copied with it. It returns "" if
// the record needs no change.
func (c *Copy) contract(rec Record) string {
	if !filepath.IsAbs(rec.Contract) {
		return ""
	}
	for _, at := range []struct{ old, now string }{{c.from, c.dir.Path()}, {filepath.Dir(c.from), filepath.Dir(c.dir.Path())}} {
		rel, err := filepath.Rel(at.old, rec.Contract)
		now := filepath.Join(at.now, rel)
		if err != nil || strings.HasPrefix(rel, "..") || now == rec.Contract {
			continue
		}
		if c.has(now, rec) {
			return now
		}
	}
	return ""
}

// contractNow returns the text "DIR" for use in a hint, followed by the contract's new path in parentheses if that is known.
func (r Record) contractNow() string {
	if now, err := WithCurrentPath(r); err == nil && now.Contract != r.Contract {
		return "DIR (" + show.Path(now.Contract) + ")"
	}
	return "DIR"
}

// has reports whether path contains the record's contract rather than another one. Results are cached, because many spaces may share a
// contract.
func (c *Copy) has(path string, rec Record) bool {
	key := path + "\x00" + rec.Name
	if _, known := c.holds[key]; !known {
		err := statContract(path)
		if err == nil {
			rec.Contract = path
			_, err = ContractOf(rec)
		}
		c.holds[key] = err == nil
	}
	return c.holds[key]
}

// moved returns the records whose contract path needs updating.
func (c *Copy) moved() ([]Record, error) {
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
		if name != c.Skip && c.contract(rec) != "" {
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
	moved, err := c.moved()
	if err != nil {
		return nil, err
	}
	action := func(file, key, was, is string) provision.Action {
		return provision.Action{Kind: provision.KindConfig, Name: file, Action: provision.Update, Diff: []string{fmt.Sprintf("%s: %s → %s", key, was, is)}}
	}
	out := []provision.Action{action("server.conf", "directory", c.from, c.dir.Path())}
	for _, rec := range moved {
		out = append(out, action("spaces/"+rec.Space+"/space.yaml", "contract", rec.Contract, c.contract(rec)))
	}
	return out, nil
}

// Rewrite writes the new contract paths. It must run before server.conf is rewritten, because only that file names the old location.
func (c *Copy) Rewrite() error {
	if c == nil {
		return nil
	}
	moved, err := c.moved()
	if err != nil {
		return err
	}
	for _, rec := range moved {
		rec.Contract = c.contract(rec)
		if _, err := c.dir.WriteSpace(rec.Space, rec.SpaceInfo); err != nil {
			return err
		}
	}
	return nil
}
