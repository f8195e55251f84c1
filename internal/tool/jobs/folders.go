package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/tool/secrets"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// maxFolders is how many a target remembers. Some jobs have a new one in each run.
const maxFolders = 16

// chooseFolder gives a run without --out the one folder that earlier runs have named, and notes where this run delivers to.
func (d *deployment) chooseFolder(req *target.Request) error {
	was, err := d.records.Deployment()
	if err != nil {
		return err
	}
	a := d.job
	use := target.ByFlag
	if a.Work.State != nil {
		use = target.ForCopies
	}
	named := d.present(was.Folders, target.ByFlag)
	usesDefault := slices.ContainsFunc(was.Folders, func(f target.Folder) bool { return f.Use == target.ByDefault })
	forgotten := !a.OutNamed && a.Work.State == nil && len(named) == 1
	if forgotten && !usesDefault && !hasUsersOf(req.Out, req.Policy) {
		a.OutNamed = true
		req.Out = named[0]
		fmt.Fprintf(req.Notes, "cotalctl: note: using --out %s, as an earlier run did\n", show.Arg(string(req.Out)))
	}
	req.Folders = d.present(was.Folders, d.uses()...)
	switch {
	case len(req.Policy.Users) == 0:
	case a.OutNamed:
		d.deliverTo(string(req.Out), use)
	case a.Work.State == nil:
		d.deliverTo(string(req.Out), target.ByDefault)
	}
	req.Folders = append(req.Folders, d.present(d.folders, target.ForCopies)...)
	if a.Manifests != "" {
		d.deliverTo(a.Manifests, target.ForManifests)
	}
	return nil
}

// uses returns those of the folders that have credential files. The record of a shared state may be from before its upload.
func (d *deployment) uses() []string {
	if d.job.Work.State != nil {
		return []string{target.ForCopies}
	}
	return []string{target.ByFlag, target.ByDefault}
}

// hasUsersOf reports whether a folder has the file of a listed user, as from a version that remembered no folder.
func hasUsersOf(folder target.Out, policy *contract.Contract) bool {
	entries, _ := os.ReadDir(string(folder)) // as a rule there is none
	byUser := slice.Group(entries, func(e os.DirEntry) string { return strings.TrimSuffix(e.Name(), filepath.Ext(e.Name())) })
	return slices.ContainsFunc(policy.Users, func(u contract.User) bool { return byUser[u.Name] != nil })
}

// base is where the relative paths of the record start.
func (d *deployment) base() string {
	if shared := d.job.Work.State; shared != nil {
		return filepath.Dir(shared.Pointer.Path)
	}
	return workspace.Absolute(d.Home())
}

// deliverTo notes a folder of this run. Within the working directory its path is relative, so that a clone or copy has its own.
func (d *deployment) deliverTo(folder, use string) {
	path := workspace.Absolute(folder)
	here := workspace.Absolute(".")
	together := files.Inside(here, path) && files.Inside(here, d.base())
	if rel, err := filepath.Rel(d.base(), path); err == nil && together {
		path = filepath.ToSlash(rel)
	}
	d.folders = append(d.folders, target.Folder{Path: path, Use: use})
}

// present returns the folders of some uses that exist on this machine.
func (d *deployment) present(folders []target.Folder, uses ...string) (found []target.Out) {
	for _, f := range folders {
		path := filepath.FromSlash(f.Path)
		if !filepath.IsAbs(path) {
			path = filepath.Join(d.base(), path)
		}
		if info, err := os.Stat(path); err == nil && info.IsDir() && slices.Contains(uses, f.Use) {
			found = slice.AppendNew(found, target.Out(show.Relative(path)))
		}
	}
	return found
}

func withFolders(earlier, now []target.Folder) (all []target.Folder) {
	for _, f := range slices.Concat(now, earlier) {
		all = slice.AppendNew(all, f)
	}
	return all[:min(len(all), maxFolders)]
}

// noteOtherFolders names the folders of earlier runs that lack what this run has written. It leaves them alone, because a run may replace
// a credential for the very reason that its folder has leaked.
func (d *deployment) noteOtherFolders(r target.Rollout) {
	plan := r.Plan()
	holders := sync.OnceValue(r.Holders)
	ended := slice.Group(plan.Logins.Ended, func(l apply.Login) string { return l.Key })
	lacking := func(folder target.Out) (users []string) {
		for _, c := range plan.Written {
			there := folder.Path(filepath.Base(c.File))
			if ended[c.Key] != nil || !secrets.SameLogin(holders()[c.User].File, there) {
				users = append(users, c.User)
			}
		}
		return users
	}
	note := func(flag string, uses ...string) {
		for _, folder := range d.present(d.was.Folders, uses...) {
			if slices.Contains(d.present(d.folders, uses...), folder) {
				continue
			}
			if users := lacking(folder); len(users) > 0 {
				plan.Warn(apply.Note, apply.KindPolicy, plan.Policy, fmt.Sprintf("%s lacks the new credentials of %s; if it is in use, apply again with %s %s",
					show.Path(string(folder)), apply.Names(users), flag, show.Arg(string(folder))))
			}
		}
	}
	note("--out", d.uses()...)
	note("--manifests", target.ForManifests)
}
