package spaces

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/rollout"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/matrix"
)

// Result is the plan of a call, and what became of it. A call that fails may return it too. If a call fails after it has begun,
// for instance because its context ends, some changes may have been made. Calling it again finishes them.
type Result struct {
	Space   string   // the name of the space, which for a policy is the policy's
	Changes []Change // empty if everything was as wanted
	Applied bool     // the space is now as wanted; false for a plan, and with any error
	Servers []string // the servers that have confirmed the result; empty if only the directory has it
}

// ended completes the result of a call, which may be nil. Only then is it known whether a shared state was saved.
func (r *Result) ended(planOnly bool, err error) (*Result, error) {
	if r != nil {
		r.Applied = err == nil && !planOnly
	}
	return r, err
}

// Change is one line of a plan.
type Change struct {
	Action string // "create", "update", "delete", "refuse", or "note" for a remark
	Kind   string // such as "account", "stream", "profile" or "user"
	Name   string
	Detail string // what differs, or why it is refused; may be ""

	NeedsForce bool   // it is refused without Force
	Consent    string // if so, the word with which ForceOnly agrees to it
}

// Policy is a policy to apply.
type Policy struct {
	File string // the policy's file; if Text is set, only its name in messages
	Text []byte // the YAML of a policy that is not in a file; it cannot include others

	// Environment chooses one of the policy's environments. Without it, Apply takes the one that the space remembers, and Check all.
	Environment string

	// Out is the folder for the credentials of the users that the policy lists, and is required if it lists any. A shared state keeps them
	// itself, and copies them only if Out is set.
	Out string
	// Renew names listed users, or their profiles, that get new credentials. Those that expire soon are renewed anyway.
	Renew []string
	// Force also makes changes that can lose messages, widen access in ways that the plan cannot show, or revoke most users.
	Force bool
	// ForceOnly agrees only to the changes with these words; see [Change.Consent].
	ForceOnly []string
	// Replace applies File although its git checkout is older than the policy in force. A shared state also needs it for a policy that is
	// not committed.
	Replace bool
	// PlanOnly changes nothing. The error is [ErrRefused] if the space has drifted from the policy as last applied.
	PlanOnly bool
}

// Apply makes the space of a policy what the policy says, like cotalctl apply --yes. The policy must pass its tests and its audit, and the
// servers the doctor's checks. Connected users get changed permissions without a new credential. No stream or bucket is ever deleted.
func (d *Dir) Apply(ctx context.Context, p Policy) (*Result, error) {
	var result *Result
	err := d.use(ctx, state.Edits, p.PlanOnly, func(c call) error {
		plan, err := c.apply(p)
		result = resultOfApply(plan)
		return err
	})
	return result.ended(p.PlanOnly, err)
}

// Check returns why Apply would refuse a policy before it looks at any directory or server: the policy must compile, and pass its own tests
// and its audit. It suits a Go test.
func Check(p Policy) error {
	files, err := p.read()
	if err != nil {
		return public(context.Background(), err, nil)
	}
	for _, in := range files.Each() {
		req := target.Request{Now: time.Now}
		if err = p.load(&req, in); err == nil {
			err = rollout.Check(&req, nil)
		}
		if err != nil {
			break
		}
	}
	return public(context.Background(), err, nil)
}

func (p Policy) name() string { return cmp.Or(p.File, "Policy.Text") }

func (p Policy) read() (*policyfiles.Files, error) {
	if p.Text != nil {
		return policyfiles.Parse(p.name(), p.Text).In(p.Environment), nil
	}
	if p.File == "" {
		return nil, invalid("Policy.File and Policy.Text are both empty")
	}
	files, err := policyfiles.Read(p.File)
	if err != nil {
		return nil, exit.Usage(err, "")
	}
	return files.In(p.Environment), nil
}

func (p Policy) load(req *target.Request, files *policyfiles.Files) (err error) {
	req.Text = policyfiles.Text(files)
	req.Renew, req.Force = p.Renew, p.Force
	req.ForceOnly = p.ForceOnly
	req.Policy, err = matrix.LoadPolicy(files)
	return err
}

func (c call) apply(p Policy) (*apply.Plan, error) {
	servers, err := c.servers(changeTimeout, true)
	if err != nil {
		return nil, err
	}
	req, err := jobs.TargetRequest(c.env, servers, cmp.Or(p.Out, "creds"))
	if err != nil {
		return nil, err
	}
	files, err := p.read()
	if err != nil {
		return nil, err
	}
	if err := p.load(&req, target.Recall(record.Home(c.Workspace.Dir), files, nil)); err != nil {
		return nil, err
	}
	if len(req.Policy.Users) > 0 && p.Out == "" && c.State == nil {
		return nil, invalid("policy %s lists users, so Policy.Out must name a folder for their credentials", req.Policy.Name)
	}
	job := jobs.Apply{Work: c.Workspace, Servers: servers, File: p.name(), InFile: p.Text == nil || c.State != nil, Replace: p.Replace,
		OutNamed: p.Out != ""}
	job.Options = rollout.Options{Plan: p.PlanOnly, Yes: true, Print: func(...string) {}}
	job.Target = spacedir.Target{Dir: c.Dir, Agent: c.offer, Fit: new(c.fit("apply", servers))}
	return job.Run(&req)
}

func resultOfApply(plan *apply.Plan) *Result {
	if plan == nil {
		return nil
	}
	return &Result{Space: plan.Policy, Servers: plan.Servers, Changes: changesOf(plan.Items)}
}

