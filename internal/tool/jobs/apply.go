package jobs

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/rollout"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/secrets"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// TargetRequest builds the first part of a request: its servers, and out as the place for credentials.
func TargetRequest(env *space.Env, servers connect.Servers, out string) (target.Request, error) {
	if out == "" || out == "-" {
		return target.Request{}, exit.Usage(fmt.Errorf("--out must be a directory, not %q", out), "credentials are never printed")
	}
	return target.Request{Out: target.Out(show.Relative(workspace.Absolute(out))), Server: servers.URLs, Offline: servers.Offline,
		Options: servers.Options, Timeout: servers.Timeout, Servers: servers.Expected, Recalled: servers.Recalled,
		Context: env.Context, Now: env.Now, Rand: env.Rand, Notes: env.Notes, Wrote: env.Wrote}, nil
}

// Apply is one run of apply. Its fields that are not explained are those of the command's flags.
type Apply struct {
	rollout.Policy // Target, and how to talk to the user; its Wrote may be nil
	Work           *workspace.Workspace
	Servers        connect.Servers

	File     string // the policy's file, or what else names the policy
	InFile   bool   // the request's text was read from File
	Adopt    []string
	OutNamed bool // the user has chosen the request's Out, so a shared state copies the credentials there

	Secrets   []string
	PublicURL string
	Manifests string
	Remember  bool
	Replace   bool
}

// Run checks a policy and applies it. The plan is nil if none could be made. Afterwards a.Revokes says whether a run that stopped would
// have revoked users, and req.Out is where the credentials are.
func (a *Apply) Run(req *target.Request) (*apply.Plan, error) {
	req.Shared = a.Work.State != nil
	into := &deployment{Target: a.Target, job: a, records: target.State{Home: a.Target.Home(), Policy: req.Policy.Name}}
	req.Replace = a.Replace
	if err := target.CheckEnvironment(into.Home(), *req); err != nil {
		return nil, err
	}
	if err := into.chooseFolder(req); err != nil {
		return nil, err
	}
	asked := req.Out
	marked := a.folders(string(asked))
	if a.Work.State == nil && hasFiles(string(asked)) {
		marked = append(marked, string(asked))
	}
	for _, folder := range marked {
		if err := req.CheckFolder(into.Home(), folder); err != nil {
			return nil, err
		}
	}
	if err := checkLeftOut(into, *req); err != nil {
		return nil, err
	}
	err := rollout.Check(req, a.Adopt)
	if err == nil {
		err = a.share(req)
	}
	if err == nil {
		err = into.admit(*req)
	}
	if err == nil {
		err = into.checkOwners(*req)
	}
	if err == nil {
		into.lostLogins, err = tryPolicy(into.records, *req, a.File)
	}
	if err != nil {
		a.Revokes = rollout.DropsUsers(into, *req)
		return nil, err
	}
	delivery, err := a.withSecrets(into)
	if err != nil {
		return nil, err
	}
	run := a.Policy
	run.Target = delivery
	run.Source = a.File
	run.Wrote = func(plan *apply.Plan) {
		if a.Wrote != nil {
			a.Wrote(plan)
		}
		a.Print(delivery.Report...)
	}
	plan, err := run.Run(*req)
	a.Revokes = run.Revokes
	a.Verdict = run.Verdict
	return plan, cmp.Or(err, a.handOut(delivery, *req, string(asked)))
}

// checkLeftOut refuses a policy from which an included file has dropped out by a slip, if that can lock somebody out.
func checkLeftOut(into target.Target, req target.Request) error {
	policy := req.Policy
	text, _ := target.State{Home: into.Home(), Policy: policy.Name}.AppliedText() // the plan reports the error
	files := policyfiles.Of(policy)
	if !policyfiles.IsStored(text) || bytes.Equal(text, policyfiles.Text(files)) {
		return nil
	}
	err := policyfiles.CheckLeftOut(policyfiles.Parse(policy.Name, text), files)
	if err == nil {
		return nil
	}
	if locksOut(into, policy) {
		return exit.Refused(err, "")
	}
	fmt.Fprintf(req.Notes, "cotalctl: warning: %s\n", err)
	return nil
}

