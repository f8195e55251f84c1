// Package logincmd has the commands of the auth callout: callout and login.
package logincmd

import (
	"errors"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/login/access"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type LoginCmd struct {
	List   loginListCmd   `cmd:"" next:"login revoke,login audit" help:"Show who is connected, and by which rule and entry."`
	Revoke loginRevokeCmd `cmd:"" next:"login list,login audit" help:"Deny the next login of a person, and drop their connections on every server."`
	Audit  loginAuditCmd  `cmd:"" next:"login revoke,revoke" help:"List every connection and issued credential that has no valid entry."`
}

type loginListCmd struct {
	Name string `arg:"" optional:"" help:"Only this name, such as web.alice, or its last part."`
	All  bool   `help:"Also show services: static users of profiles that no rule grants."`
	accessFlags
}

func (loginListCmd) Help() string {
	return app.Examples("cotalctl login list") + "\n\nExit 1 if a server did not answer: the list is then partial."
}

func (c *loginListCmd) Run(a *app.App) error {
	return c.Use(a, c.need(), c.run)
}

func (c *loginListCmd) run(a *app.App) error {
	return c.answer(a, access.Config{}, func(s *access.Session) (accessAnswer, error) { return s.List(a.Ctx, c.Name, c.All), a.Ctx.Err() })
}

type loginAuditCmd struct {
	Allow []string `sep:"none" help:"Name, user key or profile:NAME that needs no entry; repeatable." placeholder:"NAME"`
	rowReaderFlag
	accessFlags
}

func (loginAuditCmd) Help() string {
	return app.Examples("cotalctl login audit") + "\n\nExit 0 no finding, 3 findings, 1 the answer is partial."
}

func (c *loginAuditCmd) Run(a *app.App) error {
	return c.Use(a, c.need(&c.Reader), c.run)
}

func (c *loginAuditCmd) run(a *app.App) error {
	return c.answer(a, access.Config{Reader: c.Reader}, func(s *access.Session) (accessAnswer, error) { return s.Audit(a.Ctx, c.Allow) })
}

type rowReaderFlag struct {
	Reader string `name:"reader-creds" aliases:"reader" help:"Credential that reads the entries. Default: minted with the directory's key." placeholder:"FILE"`
}

type loginRevokeCmd struct {
	Name        string         `arg:"" optional:"" help:"Name or identity, as login list shows them."`
	Row         []string       `sep:"none" help:"Revoke this entry instead of a name; repeatable." placeholder:"KEY"`
	NameOnly    bool           `help:"Leave the issuer's subject alone, so that it still logs in under its other names."`
	AuthTimeout flags.WaitFlag `help:"Longest authorization timeout of the servers. Default: 2s, with TLS 3s." placeholder:"DURATION"`
	Kicker      string         `name:"kicker-creds" aliases:"kicker" help:"System credential that drops connections. Default: --creds, else the directory's." placeholder:"FILE"`
	Writer      string         `name:"writer-creds" aliases:"writer" help:"Credential that writes the entries. Default: minted with the directory's key." placeholder:"FILE"`
	rowReaderFlag
	accessFlags
}

func (loginRevokeCmd) Help() string {
	return app.Examples("cotalctl login revoke web.alice") +
		"\n\nExit 0 revoked on every server, 3 refused or other access remains, 1 not verified. It is safe to repeat."
}

func (c *loginRevokeCmd) Validate() error {
	if (c.Name == "") == (len(c.Row) == 0) {
		return errors.New("give either a name or --row")
	}
	return nil
}

func (c *loginRevokeCmd) Run(a *app.App) error {
	need := c.need(&c.Reader, &c.Writer, &c.Kicker)
	need.Access = state.Peeks
	return c.Use(a, need, c.run)
}

func (c *loginRevokeCmd) run(a *app.App) error {
	config := access.Config{Reader: c.Reader, Writer: c.Writer, Kicker: c.Kicker, AuthTimeout: c.AuthTimeout.Duration(), NameOnly: c.NameOnly}
	if shared := a.Work.State; shared != nil {
		config.Later = shared.Record
	}
	return c.answer(a, config, func(s *access.Session) (accessAnswer, error) { return s.Revoke(a.Ctx, c.Name, c.Row) })
}
