package workspace

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/git"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

// Place is a deployment, as the flags name it.
type Place struct {
	Target
	Dir         string `json:",omitempty"` // a space directory, or the file of a shared state
	Environment string `json:",omitempty"`

	ofContract bool
}

// Flags returns those flags, each after a space.
func (p Place) Flags() string {
	if p.Dir != "" {
		return " --dir " + show.Arg(p.Dir)
	}
	return p.Target.Flags()
}

// holds reports whether the place has a policy or space, and reads its environment. A shared state stays closed, and is believed.
func (p *Place) holds(name string) bool {
	if pointer, _ := state.ReadPointer(p.Dir); pointer != nil {
		return true
	}
	home, err := (&Workspace{Dir: p.Dir, Target: p.Target}).Home()
	if err != nil || p.Flags() == "" {
		return false
	}
	records := target.State{Home: home, Policy: name}
	text, _ := records.AppliedText() // a run on that place reports the error
	_, absent := os.Stat(records.Path("space.yaml"))
	p.ofContract = text == nil && absent == nil
	p.Environment = records.Environment()
	return text != nil || p.ofContract
}

// Deployments finds those of a policy or space: what this user has applied from one of the folders, what lies up to two levels below
// them, and the store that nsc uses.
func Deployments(name string, folders ...string) (found []Place) {
	var places []Place
	for _, folder := range folders {
		places = append(places, traces(name, folder)...)
	}
	near := withSubfolders(folders)
	for _, folder := range near {
		if !strings.HasSuffix(folder, ".uploaded") {
			places = append(places, Place{Dir: Absolute(folder)})
		}
	}
	for _, p := range places {
		if p.holds(name) {
			found = slice.AppendNew(found, p)
		}
	}
	if slices.ContainsFunc(found, func(p Place) bool { return p.Dir == "" }) { // the search would find it again, under other flags
		return found
	}
	if other := (Place{Target: Target{}.AppliedTo(name, near...)}); !other.isDir() {
		other.holds(name)
		found = append(found, other)
	}
	return found
}

// mostEntries bounds a search, because the command may run in a home directory.
const mostEntries = 1000

func withSubfolders(folders []string) []string {
	isFolder := func(e fs.DirEntry) bool { return e.IsDir() && e.Name()[0] != '.' }
	below := entriesOf(folders, isFolder)
	return slices.Concat(folders, below, entriesOf(below, isFolder))
}

func entriesOf(folders []string, wanted func(fs.DirEntry) bool) (found []string) {
	for _, folder := range sorted.Set(folders) {
		entries, _ := os.ReadDir(folder)
		for _, e := range entries {
			if len(found) < mostEntries && wanted(e) {
				found = append(found, filepath.Join(folder, e.Name()))
			}
		}
	}
	return found
}

// withParents adds the folders above those, up to the top of their git checkout.
func withParents(folders ...string) (all []string) {
	for _, folder := range slice.Map(folders, Absolute) {
		top := cmp.Or(git.Root(folder), folder)
		for ; folder != top; folder = filepath.Dir(folder) {
			all = slice.AppendNew(all, folder)
		}
		all = slice.AppendNew(all, top)
	}
	return all
}

// pointersNear returns the files of shared states, whatever their names, in and around some folders of a checkout.
func pointersNear(folders []string) []string {
	const largest = 4 << 10
	isSmall := func(e fs.DirEntry) bool {
		info, err := e.Info()
		return err == nil && info.Mode().IsRegular() && info.Size() < largest
	}
	inGit := slice.Filter(folders, func(folder string) bool { return git.Root(folder) != "" })
	paths := sorted.Set(entriesOf(withParents(folders...), isSmall), entriesOf(withSubfolders(inGit), isSmall))
	return slice.Filter(paths, func(path string) bool {
		p, _ := state.ReadPointer(path) // most are other files
		return p != nil
	})
}

// Start is a run that may start a deployment.
type Start struct {
	Kind, Name  string // such as policy and shop
	Environment string
	File        string // of a policy, or ""
	// Instead returns the command that goes to a known deployment with these flags. If it is nil, no run is refused.
	Instead func(flags string) string
	// Changes reports whether the run would change the deployment in a space directory. It is needed with Instead.
	Changes func(dir string) bool
}

// misses reports whether servers would go on with what a place has, if the run was meant for that place and went elsewhere. A directory that
// has never named a server may be a trial. It counts only while its own broker runs, and lacks the run's change.
func (s Start) misses(ctx context.Context, p Place) bool {
	if p.Dir == "" {
		return s.Kind == "policy" // only apply has a flag for such a target
	}
	pointer, _ := state.ReadPointer(p.Dir)
	d, err := keydir.OpenRecords(p.Dir)
	if pointer != nil || err != nil {
		return true
	}
	servers, errServers := d.Servers()
	remembered, errConnection := readConnection(Local(p.Dir).record())
	unreadable := errServers != nil || errConnection != nil
	named := len(servers) > 0 || remembered.URL != ""
	return unreadable || named || d.Serving(ctx) != nil && s.Changes(p.Dir)
}

