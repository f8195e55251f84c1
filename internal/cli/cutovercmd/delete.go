package cutovercmd

import (
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/cutover"
)

type cutoverDeleteCmd struct {
	cutFlags
	cutServerFlags
	flags.PlanFlags
}

func (cutoverDeleteCmd) Help() string {
	return app.Examples(exampleOldSpace, "cotalctl cutover delete --dir old --plan") + "\n\nStored messages and new durables stay."
}

func (c *cutoverDeleteCmd) Run(a *app.App) error {
	cut, rec, err := cutover.Open(c.choice(""), c.Dir, c.Space)
	if err != nil {
		return err
	}
	req, err := c.request(c.Dir, rec.Space)
	if err != nil {
		return err
	}
	req.Contract, req.PlanOnly = cut.From, c.Plan
	s, err := space.Open(a.Env(), req)
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := s.DeleteOld(cut.Cutover)
	return c.CarryOut(a, change, err)
}
