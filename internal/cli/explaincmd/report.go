package explaincmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/tool/report"
)

type ReportCmd struct {
	Paths []string   `arg:"" optional:"" help:"A policy file, credentials, nsc stores, server configurations. Default: what is applied, else policy.yaml." placeholder:"PATH"`
	Out   string     `short:"o" default:"report.html" help:"File to write, or - for standard output. Default: report.html." placeholder:"FILE"`
	Since string     `help:"An earlier report: show what has changed since. It may be the file of --out." placeholder:"FILE"`
	Title string     `help:"Name at the top of the page. Default: that of the policy or operator." placeholder:"TEXT"`
	Now   *time.Time `help:"Use this as the current time, such as 2026-12-24T09:00:00Z." format:"2006-01-02T15:04:05Z07:00" placeholder:"TIME"`
	flags.InputFlags
}

func (ReportCmd) Help() string {
	return app.ExamplesInSpace("cotalctl report alice.creds -o report.html") + "\n\nExit 1 if the report is incomplete. Findings do not change the " +
		"exit code."
}

func (c *ReportCmd) Run(a *app.App) error {
	return c.Use(a, flags.Reading(&c.Contract, flags.Each(c.Paths, &c.Since, &c.Out)...), c.run)
}

func (c *ReportCmd) run(a *app.App) error {
	if c.Now != nil {
		a.Now = func() time.Time { return *c.Now }
	}
	since, err := c.earlier(a)
	if err != nil {
		return err
	}
	if err := c.checkOut(a); err != nil {
		return err
	}
	if len(c.Paths) == 0 {
		c.ImplyContract(a, c.Dir, c.Space)
	}
	r, err := c.build(a, since)
	if err != nil {
		return err
	}
	if err := c.write(a, r); err != nil {
		return err
	}
	return app.PartialAnswer(r.Missing)
}

// earlier reads the report of --since, if there is one.
func (c *ReportCmd) earlier(a *app.App) (*report.Data, error) {
	if c.Since == "" {
		return nil, nil
	}
	hint := "name an unchanged file that cotalctl report wrote, or leave out --since for a first report"
	page, err := a.Files.ReadIf(c.Since, report.MaxBytes, report.IsPage)
	if err != nil {
		return nil, cmp.Or(a.Ctx.Err(), exit.Failed(fmt.Errorf("--since: %v", err), hint))
	}
	data, err := report.Read(page)
	switch {
	case errors.Is(err, report.ErrNewer):
		hint = "update cotalctl, or leave out --since"
	case err == nil && data.Time.After(a.Now()):
		err = fmt.Errorf("this report was made at %s, which is in the future", data.Time.Format(time.RFC3339))
		hint = "name an earlier report, or check --now and the clock"
	}
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("--since %s: %w", c.Since, err), hint)
	}
	return data, nil
}

// checkOut refuses to replace anything but a report or an empty file.
func (c *ReportCmd) checkOut(a *app.App) error {
	if c.Out == "" || c.Out == "json" || c.Out == "text" { // in other commands, -o names a format
		return exit.Usage(fmt.Errorf("--out must be a file such as report.html, not %q", c.Out), "for text or JSON, use cotalctl users or who-can")
	}
	if slices.Contains([]string{".pdf", ".json", ".csv"}, strings.ToLower(filepath.Ext(c.Out))) {
		return exit.Usage(fmt.Errorf("--out %s: a report is HTML", c.Out), "name a .html file; a browser can print it as PDF")
	}
	info, err := os.Lstat(c.Out)
	switch {
	case c.Out == "-" || errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return exit.Failed(fmt.Errorf("%s is not a regular file", c.Out), "name a file with -o, or - for standard output")
	case slices.ContainsFunc(c.Paths, func(path string) bool { in, err := os.Stat(path); return err == nil && os.SameFile(in, info) }):
		return exit.Failed(fmt.Errorf("%s is both an input and the output", c.Out),
			"name another file with -o; an earlier report goes after --since")
	case info.Size() == 0:
		return nil
	}
	old, err := a.Files.ReadIf(c.Out, report.MaxBytes, func([]byte) bool { return false })
	if err == nil && !report.IsPage(old) {
		return exit.Failed(fmt.Errorf("%s exists and is not a report", c.Out), "name another file with -o")
	}
	return err
}

func (c *ReportCmd) build(a *app.App, since *report.Data) (*report.Report, error) {
	s, cfg, paths, err := c.Load(a, c.Paths)
	if err != nil {
		return nil, err
	}
	findings, err := findingsOf(s, cfg, paths)
	if err != nil {
		return nil, err
	}
	return report.New(report.Config{Input: s, Findings: findings, Title: c.Title, Since: since}), nil
}

func (c *ReportCmd) write(a *app.App, r *report.Report) error {
	page, err := r.HTML()
	if err = errors.Join(err, a.Ctx.Err()); err != nil {
		return err
	}
	if c.Out == "-" {
		_, err = a.Stdout.Write(page)
		return err
	}
	if err := files.Replace(c.Out, page); err != nil {
		return err
	}
	app.PrintLines(a.Stderr, "cotalctl: wrote "+show.Name(c.Out)+": "+r.Headline)
	return nil
}
