package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

type mintCmd struct {
	Profile string       `arg:"" help:"Profile to mint."`
	Out     string       `short:"o" required:"" help:"File to write the credential to. An older credential in it is replaced." placeholder:"FILE"`
	Space   string       `help:"Space. Default: the directory's only one." placeholder:"NAME"`
	Account string       `help:"Account of the topology. Default: the profile's own." placeholder:"NAME"`
	Scoped  string       `help:"Mint with this scoped signing key. The credential then has only tags, and connId is its public key. Default for a policy: the profile's." placeholder:"NAME"`
	Key     string       `help:"Reuse the user key from this .creds or seed file. Default: a new key." placeholder:"FILE"`
	TTL     lifetimeFlag `help:"Lifetime, such as 10m, 12h or 30d. Default: the profile's." placeholder:"DURATION"`
	Gate    int          `help:"Largest size of the user JWT in bytes; less than the contract's max_control_line allows. Default: the profile's." placeholder:"BYTES"`
	Server  string       `group:"Connection:" help:"Run the doctor's checks on these servers first. Default: no check." placeholder:"URL[,URL…]"`

	ContextOut string `help:"Write a context for the nats command. Default for a policy: web.json beside web.creds." placeholder:"FILE"`
	NoContext  bool   `help:"Write no context for the nats command."`
	timeoutFlag
	tlsFlags
	fitFlags
	dirFlag
	paramFlags
}

func (mintCmd) Help() string {
	return examples(policyStart[:3]...) + "\n\n" +
		"Give each {placeholder} of the profile with --set. See cotalctl explain credentials.\n\n" +
		examplesInSpace("cotalctl mint agent "+exampleAgent+" \\\n  --set 'allowSubscribe=team.>' --set allowPublish=team.backend -o alice.creds") + "\n\n" +
		"No broker needs to run. With --server, nothing is minted if a check fails. connId defaults to the new user key. The file is written " +
		"whole or not at all, mode 0600."
}

func (c *mintCmd) Run(a *app) error {
	if err := c.checkServer(a); err != nil {
		return err
	}
	if a.given["key"] && c.Key == "" {
		return exit.Usage(errors.New("--key, got nothing, want a file"), "leave it out to mint a new user")
	}
	if err := checkTarget(c.Out); err != nil {
		return err
	}
	if err := c.checkContext(a); err != nil {
		return err
	}
	r, err := c.request(c.params(a), c.fitFlags.before(a, "", c.Timeout), a.given["gate"])
	if err != nil {
		return err
	}
	m, err := space.Mint(a.env(), r)
	if err != nil {
		return err
	}
	natsContext, err := c.contextFor(a, m)
	if err != nil {
		return err
	}
	if err := files.Replace(c.Out, m.Text); err != nil {
		return err
	}
	c.report(a, m)
	if natsContext != nil {
		if err := c.writeContext(a, natsContext); err != nil {
			return err
		}
	}
	c.reportNext(a, m)
	return nil
}

func (c *mintCmd) request(params space.Params, fit space.FitRequest, gated bool) (space.MintRequest, error) {
	opts, err := c.tlsFlags.options()
	r := space.MintRequest{Dir: c.Dir, Space: c.Space, Profile: c.Profile, Account: c.Account, Scoped: c.Scoped, KeyFile: c.Key,
		Params: params, TTL: time.Duration(c.TTL), Server: c.Server, Timeout: c.Timeout.duration(), Options: opts, Out: c.Out, Fit: fit}
	if gated {
		r.Gate = &c.Gate
	}
	return r, err
}

// checkTarget checks that a credential may be written to path. It rejects a format's name, anything but a regular file, and a file with
// other content.
func checkTarget(path string) error {
	switch path {
	case "", "-", "text", "json":
		return exit.Usage(fmt.Errorf("-o, got %q, want a file name", path), "a credential is written to a file of its own, for example -o alice.creds")
	}
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return exit.Failed(fmt.Errorf("%s is not a regular file", show.Path(path)), "name a file that does not exist, or a credential to replace")
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, int64(4*(1+len(credsHead))))) // room for a byte order mark and the first line, even in UTF-32
	if err != nil {
		return err
	}
	text, _ := source.Text(path, head)
	if len(head) > 0 && !bytes.HasPrefix(text, []byte(credsHead)) && !bytes.HasPrefix(text, []byte(mint.PlaneHead)) {
		return exit.Refused(fmt.Errorf("%s holds something other than a credential", show.Path(path)), "name another file, or remove it first")
	}
	return nil
}

// credsHead begins every .creds file.
const credsHead = "-----BEGIN NATS USER JWT-----"

// checkServer rejects the server flags if there is no --server.
func (c *mintCmd) checkServer(a *app) error {
	if err := c.fitFlags.check(a); err != nil || c.Server != "" {
		return err
	}
	if a.given["server"] { // probably an unset shell variable, which must not skip the doctor
		return exit.Usage(errors.New("--server, got nothing, want a URL"), "leave it out to mint without checking servers")
	}
	return a.refuseFlags("needs --server", "name a server with --server URL, or leave it out",
		"servers", "cluster", "skip-doctor", "timeout", "tlsca", "tlscert", "tlskey")
}
