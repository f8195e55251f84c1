package applycmd

import (
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/apply/nsc"
)

type SignCmd struct {
	File     string `arg:"" help:"File that apply --nsc wrote. The signature is added to it." placeholder:"FILE"`
	Key      string `required:"" help:"Seed of the operator, or of one of its signing keys; for a key in the ssh-agent, its public SSH key." placeholder:"FILE"`
	Operator string `help:"Your own copy of the operator's JWT. Needed if another of its keys signed the account last." placeholder:"FILE"`
	Yes      bool   `short:"y" help:"Sign without asking."`
}

func (SignCmd) Help() string {
	return app.Examples("cotalctl sign change.json --key operator.nk") + "\n\n" +
		"Shows what the file changes in the signed account, asks, and signs. It needs no store and no server. See cotalctl explain apply#apply-to-an-nsc-store."
}

func (c *SignCmd) Run(a *app.App) error {
	seed, err := a.Files.Read(c.Key, source.MaxBytes)
	if err != nil {
		return err
	}
	defer clear(seed)
	var operator []byte
	if c.Operator != "" {
		if operator, err = a.Files.Read(c.Operator, source.MaxBytes); err != nil {
			return err
		}
	}
	review, signed, err := nsc.Sign(c.File, seed, operator, a.Now())
	if err != nil {
		return err
	}
	app.PrintLines(a.Stdout, review...)
	if !c.Yes {

		if err := app.AskYes(a, "sign?", review, true); err != nil {
			return err
		}
	}
	if err := files.Replace(c.File, signed); err != nil {
		return err
	}
	app.PrintLines(a.Stdout, "signed: "+c.File)
	a.Next("put the file back in its place, then run the same cotalctl apply again")
	return nil
}
