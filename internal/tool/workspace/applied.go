package workspace

import (
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
	"github.com/cotalctl/cotalctl/internal/core/record"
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
	return record.Home(w.Dir), nil
}
