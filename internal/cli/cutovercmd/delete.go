package cutovercmd

import (
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/cutover"
	"github.com/cotalctl/cotalctl/internal/tool/state"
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
	return c.Use(a, flags.Need{Access: state.Edits, Plan: c.Plan, Paths: []*string{&c.Contract}}, c.run)
}

func (c *cutoverDeleteCmd) run(a *app.App) error {
	ask := c.AskAll(0, nil)
	ask.Embeds = true
	servers, err := a.Work.Servers(a.Ctx, ask)
	if err != nil {
		return err
	}
	cut, rec, err := cutover.Open(c.choice(""), c.Dir, c.Space)
	if err != nil {
		return err
	}
	req := space.On(servers, c.Dir, rec.Space)
	req.Contract, req.PlanOnly = cut.From, c.Plan
	s, err := space.Open(a.Env(), req, space.ToEdit)
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := space.DeleteOld(s, cut.Cutover)
	return c.CarryOut(a, change, err)
}
