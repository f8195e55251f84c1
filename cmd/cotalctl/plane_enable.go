package main

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/evictord"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
)

type planeEnableCmd struct {
	Spaces []string `arg:"" name:"space" help:"Spaces of the directory."`
	dirFlag
}

func (planeEnableCmd) Help() string {
	return "This cannot be undone: from then on agents come from cotalctl principal, not from mint. It changes only the directory. " +
		"A running plane serve --all or up --all starts to serve the spaces at once. See cotalctl explain plane/spaces.\n\n" +
		examples("cotalctl provision space acme --dir many", "cotalctl plane enable acme --dir many")
}

// Run checks all spaces before it changes one.
func (c *planeEnableCmd) Run(a *app) error {
	var found []*space.Resident
	for _, name := range c.Spaces {
		s, err := space.Reside(a.env(), space.Request{Dir: c.Dir, Name: name, Timeout: upWait})
		if err == nil {
			err = plane.CanEnable(s)
		}
		if err != nil {
			return err
		}
		found = append(found, s)
	}
	for _, s := range found {
		if err := plane.Enable(a.ctx, s); err != nil {
			return err
		}
		fmt.Fprintf(a.stdout, "space %s: only its plane issues credentials to principals\n", s.Name)
	}
	warnOfSystemCreds(a, c.Spaces[0], c.Dir, c.Dir)
	a.next("unless it runs already, start cotalctl plane serve --all%s", a.repeat("dir"))
	return nil
}

// warnOfSystemCreds warns if the space has a plane in the directory from, but dir lacks a plane's system credentials. A directory has those
// of the contract that it was made for, and a policy's are not enough.
func warnOfSystemCreds(a *app, name, from, dir string) {
	if record, _ := space.Recorded(from, name); record.Plane && !evictord.HasCreds(dir) {
		printLines(a.stderr, fmt.Sprintf("cotalctl: warning: %s lacks the system credentials of a plane; with the space there, run "+
			"cotalctl rotate system --space %s --dir %s", show.Path(dir), name, show.Arg(dir)))
	}
}
