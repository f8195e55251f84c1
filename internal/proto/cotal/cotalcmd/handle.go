package cotalcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/policycmd"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/wire"
)

// RedeemedProfile is the profile of a redeemed handle.
const RedeemedProfile = "redeemed"

type HandleCmd struct {
	Compile HandleCompileCmd `cmd:"" next:"handle sign" help:"Print the permissions that redeeming a capability handle would give."`
	Check   handleCheckCmd   `cmd:"" next:"handle register,handle redeem" help:"Check that each handle of a chain grants no more than its parent."`

	Sign     handleSignCmd     `cmd:"" next:"handle check,handle register" help:"Sign a handle with an issuer's key."`
	Register handleRegisterCmd `cmd:"" next:"handle redeem" help:"Put a sturdy handle into force."`
	Redeem   handleRedeemCmd   `cmd:"" next:"handle revoke,handle close" help:"Exchange a chain of handles for a short-lived bearer."`
	Revoke   handleRevokeCmd   `cmd:"" next:"login list" help:"Revoke a handle and all that came from it."`
	Close    handleCloseCmd    `cmd:"" next:"login list" help:"End the session that a session grant opened."`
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
	reg, err := readRegistry(a, c.Commands)
	if err != nil {
		return err
	}
	if c.Space != "" && c.Space != handle.Space {
		return exit.Refused(fmt.Errorf("%s: handle is bound to space %s, want %s", placed(c.File, handle, "space"), handle.Space, c.Space),
			"space binds a handle to one space (§13.6)")
	}
	conferral, err := handle.Confer(reg)
	if err != nil {
		return faults(c.File, err)
	}
	ct, topology, _, err := c.LoadFor(a, c.Dir, handle.Space, space.MayBeFree)
	if err != nil {
		return err
	}
	profile, ok := ct.Profiles[RedeemedProfile]
	if !ok {
		return exit.Failed(fmt.Errorf("contract %s declares no profile %s, so a handle can grant nothing", ct.Name, RedeemedProfile),
			"name another with --contract")
	}
	in, err := c.Input(handle, profile, conferral)
	if err != nil {
		return err
	}
	set, scope, err := CompileHandle(ct, topology, profile, in)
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
	policycmd.PrintSet(a.Stdout, doc)
	printReads(a.Stdout, out.Reads)
	return nil
}

// handleDocument is a permission document plus the handle's read grants, which have no subject.
type handleDocument struct {
	*compile.Document
	Reads []handleRead `json:"reads"` // record subtrees that the read mediator allows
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
	return h, faults(file, err)
}

// placed returns the file position of a JSON path in a handle.
func placed(file string, h *wire.Handle, path string) problem.Pos {
	line, col := h.Place(path)
	return problem.Pos{File: file, Line: line, Col: col}
}

// Input combines the handle's parameters with those of --set, which must not name another holder.
func (c *HandleCompileCmd) Input(h *wire.Handle, profile *contract.Profile, conferral *wire.Conferral) (compile.Input, error) {
	in := compile.Input{Values: conferral.Params, Pos: map[string]problem.Pos{}}
	for param, path := range conferral.Paths {
		if pos := placed(c.File, h, path); pos.Line > 0 {
			in.Pos[param] = pos
		}
	}
	set, err := compile.ParseSet(profile, c.Set)
	if err != nil {
		return in, exit.Usage(err, "")
	}
	for _, name := range sorted.Keys(set) {
		given, signed := in.Values[name]
		switch {
		case !signed:
			in.Values[name] = set[name]
		case name == "capabilities" || name == "reads":
			return in, exit.Usage(fmt.Errorf("--set %s, got a value, want none: the handle says what it grants", name), "")
		case given != set[name]:
			return in, exit.Refused(fmt.Errorf("%s: handle is bound to the holder %s of lifecycle %s, got %s %v, want %v", placed(c.File, h, "holder"),
				h.Holder.Principal, h.Holder.LifecycleUID, name, set[name], given),
				"only its holder may present or redeem a handle (§13.6)")
		}
	}
	return in, nil
}

// CompileHandle compiles the profile for a handle's parameters.
func CompileHandle(ct *contract.Contract, topology *contract.Topology, profile *contract.Profile,
	in compile.Input) (*compile.PermissionSet, *compile.Scope, error) {
	account, err := space.AccountOf(ct, topology, profile, "")
	if err != nil {
		return nil, nil, err
	}
	scope, err := credential.NewScope(ct, topology, profile, in)
	if err != nil {
		return nil, nil, err
	}
	sets, err := credential.Granted(ct, topology, scope, profile, []string{account})
	if err != nil {
		return nil, nil, err
	}
	return sets[0], scope, nil
}

