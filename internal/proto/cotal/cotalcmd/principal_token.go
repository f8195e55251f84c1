package cotalcmd

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// exchangeFlags say how to reach the plane's token exchange over HTTP.
type exchangeFlags struct {
	Plane   string `required:"" env:"COTALCTL_PLANE" help:"URL of the plane's exchange." placeholder:"URL"`
	PlaneCA string `name:"plane-ca" help:"CA certificates that the plane is checked against. Default: the system's." placeholder:"FILE"`
}

// holder returns a client that presents the token in a file.
func (f exchangeFlags) holder(a *app.App, file string) (*api.Client, error) {
	text, err := a.Files.Read(file, identity.MaxToken)
	if err != nil {
		return nil, err
	}
	return f.presenting(a, file, text)
}

// presenting is holder for the text of the file.
func (f exchangeFlags) presenting(a *app.App, file string, text []byte) (*api.Client, error) {
	token, config := strings.TrimSpace(string(text)), &tls.Config{}
	if isInvitation(text) {
		invitation, err := api.ParseInvitation(token)
		if err != nil {
			return nil, exit.Usage(fmt.Errorf("%s: %w", show.Path(file), err), "copy the whole file that --invite has written")
		}
		token, f.Plane = invitation.Secret, invitation.Plane
		if invitation.Pin != "" {
			config, f.PlaneCA = exchange.Pinned(invitation.Pin), ""
		}
	}
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r >= unicode.MaxASCII }) {
		return nil, exit.Usage(fmt.Errorf("%s does not contain exactly one token or secret", show.Path(file)), "a .creds file needs no exchange")
	}
	if f.PlaneCA != "" {
		pem, err := source.ReadFile(f.PlaneCA)
		if err != nil {
			return nil, err
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, exit.Usage(fmt.Errorf("%s contains no certificate in PEM format", show.Path(f.PlaneCA)), "")
		}
	}
	client, err := api.Holder(f.Plane, token, config)
	if err != nil {
		return nil, err
	}
	return client, nil
}

type principalTokenCmd struct {
	Identity    string `arg:"" help:"File with an OIDC token or an agent's secret; - is standard input." placeholder:"FILE"`
	Out         string `short:"o" required:"" help:"File to write the login token to." placeholder:"FILE"`
	Actor       string `help:"With an OIDC token: which of your principals to be. Default: your only one." placeholder:"NAME"`
	View        string `help:"With an OIDC token: log in with this profile instead of agent." placeholder:"NAME"`
	SentinelOut string `help:"Also write the sentinel, which a client presents with its login token." placeholder:"FILE"`
	exchangeFlags
}

func (principalTokenCmd) Help() string {
	return app.Examples("cotalctl principal token bob.secret --plane http://127.0.0.1:4280 -o bob.token") + "\n\n" +
		"It needs no space directory. See cotalctl explain plane for how a client connects with the login token."
}

func (c *principalTokenCmd) Run(a *app.App) error {
	if err := c.checkFiles(); err != nil {
		return err
	}
	client, err := c.holder(a, c.Identity)
	if err != nil {
		return err
	}
	bearer, err := api.Exchange.Call(a.Ctx, client, api.Login{Actor: c.Actor, View: c.View})
	if err != nil {
		return err
	}
	return c.store(a, bearer)
}

func (c *principalTokenCmd) store(a *app.App, bearer api.Bearer) (err error) {
	if c.SentinelOut != "" {
		err = files.Replace(c.SentinelOut, []byte(bearer.Sentinel))
	}
	if err == nil {
		err = files.Replace(c.Out, []byte(bearer.Token+"\n"))
	}
	if err == nil {
		app.PrintLines(a.Stdout, fmt.Sprintf("%s: login token of %s, expires %s", show.Path(c.Out), bearer.Principal, bearer.Expires.Format(time.RFC3339)))
		fmt.Fprintln(a.Stdout, "connect with the sentinel (principal token --sentinel-out), a random user ID and the inbox prefix _INBOX_<ID>")
		fmt.Fprintf(a.Stdout, "  nats --creds %s -s \"nats://$(openssl rand -hex 16):$(cat %s)@HOST:PORT\"\n",
			show.Arg(cmp.Or(c.SentinelOut, "sentinel.creds")), show.Arg(c.Out))
	}
	return err
}

func (c *principalTokenCmd) checkFiles() error {
	same := func(other string) bool { return other != "" && kong.ExpandPath(other) == kong.ExpandPath(c.Out) }
	if slices.Contains([]string{"", "-", "text", "json"}, c.Out) || same(c.Identity) || same(c.SentinelOut) {
		return exit.Usage(fmt.Errorf("-o must name a separate file for the login token, not %q", c.Out), "for example -o bob.token")
	}
	switch old, err := target.ReadFile(c.Out); {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	case len(old) > 0 && !strings.HasPrefix(string(old), "eyJ"): // every JWT begins with this prefix
		return exit.Refused(fmt.Errorf("%s contains something other than a login token", show.Path(c.Out)), "name another file, or remove it first")
	case c.SentinelOut != "":
		return flags.CheckCredsFile(c.SentinelOut)
	}
	return nil
}
