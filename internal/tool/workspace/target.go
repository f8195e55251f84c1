package workspace

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
	"github.com/cotalctl/cotalctl/internal/core/apply/nsc"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

// Target names a server configuration or an account of an nsc store. The zero value means the space directory.
type Target struct {
	Conf     string
	Nsc      string // [OPERATOR/]ACCOUNT
	NscStore string // "" is the one that nsc uses
	NscKeys  string
}

func (t Target) isDir() bool { return t.Conf == "" && t.Nsc == "" }

// Search says where to look for the nsc store.
func (t Target) Search() nsc.Search {
	home, _ := os.UserHomeDir() // neither is needed where flags or variables name the directories
	work, _ := os.Getwd()
	return nsc.Search{Store: t.NscStore, Keys: t.NscKeys, Home: home, WorkDir: work, Getenv: os.Getenv}
}

// takeTarget completes the target from the state.
func (w *Workspace) takeTarget() error {
	switch p := w.State.Pointer; {
	case p.Nsc != "":
		w.Nsc, w.NscStore, w.NscKeys = cmp.Or(w.Nsc, p.Nsc), w.State.Path(state.NscStores), w.State.Path(state.NscKeys)
	case p.Conf != "":
		w.Conf = cmp.Or(w.Conf, p.ConfPath())
		if Absolute(w.Conf) != p.ConfPath() {
			return exit.Usage(errors.New("--conf names another configuration than the state's"), "leave it out")
		}
		return w.State.RestoreSite()
	}
	return nil
}

// Configuration returns the target for a server configuration. Its records are in the shared state, if that is one of a configuration.
func (w *Workspace) Configuration(path string) conf.Target {
	t := conf.Target{Path: show.Relative(Absolute(path))}
	if w.State != nil && w.State.Pointer.Conf != "" {
		t.Records = w.State.Path(state.Records)
	}
	return t
}

// Store finds an account of the nsc store.
func (w *Workspace) Store(account string) (nsc.Target, error) {
	search := w.Search()
	search.Through = w.NscThrough()
	return search.Find(account)
}

// NscThrough returns what precedes nsc in a command line that changes the store, as a rule "". With a shared state, a bare nsc would use the
// store that state init has left behind, and its push would undo revocations.
func (w *Workspace) NscThrough() string {
	if w.State == nil || w.State.Pointer.Nsc == "" {
		return ""
	}
	if w.named {
		return "cotalctl state run --dir " + show.Arg(w.State.Pointer.Path) + " -- "
	}
	return "cotalctl state run -- "
}

// record returns the path, without extension, under which the target remembers its connection.
func (w *Workspace) record() string {
	switch {
	case w.Conf != "": // the configurations of one folder share a home, but not their servers
		return filepath.Join(w.Configuration(w.Conf).Home(), filepath.Base(w.Conf)+"."+recordName)
	case w.Nsc != "":
		store, _ := w.Store(w.Nsc) // the command reports the error
		return filepath.Join(store.Home(), recordName)
	}
	return filepath.Join(w.Dir, recordName)
}
