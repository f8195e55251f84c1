package logincmd

import (
	"cmp"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/explain"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/login/rows"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type calloutExplainCmd struct {
	Token     string `xor:"identity" help:"Token or static bearer; - reads it from standard input." placeholder:"T"`
	TokenFile string `xor:"identity" help:"File that holds the token." placeholder:"FILE"`
	Cert      string `xor:"identity" help:"Client certificate in PEM, followed by its intermediates." placeholder:"FILE"`
	User      string `help:"User name that the client connects with, where it is the inbox id. Default: a sample." placeholder:"ID"`
	Reader    string `name:"reader-creds" aliases:"reader" default:"callout/reader.creds" help:"With --server: credential that reads them. Default: ${default}." placeholder:"FILE"`
	flags.TimeoutFlag
	flags.ConnectionFlags `set:"server_help=Read the entries under must from these servers. Default: they are only listed."`
	flags.LoginsFlags
	flags.OutputFlag
}

func (calloutExplainCmd) Help() string {
	return app.Examples("cotalctl callout explain logins.yaml --token-file alice.token") + "\n\n" +
		"The token is verified as at a login, and never printed. No NATS server is contacted without --server. " +
		"The exit code is 3 for a refusal."
}

func (c *calloutExplainCmd) Run(a *app.App) error {
	return c.Use(a, flags.Reading(&c.Contract, &c.Logins, &c.Reader, &c.TokenFile, &c.Cert), c.run)
}

func (c *calloutExplainCmd) run(a *app.App) error {
	presented, err := c.presented(a)
	if err != nil {
		return err
	}
	rules, err := c.Load(a)
	if err != nil {
		return err
	}
	records := loader.Records{At: target.State{Home: record.Home(c.Dir), Policy: rules.Space}}
	records.AddTo(rules)
	e, err := explain.Login(a.Ctx, rules, presented, c.User, a.Now())
	if err != nil {
		return err
	}
	if c.NamesServers() && len(e.Must) > 0 {
		if err := c.readRows(a, rules, e); err != nil {
			return err
		}
	}
	if r := e.Refusal; r != nil && (r.Reason == identity.KeysUnavailable || r.Reason == rows.Unavailable) { // the token could not be checked
		return exit.Failed(errors.New(e.Refusal.Detail), e.Refusal.Hint)
	}
	if _, err := os.Stat(c.Token); err == nil && e.Issuer == "" {
		e.Refusal.Hint = "--token takes the token itself; for a file, use --token-file"
	}
	return cmp.Or(a.Print(c.JSON(), e, func() { e.Write(app.Escaped{To: a.Stdout}) }), app.FindingsIf(!e.Admitted))
}

func (c *calloutExplainCmd) presented(a *app.App) (p identity.Presented, err error) {
	token := []byte(c.Token)
	switch {
	case c.Cert != "":
		return c.certificate(a)
	case c.Token == source.StdinPath || c.TokenFile == source.StdinPath:
		token, err = a.Files.Text(source.StdinPath, source.MaxBytes)
	case c.TokenFile != "":
		if _, err := os.Stat(c.TokenFile); err != nil { // do not print the name: it may be the token itself
			return p, exit.Failed(fmt.Errorf("--token-file: %w", errors.Unwrap(err)), "name a file, or give the token itself with --token")
		}
		token, err = a.Files.Text(c.TokenFile, source.MaxBytes)
	}
	switch p.Token = strings.TrimSpace(string(token)); {
	case p.Token != "" || err != nil:
	case c.TokenFile != "":
		err = exit.Usage(errors.New("--token-file: the file is empty"), "write the token into it")
	default:
		err = exit.Usage(errors.New("no token or certificate was given"), "use --token, --token-file or --cert")
	}
	return p, err
}

func (c *calloutExplainCmd) certificate(a *app.App) (identity.Presented, error) {
	data, err := a.Files.Text(c.Cert, source.MaxBytes)
	var chain []string
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			chain = append(chain, string(pem.EncodeToMemory(block)))
		}
	}
	if err == nil && chain == nil {
		err = exit.Failed(fmt.Errorf("%s holds no certificate", show.Path(c.Cert)), "give the client's certificate in PEM, not its key")
	}
	return identity.Presented{Chains: [][]string{chain}}, err
}

func (c *calloutExplainCmd) readRows(a *app.App, rules *login.Rules, e *explain.Explanation) error {
	servers, err := a.Work.Servers(a.Ctx, c.Ask(workspace.Named, c.Timeout))
	if err != nil {
		return err
	}
	credential, err := readerCredential(a, rules, c.Reader)
	if err != nil {
		return err
	}
	nc, err := connect.To(a.Ctx, servers.URLs, servers.Within(append(credential.Options, connect.Quiet())...)...)
	if err != nil {
		return connect.Explained(connect.Redacted(servers.URLs), err)
	}
	defer nc.Close()
	ctx, cancel := context.WithTimeout(a.Ctx, servers.Timeout)
	defer cancel()
	e.Check(ctx, rows.New(nc), a.Now())
	return nil
}
