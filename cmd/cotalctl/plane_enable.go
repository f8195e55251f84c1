package main

import (
	"fmt"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane"
	"github.com/cotalctl/cotalctl/internal/space"
)

type planeEnableCmd struct {
	Spaces []string `arg:"" name:"space" help:"Spaces of the directory."`
	dirFlag
}

func (planeEnableCmd) Help() string {
	return "It is for good: from then on agents come from cotalctl principal, not from mint. It changes only the directory. " +
		"A running plane serve --all or up --all takes the spaces up at once. See cotalctl explain plane/spaces.\n\n" +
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
	return nil
}
