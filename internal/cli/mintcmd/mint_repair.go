package mintcmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// mintRepair is mint --repair, whose argument is a kind of repair.
func (c *MintCmd) mintRepair(a *app.App) error {
	err := a.RefuseFlags("cannot be used with --repair", "leave it out", "scoped", "key", "gate", "context-out", "servers", "cluster", "skip-doctor",
		"set", "params")
	if err := cmp.Or(err, flags.CheckCredsFile(c.Out)); err != nil {
		return err
	}
	if err := flags.CheckFolderOf(c.Out); err != nil {
		return err
	}
	servers, err := a.Work.Servers(a.Ctx, c.Ask(workspace.Remembered, c.Timeout))
	if err != nil {
		return err
	}
	if servers.URLs, err = workspace.OrBroker(a.Ctx, servers.URLs, c.Dir); err != nil {
		return err
	}
	m, err := minting.Repair(a.Env(), minting.RepairRequest{Request: space.On(servers, c.Dir, c.Space), Kind: c.Profile, Account: c.Account,
		TTL: time.Duration(c.TTL)})
	if err != nil {
		return err
	}
	if err := files.Replace(c.Out, m.Text); err != nil {
		return err
	}
	app.PrintLines(a.Stdout, fmt.Sprintf("%s: repair (%s) of space %s, user %s, expires %s", show.Path(c.Out), c.Profile, m.Space, m.Claims.Subject,
		textfmt.Stamp(time.Unix(m.Claims.Expires, 0))))
	example := map[string]string{
		minting.RepairServers: "server cluster peer-remove NAME",
		minting.RepairStreams: "stream cluster step-down STREAM",
		minting.RepairPurge:   "server account purge " + c.Account,
	}[c.Profile]
	switch c.Profile {
	case minting.RepairPurge:
		fmt.Fprintln(a.Stderr, "cotalctl: note: until it expires, this credential deletes the account's messages even if the account is put back")
	case minting.RepairServers:
		fmt.Fprintln(a.Stderr, "cotalctl: note: remove a server only while most of them run: otherwise the request fails, and may take effect later")
		fmt.Fprintln(a.Stderr, "cotalctl: note: "+census.OnlyIfOff)
	}
	a.Next("nats %s --creds %s --server %s%s", example, show.Arg(c.Out), show.Word(connect.Redacted(servers.URLs)), a.Repeat("tlsca", "tlscert", "tlskey"))
	return nil
}
