package cotalcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/endpointfile"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/handles"
	"github.com/cotalctl/cotalctl/wire"
)

// RedeemedProfile is the profile of a redeemed handle.
const RedeemedProfile = "redeemed"

type HandleCmd struct {
	Compile HandleCompileCmd `cmd:"" next:"handle sign" help:"Print the permissions that redeeming a capability handle would grant."`
	Check   handleCheckCmd   `cmd:"" next:"handle register,handle redeem" help:"Check that each handle of a chain grants no more than its parent."`

	Sign     handleSignCmd     `cmd:"" next:"handle check,handle register" help:"Sign a handle with an issuer's key."`
	Register handleRegisterCmd `cmd:"" next:"handle redeem" help:"Activate a sturdy handle."`
	Redeem   handleRedeemCmd   `cmd:"" next:"handle revoke,handle close" help:"Exchange a chain of handles for a short-lived login token."`
	Revoke   handleRevokeCmd   `cmd:"" next:"login list" help:"Revoke a handle and everything derived from it."`
	Close    handleCloseCmd    `cmd:"" next:"login list" help:"Close the session that a session grant opened."`
}

type HandleCompileCmd struct {
	File     string   `arg:"" help:"Capability handle (JSON)." placeholder:"FILE"`
	Commands []string `required:"" help:"The commands of the handle's endpoints: a serve file with targets, or a list of endpoints in that form. Repeatable." placeholder:"REGISTRY" sep:"none"`
	Set      []string `help:"Parameter: connId, or the owner, actor and uid that the handle's holder must have." placeholder:"k=v" sep:"none"`
	Space    string   `help:"Space that the handle must be bound to. Default: the handle's own." placeholder:"NAME"`
	flags.DirFlag
	flags.ContractFlags
	flags.OutputFlag
}

func (HandleCompileCmd) Help() string {
	return app.Examples(app.ExampleServe, app.ExampleHandle, "cotalctl handle compile handle.json --commands serve.yaml") + "\n\n" +
		"A registry is a serve file, such as\n\n" +
		"  name: com.acme.deploy\n  instance: a1a1a1a1a1a1a1a1a1a1a1a1a1\n  epoch: \"3\"\n  commands:\n" +
		"    - {name: status, class: ephemeral, rails: [one, all, inst], targets: [untargeted]}\n" +
		"    - {name: start, class: journal, action: true, targets: [self, owner, handle]}\n\n" +
		"or a list of such endpoints, in the file itself or below endpoints:, of which only the name and the commands are read. " +
		"rails are one, all, inst (default one and inst) of an ephemeral command; targets are [untargeted], or modes of self, owner, " +
		"child, ledger, handle. cotalctl explain handles describes every key.\n\n" +
		"It verifies nothing: neither signature, issuer, revocation, time, nor the target's lifecycle.\n\n" +
		"Exit codes: 0 clean, 1 the handle is contract-invalid or cannot be read, 2 usage, 3 the handle is bound to another space or holder."
}

func (c *HandleCompileCmd) Run(a *app.App) error {
	handle, err := readHandle(a, c.File)
	if err != nil {
		return err
	}
	reg, err := endpointfile.ReadRegistry(a.Files, c.Commands)
	if err != nil {
		return err
	}
	if c.Space != "" && c.Space != handle.Space {
		return exit.Refused(fmt.Errorf("%s: the handle is bound to space %s, not %s", handles.Placed(c.File, handle, "space"), handle.Space, c.Space),
			"a handle is valid in only one space (§13.6)")
	}
	conferral, err := handle.Confer(reg)
	if err != nil {
		return handles.Faults(c.File, err)
	}
	ct, topology, _, err := c.LoadFor(a, c.Dir, handle.Space, record.MayBeFree)
	if err != nil {
		return err
	}
	profile, ok := ct.Profiles[RedeemedProfile]
	if !ok {
		return exit.Failed(fmt.Errorf("contract %s declares no profile %s, so a handle can grant nothing", ct.Name, RedeemedProfile),
			"name another with --contract")
	}
	in, err := handles.Input(c.File, c.Set, handle, profile, conferral)
	if err != nil {
		return err
	}
	set, scope, err := handles.Compile(ct, topology, profile, in)
	if err != nil {
		return err
	}
	doc, err := credential.Document(ct, set, profile, scope)
	if err != nil {
		return err
	}
	out := &handleDocument{Document: doc, Reads: []handleRead{}}
	for _, r := range conferral.Reads {
		out.Reads = append(out.Reads, handleRead{r.Endpoint, r.Subtree})
	}
	if c.JSON() {
		return app.WriteJSON(a.Stdout, out)
	}
	app.PrintSet(a.Stdout, doc)
	printReads(a.Stdout, out.Reads)
	return nil
}

// handleDocument is a permission document plus the handle's read grants, which have no subject.
type handleDocument struct {
	*compile.Document
	Reads []handleRead `json:"reads"` // record subtrees that the read service allows
}

type handleRead struct {
	Endpoint string `json:"endpoint"`
	Subtree  string `json:"subtree"`
}

func printReads(w io.Writer, reads []handleRead) {
	if len(reads) > 0 {
		fmt.Fprintf(w, "\nreads, through the read mediator:\n")
	}
	for _, r := range reads {
		fmt.Fprintf(w, "  %s  [%s]\n", r.Subtree, r.Endpoint)
	}
}

func readHandle(a *app.App, file string) (*wire.Handle, error) {
	text, err := a.Files.Text(file, source.MaxBytes)
	if err != nil {
		return nil, err
	}
	h, err := wire.ParseHandle(text)
	return h, handles.Faults(file, err)
}

type handleCheckCmd struct {
	Chain []string `arg:"" help:"Capability handles (JSON), parents first." placeholder:"CHAIN.json"`
	flags.OutputFlag
}

func (handleCheckCmd) Help() string {
	return app.Examples(app.ExampleHandle, "cotalctl handle check handle.json") + "\n\n" +
		"Give the chain from its root: cotalctl handle check root.json child.json grandchild.json. Every handle must be within the one before " +
		"it: endpoint, instance, commands, mode, target, read subtrees, space, validity window, sturdiness; " +
		"and must name it by digest. A widening is shown with a subject that the child allows and its parent does not.\n\n" +
		"It verifies no signature, issuer, revocation or time.\n\n" +
		"Exit codes: 0 contained, 1 a handle is contract-invalid or cannot be read, 2 usage, 3 a widening or a broken link."
}

func (c *handleCheckCmd) Run(a *app.App) error {
	if len(c.Chain) > wire.MaxChain {
		return exit.Usage(fmt.Errorf("the chain has %d handles; the limit is %d", len(c.Chain), wire.MaxChain), "")
	}
	chain := make([]*wire.Handle, len(c.Chain))
	var errs problem.Problems
	for i, file := range c.Chain {
		h, err := readHandle(a, file)
		var problems problem.Problems
		switch {
		case errors.As(err, &problems):
			errs = append(errs, problems...)
		case err != nil:
			return err
		}
		chain[i] = h
	}
	if err := errs.Err(); err != nil {
		return err
	}
	doc := handles.CheckChain(c.Chain, chain)
	return cmp.Or(a.Print(c.JSON(), doc, func() { handles.PrintChain(app.Escaped{To: a.Stdout}, doc) }), app.FindingsIf(!doc.OK))
}
