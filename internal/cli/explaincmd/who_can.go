package explaincmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

type WhoCanCmd struct {
	Op       string   `arg:"" enum:"publish,subscribe,read,write" help:"publish, subscribe, read or write."`
	Thing    string   `arg:"" help:"A subject. For read and write also STREAM, BUCKET or BUCKET/KEY; put stream:, kv: or object: in front to say which."`
	Paths    []string `arg:"" optional:"" help:"A policy file, credentials, nsc stores, server configurations. Default: the contract." placeholder:"PATH"`
	Account  string   `help:"Account that has the subject, stream or bucket. Default: each one." placeholder:"NAME"`
	Subjects []string `help:"Subjects of the stream, where no policy declares them." placeholder:"SUBJECT"`
	Verbose  bool     `short:"v" help:"Print every permission, and shorten no list of names."`
	At       string   `help:"Answer from the log for a past time, such as 2026-03-01T14:30Z, or 36h for that long ago." placeholder:"TIME"`
	logFlags
	flags.InputFlags
	flags.SurveyFlags
	flags.OutputFlag
}

func (WhoCanCmd) Help() string {
	return app.ExamplesInSpace("cotalctl who-can publish 'cotal.main.>' alice.creds") + "\n\nExit 1 if a file could not be read, or if nobody was found and the files do not show everything."
}

func (c *WhoCanCmd) Run(a *app.App) error {
	if a.Given["at"] {
		return c.Use(a, c.need(), c.run)
	}
	if flag := a.FirstGiven("conf", "nsc", "nsc-store", "nsc-keys"); flag != "" {
		return exit.Usage(fmt.Errorf("--%s is only for --at", flag), "for the present, name the configuration or the store as a path")
	}
	return c.Use(a, flags.Reading(&c.Contract, flags.Each(c.Paths, &c.Creds)...), c.run)
}

func (c *WhoCanCmd) run(a *app.App) error {
	q, err := whocan.Parse(c.Op, c.Thing, c.Subjects...)
	if err != nil {
		return exit.Usage(err, "name a subject such as orders.created, a stream such as ORDERS, or a key such as sessions/alice.cart")
	}
	q.Account, q.NoRows = c.Account, !c.JSON()
	s, notes, err := c.open(a)
	if err != nil {
		return err
	}
	if s.Estate == nil && len(c.Paths) == 0 && c.Contract == "" && s.AnySpace && policyfiles.IsMain(flags.LocalPolicy) {
		app.PrintLines(a.Stderr, "cotalctl: note: this is the answer for "+s.Contract.Name+"; to ask about "+flags.LocalPolicy+", name it")
	}
	c.noteStore(a, s)
	holders, err := whocan.Can(s, q)
	if err != nil {
		return exit.Usage(err, "check the name, and the files that follow it")
	}
	holders.Notes = slices.Insert(holders.Notes, 0, notes...)
	if c.Topology == "" && (s.AnySpace || c.Contract != "") {
		holders.AddTopologies(s, q)
	}
	return cmp.Or(a.Print(c.JSON(), holders, func() { holders.Write(a.Screen(), c.Verbose) }), app.PartialAnswer(holders.Missing()))
}

// noteStore points out a subject that is also the name of a stream or bucket, because "nobody" would mislead.
func (c *WhoCanCmd) noteStore(a *app.App, s *input.Input) {
	instead := map[string]string{"publish": "write", "subscribe": "read"}[c.Op]
	if instead == "" || s.Contract == nil {
		return
	}
	for _, store := range s.Contract.Resources {
		if store.Name.String() == c.Thing {
			fmt.Fprintf(a.Stderr, "cotalctl: note: this is the answer for a subject; for the store of that name, ask who-can %s %s\n", instead, c.Thing)
			return
		}
	}
}

func (c *WhoCanCmd) open(a *app.App) (s *input.Input, notes []string, err error) {
	if a.Given["at"] {
		return c.openPast(a)
	}
	if c.Seen, err = c.SurveyUsers(a, c.Paths); err == nil {
		s, err = c.Open(a, c.OrMesh(a, c.Paths)...)
	}
	return s, nil, err
}
