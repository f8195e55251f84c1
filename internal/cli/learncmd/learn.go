// Package learncmd is cotalctl learn.
package learncmd

import (
	"errors"
	"fmt"
	"slices"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
)

type LearnCmd struct {
	Args     []string       `arg:"" optional:"" name:"what" sep:"none" help:"After --, a program and its arguments. Otherwise a server's log, or with --unused credentials."`
	Policy   string         `default:"policy.yaml" help:"Policy file to write, extend or check. Default: policy.yaml." placeholder:"FILE"`
	Profile  string         `help:"Profile that gets the lines. Default: the program's name." placeholder:"NAME"`
	Set      []string       `help:"Value of a placeholder in this run: with user=alice, the token alice becomes {user}." placeholder:"k=v" sep:"none"`
	ListUser string         `help:"Also list this user under the profile, so that apply issues or adopts its login." placeholder:"NAME"`
	Listen   string         `help:"Loopback address of the relay, for programs that you start yourself. Default: a free port." placeholder:"HOST:PORT"`
	For      flags.WaitFlag `help:"Stop watching after this time. Default: when the program ends, or at Ctrl-C." placeholder:"DURATION"`
	Coarse   bool           `help:"First step for a user as found: keep the stores and subject families that it uses."`
	Check    bool           `help:"Write nothing; name each operation that the policy would refuse."`
	Yes      bool           `short:"y" help:"Write the policy without asking. Without a terminal, learn never asks."`
	Grant    []string       `enum:"words,acks,create,refused,waive,keys" help:"Answer yes to the questions about: words, acks, create, refused, waive, keys." placeholder:"TOPIC"`
	Unused   bool           `help:"List the permissions of the given credentials that are not used while learn watches."`
	flags.OutputFlag
	flags.ConnectionFlags `set:"server_help=Server URLs. Default: an embedded broker with the policy's streams and buckets."`

	User  []string    `group:"With a log:" help:"Read only the connections of this user or client name; repeatable." placeholder:"NAME" sep:"none"`
	In    string      `group:"With a log:" type:"path" help:"The server's configuration, which says whose a key or variable is. Default: the one beside the policy that it was applied to." placeholder:"FILE"`
	Watch unusedFlags `group:"With --unused:" embed:""`
}

func (LearnCmd) Help() string {
	return app.Examples("cotalctl learn --yes -- ./billing", "cotalctl learn --check -- ./billing") +
		"\n\nThe program must connect to $NATS_URL. A policy with environments needs --env. " +
		"Exit 1 if the result is partial, 3 if a question is open or --check finds a refusal."
}

func (c *LearnCmd) Run(a *app.App, line *kong.Context) error {
	const hint = "cotalctl learn -- PROGRAM, cotalctl learn --listen 127.0.0.1:4333, or cotalctl learn LOGFILE"
	var command []string
	if i := slices.Index(line.Args, "--"); i >= 0 {
		command = line.Args[i+1:]
	}
	if err := c.refuseOtherModes(a, len(command) == 0 && len(c.Args) > 0); err != nil {
		return err
	}
	if err := flags.CheckServerList(c.Server); err != nil {
		return err
	}
	switch {
	case c.Policy == "" || c.Policy == "-":
		return exit.Usage(fmt.Errorf("--policy must be a file, not %q", c.Policy), "leave it out for policy.yaml")
	case c.Server == "" && a.Given["server"]:
		return exit.Usage(errors.New("--server is empty"), "give it a URL; is a shell variable not set?")
	case c.Context == "" && a.Given["context"]:
		return exit.Usage(errors.New("--context is empty"), "give it a name; is a shell variable not set?")
	case c.Unused && len(command) > 0:
		return exit.Usage(errors.New("--unused watches a server and runs no program"), "name credentials without --")
	case c.Unused:
		need := flags.Reading(&c.Watch.Contract, flags.Each(c.Args, &c.Watch.Creds)...)
		need.Alone = need.Alone || c.Watch.Creds != ""
		return c.Watch.Use(a, need, c.unused)
	case len(command) > 0 && len(c.Args) > len(command):
		return exit.Usage(fmt.Errorf("name either the log %s or a program, not both", c.Args[0]), hint)
	case len(command) == 0 && len(c.Args) > 0:
		return c.readLog(a)
	case len(command) == 0 && c.Listen == "":
		return exit.Usage(errors.New("nothing to watch"), hint)
	case !c.NamesServers() && c.ConnectionFlags != flags.ConnectionFlags{}:
		return exit.Usage(errors.New("the TLS flags need --server"), "the embedded broker has no TLS")
	}
	return c.watch(a, command)
}
