package policycmd

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/matrix"
)

type InitCmd struct {
	Dir     string `arg:"" type:"path" name:"path" help:"Policy file to write (*.yaml), or contract directory to make, which must be empty or absent."`
	Extends string `help:"Make an overlay: a contract that adds to this embedded one." placeholder:"NAME"`
	From    string `type:"path" help:"Describe the users of this server configuration, Helm values or nsc store, each as found." placeholder:"PATH"`
	flags.SurveyFlags
}

func (InitCmd) Help() string {
	return app.Examples("cotalctl init policy.yaml") + "\n\nIt also writes policy.schema.json, for editors. See cotalctl explain policy.\n\n" +
		"For the NATS that you have (cotalctl explain adopt):\n\n    cotalctl init policy.yaml --from nats.conf\n\n" +
		"A contract directory, for a large protocol:\n\n" +
		app.Indented([]string{"cotalctl init my-contract", "cotalctl provision space shop --contract my-contract --dir D"}) +
		"\n\nAn overlay, which adds to a built-in contract:\n\n" +
		"    cotalctl init acme --extends cotal-v0.5"
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func (c *InitCmd) Run(a *app.App) error {
	if a.Given["from"] || c.NamesServers() || c.Creds != "" {
		return c.describe(a)
	}
	what, next, err := "a small contract", "matrix check", error(nil)
	switch names := matrix.OverlayNames(); {
	case c.Extends == "" && matrix.IsPolicyName(c.Dir) && !isDirectory(c.Dir):
		what, next, err = "a small policy", "apply", matrix.ScaffoldPolicy(c.Dir)
	case c.Extends == "":
		err = matrix.Scaffold(c.Dir)
	case !slices.Contains(names, c.Extends):
		return exit.Usage(fmt.Errorf("--extends must be one of %s, not %q", strings.Join(names, ", "), c.Extends), "")
	default:
		what, err = "a small overlay of "+c.Extends, matrix.ScaffoldOverlay(c.Dir, c.Extends)
	}
	if err != nil {
		return err
	}
	app.PrintLines(a.Stdout, show.Path(c.Dir)+": "+what)
	if next != "apply" && c.Extends == "" {
		app.PrintLines(a.Stderr, "cotalctl: note: a contract is the long form, for a protocol; for a policy, run cotalctl init "+flags.LocalPolicy)
	}
	a.Next("edit it, then run cotalctl %s %s", next, show.Arg(c.Dir))
	return nil
}
