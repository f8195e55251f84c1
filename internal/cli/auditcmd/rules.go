package auditcmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/audit/rego"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// ruleFlags select the user's own Rego rules.
type ruleFlags struct {
	Rules      []string `group:"Your own rules:" help:"Directory of your own Rego rules to run too; repeatable. The name builtin adds nothing." placeholder:"DIR" sep:"none"`
	TestRules  bool     `group:"Your own rules:" help:"Only run the tests of the rules (*_test.rego)."`
	PrintInput bool     `group:"Your own rules:" help:"Only print the input document that the rules get."`
}

// dirs returns the directories of --rules. It drops "builtin" with a notice.
func (f ruleFlags) dirs(a *app.App) []string {
	if slices.Contains(f.Rules, rego.Builtin) {
		fmt.Fprintln(a.Stderr, "cotalctl: --rules builtin adds nothing: the built-in checks always run")
	}
	return slices.DeleteFunc(slices.Clone(f.Rules), func(dir string) bool { return dir == rego.Builtin })
}

// ruler loads the rules of --rules and those of a contract, which may be nil. It returns nil if there are none.
func (f ruleFlags) ruler(a *app.App, of *contract.Contract) (audit.Ruler, error) {
	dirs := f.dirs(a)
	switch {
	case f.PrintInput && len(f.Rules) > 0:
		return nil, exit.Usage(errors.New("--print-input runs no rules, so it cannot be used with --rules"), "leave one of them out")
	case f.PrintInput:
		return &audit.Collector{}, nil
	case len(dirs) == 0 && (of == nil || len(of.Rules) == 0):
		return nil, nil
	}
	engine, err := rego.New(a.Ctx, rego.Config{Shipped: slices.Contains(f.Rules, rego.Builtin), Dirs: dirs, Contract: of})
	if err != nil {
		return nil, err
	}
	return engine, nil
}

// testResults runs the tests of --rules, or else those of the contract that --contract names.
func (c *AuditCmd) testResults(a *app.App) ([]rego.TestResult, error) {
	if dirs := c.dirs(a); len(dirs) > 0 {
		return rego.Test(a.Ctx, dirs)
	}
	missing := exit.Usage(errors.New("--test-rules needs a directory of rules"), "name one with --rules DIR, or a contract that has tests with --contract")
	if c.Contract == "" || c.Contract == "none" {
		return nil, missing
	}
	ct, err := record.LoadIn(c.Contract, cmp.Or(c.Env, cmp.Or(record.EnvironmentsOf(c.Contract)...)))
	if err != nil {
		return nil, err
	}
	results, err := rego.TestAll(a.Ctx, rego.Config{Contract: ct})
	if err == nil && len(results) == 0 {
		return nil, missing
	}
	return results, err
}

// test runs the tests of rules, and prints those that fail.
func (c *AuditCmd) test(a *app.App) error {
	results, err := c.testResults(a)
	if err != nil {
		return err
	}
	failed := 0
	for _, r := range results {
		if !r.Pass {
			failed++
			app.PrintLines(a.Stdout, fmt.Sprintf("FAIL %s: %s", r.Pos, r.Name))
		}
	}
	fmt.Fprintf(a.Stdout, "%d tests of rules, %d failed\n", len(results), failed)
	return app.FindingsIf(failed > 0)
}
