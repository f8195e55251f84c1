package jobs

import (
	"cmp"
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
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/rotate"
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
	forgotten := !a.OutNamed && a.Work.State == nil && len(named) == 1 && owns(d.base(), was.Folders, named[0])
	if forgotten && !usesDefault && !hasUsersOf(req.Out, req.Policy) {
		a.OutNamed = true
		req.Out = named[0]
		fmt.Fprintf(req.Notes, "cotalctl: note: using --out %s, as an earlier run did\n", show.Arg(string(req.Out)))
	}
	req.Folders = d.present(was.Folders, uses(d.job.Work)...)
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
	req.Manifests = d.manifestsIn(d.present(was.Folders, target.ForManifests), req.Policy.Name)
	req.Disown = func() {
		d.folders = slice.Filter(d.folders, func(f target.Folder) bool { return f.Use == target.ForManifests })
	}
	return nil
}

// checkOwners looks at the folders of copies and manifests. Each target checks the request's Out itself.
func (d *deployment) checkOwners(req target.Request) error {
	known := d.present(d.was.Folders, target.ForCopies, target.ForManifests)
	for _, folder := range d.present(d.folders, target.ForCopies, target.ForManifests) {
		owner := secrets.Owner{Folder: string(req.Out), First: d.applied == nil, Delivered: slices.Contains(known, folder)}
		if err := owner.Check(string(folder), req.Policy); err != nil {
			return err
		}
	}
	return nil
}

// owns tells the target that has delivered to a folder from a copy or a restored backup of it, as in a drill.
func owns(base string, folders []target.Folder, folder target.Out) bool {
	back := wayBack(base, string(folder))
	own := slice.Filter(folders, func(f target.Folder) bool { return f.Home == back })
	return slices.Contains(presentIn(base, own, slice.Map(own, func(f target.Folder) string { return f.Use })), folder)
}

func wayBack(base, folder string) string {
	rel, err := filepath.Rel(workspace.Absolute(folder), base)
	if err != nil { // on another drive
		return base
	}
	return filepath.ToSlash(rel)
}

// manifestsIn implements [target.Request.Manifests].
func (d *deployment) manifestsIn(folders []target.Out, policy string) func(user string) []target.Manifest {
	written := d.present(d.folders, target.ForManifests)
	return func(user string) []target.Manifest {
		return slice.Map(folders, func(folder target.Out) target.Manifest {
			path := folder.Path(secrets.ManifestName(policy, user))
			return target.Manifest{Path: path, Secret: secrets.CredentialIn(path), Rewritten: slices.Contains(written, folder)}
		})
	}
}

// uses returns those of the folders that have credential files. The record of a shared state may be from before its upload.
func uses(w *workspace.Workspace) []string {
	if w.State != nil {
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

func (d *deployment) base() string { return baseOf(d.job.Work, d.Home()) }

// baseOf returns where the relative paths of a record start.
func baseOf(w *workspace.Workspace, home string) string {
	if w.State != nil {
		return filepath.Dir(w.State.Pointer.Path)
	}
	return workspace.Absolute(home)
}

// Delivered returns the credentials that the remembered folders of a space have on this machine.
func Delivered(w *workspace.Workspace, name string) (all []rotate.Delivered, err error) {
	records := target.State{Home: record.Home(w.Dir), Policy: name}
	record, err := records.Deployment()
	base := baseOf(w, records.Home)
	for _, folder := range presentIn(base, record.Folders, append(uses(w), target.ForManifests)) {
		entries, unread := os.ReadDir(string(folder))
		err = cmp.Or(err, unread)
		inherited := !owns(base, record.Folders, folder)
		for _, e := range entries {
			path := folder.Path(e.Name())
			if claims := credential.Decode(secrets.CredentialIn(path)); claims.Subject != "" {
				all = append(all, rotate.Delivered{Path: path, Inherited: inherited, Issued: credential.RecordOf(claims)})
			}
		}
	}
	return all, err
}

// deliverTo notes a folder of this run. Within the working directory its path is relative, so that a clone or copy has its own.
func (d *deployment) deliverTo(folder, use string) {
	path := workspace.Absolute(folder)
	here := workspace.Absolute(".")
	together := files.Inside(here, path) && files.Inside(here, d.base())
	if rel, err := filepath.Rel(d.base(), path); err == nil && together {
		path = filepath.ToSlash(rel)
	}
	d.folders = append(d.folders, target.Folder{Path: path, Use: use, Home: wayBack(d.base(), folder)})
}

// present returns the folders of some uses that exist on this machine.
func (d *deployment) present(folders []target.Folder, uses ...string) []target.Out {
	return presentIn(d.base(), folders, uses)
}

func presentIn(base string, folders []target.Folder, uses []string) (found []target.Out) {
	for _, f := range folders {
		path := filepath.FromSlash(f.Path)
		if !filepath.IsAbs(path) {
			path = filepath.Join(base, path)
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
			if ended[c.Key] != nil || !secrets.SameKeys(holders()[c.User].File, there) {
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
	note("--out", uses(d.job.Work)...)
	note("--manifests", target.ForManifests)
}
