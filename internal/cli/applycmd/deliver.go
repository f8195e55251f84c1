package applycmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/tool/secrets"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

// teamFlags are for a shared state, and for Kubernetes.
type teamFlags struct {
	Secrets   []string `group:"In a team:" help:"Keep a Secret for each listed user in this namespace, from now on; none ends that. Repeatable." placeholder:"[PROFILE=]NAMESPACE"`
	PublicURL string   `group:"In a team:" name:"public-url" help:"NATS_URL in the Secrets. Default: the last one, else that of the servers." placeholder:"URL"`
	Manifests string   `group:"In a team:" type:"path" help:"Write the Secrets to this folder instead of a cluster." placeholder:"DIR"`
	Stored    bool     `group:"In a team:" help:"Apply the policy that was last applied, to renew and repair without its file."`
	Replace   bool     `group:"In a team:" help:"Apply although the checkout is old or has changes, or the cluster seems to be the wrong one."`
}

// withSecrets adds the delivery of Secrets to a target.
func (c *ApplyCmd) withSecrets(into target.Target, servers connect.Servers) (_ *secrets.Target, err error) {
	if c.PublicURL != connect.Redacted(c.PublicURL) {
		return nil, exit.Usage(errors.New("--public-url has a login, which every user would get"), "leave the login out")
	}
	var ca []byte
	if servers.TLS.CA != "" {
		ca, err = source.ReadFile(servers.TLS.CA)
	}
	return &secrets.Target{Target: into, Namespaces: c.Secrets, PublicURL: c.PublicURL, Server: connect.Redacted(servers.URLs), CA: string(ca),
		Renewed: c.Remember, Replace: c.Replace, Manifests: c.Manifests != ""}, cmp.Or(err, target.Out(c.Manifests).Check())
}

// share prepares a request for a shared state, which keeps the credentials itself. It refuses an old checkout.
func (c *ApplyCmd) share(a *app.App, home string, req *target.Request) error {
	if a.Work.State == nil {
		return nil
	}
	if err := req.Out.Check(); err != nil && a.Given["out"] {
		return err
	}
	req.Out = target.Out(a.Work.State.Path(state.Out, req.Policy.Name))
	written, _ := os.ReadDir(string(req.Out)) // there are none at first
	a.Work.State.Reserve(len(req.Policy.Users) - len(slice.Filter(written, func(e os.DirEntry) bool { return e.Name()[0] != '.' })))
	checkout := state.Checkout{Policy: req.Policy.Name, Text: req.Text, Replace: c.Replace}
	if !c.Previous && !c.Stored {
		checkout.File = c.File
	}
	var err error
	if checkout.Applied, err = (target.State{Home: home, Policy: req.Policy.Name}).AppliedText(); err != nil {
		return err
	}
	if err = a.Work.State.Accept(checkout); err != nil && c.Plan {
		fmt.Fprintf(app.Escaped{To: a.Stderr}, "cotalctl: note: without --plan this run is refused: %s\n", err)
		return nil
	}
	return err
}

// handOut writes the manifests, and the copies of a state's credentials.
func (c *ApplyCmd) handOut(a *app.App, from *secrets.Target, req target.Request) error {
	if c.Plan || from.Holders == nil {
		return nil
	}
	return a.Work.State.Then(func() (err error) {
		if c.Manifests != "" {
			if err = from.WriteManifests(a.Ctx, req.Policy, c.Manifests); err == nil && !c.JSON() {
				app.PrintLines(a.Stdout, "the manifests in "+show.Path(c.Manifests)+" are up to date; give --manifests to every apply")
			}
		}
		if a.Work.State != nil && a.Given["out"] {
			if err = cmp.Or(err, from.WriteCopies(a.Ctx, req.Policy.Name, kong.ExpandPath(c.Out))); err == nil && !c.JSON() {
				app.PrintLines(a.Stdout, "copies of the credentials are in "+show.Path(c.Out))
			}
		}
		return err
	})
}
