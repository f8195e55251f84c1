package workspace

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// AppliedTo finds where a policy was applied, by the records that apply has left in one of the folders or in the nsc store of t. It returns
// the zero Target if there are none.
func (t Target) AppliedTo(policy string, folders ...string) Target {
	for _, folder := range folders {
		if path := conf.AppliedTo(folder, policy); path != "" {
			return Target{Conf: path}
		}
	}
	return Target{Nsc: t.Search().AppliedTo(policy)}
}

// Deployment is [Target.AppliedTo] with a wider search: it also finds what this user has applied from one of the folders, and looks two
// levels below them.
func Deployment(policy string, folders ...string) Target {
	for _, folder := range folders {
		var t Target
		text, _ := source.ReadFile(tracePath(policy, folder))
		if json.Unmarshal(text, &t) != nil {
			continue
		}
		home, _ := (&Workspace{Target: t}).Home() // the target may be gone
		if applied, _ := target.Policies(home); slices.Contains(applied, policy) {
			return t
		}
	}
	below := subfolders(folders)
	return Target{}.AppliedTo(policy, slices.Concat(folders, below, subfolders(below))...)
}

func subfolders(folders []string) (found []string) {
	const most = 1000 // the command may run in a home directory
	for _, folder := range sorted.Set(folders) {
		entries, _ := os.ReadDir(folder)
		for _, e := range entries {
			if e.IsDir() && e.Name()[0] != '.' && len(found) < most {
				found = append(found, filepath.Join(folder, e.Name()))
			}
		}
	}
	return found
}

func tracePath(policy, folder string) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(cache, "cotalctl", "targets", fmt.Sprintf("%.16x.json", sha256.Sum256([]byte(policy+"\n"+Absolute(folder)))))
}

// Trace notes for [Deployment] that a policy was applied from a folder. It does nothing if the user has no cache directory.
func (w *Workspace) Trace(policy, folder string) {
	path, t := tracePath(policy, folder), w.Target
	if path == "" || t.isDir() || w.State != nil {
		return
	}
	t.Conf = Absolute(t.Conf)
	if store, err := w.Store(t.Nsc); t.Nsc != "" && err == nil {
		t.Nsc = filepath.Base(store.Dir) + "/" + store.Account
		t.NscStore = Absolute(filepath.Dir(store.Dir))
	}
	text, _ := json.Marshal(t) // it has only texts
	if old, _ := source.ReadFile(path); !slices.Equal(old, text) && files.MkdirAll(filepath.Dir(path)) == nil {
		_ = files.Replace(path, text)
	}
}

// Flags returns the flags that name the target, each after a space.
func (t Target) Flags() (flags string) {
	for _, f := range [][2]string{{"conf", t.Conf}, {"nsc", t.Nsc}, {"nsc-store", t.NscStore}, {"nsc-keys", t.NscKeys}} {
		if f[1] != "" {
			flags += " --" + f[0] + " " + show.Arg(f[1])
		}
	}
	return flags
}

// Home returns the folder in which the target has one folder for each policy or space.
func (w *Workspace) Home() (string, error) {
	switch {
	case w.Conf != "":
		return w.Configuration(w.Conf).Home(), nil
	case w.Nsc != "":
		store, err := w.Store(w.Nsc)
		return store.Home(), err
	}
	return space.Target{Dir: w.Dir}.Home(), nil
}