// CheckFirst names a known deployment if the run starts a second one. It refuses that if the user has not chosen the target, and servers
// would miss the run.
func (w *Workspace) CheckFirst(ctx context.Context, s Start) error {
	here := Place{Dir: w.Dir, Target: w.Target}
	chosen := w.named || w.State != nil || !w.isDir() || s.Instead == nil
	if here.holds(s.Name) {
		if !chosen {
			w.warnOfServed(ctx, s)
		}
		return nil
	}
	known := Deployments(s.Name, filepath.Dir(s.File), ".")
	for _, folder := range withParents(filepath.Dir(s.File)) { // the run may be in the wrong working directory
		if p := (Place{Dir: filepath.Join(folder, w.usual)}); s.File != "" && p.Dir != w.place().Dir && p.holds(s.Name) {
			known = append(known, p)
		}
	}
	rivals := w.rivals(s, known)
	if len(rivals) == 0 && !chosen { // whoever keeps one environment in a configuration or a store does not mean a directory for the next
		rivals = slice.Filter(known, func(p Place) bool { return p.Dir == "" })
	}
	if len(rivals) == 0 {
		return nil
	}
	if chosen {
		fmt.Fprintf(w.notes, "cotalctl: note: %s; this run is for another deployment\n", s.appliedTo(rivals))
		return nil
	}
	served := slice.Filter(rivals, func(p Place) bool { return s.misses(ctx, p) })
	if len(served) == 0 {
		fmt.Fprintf(w.notes, "cotalctl: warning: %s; this run starts another deployment in %s, with keys of its own\n",
			s.appliedTo(rivals), show.Path(w.Dir))
		return nil
	}
	instead := "run " + s.Instead(served[0].Flags())
	if len(flagsOf(served)) > 1 || s.Environment != served[0].Environment {
		instead = "name the target of " + cmp.Or(s.Environment, "this run") + " with --dir, --conf or --nsc"
	}
	return exit.Refused(fmt.Errorf("%s, and this run would start a second deployment; nothing was changed", s.appliedTo(served)),
		"for a second one, add --dir "+show.Arg(w.Dir)+"; otherwise "+instead)
}

// rivals returns the other places that have the deployment of a run.
func (w *Workspace) rivals(s Start, known []Place) []Place {
	return slice.Filter(known, func(p Place) bool {
		namesake := s.File != "" && p.ofContract
		sameEnvironment := s.Environment == "" || cmp.Or(p.Environment, s.Environment) == s.Environment
		return p.Flags() != w.place().Flags() && sameEnvironment && !namesake
	})
}

// warnOfServed is for each later run on a default directory that no server has. The place that seemed a trial may have been the real one,
// with its broker stopped.
func (w *Workspace) warnOfServed(ctx context.Context, s Start) {
	traced := slice.Filter(traces(s.Name, filepath.Dir(s.File)), func(p Place) bool { return p.Dir != "" && p.holds(s.Name) })
	served := slice.Filter(w.rivals(s, traced), func(p Place) bool { return s.misses(ctx, p) })
	if len(served) > 0 && w.Known(ctx) == "" {
		fmt.Fprintf(w.notes, "cotalctl: warning: %s, and those servers do not get this run; it goes to %s, which no server has\n",
			s.appliedTo(served), show.Path(w.Dir))
	}
}

func (s Start) appliedTo(places []Place) string {
	return fmt.Sprintf("%s %s was applied with %s", s.Kind, s.Name, textfmt.Some(flagsOf(places), 3))
}

func flagsOf(places []Place) []string {
	return sorted.Set(slice.Map(places, func(p Place) string { return strings.TrimSpace(p.Flags()) }))
}

// place returns the workspace with paths that hold in any working directory.
func (w *Workspace) place() Place {
	switch {
	case w.State != nil:
		return Place{Dir: w.State.Pointer.Path}
	case w.isDir():
		return Place{Dir: w.Dir}
	}
	t := w.Target
	t.Conf = Absolute(t.Conf)
	if store, err := w.Store(t.Nsc); t.Nsc != "" && err == nil {
		t.Nsc = filepath.Base(store.Dir) + "/" + store.Account
		t.NscStore = Absolute(filepath.Dir(store.Dir))
	}
	return Place{Target: t}
}

// traced is a file in the user's cache. Version 1.0 has only the last place.
type traced struct {
	Place
	Earlier []Place `json:",omitempty"`
}

func tracePath(name, folder string) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(cache, "cotalctl", "targets", fmt.Sprintf("%.16x.json", sha256.Sum256([]byte(name+"\n"+Absolute(folder)))))
}

func traces(name, folder string) []Place {
	var t traced
	text, _ := source.ReadFile(tracePath(name, folder))
	if json.Unmarshal(text, &t) != nil {
		return nil
	}
	return append([]Place{t.Place}, t.Earlier...)
}

// Trace notes for [Deployments] where a run has gone, if flags have said that. It does nothing if the user has no cache directory.
func (w *Workspace) Trace(s Start) {
	const most = 32
	folder := filepath.Dir(s.File)
	path := tracePath(s.Name, folder)
	if byDefault := !w.named && (w.isDir() || w.State != nil); path == "" || byDefault {
		return
	}
	t := traced{Place: w.place()}
	if files.Inside(os.TempDir(), t.Dir) && !files.Inside(os.TempDir(), Absolute(folder)) { // a trial
		return
	}
	t.Environment = s.Environment
	t.Earlier = slice.Filter(traces(s.Name, folder), func(p Place) bool { return p.Flags() != t.Flags() })
	t.Earlier = t.Earlier[:min(len(t.Earlier), most)]
	text, _ := json.Marshal(t) // it has only texts
	if old, _ := source.ReadFile(path); !slices.Equal(old, text) && files.MkdirAll(filepath.Dir(path)) == nil {
		_ = files.Replace(path, text)
	}
}
