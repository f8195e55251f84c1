package space

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/provision"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// A directory that was copied, restored or moved records absolute paths of where it was: server.conf those of the keys and stores, and the
// records of its spaces those of their contracts.

// copied is such a directory, until a server.conf of its own is written.
type copied struct {
	dir   *trust.Dir
	from  string          // where it was
	named string          // space whose contract the command line names; "": none
	holds map[string]bool // whether a contract of that name lies at a path; "path\x00name" → answer
}

// copyOf is nil where a directory is where it was made, or is not made.
func copyOf(d *trust.Dir) *copied {
	if d == nil {
		return nil
	}
	from := d.CopiedFrom()
	if from == "" {
		return nil
	}
	return &copied{dir: d, from: from, holds: map[string]bool{}}
}

func (s *Space) copyOf() *copied {
	c := copyOf(s.dir)
	if c != nil && s.req.Contract != "" {
		c.named = s.name
	}
	return c
}

// inCopy is a record with the contract where it lies now.
func inCopy(rec Record) (Record, error) {
	if !filepath.IsAbs(rec.Contract) {
		return rec, nil
	}
	d, err := OpenIfMade(rec.Dir)
	if err != nil {
		return rec, err
	}
	if c := copyOf(d); c != nil {
		rec.Contract = cmp.Or(c.contract(rec), rec.Contract)
	}
	return rec, nil
}

// contract is where the contract of a record lies now: one that lay inside the original or beside it, and was copied with it. "" where the
// record is right.
func (c *copied) contract(rec Record) string {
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

// contractNow names the new place of a contract that is not where its record says: DIR, with the place behind it where that is known.
func (r Record) contractNow() string {
	if now, err := inCopy(r); err == nil && now.Contract != r.Contract {
		return "DIR (" + show.Path(now.Contract) + ")"
	}
	return "DIR"
}

// has reports whether the contract of a record lies at a path: another one may stand there. Many spaces may have one contract.
func (c *copied) has(path string, rec Record) bool {
	key := path + "\x00" + rec.Name
	if _, known := c.holds[key]; !known {
		err := statContract(path)
		if err == nil {
			rec.Contract = path
			_, err = rec.contract()
		}
		c.holds[key] = err == nil
	}
	return c.holds[key]
}

// moved are the records that are to name a contract in the copy, as they stand.
func (c *copied) moved() ([]Record, error) {
	names, err := c.dir.Spaces()
	if err != nil {
		return nil, err
	}
	var out []Record
	for _, name := range names {
		rec, err := Recorded(c.dir.Path(), name)
		if err != nil {
			return nil, err
		}
		if name != c.named && c.contract(rec) != "" {
			out = append(out, rec)
		}
	}
	return out, nil
}

// actions are what provisioning does to a copied directory beside what its contract asks for.
func (c *copied) actions() ([]provision.Action, error) {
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

// record writes down where the contracts lie now. It comes before server.conf is written, which alone says where they were.
func (c *copied) record() error {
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

// WarnCopied says that server.conf names the files of another directory. space is one that the command works on, "" any.
func (e *Env) WarnCopied(d *trust.Dir, space string) {
	from := d.CopiedFrom()
	if from == "" {
		return
	}
	if names, err := d.Spaces(); err == nil && space == "" && len(names) > 0 {
		space = names[0]
	}
	at := show.Path(d.Path())
	fmt.Fprintf(e.Notes, "cotalctl: warning: %s names the keys and stores of another directory, %s: start no nats-server with it before "+
		"cotalctl provision space %s --dir %s has written it anew\n", filepath.Join(at, "server.conf"), show.Path(from), space, show.Arg(at))
}