// locksOut reports whether a policy lacks a listed user or a profile of the applied one. A profile may have users that no file lists.
func locksOut(into target.Target, policy *contract.Contract) bool {
	applied, err := target.State{Home: into.Home(), Policy: policy.Name}.Applied()
	if err != nil || applied == nil {
		return true
	}
	applied = contract.Renamed(applied, policy)
	_, unlisted := split(policy, listedIn(applied))
	return len(unlisted) > 0 || slices.ContainsFunc(sorted.Keys(applied.Profiles), func(name string) bool { return policy.Profiles[name] == nil })
}

// withSecrets adds the delivery of Secrets to the target.
func (a *Apply) withSecrets(into target.Target) (_ *secrets.Target, err error) {
	if a.PublicURL != connect.Redacted(a.PublicURL) {
		return nil, exit.Usage(errors.New("--public-url has a login, which every user would get"), "leave the login out")
	}
	var ca []byte
	if a.Servers.TLS.CA != "" {
		ca, err = source.ReadFile(a.Servers.TLS.CA)
	}
	return &secrets.Target{Target: into, Namespaces: a.Secrets, PublicURL: a.PublicURL, Server: connect.Redacted(a.Servers.URLs), CA: string(ca),
		Renewed: a.Remember, Replace: a.Replace, Manifests: a.Manifests != ""}, cmp.Or(err, target.Out(a.Manifests).Check())
}

// share prepares a request for a shared state, which keeps the credentials itself.
func (a *Apply) share(req *target.Request) error {
	shared := a.Work.State
	if shared == nil {
		return nil
	}
	if err := req.Out.Check(); err != nil && a.OutNamed {
		return err
	}
	req.Out = target.Out(shared.Path(state.Out, req.Policy.Name))
	written, _ := os.ReadDir(string(req.Out)) // there are none at first
	shared.Reserve(len(req.Policy.Users) - len(slice.Filter(written, func(e os.DirEntry) bool { return e.Name()[0] != '.' })))
	return nil
}

// handOut writes the manifests, and the copies of a state's credentials.
func (a *Apply) handOut(from *secrets.Target, req target.Request, out string) error {
	if a.Plan || from.Holders == nil {
		return nil
	}
	return a.Work.State.Then(func() (err error) {
		if a.Manifests != "" {
			if err = from.WriteManifests(req.Context, req.Policy, a.Manifests); err == nil {
				a.Print("the manifests in " + show.Path(a.Manifests) + " are up to date; give --manifests to every apply")
			}
		}
		if a.Work.State != nil && a.OutNamed {
			if err = cmp.Or(err, from.WriteCopies(req.Context, req.Policy.Name, workspace.Absolute(out))); err == nil {
				a.Print("copies of the credentials are in " + show.Path(out))
			}
		}
		for _, folder := range a.folders(out) {
			if err == nil {
				err = req.MarkFolder(folder)
			}
		}
		if a.Work.State == nil && a.OutNamed && hasFiles(out) {
			if unmarked := req.MarkFolder(out); unmarked != nil { // a run with nothing to do must need no write access
				fmt.Fprintf(req.Notes, "cotalctl: warning: the folder of --out is not marked with its environment: %s\n", show.Name(unmarked.Error()))
			}
		}
		return err
	})
}

// hasFiles ignores hidden ones, which outlast a cleaning of the folder.
func hasFiles(folder string) bool {
	entries, _ := os.ReadDir(folder) // it may not exist yet
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name()[0] != '.' })
}

// folders returns those that handOut writes.
func (a *Apply) folders(out string) (all []string) {
	if a.Manifests != "" {
		all = append(all, a.Manifests)
	}
	if a.Work.State != nil && a.OutNamed {
		all = append(all, out)
	}
	return all
}
