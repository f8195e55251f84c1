package main

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

type usersCmd struct {
	Paths         []string     `arg:"" optional:"" help:"A policy file, credentials, nsc stores, server configurations. Default: the users of the space's policy." placeholder:"PATH"`
	ExpiresWithin lifetimeFlag `help:"List only users that expire within this time, such as 14d, or have expired. Exit 3 if there are any." placeholder:"DURATION"`
	Output        string       `short:"o" enum:"text,json,csv" default:"text" help:"Output format: text, json or csv."`
	siteFlags
}

func (usersCmd) Help() string {
	return examplesInSpace("cotalctl users alice.creds") + "\n\nExit 1 if the list is partial. Findings do not change the exit code."
}

func (c *usersCmd) Run(a *app) error {
	list, err := c.list(a)
	if err != nil {
		return err
	}
	if c.ExpiresWithin > 0 {
		list.Expiring(time.Duration(c.ExpiresWithin))
	}
	switch c.Output {
	case "json":
		err = writeJSON(a.stdout, list)
	case "csv":
		err = list.WriteCSV(a.stdout)
	default:
		list.Write(a.screen())
	}
	switch {
	case err != nil:
		return err
	case len(list.Partial) == 0 && c.ExpiresWithin > 0 && len(list.Users) > 0:
		return exit.ErrFindings
	}
	return partialAnswer(list.Partial)
}

func (c *usersCmd) list(a *app) (*whocan.Users, error) {
	s, cfg, paths, err := c.load(a, readOnce(a.files.Read), c.Paths)
	if err != nil {
		return nil, err
	}
	const hint = "name credentials, an nsc store or a server configuration: cotalctl users PATH"
	switch {
	case len(paths) > 0:
	case len(s.Users) == 0:
		return nil, exit.Usage(fmt.Errorf("%s lists no users", s.Contract.Name),
			"for minted credentials, name their files or directory: cotalctl users .; for a Cotal space: cotalctl principal show")
	case c.ExpiresWithin > 0:
		return nil, exit.Usage(errors.New("--expires-within: a policy does not say when its credentials expire"), hint)
	}
	findings, err := findingsOf(s, cfg, paths)
	if err != nil {
		return nil, err
	}
	return whocan.List(s, findings), nil
}

// findingsOf audits the site's input. If the audit is incomplete, it marks the site as partial.
func findingsOf(s *input.Site, cfg audit.Config, paths []string) (_ []audit.Finding, err error) {
	var report *audit.Report
	if cfg.NoDeputies = true; len(paths) > 0 {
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

// readOnce caches the results of read, because a pipe can be read only once.
func readOnce(read func(string, int64) ([]byte, error)) func(string, int64) ([]byte, error) {
	kept := map[string][]byte{}
	return func(path string, most int64) (data []byte, err error) {
		if _, ok := kept[path]; !ok {
			kept[path], err = read(path, most)
		}
		return bytes.Clone(kept[path]), err
	}
}
