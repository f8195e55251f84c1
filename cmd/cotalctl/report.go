package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/report"
	"github.com/cotalctl/cotalctl/internal/trust"
)

type reportCmd struct {
	Paths []string   `arg:"" optional:"" help:"A policy file, credentials, nsc stores, server configurations. Default: the contract." placeholder:"PATH"`
	Out   string     `short:"o" default:"report.html" help:"File to write, or - for standard output. Default: report.html." placeholder:"FILE"`
	Since string     `help:"An earlier report: show what has changed since. It may be the file of --out." placeholder:"FILE"`
	Title string     `help:"Name at the top of the page. Default: that of the policy or operator." placeholder:"TEXT"`
	Now   *time.Time `help:"Time to take for now, such as 2026-12-24T09:00:00Z." format:"2006-01-02T15:04:05Z07:00" placeholder:"TIME"`
	siteFlags
}

// Help is the example under the flags.
func (reportCmd) Help() string {
	return examples("cotalctl report alice.creds -o report.html") + "\n\nExit 1 if the report is partial. Findings do not change the exit code."
}

func (c *reportCmd) Run(a *app) error {
	if c.Now != nil {
		a.now = func() time.Time { return *c.Now }
	}
	since, err := c.earlier(a)
	if err != nil {
		return err
	}
	if err := c.checkOut(a); err != nil {
		return err
	}
	r, err := c.build(a, since)
	if err != nil {
		return err
	}
	if err := c.write(a, r); err != nil {
		return err
	}
	return partialAnswer(r.Missing)
}

// earlier reads the report of --since, if there is one.
func (c *reportCmd) earlier(a *app) (*report.Data, error) {
	if c.Since == "" {
		return nil, nil
	}
	hint := "name a page as cotalctl report wrote it, or leave out --since for a first report"
	page, err := a.files.Read(c.Since, report.MaxBytes)
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("--since %v", err), hint)
	}
	data, err := report.Read(page)
	switch {
	case errors.Is(err, report.ErrNewer):
		hint = "update cotalctl, or leave out --since"
	case err == nil && data.Time.After(a.now()):
		err = fmt.Errorf("this report is of %s, which is later than now", data.Time.Format(time.RFC3339))
		hint = "name an earlier report, or check --now and the clock"
	}
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("--since %s: %w", c.Since, err), hint)
	}
	return data, nil
}

// checkOut refuses to replace anything but a report or an empty file.
func (c *reportCmd) checkOut(a *app) error {
	if c.Out == "" || c.Out == "json" || c.Out == "text" { // in other commands, -o names a format
		return exit.Usage(fmt.Errorf("--out, got %q, want a file such as report.html", c.Out), "for text or JSON, use cotalctl users or who-can")
	}
	info, err := os.Lstat(c.Out)
	switch {
	case c.Out == "-" || errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return exit.Failed(fmt.Errorf("%s is not a regular file", c.Out), "name a file with -o, or - for standard output")
	case info.Size() == 0:
		return nil
	}
	old, err := a.files.Read(c.Out, report.MaxBytes)
	if err == nil && !report.IsPage(old) {
		return exit.Failed(fmt.Errorf("%s exists and is not a report", c.Out), "name another file with -o")
	}
	return err
}

func (c *reportCmd) build(a *app, since *report.Data) (*report.Report, error) {
	s, cfg, paths, err := c.load(a, readOnce(a.files.Read), c.Paths)
	if err != nil {
		return nil, err
	}
	findings, err := findingsOf(s, cfg, paths)
	if err != nil {
		return nil, err
	}
	return report.New(report.Config{Site: s, Findings: findings, Title: c.Title, Since: since}), nil
}

func (c *reportCmd) write(a *app, r *report.Report) error {
	page, err := r.HTML()
	if err = errors.Join(err, a.ctx.Err()); err != nil {
		return err
	}
	if c.Out == "-" {
		_, err = a.stdout.Write(page)
		return err
	}
	if err := trust.ReplaceFile(c.Out, page); err != nil {
		return err
	}
	fmt.Fprintf(a.stderr, "cotalctl: wrote %s: %s\n", c.Out, r.Headline)
	return nil
}
