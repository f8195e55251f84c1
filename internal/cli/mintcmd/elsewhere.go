package mintcmd

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// elsewhere replaces the hint about a missing space directory, if a policy of the working directory was applied to a configuration or an
// nsc store. The format gets the policy's file, and the command that applies it.
func elsewhere(a *app.App, err error, format string) error {
	if !errors.Is(err, keydir.ErrNotMade) || a.Given["dir"] {
		return err
	}
	paths, _ := filepath.Glob("*.y*ml") // the pattern is valid
	files := map[string][]string{}
	for _, path := range paths {
		if policy, err := policyfiles.Read(path); err == nil && policy.Name() != "" {
			files[policy.Name()] = append(files[policy.Name()], path)
		}
	}
	for _, name := range sorted.Keys(files) {
		found := workspace.Target{}.AppliedTo(name, ".")
		flag, target, file := "--conf", found.Conf, show.Arg(files[name][0])
		if target == "" {
			flag, target = "--nsc", found.Nsc
		}
		if len(files[name]) > 1 { // some are old copies
			file = "POLICY"
		}
		if target != "" {
			return exit.Usage(fmt.Errorf("there is no space directory: policy %s was applied to %s, where apply manages the users", name, target),
				fmt.Sprintf(format, file, "cotalctl apply "+file+" "+flag+" "+show.Arg(target)))
		}
	}
	return err
}