type handleCheckCmd struct {
	Chain []string `arg:"" help:"Capability handles (JSON), parents first." placeholder:"CHAIN.json"`
	flags.OutputFlag
}

func (handleCheckCmd) Help() string {
	return app.Examples(app.ExampleHandle, "cotalctl handle check handle.json") + "\n\n" +
		"Give the chain from its root: cotalctl handle check root.json child.json grandchild.json. Every handle must be within the one before " +
		"it: endpoint, instance, commands, mode, target, read subtrees, space, validity window, sturdiness; " +
		"and must name it by digest. A widening is shown with a subject that the child admits and its parent does not.\n\n" +
		"It verifies no signature, issuer, revocation or time.\n\n" +
		"Exit codes: 0 contained, 1 a handle is contract-invalid or cannot be read, 2 usage, 3 a widening or a broken link."
}

// chainDocument is the JSON form of a check.
type chainDocument struct {
	Schema    string     `json:"schema"`
	Links     []link     `json:"links"`
	Widenings []widening `json:"widenings"`
	OK        bool       `json:"ok"`
}

type link struct {
	File   string `json:"file"`
	ID     string `json:"id"`
	Holder string `json:"holder"`
	Digest string `json:"digest"`
}

type widening struct {
	File    string `json:"file"`
	Line    int    `json:"line"`
	Col     int    `json:"col"`
	Path    string `json:"path"`
	Rule    string `json:"rule"`
	What    string `json:"what"`
	Witness string `json:"witness"`
	Parent  string `json:"parent"` // file of the parent; "" for the first link
}

// subject returns the path, plus the rule unless the path ends in it: "grants[0].commands[1]: mode", "space".
func (w *widening) subject() string {
	if last := w.Path[strings.LastIndexByte(w.Path, '.')+1:]; last == w.Rule {
		return w.Path
	}
	return strings.TrimPrefix(w.Path+": "+w.Rule, ": ")
}

func (c *handleCheckCmd) Run(a *app.App) error {
	if len(c.Chain) > wire.MaxChain {
		return exit.Usage(fmt.Errorf("chain, got %d handles, want at most %d", len(c.Chain), wire.MaxChain), "")
	}
	handles := make([]*wire.Handle, len(c.Chain))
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
		handles[i] = h
	}
	if err := errs.Err(); err != nil {
		return err
	}
	doc := checkChain(c.Chain, handles)
	return cmp.Or(a.Print(c.JSON(), doc, func() { printChain(a.Stdout, doc) }), app.FindingsIf(!doc.OK))
}

func checkChain(files []string, handles []*wire.Handle) *chainDocument {
	doc := &chainDocument{Schema: "cotalctl/handle-chain/v1", Links: []link{}, Widenings: []widening{}}
	for i, h := range handles {
		doc.Links = append(doc.Links, link{files[i], h.ID, h.Holder.Principal.Dot() + "." + h.Holder.LifecycleUID, h.Digest})
		parent, found := "", []wire.Widening{}
		switch {
		case i > 0:
			parent, found = files[i-1], wire.Widenings(handles[i-1], h)
		case h.ParentDigest != "":
			found = append(found, wire.Widening{Path: "parentDigest", Rule: "link", What: "the first handle has a parent; give the whole chain"})
		}
		for _, w := range found {
			line, col := h.Place(w.Path)
			doc.Widenings = append(doc.Widenings, widening{files[i], line, col, w.Path, w.Rule, w.What, w.Witness, parent})
		}
	}
	doc.OK = len(doc.Widenings) == 0
	return doc
}

func printChain(w io.Writer, doc *chainDocument) {
	for _, f := range doc.Widenings {
		fmt.Fprintf(w, "%s:%d:%d: %s: %s\n", f.File, f.Line, f.Col, f.subject(), f.What)
		if f.Witness != "" {
			fmt.Fprintf(w, "  admits   %s\n", f.Witness)
		}
		if f.Parent != "" {
			fmt.Fprintf(w, "  parent   %s\n", f.Parent)
		}
	}
	if doc.OK {
		fmt.Fprintf(w, "%d handles, each within its parent; nothing is verified\n", len(doc.Links))
	}
}
