package cotalcmd

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/evictord"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
)

type planeEnableCmd struct {
	Spaces []string `arg:"" name:"space" help:"Spaces of the directory."`
	flags.DirFlag
}

func (planeEnableCmd) Help() string {
	return "This cannot be undone: from then on agents come from cotalctl principal, not from mint. It changes only the directory. " +
		"A running plane serve --all or up --all starts to serve the spaces at once. See cotalctl explain services#all-spaces-in-one-process.\n\n" +
		app.Examples("cotalctl provision space acme --dir many", "cotalctl plane enable acme --dir many")
}

// Run enables the planes. It checks all spaces before it changes any of them.
func (c *planeEnableCmd) Run(a *app.App) error {
	var found []*servicehandle.Resident
	for _, name := range c.Spaces {
		s, err := servicehandle.Open(a.Env(), space.Request{Dir: c.Dir, Name: name, Timeout: serve.Wait})
		if err == nil {
			err = plane.CanEnable(s)
		}
		if err != nil {
			return err
		}
		found = append(found, s)
	}
	for _, s := range found {
		if err := plane.Enable(a.Ctx, s); err != nil {
			return err
		}
		fmt.Fprintf(a.Stdout, "space %s: only its plane issues credentials to principals\n", s.Name)
	}
	if !evictord.HasCreds(c.Dir) { // a directory has only the system credentials of the contract that it was made for
		app.PrintLines(a.Stderr, fmt.Sprintf("cotalctl: warning: %s lacks the system credentials of a plane; with the space there, run "+
			"cotalctl rotate system --space %s --dir %s", show.Path(c.Dir), c.Spaces[0], show.Arg(c.Dir)))
	}
	a.Next("unless it runs already, start cotalctl plane serve --all%s", a.Repeat("dir"))
	return nil
}
