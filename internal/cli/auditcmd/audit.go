// Package auditcmd is cotalctl audit.
package auditcmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/lategc"
	"github.com/cotalctl/cotalctl/internal/base/version"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
	"github.com/cotalctl/cotalctl/internal/tool/guards"
	"github.com/cotalctl/cotalctl/matrix"
)

type AuditCmd struct {
	Paths    []string `arg:"" optional:"" help:"A policy file, credentials (.creds), JWTs of users, accounts and operators, server configurations, ConfigMaps, compiled sets (JSON), directories of these, - for stdin. Default: the contract itself. With --contract none, only the general checks run." placeholder:"PATH"`
	Deputies bool     `help:"Print what users can make the server publish, by class, store and row. The findings still set the exit code."`
	Notes    bool     `help:"Also show notes in text and SARIF: accepted risks, and things that are only worth knowing."`
	Verbose  bool     `short:"v" help:"Print every finding in full, with its permission, an example subject and its location, and the notes."`
	Space    string   `help:"Space whose contract to use. Default: the directory's only one." placeholder:"NAME"`
	// ControlLine has no default from the contract, because the audited credentials may be for servers with other limits.
	ControlLine   int      `help:"Check that each JWT's CONNECT fits this max_control_line, in bytes. Default: that of the configurations among the paths." placeholder:"N"`
	ServerVersion string   `help:"Version of all your servers, such as 2.15.4. Default: those of --server, or else the worst supported one for each check." placeholder:"VERSION"`
	FailOn        string   `enum:"error,warning,note" default:"error" help:"Exit 3 on findings of this severity and above: error, warning or note." placeholder:"SEVERITY"`
	Known         string   `name:"baseline" xor:"baseline" help:"File of known findings. They are listed separately and do not fail the audit." placeholder:"FILE"`
	Write         string   `name:"write-baseline" xor:"baseline" help:"Write the failing findings to FILE as a baseline, and treat them as known." placeholder:"FILE"`
	Admins        []string `name:"admin" sep:"none" help:"Accept whatever this user may do, because it is an administrator. Repeat it for each." placeholder:"[ACCOUNT/]USER"`
	List          bool     `help:"Only list the checks."`
	flags.DirFlag
	flags.ContractFlags
	flags.SurveyFlags
	Output         string `short:"o" enum:"text,json,sarif,junit" default:"text" help:"Output format: text, json, sarif or junit."`
	OmitSuppressed bool   `help:"Leave waived and baselined findings out of SARIF. GitHub would show them as open alerts."`
	baseFlags
	ruleFlags
}

func (AuditCmd) Help() string {
	return app.ExamplesInSpace("cotalctl audit alice.creds") + "\n\nExit 1 if something could not be read or run. Otherwise exit 3 if a finding " +
		"is an error, or as severe as --fail-on. Risks that the contract accepts (residuals) are notes; --notes shows them."
}

func (c *AuditCmd) Run(a *app.App) error {
	return c.Use(a, flags.Reading(&c.Contract, flags.Each(c.Paths, &c.Known, &c.Write, &c.Creds)...), c.run)
}

func (c *AuditCmd) run(a *app.App) error {
	if c.ControlLine < 0 {
		return exit.Usage(fmt.Errorf("--control-line must be a number of bytes, not %d", c.ControlLine), "")
	}
	c.ServerVersion = strings.TrimPrefix(c.ServerVersion, "v")
	if a.Given["server-version"] && !serverfacts.IsVersion(c.ServerVersion) {
		return exit.Usage(fmt.Errorf("--server-version must be a version such as %s, not %q", serverfacts.Newest(), c.ServerVersion),
			"nats-server --version prints it")
	}
	if c.TestRules && !a.Given["base"] { // --base runs the tests too
		return c.test(a)
	}
	if i := slices.IndexFunc(c.Paths, policyfiles.IsMain); i >= 0 && c.Contract == "" {
		c.Contract, c.Paths = c.Paths[i], slices.Concat(c.Paths[:i], c.Paths[i+1:])
	}
	var err error
	input := flags.InputFlags{Space: c.Space, DirFlag: c.DirFlag, ContractFlags: c.ContractFlags}
	if input.Seen, err = c.SurveyUsers(a, c.Paths); err != nil {
		return err
	}
	c.Paths = input.OrMesh(a, c.Paths)
	all := c.Env == "" && len(c.Paths) == 0 && input.Seen == nil && !c.PrintInput
	if all {
		input.Env = cmp.Or(record.EnvironmentsOf(c.Contract)...)
	}
	cfg, err := input.Config(a, c.Paths)
	if err != nil {
		return err
	}
	if cfg.Contract == nil && len(c.Paths) == 0 && cfg.Seen == nil && !c.List {
		return flags.ErrNothingNamed
	}
	var itself *contract.Contract
	if len(c.Paths) == 0 && cfg.Seen == nil {
		itself = cfg.Contract
	}
	if itself != nil && !itself.Policy { // a policy may have thousands of profiles
		lategc.Relax()
	}
	base, err := c.loadBase(a, itself)
	if err != nil {
		return err
	}
	if cfg.Rules, err = c.ruler(a, itself); err != nil {
		return err
	}
	if itself != nil && !itself.Policy {
		a.Warn(itself.Warnings)
	}
	cfg.ControlLine = c.ControlLine
	cfg.ServerVersion = c.ServerVersion
	cfg.AllTopologies = c.Topology == ""
	cfg.AllEnvironments = all && input.Env != ""
	cfg.NoDeputies = c.Output != "json" && !c.Deputies && !c.Verbose
	if c.List {
		return c.list(a, audit.AllRules(cfg.Contract, cfg.Rules))
	}
	return c.judge(a, cfg, base)
}