func changesOf(items []apply.Item) (changes []Change) {
	parts := slice.Group(slice.Filter(items, func(i apply.Item) bool { return i.Part }), func(i apply.Item) string { return i.Kind + i.Name })
	for _, item := range items {
		action := provision.Update
		switch {
		case item.Part:
			continue
		case item.Effect == apply.Refused:
			action = provision.Refuse
		case item.Effect == apply.Note, item.Effect == apply.Unmet:
			action = "note"
		case item.Mark == apply.Add && item.Text == "":
			action = provision.Create
			item.Text = strings.Join(slice.Map(parts[item.Kind+item.Name], func(i apply.Item) string { return i.Text }), "; ")
		case item.Mark == apply.Remove && (item.Text == "" || item.Ends || item.Kind == apply.KindUser):
			action = provision.Delete
		case item.Mark != apply.Look:
			item.Text = item.Mark + " " + item.Text
		}
		changes = append(changes, Change{Action: action, Kind: item.Kind, Name: item.Name, Detail: cmp.Or(item.Measured, item.Text),
			NeedsForce: item.NeedsForce(), Consent: item.Consent})
	}
	return changes
}

// Provisioning says how to provision a space. A zero field keeps what the space has, or takes the default.
type Provisioning struct {
	Contract string            // the name of an embedded contract, or the folder of one of your own; the default is [DefaultContract]
	Topology string            // a topology of the contract
	Replicas int               // of every stream and bucket, 1 to 5
	Settings map[string]string // the contract's settings, such as "deployment"; they count only when the space is new
	PlanOnly bool              // change nothing; the error is [ErrRefused] if an existing part differs from the contract

	Force     bool     // also make changes that delete, strand or repeat stored messages
	ForceOnly []string // agree only to the changes with these words; see [Change.Consent]
	Replace   bool     // provision the contract although its git checkout is older than the version in force
}

// Provision creates the accounts, streams and buckets of a contract, or repairs them, like cotalctl provision space. The servers must pass
// the doctor's checks first. A second call changes nothing.
func (d *Dir) Provision(ctx context.Context, name string, p Provisioning) (*Result, error) {
	var result *Result
	err := d.use(ctx, state.Edits, p.PlanOnly, func(c call) error {
		if p.Replicas < 0 || p.Replicas > 5 {
			return invalid("Provisioning.Replicas must be 1 to 5, not %d", p.Replicas)
		}
		if _, err := os.Stat(p.Contract); err != nil && p.Contract != "" && !slices.Contains(matrix.EmbeddedNames(), p.Contract) {
			return invalid("Provisioning.Contract must be a folder or one of %s: %v", strings.Join(matrix.EmbeddedNames(), ", "), err)
		}
		servers, err := c.servers(changeTimeout, true)
		if err != nil {
			return err
		}
		req := space.On(servers, c.Dir, name)
		req.Choice = record.Choice{Contract: p.Contract, Topology: p.Topology, Default: DefaultContract}
		req.Replicas, req.Settings, req.Fit = p.Replicas, p.Settings, new(c.fit("provision space", servers))
		space.UseAgent(c.env, c.offer)
		changer := c.changer(p.PlanOnly, &result)
		changer.Consent = apply.Consent{Force: p.Force, Only: p.ForceOnly}
		changer.Replace = p.Replace
		_, err = changer.Provision(c.env, c.Workspace, req, false)
		return err
	})
	return result.ended(p.PlanOnly, err)
}

// Revoke ends all credentials that a user has got so far, and closes their connections, like cotalctl revoke. It returns nil only once every
// server has confirmed that. A credential that is minted later for a new key works.
//
// user is a [Credential.Key], the name of a policy's user such as "web.alice", the path of a .creds file, or "*" for all users. If name is
// "", the space is the directory's only one. The servers get a revocation at once, whatever else runs. On a shared state, Revoke may then
// wait until it can save.
func (d *Dir) Revoke(ctx context.Context, name, user string) (*Result, error) {
	var result *Result
	err := d.use(ctx, state.Revokes, false, func(c call) error {
		if user == "" {
			return invalid("the user is empty")
		}
		servers, err := c.servers(changeTimeout, true)
		if err != nil {
			return err
		}
		err = c.changer(false, &result).Revoke(c.env, c.Workspace, space.On(servers, c.Dir, name), jobs.Revocation{User: user})
		if missing, ok := errors.AsType[*fs.PathError](err); ok && missing.Path == user {
			return exit.Usage(errors.New("the user is no public key, no name on record and no file"), "")
		}
		return err
	})
	return result.ended(false, err)
}

// changer returns a changer that stores its outcome in result.
func (c call) changer(planOnly bool, result **Result) jobs.Changer {
	return jobs.Changer{Context: c.env.Context, PlanOnly: planOnly, Offline: c.config.Offline, Show: func(o jobs.Outcome) error {
		r := &Result{Space: o.Space, Servers: o.Servers}
		for _, a := range o.Actions {
			detail := strings.Join(slices.DeleteFunc(append([]string{a.Reason}, a.Diff...), func(s string) bool { return s == "" }), "; ")
			if a.Action != provision.None {
				r.Changes = append(r.Changes, Change{Action: a.Action, Kind: a.Kind, Name: a.Name, Detail: detail})
			} else if detail != "" {
				r.Changes = append(r.Changes, Change{Action: "note", Kind: a.Kind, Name: a.Name, Detail: detail})
			}
		}
		r.Changes = append(r.Changes, changesOf(o.Items)...)
		for _, stale := range o.Reissue {
			r.Changes = append(r.Changes, Change{Action: "note", Kind: apply.KindProfile, Name: stale.Profile, Detail: stale.Reason})
		}
		if earlier := *result; earlier != nil && r.Changes == nil { // an attempt that was overtaken has done the work
			r.Changes = earlier.Changes
		}
		*result = r
		return nil
	}}
}
