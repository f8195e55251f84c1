package main

import (
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/apply/nsc"
)

type signCmd struct {
	File     string `arg:"" help:"File that apply --nsc wrote. The signature is added to it." placeholder:"FILE"`
	Key      string `required:"" help:"Seed of the operator, or of one of its signing keys." placeholder:"FILE"`
	Operator string `help:"Your own copy of the operator's JWT. Needed if another of its keys signed the account last." placeholder:"FILE"`
	Yes      bool   `short:"y" help:"Sign without asking."`
}

func (signCmd) Help() string {
	return examples("cotalctl sign change.json --key operator.nk") + "\n\n" +
		"Shows what the file changes in the signed account, asks, and signs. It needs no store and no server. See cotalctl explain apply-nsc."
}

func (c *signCmd) Run(a *app) error {
	seed, err := a.files.Read(c.Key, source.MaxBytes)
	if err != nil {
		return err
	}
	defer clear(seed)
	var operator []byte
	if c.Operator != "" {
		if operator, err = a.files.Read(c.Operator, source.MaxBytes); err != nil {
			return err
		}
	}
	review, signed, err := nsc.Sign(c.File, seed, operator, a.now())
	if err != nil {
		return err
	}
	printLines(a.stdout, review...)
	if !c.Yes {

		if err := askYes(a, "sign?", review, true); err != nil {
			return err
		}
	}
	if err := files.Replace(c.File, signed); err != nil {
		return err
	}
	printLines(a.stdout, "signed: "+c.File)
	a.next("put the file back in its place, then run the same cotalctl apply again")
	return nil
}
