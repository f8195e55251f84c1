package policycmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

type CompileCmd struct {
	Profile string `arg:"" help:"Profile to compile."`
	Space   string `help:"Space to compile for. Default: the directory's only one, else main." placeholder:"NAME"`
	Account string `help:"Account of the topology. Default: every account in which the profile has rows." placeholder:"NAME"`
	Scoped  bool   `help:"Print the template of a scoped signing key. The given parameters are fixed; the others come from each user's tags."`
	flags.DirFlag
	flags.ContractFlags
	flags.ParamFlags
	flags.IDFlag
	flags.OutputFlag
}

func (CompileCmd) Help() string {
	return app.Examples("cotalctl compile agent "+app.ExampleAgent+" --set 'allowSubscribe=team.>'") + "\n\n" +
		"Without --set connId, a placeholder (UAAA…) is shown for the credential's own key."
}

func (c *CompileCmd) Run(a *app.App) error {
	return c.Use(a, flags.Reading(&c.Contract, c.Files()...), c.run)
}

func (c *CompileCmd) run(a *app.App) error {
	ct, topology, name, err := c.LoadFor(a, c.Dir, c.Space, record.MayBeFree)
	if err != nil {
		return err
	}
	if name == "" {
		if names, err := record.SpacesIn(c.Dir); err != nil || len(names) > 1 {
			return exit.Usage(errors.Join(fmt.Errorf("--space is required, because there are %d spaces in %s", len(names), show.Path(c.Dir)), err),
				"name one of: "+strings.Join(names, ", "))
		}
		name = "main"
		if ct.Policy {
			name = ct.Name
		}
	}
	if err := record.CheckName(ct, name); err != nil {
		return err
	}
	profile, err := record.FindProfile(ct, c.Profile)
	if err != nil {
		return err
	}
	accounts := compile.Accounts(ct, topology, profile)
	if c.Account != "" {
		account, err := record.AccountOf(ct, topology, profile, c.Account)
		if err != nil {
			return err
		}
		accounts = []string{account}
	}
	in, err := c.WithIDs(c.Given(a)).Input(profile, name)
	if err != nil {
		return err
	}
	if c.Scoped {
		return c.templates(a, ct, topology, profile, in, accounts)
	}
	scope, err := credential.NewScope(ct, topology, profile, in)
	if err != nil {
		return err
	}
	docs, err := documents(ct, topology, scope, profile, accounts)
	if err != nil {
		return err
	}
	if c.JSON() {
		return app.WriteJSON(a.Stdout, compileDocument{docs[0], docs[1:]})
	}
	for i, doc := range docs {
		if i > 0 {
			fmt.Fprintln(a.Stdout)
		}
		app.PrintSet(a.Stdout, doc)
	}
	return nil
}

// compileDocument is the permission set for the profile's home account (or --account), followed by those for its other accounts. Each
// account needs its own credential.
type compileDocument struct {
	*compile.Document
	Accounts []*compile.Document `json:"accounts"`
}

// documents returns a profile's permission set for each account.
func documents(c *contract.Contract, t *contract.Topology, scope *compile.Scope, profile *contract.Profile,
	accounts []string) ([]*compile.Document, error) {
	sets, err := credential.Granted(c, t, scope, profile, accounts)
	if err != nil {
		return nil, err
	}
	out := []*compile.Document{}
	for _, set := range sets {
		doc, err := credential.Document(c, set, profile, scope)
		if err != nil {
			return nil, err
		}
		out = append(out, doc)
	}
	return out, nil
}
