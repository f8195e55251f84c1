package auditcmd

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
)

// unjudgedShown limits the files that the message names; unjudgedSeen limits the directory entries searched for them.
const (
	unjudgedShown = 5
	unjudgedSeen  = 2000
)

// subject says what an audit without paths checks: only the contract. It also lists the credentials and configurations in the working
// directory (outside the space directory) as not checked, so that the user does not think that they passed.
func (c *AuditCmd) subject(cfg audit.Config) string {
	said := fmt.Sprintf("Auditing contract %s with topology %s.", cfg.Contract.Name, cfg.Topology)
	if cfg.Contract.Policy {
		said = fmt.Sprintf("Auditing policy %s as recorded in %s.", cfg.Contract.Name, show.Path(c.Dir))
	}
	if file := c.Unapplied(cfg.Contract); file != "" {
		said += fmt.Sprintf("\nNot checked: %s, which is not applied here. To check it, run: cotalctl audit %s", file, show.Word(file))
	}
	own := kong.ExpandPath(c.Dir) + string(filepath.Separator)
	here := slices.DeleteFunc(unjudged("."), func(path string) bool { return strings.HasPrefix(kong.ExpandPath(path), own) })
	if len(here) > 0 {
		said += fmt.Sprintf("\nNot checked: %s. To check them, run: cotalctl audit .", textfmt.Some(here, unjudgedShown))
	}
	return said
}

// unjudged returns the sorted paths of the credentials, JWTs and server configurations below dir.
func unjudged(dir string) []string {
	var out []string
	seen := 0
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error { // unreadable entries are skipped
		if seen++; seen > unjudgedSeen {
			return filepath.SkipAll
		}
		switch {
		case err != nil:
			return nil
		case e.IsDir():
			if e.Name() == ".git" || e.Name() == "node_modules" {
				return filepath.SkipDir
			}
		case source.Junk(e.Name()):
		case inventory.Suggestive(path):
			out = append(out, path)
		}
		return nil
	})
	slices.Sort(out)
	return out
}
