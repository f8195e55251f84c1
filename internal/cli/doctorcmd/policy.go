package doctorcmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/rollout"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
)

// implyPolicy chooses the policy in the working directory, unless a flag or a space directory gives a contract.
func (c *DoctorCmd) implyPolicy(a *app.App) {
	if spaces, err := record.SpacesIn(c.Dir); err == nil && len(spaces) == 0 && a.FirstGiven("contract", "topology", "dir", "space") == "" &&
		policyfiles.IsMain(flags.LocalPolicy) {
		c.Contract = flags.LocalPolicy
	}
}

// policyTarget returns where a policy was applied, and the flags that tell apply so. It returns nil if that is not known.
func (c *DoctorCmd) policyTarget(a *app.App, policy string, inDirectory bool) (target.Target, string, error) {
	path, account := a.Work.Conf, a.Work.Nsc
	if account == "" && path == "" {
		if inDirectory {
			return spacedir.Target{Dir: c.Dir}, a.Repeat("dir"), nil
		}
		found := a.Work.AppliedTo(policy, filepath.Dir(c.Contract), ".")
		path, account = found.Conf, found.Nsc
	}
	switch {
	case path != "":
		return a.Work.Configuration(path), " --conf " + show.Arg(path), nil
	case account != "":
		into, err := a.Work.Store(account)
		return into, " --nsc " + show.Arg(account) + a.Repeat("nsc-store", "nsc-keys"), err
	}
	return nil, "", nil
}

// applied asks apply for a plan of the policy file. servers is offline for a snapshot: the plan then compares only apply's records. It
// returns nothing if the contract is no policy file.
func (c *DoctorCmd) applied(a *app.App, ct *contract.Contract, inDirectory bool, servers connect.Servers) doctorinput.Applied {
	if ct == nil || !ct.Policy || c.Contract == "" {
		return doctorinput.Applied{}
	}
	e := &doctor.Enforcement{Policy: ct.Name}
	into, where, err := c.policyTarget(a, ct.Name, inDirectory)
	if into == nil && err == nil {
		e.Unknown, e.Hint = "no record says where it was applied", "name the target with --dir, --nsc or --conf, as for apply"
		e.Optional = !a.Given["contract"]
		return doctorinput.Applied{Enforcement: e}
	}
	command := "cotalctl apply " + show.Arg(c.Contract) + where + a.Repeat("env", "server", "context", "tlsca", "tlscert", "tlskey")
	e.Hint = command + " shows the details, and asks before it changes anything"
	var plan *apply.Plan
	if err == nil {
		plan, err = c.plan(a, ct, into, servers)
	}
	if plan != nil {
		e.Differences, e.ConfDigest = differences(plan), plan.ConfDigest
	}
	switch {
	case e.Differences != nil:
	case errors.Is(err, target.ErrAccountGone), errors.Is(err, target.ErrOtherEnvironment):
		e.Differences = []doctor.Difference{{Object: "policy " + ct.Name, Text: show.Name(err.Error())}}
		e.Hint = exit.Advice(err)
	case connect.AccountFull(err): // the policy's clients are refused as the plan was
		e.Differences = []doctor.Difference{{Object: "policy " + ct.Name, Text: problem.Redact(show.Name(err.Error()))}}
		e.Hint = "raise the account's connection limit, or close some connections"
	case err != nil:
		e.Unknown = problem.Redact(show.Name(err.Error()))
	case servers.Offline: // the other checks compare a snapshot with a space directory
		e.Unknown, e.Optional = "a snapshot does not show it", inDirectory
	case plan.OnlyRead:
		e.Unknown, e.Optional = "the files are as found, and a server does not show whether it has loaded them", true
	case len(plan.Servers) == 0:
		e.Unknown = "no server confirmed that it has the policy"
	}
	of := doctorinput.Applied{Enforcement: e, Plan: plan, Command: command}
	if plan != nil {
		of.Home = into.Home()
	}
	return of
}

// planTimeout is apply's default for --timeout.
const planTimeout = 10 * time.Second

func (c *DoctorCmd) plan(a *app.App, policy *contract.Contract, into target.Target, servers connect.Servers) (*apply.Plan, error) {
	servers.Timeout = max(servers.Timeout, planTimeout)
	req, err := jobs.TargetRequest(a.Env(), servers, os.DevNull)
	if err != nil {
		return nil, err
	}
	req.Policy, req.Checking = policy, true
	req.Text = policyfiles.Text(policyfiles.Of(policy))
	if err := apply.CheckUsers(policy); err != nil {
		return nil, err
	}
	run := rollout.Policy{Options: rollout.Options{Plan: true, Print: func(...string) {}}, Target: into}
	return run.Run(req)
}

func differences(plan *apply.Plan) (found []doctor.Difference) {
	verbs := map[string]string{apply.Add: "apply would add", apply.Remove: "apply would remove", apply.Look: "the plan of apply says"}
	for _, item := range plan.Items {
		text := strings.Trim(verbs[item.Mark]+": "+item.Text, ": ")
		if item.Kind == apply.KindUser && item.Mark == apply.Remove {
			text = "can still log in with a credential that apply would revoke"
		}
		if item.Effect != apply.Note && !item.Part || item.Absent {
			found = append(found, doctor.Difference{Object: item.Kind + " " + item.Name, Text: text})
		}
	}
	for _, r := range plan.Reissue {
		found = append(found, doctor.Difference{Object: apply.KindProfile + " " + r.Profile, Text: "needs new credentials: " + r.Reason})
	}
	return found
}