func (c *AuditCmd) judge(a *app.App, cfg audit.Config, base *guards.Base) error {
	var known *audit.Baseline
	var err error
	if c.Known != "" {
		if known, err = c.readBaseline(a, cfg); err != nil { // fail before the slow part
			return err
		}
	}
	if c.Write != "" {
		if err := audit.BaselineTarget(c.Write); err != nil {
			return err
		}
	}
	var report *audit.Report
	alone := len(c.Paths) == 0 && cfg.Seen == nil
	if alone {
		report, err = audit.Contract(cfg)
	} else {
		report, err = audit.Paths(cfg, c.Paths)
	}
	if collector, ok := cfg.Rules.(*audit.Collector); ok {
		return errors.Join(collector.WriteJSON(a.Stdout), err)
	}
	if base != nil && err == nil {
		after, err := c.judgeByBase(a, base, cfg, report)
		if err != nil {
			return err
		}
		defer app.PrintLines(a.Stderr, after...)
	}
	if report != nil {
		if why := report.Why(); why != "" {
			app.PrintLines(a.Stderr, "cotalctl: "+why)
		}
		namedPolicy := c.Contract != "" && cfg.Contract != nil && cfg.Contract.Policy
		if alone && c.Output == "text" && !c.Deputies && !namedPolicy {
			fmt.Fprintf(app.Escaped{To: a.Stdout}, "%s\n\n", c.subject(cfg))
		} else if alone && c.Unapplied(cfg.Contract) != "" {
			fmt.Fprintf(app.Escaped{To: a.Stderr}, "cotalctl: %s\n", c.subject(cfg))
		}
		if perr := c.show(a, report, known); perr != nil {
			return perr
		}
	}
	if err != nil {
		return err
	}
	return app.FindingsIf(report.Failing(c.FailOn) > 0)
}

// readBaseline reads the baseline file. Its finding codes may come from any contract that the audit may choose.
func (c *AuditCmd) readBaseline(a *app.App, cfg audit.Config) (*audit.Baseline, error) {
	rules := audit.AllRules(cfg.Contract, cfg.Rules)
	for _, name := range matrix.EmbeddedNames() {
		if cfg.Unnamed && name != cfg.Contract.Name {
			other, err := matrix.Embedded(name)
			if err != nil {
				return nil, err
			}
			rules = append(rules, audit.Rules(other)...)
		}
	}
	known, err := audit.ReadBaseline(c.Known, rules...)
	if err == nil {
		return known, nil
	}
	own, _ := ruleFlags{}.ruler(a, cfg.Contract) // the file may also serve the audit of the contract, which reports broken rules
	return audit.ReadBaseline(c.Known, append(rules, audit.PolicyRules(own)...)...)
}

// show prints the report. It marks the findings that are in the baseline as known. With --write-baseline it writes the baseline first.
func (c *AuditCmd) show(a *app.App, report *audit.Report, known *audit.Baseline) error {
	for _, name := range report.AcceptAdmins(c.Admins...) {
		app.PrintLines(a.Stderr, fmt.Sprintf("cotalctl: note: --admin %q accepts no finding; a user of an account is named ACCOUNT/USER, "+
			"and must log in with a secret", name))
	}
	if c.Write != "" {
		var err error
		if known, err = c.writeBaseline(a, report); err != nil {
			return err
		}
	}
	if known != nil {
		report.Known(known)
	}
	return c.print(a, report)
}

func (c *AuditCmd) writeBaseline(a *app.App, report *audit.Report) (*audit.Baseline, error) {
	b, err := report.NewBaseline(c.Write, c.FailOn)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	if err := b.Write(&text); err != nil {
		return nil, err
	}
	if err := files.Replace(c.Write, text.Bytes()); err != nil {
		return nil, err
	}
	app.PrintLines(a.Stderr, fmt.Sprintf("cotalctl: wrote %s: %d findings", c.Write, b.Len()))
	return b, nil
}

func (c *AuditCmd) print(a *app.App, report *audit.Report) error {
	wd, err := os.Getwd()
	if err != nil {
		wd = "" // paths are then printed as given
	}
	render := audit.Render{Format: c.Output, Color: app.Colors(a.Stdout, os.Getenv), Version: version.Number, Dir: wd, FailOn: c.FailOn,
		Notes: c.Notes, Verbose: c.Verbose, OmitSuppressed: c.OmitSuppressed}
	if cut := report.Truncation(render); cut != "" {
		fmt.Fprintf(a.Stderr, "cotalctl: %s\n", cut)
	}
	if c.Deputies && c.Output == "text" {
		err = report.WriteDeputies(a.Stdout)
	} else {
		err = report.Write(a.Stdout, render)
	}
	if err == nil {
		fmt.Fprintf(a.Stderr, "cotalctl: %s\n", report.Verdict(render))
	}
	return err
}
