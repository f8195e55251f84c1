package explaincmd

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

type UsersCmd struct {
	Paths         []string           `arg:"" optional:"" help:"A policy file, credentials, nsc stores, server configurations. Default: the listed users and minted credentials of the space." placeholder:"PATH"`
	ExpiresWithin flags.LifetimeFlag `help:"List only users that expire within this time, such as 14d, or have expired. Exit 3 if there are any." placeholder:"DURATION"`
	Output        string             `short:"o" enum:"text,json,csv" default:"text" help:"Output format: text, json or csv."`
	flags.InputFlags
	flags.SurveyFlags
}

func (UsersCmd) Help() string {
	return app.ExamplesInSpace("cotalctl users alice.creds") + "\n\nExit 1 if the list is incomplete. Findings do not change the exit code."
}

func (c *UsersCmd) Run(a *app.App) error {
	return c.Use(a, flags.Reading(&c.Contract, flags.Each(c.Paths, &c.Creds)...), c.run)
}

func (c *UsersCmd) run(a *app.App) error {
	list, err := c.list(a)
	if err != nil {
		return err
	}
	if c.ExpiresWithin > 0 {
		list.Expiring(time.Duration(c.ExpiresWithin))
	}
	switch c.Output {
	case "json":
		err = app.WriteJSON(a.Stdout, list)
	case "csv":
		err = list.WriteCSV(a.Stdout)
	default:
		list.Write(a.Screen())
	}
	switch {
	case err != nil:
		return err
	case len(list.Partial) == 0 && c.ExpiresWithin > 0 && len(list.Users) > 0:
		return exit.ErrFindings
	}
	return app.PartialAnswer(list.Partial)
}

func (c *UsersCmd) list(a *app.App) (_ *whocan.Users, err error) {
	if c.Seen, err = c.SurveyUsers(a, c.Paths); err != nil {
		return nil, err
	}
	s, cfg, paths, err := c.Load(a, c.OrMesh(a, c.Paths))
	if err != nil {
		return nil, err
	}
	if s.Estate == nil && len(c.Paths) == 0 && c.Contract == "" && cfg.Space != "" {
		if err := addRecorded(s, c.Dir, cfg.Space); err != nil {
			return nil, err
		}
	}
	const hint = "name credentials, an nsc store or a server configuration: cotalctl users PATH"
	switch {
	case s.Estate != nil:
	case cfg.Unnamed:
		return nil, exit.Usage(errors.New("there is no space directory here that lists users"), hint)
	case len(s.Users) == 0:
		return nil, exit.Usage(fmt.Errorf("%s lists no users", s.Contract.Name),
			"for credentials that are not on record here, name their files or directory: cotalctl users .; for a Cotal space: cotalctl principal show")
	case c.ExpiresWithin > 0 && (len(c.Paths) > 0 || c.Contract != ""):
		return nil, exit.Usage(errors.New("--expires-within: a policy does not say when its credentials expire"), hint)
	}
	findings, err := findingsOf(s, cfg, paths)
	if err != nil {
		return nil, err
	}
	return whocan.List(s, findings), nil
}

// addRecorded adds what a space directory knows: the minted credentials, and the state of the listed users.
func addRecorded(s *input.Input, dir, name string) error {
	d, _, err := record.Open(dir, name)
	if err != nil {
		return err
	}
	s.Operator = expiry.OfOperator(keydir.OperatorOf(d))
	roster, err := d.Roster(name)
	if err != nil {
		return err
	}
	if s.Contract.Users == nil { // those of earlier runs stay valid
		for _, name := range sorted.Keys(roster.Admitted()) {
			m := roster.Users[name]
			login := changelog.LoginOf(m.Newest())
			if p := s.Contract.Profiles[login.Profile]; p != nil {
				in, _ := apply.Input(s.Contract.Contract, p, m.Values) // its permissions are then unknown
				login.Values = in.Values
				s.AddMinted([]apply.Login{login})
			}
		}
	}
	waiting := keydir.Waiting(record.Folder(d, name))
	for _, u := range s.Users {
		if m := roster.Users[u.Called]; m != nil {
			u.Record = new(changelog.LoginOf(m.Newest()))
			u.Barred = m.Revoked || minted.RevokedBy(waiting, m.Newest())
		}
	}
	minted, _, err := minted.LoginsIn(dir, name, s.Contract.Contract, s.Now)
	s.AddMinted(minted)
	return err
}

// onlyStreams reports whether a file or folder holds streams and nothing that the audit reads.
func onlyStreams(e *inventory.Estate, path string) bool {
	inside := func(file string) bool { return files.Inside(show.Name(path), file) }
	streams := slice.Filter(e.Streams, func(s *inventory.Stream) bool { return inside(s.At.File) })
	return len(streams) > 0 && len(streams) == len(slice.Filter(sorted.Keys(e.Files), inside))
}

// findingsOf audits the files that s was read from. If the audit is incomplete, it marks s as partial.
func findingsOf(s *input.Input, cfg audit.Config, paths []string) (_ []audit.Finding, err error) {
	var report *audit.Report
	cfg.NoDeputies = true
	if s.Estate != nil {
		paths = slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return onlyStreams(s.Estate, path) })
		report, err = audit.Paths(cfg, paths)
	} else {
		report, err = audit.Contract(cfg)
	}
	if report == nil {
		return nil, err
	}
	if err != nil && len(s.Partial) == 0 {
		s.Partial = []string{err.Error()}
	}
	return report.Findings, nil
}
