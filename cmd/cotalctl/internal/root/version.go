package root

import (
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/alecthomas/kong"
	"golang.org/x/mod/module"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/version"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/matrix"
)

type versionCmd struct {
	flags.OutputFlag
}

type versionDocument struct {
	Schema    string            `json:"schema"`
	Version   string            `json:"version"`
	Commit    string            `json:"commit,omitempty"`   // omitted if the build did not record it
	Modified  bool              `json:"modified,omitempty"` // the working tree had uncommitted changes
	Go        string            `json:"go"`
	Contracts []string          `json:"contracts"`
	Libraries map[string]string `json:"libraries"`
}

// versionFlag prints the version and exits, without needing a command.
type versionFlag bool

// BeforeReset prints the version.
func (versionFlag) BeforeReset(k *kong.Kong) error {
	fmt.Fprintf(k.Stdout, "cotalctl %s\n", version.Number)
	k.Exit(exit.CodeClean)
	return nil
}

// commitOf returns a build's commit, and whether the working tree was modified. It uses the VCS stamp, else the module's pseudo-version.
func commitOf(info *debug.BuildInfo) (commit string, modified bool) {
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			commit = s.Value
		case "vcs.modified":
			modified = s.Value == "true"
		}
	}
	if commit == "" && module.IsPseudoVersion(info.Main.Version) {
		commit, _ = module.PseudoVersionRev(info.Main.Version)
	}
	return commit, modified
}

// libraries are the dependencies whose versions affect credentials or the embedded broker.
var libraries = []string{"github.com/nats-io/nats-server/v2", "github.com/nats-io/nats.go", "github.com/nats-io/jwt/v2", "github.com/nats-io/nkeys"}

func (versionCmd) Help() string { return app.Examples("cotalctl version -o json") }

func (c *versionCmd) Run(a *app.App) error {
	doc := versionDocument{Schema: "cotalctl/version/v1", Version: version.Number, Contracts: matrix.EmbeddedNames(), Libraries: map[string]string{}}
	if info, ok := debug.ReadBuildInfo(); ok {
		doc.Go = info.GoVersion
		doc.Commit, doc.Modified = commitOf(info)
		for _, m := range info.Deps {
			if slices.Contains(libraries, m.Path) {
				doc.Libraries[m.Path] = m.Version
			}
		}
	}
	if c.JSON() {
		return app.WriteJSON(a.Stdout, doc)
	}
	fmt.Fprintf(a.Stdout, "cotalctl %s (%s)\n", doc.Version, doc.Go)
	switch {
	case doc.Modified:
		fmt.Fprintf(a.Stdout, "commit %s, modified\n", doc.Commit)
	case doc.Commit != "":
		fmt.Fprintf(a.Stdout, "commit %s\n", doc.Commit)
	}
	for _, name := range doc.Contracts {
		fmt.Fprintf(a.Stdout, "contract %s\n", name)
	}
	for _, name := range libraries {
		fmt.Fprintf(a.Stdout, "library %s %s\n", name, doc.Libraries[name])
	}
	return nil
}
