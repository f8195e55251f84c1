package auditcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/audit/rego"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
	"github.com/cotalctl/cotalctl/internal/tool/guards"
	"github.com/cotalctl/cotalctl/matrix"
)

// baseFlags make the audit of a contract the whole check of a pull request.
type baseFlags struct {
	Base     string `group:"A change of a contract:" help:"Also judge the contract by the guards of this version: a git revision, a directory or a built-in name. Verifies fixtures and tests rules too." placeholder:"PATH|REF"`
	Accept   string `group:"A change of a contract:" help:"With --base: record in accepted.yaml that the changed guards are intended, and why." placeholder:"REASON"`
	Fixtures string `group:"A change of a contract:" help:"With --base: directory of the committed fixtures. Default: ./fixtures/jwt, if it exists." placeholder:"DIR"`
}

const usualFixtures = "fixtures/jwt"

// loadBase returns nil without --base. itself is the contract if nothing else is audited.
func (c *AuditCmd) loadBase(a *app.App, itself *contract.Contract) (*guards.Base, error) {
	if !a.Given["base"] {
		return nil, a.RefuseFlags("needs --base", "name the version before the change, such as --base origin/main", "accept", "fixtures")
	}
	switch {
	case c.Base == "": // probably an unset variable, which must not skip the check
		return nil, exit.Usage(errors.New("--base needs a revision or a directory"), "")
	case itself == nil || itself.Policy || c.Contract == "":
		return nil, exit.Usage(errors.New("--base needs --contract DIR, and no other path"), "for policies and other files, use cotalctl diff --no-new-access")
	case a.Given["accept"] && !strings.ContainsFunc(c.Accept, unicode.IsLetter):
		return nil, exit.Usage(errors.New("--accept needs a reason in words"), "")
	case a.Given["accept"] && slices.Contains(matrix.EmbeddedNames(), c.Contract):
		return nil, exit.Usage(errors.New("--accept cannot write into a built-in contract"), "")
	}
	if err := a.RefuseFlags("cannot be used with --base", "leave it out", "topology", "list", "print-input"); err != nil {
		return nil, err
	}
	return guards.Load(a.Ctx, c.Base, c.Contract, a.Now())
}

// judgeByBase adds to the report of a contract all that --base checks. It returns the lines that are to follow the report.
func (c *AuditCmd) judgeByBase(a *app.App, base *guards.Base, cfg audit.Config, report *audit.Report) (after []string, err error) {
	rules, err := ruleFlags{}.ruler(a, base.Contract)
	if err != nil {
		return nil, fmt.Errorf("the rules of the base: %v", err)
	}
	changes, err := guards.Compare(base, diff.NewVersion(cfg.Contract, c.Contract), cfg, report, rules)
	if err != nil {
		return nil, fmt.Errorf("the guards of the base cannot judge the contract: %v", err)
	}
	file := filepath.Join(c.Contract, contract.AcceptedFile)
	broken := report.Errors() > 0 && c.Known == "" // mending that would change what is to be accepted
	switch line := changes.Line("..."); {
	case line == "":
	case broken:
		after = []string{"cotalctl: note: the contract breaks its own guards, so no change can be accepted yet"}
	case c.Accept == "":
		after = []string{"cotalctl: note: --accept REASON would add this line to " + file + ":", line}
	default:
		n, err := changes.Accept(file, c.Accept)
		if err != nil {
			return nil, err
		}
		app.PrintLines(a.Stderr, fmt.Sprintf("cotalctl: accepted %s in %s", textfmt.Count(n, "change"), file))
	}
	againstGuard := func(f audit.Finding) bool {
		return f.Guard != "" && f.Code != checks.LostGrant && f.Severity == audit.Error && f.Counts()
	}
	if broken && slices.ContainsFunc(report.Findings, againstGuard) {
		after = slices.Insert(after, 0, `cotalctl: note: if the edit is intended, also change the guard that "see" names, and run this again`)
	}
	found := changes.Findings()
	if broken {
		for i := range found {
			found[i].Hint = "correct the other errors first"
		}
	}
	report.Add(found...)
	report.Coverage.Also = append(report.Coverage.Also, "judged by "+c.Base+" too")
	return after, c.selfTest(a, cfg.Contract, report)
}

// selfTest verifies the fixtures of a contract, and runs the tests of its rules.
func (c *AuditCmd) selfTest(a *app.App, ct *contract.Contract, report *audit.Report) error {
	dir := c.Fixtures
	if _, err := os.Stat(usualFixtures); err == nil && dir == "" && ct.Fixtures != nil {
		dir = usualFixtures
	}
	found, did, err := guards.VerifyFixtures(ct, c.Contract, dir)
	if err != nil {
		return exit.Failed(err, "name the directory of the fixtures, or make it with cotalctl fixtures update")
	}
	results, err := rego.TestAll(a.Ctx, rego.Config{Contract: ct})
	for _, r := range slice.Filter(results, func(r rego.TestResult) bool { return !r.Pass }) {
		found = append(found, guards.Finding(checks.FailedSelfTest, r.Name, "fails", r.Pos))
	}
	report.Add(found...)
	report.Coverage.Also = append(report.Coverage.Also, did, "ran "+textfmt.Count(len(results), "test")+" of rules")
	return err
}
