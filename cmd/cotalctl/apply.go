package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/internal/space"
	"github.com/cotalctl/cotalctl/matrix"
)

type applyCmd struct {
	File  string   `arg:"" help:"Policy file." placeholder:"FILE"`
	Yes   bool     `short:"y" help:"Apply without asking."`
	Force bool     `help:"With --yes: also apply settings that can delete stored messages, or take out more than half of the users."`
	Out   string   `default:"creds" help:"Directory for the credentials of the listed users." placeholder:"DIR"`
	Renew []string `help:"Replace the credential of a listed user, or of all of a profile (with --force also the revoked ones); repeatable." placeholder:"NAME"`
	Adopt []string `help:"Take over a declared stream or bucket that this policy did not make; repeatable." placeholder:"NAME"`
	Creds string   `type:"path" help:"System credential that may push account JWTs. Default: the directory's." placeholder:"FILE"`
	planFlags
	dirFlag
	serverFlags
	fitFlags
}

// Help is the example under the flags.
func (applyCmd) Help() string {
	return examples("cotalctl init shop.yaml", "cotalctl apply shop.yaml --plan") + "\n\n" +
		"A changed grant reaches connected users without a new credential. No stream or bucket is ever deleted. See cotalctl explain apply."
}

func (c *applyCmd) Run(a *app) error {
	req, err := c.load(a)
	if err != nil {
		return err
	}
	req.PlanOnly = c.Plan || !c.Yes
	plan, err := c.attempt(a, req, nil)
	if err == nil && plan.Pending() && !c.Plan && !c.Yes {
		// The directory is not locked while the question is open, so the plan is made again after the answer.
		if err = c.confirm(a, plan); err == nil {
			req.PlanOnly = false
			plan, err = c.attempt(a, req, plan)
		}
	}
	if plan != nil && c.json() {
		return errors.Join(err, writeJSON(a.stdout, plan))
	}
	return err
}

// load reads the flags and the policy, which must compile and pass its tests and its audit.
func (c *applyCmd) load(a *app) (req space.ApplyRequest, err error) {
	if err := c.fitFlags.check(a); err != nil {
		return req, err
	}
	if req.Request, err = c.request(c.Dir, ""); err != nil {
		return req, err
	}
	fit := c.fitFlags.before(a, "apply", c.Timeout)
	if c.Out == "" || c.Out == "-" {
		return req, exit.Usage(fmt.Errorf("--out, got %q, want a directory", c.Out), "credentials are never printed")
	}
	req.Creds, req.Fit, req.Adopt = c.Creds, &fit, c.Adopt
	req.Out, req.Renew, req.Force = show.Path(kong.ExpandPath(c.Out)), c.Renew, c.Force
	if req.Text, err = a.files.Read(c.File, source.MaxBytes); err != nil {
		return req, exit.Failed(err, "apply takes a policy file; cotalctl init policy.yaml writes one")
	}
	if req.Policy, err = matrix.ParsePolicy(c.File, req.Text); err != nil {
		return req, err
	}
	if err := compiles(req.Policy); err != nil {
		return req, err
	}
	if err := cmp.Or(apply.CheckUsers(req.Policy), apply.RunTests(req.Policy)); err != nil {
		return req, err
	}
	return req, apply.Audit(req.Policy, a.now())
}

// attempt makes a plan and, unless the request is PlanOnly, applies it. confirmed is the plan that the user agreed to, if any.
func (c *applyCmd) attempt(a *app, req space.ApplyRequest, confirmed *apply.Plan) (*apply.Plan, error) {
	env := a.env()
	env.Applied = nil // the plan names the steps
	rollout, err := space.PlanApply(env, req)
	if err != nil {
		return nil, err
	}
	defer rollout.Close()
	plan := rollout.Plan
	if confirmed == nil && !c.json() {
		printLines(a.stdout, plan.Lines()...)
	}
	if err := c.refusal(plan, confirmed); err != nil || plan.Pending() && req.PlanOnly {
		return plan, err
	}
	if plan.Pending() {
		err := rollout.Apply()
		if !c.json() {
			printLines(a.stdout, plan.Files(req.Out)...)
		}
		if err != nil {
			return plan, err
		}
	}
	err = rollout.Conclude()
	if !c.json() && len(plan.With(apply.Unmet)) == 0 {
		printLines(a.stdout, plan.Outcome(c.noServer(a)))
	}
	return plan, err
}

func (c *applyCmd) noServer(a *app) string {
	switch {
	case c.Offline:
		return "no server was told: run it again with --server URL"
	case a.given["dir"]:
		return "no server was told: cotalctl broker run --dir " + show.Arg(c.Dir) + " starts one"
	}
	return "no server was told: cotalctl broker run starts one"
}

// refusal is why the run ends at the plan with exit code 3, or nil.
func (c *applyCmd) refusal(plan, confirmed *apply.Plan) error {
	refused, repairs, deletes := plan.With(apply.Refused), plan.With(apply.Repair), plan.With(apply.Deletes)
	switch {
	case confirmed != nil && !plan.Same(confirmed):
		return exit.Refused(errors.New("the plan changed while you were asked; nothing was changed"), "run it again to see the new plan")
	case len(refused) > 0:
		return exit.Refused(fmt.Errorf("%s cannot be applied; nothing was changed", apply.Names(refused)), "the lines with ! say why")
	case c.Plan && len(repairs) > 0:
		return exit.Refused(fmt.Errorf("not as last applied: %s", apply.Names(repairs)), "run it without --plan to set that right")
	case c.Plan || !c.Yes || c.Force:
	case len(plan.With(apply.Revokes)) > 0:
		return exit.Refused(errors.New("more than half of the users would be revoked; nothing was changed"), "add --force if that is meant")
	case len(deletes) > 0:
		return exit.Refused(fmt.Errorf("the new settings of %s can delete messages; nothing was changed", apply.Names(deletes)),
			"add --force if that is meant")
	}
	return nil
}

// confirm asks on the terminal.
func (c *applyCmd) confirm(a *app, plan *apply.Plan) error {
	no := exit.Refused(errors.New("not confirmed; nothing was changed"), "answer y on a terminal, or add --yes")
	if !canAnswer(a.stdin) {
		return no
	}
	if c.json() || !isTerminal(a.stdout) { // the user has not seen it yet
		printLines(a.stderr, plan.Lines()...)
	}
	fmt.Fprint(a.stderr, "apply? [y/N] ")
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(a.stdin).ReadString('\n') // no answer is a no
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-a.ctx.Done():
		return a.ctx.Err()
	case word := <-answer:
		if word != "y" && word != "yes" {
			return no
		}
	}
	return nil
}

// canAnswer reports whether standard input is a terminal. The null device is a character device too.
func canAnswer(stdin io.Reader) bool {
	f, ok := stdin.(*os.File)
	if !ok || !isTerminal(f) {
		return false
	}
	info, _ := f.Stat()
	null, _ := os.Stat(os.DevNull)
	return !os.SameFile(info, null)
}

// printLines prints lines that may hold names which a server sent.
func printLines(w io.Writer, lines ...string) {
	for _, line := range lines {
		fmt.Fprintln(w, escaped(contract.Redact(line)))
	}
}
