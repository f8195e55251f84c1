package spacedir

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Target is a space directory as the target of apply. A policy is applied to the space that has the policy's name.
type Target struct {
	Dir   string
	Fit   *space.FitRequest
	Agent keydir.Offer
}

// Home implements target.Target.
func (t Target) Home() string { return record.Home(t.Dir) }

// Rollout is the plan of a policy for a directory, which stays locked until Close.
type Rollout struct {
	plan    *apply.Plan
	req     target.Request
	state   target.State
	s       *space.AccountUpdate
	old     *contract.Contract // the policy as last applied; nil if there is none
	planner *jwtplan.Planner
	newKeys []nkeys.KeyPair
	system  *space.SystemEdit
	stores  *target.Stores
	gap     keydir.Gap
	revoked map[string]bool // the credentials of listed users that were revoked by hand before the plan
}

// Plan implements target.Target. Unless the request is PlanOnly, a missing directory is made.
func (t Target) Plan(req target.Request) (target.Rollout, error) {
	if found := contract.AsFound(req.Policy); len(found) > 0 {
		return nil, exit.Refused(&problem.Problem{Pos: found[0].Pos, What: "user " + found[0].Name + " is as found, but a space directory has no such users",
			Hint: "name the place where it was found, with --conf FILE or --nsc ACCOUNT"}, "")
	}
	env, asked := space.OfTarget(t.Dir, req)
	space.UseAgent(env, t.Agent)
	asked.Name = req.Policy.Name
	asked.Fit = t.Fit
	s := space.NewSpace(env, asked, space.ToApply)
	s.Contract = req.Policy
	s.Topology, _ = s.Contract.Topology("")
	if err := keydir.CheckCaseCollisions(t.Dir, s.Name, s.Topology.Accounts[1:]...); err != nil {
		return nil, err
	}
	where := show.Path(t.Dir)
	if record.IsVacant(t.Dir) {
		if _, err := jwtplan.CheckSize(req.Policy, 0); err != nil { // before the directory is made
			return nil, err
		}
		if err := t.rehearse(req); err != nil {
			return nil, err
		}
		where += " (new, with an operator of its own" + keysPlace(t.Agent) + ")"
	}
	r := &Rollout{plan: apply.NewPlan(s.Name, where), req: req, s: &space.AccountUpdate{Space: s, Edit: space.AccountEdit{Reclaim: true}},
		state: target.State{Home: t.Home(), Policy: s.Name}}
	if err := errors.Join(record.CheckName(s.Contract, s.Name), s.CheckDirMade()); err != nil {
		return nil, err
	}
	if err := target.InTurn(s.OpenDir, r.readRecord, r.noteOthers, r.connect, r.checkConditions, r.planProfiles, r.planUsers, r.planAccounts,
		r.checkSigner, r.planLimits, r.planSystem, r.planStores, r.planRecord); err != nil {
		r.Close()
		return nil, err
	}
	if s.Info.Callout {
		r.plan.NoteCallout()
	}
	return r, nil
}

// Plan implements target.Rollout.
func (r *Rollout) Plan() *apply.Plan { return r.plan }

// Holders implements target.Rollout.
func (r *Rollout) Holders() map[string]apply.Credential { return r.planner.Holders() }

// Close unlocks the directory and ends the connections.
func (r *Rollout) Close() {
	r.stores.Close()
	r.s.Close()
}

// readRecord reads the previously applied policy. The directory is locked by now, so no other run can change it.
func (r *Rollout) readRecord() error {
	s, rec := r.s, r.s.Recorded
	s.Was = rec.Contract
	s.Info = keydir.SpaceInfo{Contract: filepath.ToSlash(keydir.PolicyFile(s.Name)), Name: s.Name, Topology: s.Topology.Name,
		Replicas: max(1, rec.Replicas), Scoped: rec.Scoped, Callout: rec.Callout}
	if s.Provisioned() {
		was, err := record.ContractOf(rec)
		switch {
		case record.ManagedByApply(rec) && err != nil:
			return exit.Failed(fmt.Errorf("the policy as it was last applied cannot be read: %s", err.Error()),
				"restore "+show.Path(filepath.Join(rec.Dir, rec.Contract))+" from a backup or from version control")
		case record.ManagedByApply(rec):
			r.old = was
		case err != nil || !was.Policy:
			return exit.Refused(fmt.Errorf("space %s was provisioned with the contract %s", s.Name, rec.Contract),
				"give the policy another name, or name another directory with --dir")
		}
	}
	err := r.keepAccounts()
	r.planner = jwtplan.New(r.req, r.plan, r.old)
	return err
}

// keepAccounts keeps the accounts that were removed from the policy, without profiles. So they admit nobody, and keep their stores for a
// revert. It refuses to move the first account, whose file is named by position.
func (r *Rollout) keepAccounts() error {
	if r.old == nil {
		return nil
	}
	s := r.s
	stored, err := s.Dir.AccountIDs(s.Name)
	was, is := r.old.Topologies[0].Accounts, s.Topology.Accounts
	if slices.Contains(is[1:], was[0]) || slices.Contains(stored, is[0]) {
		return exit.Refused(fmt.Errorf("account %s was removed or moved in the list, but the first account must stay first", was[0]),
			"begin the accounts with "+was[0]+"; an account without profiles admits no user")
	}
	s.Edit.Added = slice.Filter(is[1:], func(name string) bool { return !slices.Contains(was, name) })
	left := slice.Filter(stored, func(id string) bool { return id != "" && id != keydir.CalloutAccount && !slices.Contains(is, id) })
	for _, name := range slice.Filter(left, func(name string) bool { return slices.Contains(was, name) }) {
		r.plan.Warn(apply.Note, apply.KindAccount, name, "admits none of the policy's users any more; the servers keep its JWT")
	}
	s.KeepEmpty(left)
	r.req.Policy = s.Contract
	return err
}

// noteOthers warns that the directory's other spaces stay active. A user who has renamed a policy may not expect that.
func (r *Rollout) noteOthers() error {
	s := r.s
	if s.Provisioned() || s.Dir == nil {
		return nil
	}
	others, err := s.Dir.Spaces()
	if others = slices.DeleteFunc(others, func(name string) bool { return name == s.Name }); len(others) > 0 {
		r.plan.Warn(apply.Note, apply.KindPolicy, s.Name, "is added next to "+apply.Names(others)+
			", whose credentials stay valid and whose streams are not taken over")
	}
	return err
}

func (r *Rollout) connect() error {
	if r.s.Dir == nil {
		return nil
	}
	if from := r.s.Dir.MovedFrom(r.s.Env.Context); from != "" && r.s.Request.Server == "" {
		return exit.Refused(fmt.Errorf("the directory was moved or copied from %s, where its broker still runs", show.Path(from)),
			"stop that broker and start it here, or name it with --server")
	}
	return target.InTurn(r.s.Start, r.s.CheckFitness, r.s.Servers.CheckAccess)
}

// checkConditions puts the warnings into the plan. It refuses a superseded directory before its old list of users causes other errors.
func (r *Rollout) checkConditions() error {
	warnings, err := r.s.Conditions(condition.Apply)
	for _, f := range warnings {
		r.plan.Warn(apply.Note, apply.KindPolicy, r.s.Name, f.String())
	}
	if err == nil && r.s.Provisioned() {
		r.gap, err = r.s.Dir.Gap(r.s.Name)
	}
	return err
}

func (r *Rollout) planStores() (err error) {
	if r.stores, err = target.NewStores(r.req, r.state, r.plan, r.old); err != nil {
		return err
	}
	s, sp := r.s, r.s.Stores()
	space.CacheSigningKeys(s.Env)                      // apply replaces no account's own key, and needs it for each batch of stores
	offline := s.Dir == nil || s.Servers.Broker != nil // only the directory's own stores change
	sp.Single, sp.Servers = offline, len(s.Servers.Examined())
	if offline {
		if r.stores.Fleeting, err = space.InMemory(s.Loaded); err != nil {
			return err
		}
	}
	if len(r.req.Delete) == 0 { // a deletion makes room
		provision.SetCapacities(sp, s.Servers.Capacities())
	}
	if err = r.stores.Compare(sp, s.StorelessAccounts()); err == nil && !r.stores.Exist() {
		s.Info.Replicas = sp.Replicas
	}
	r.judgeStores(err)
	return cmp.Or(r.stores.Refuse(err), r.stores.AssessUnseen(r.req.Offline))
}

// planRecord plans changes that affect only the directory.
func (r *Rollout) planRecord() error {
	if r.plan.Pending() {
		return nil
	}
	if len(r.planner.Diff)+len(r.planner.LockedOut) > 0 {
		r.plan.Warn(apply.Change, apply.KindPolicy, r.s.Name, "only the directory's copy of the policy changes")
	}
	done, err := r.s.Configured()
	if err == nil && !done {
		r.plan.Warn(apply.Change, apply.KindPolicy, r.s.Name, "server.conf is out of date and is rewritten")
	}
	return err
}

// Apply carries out the plan, in an order that lets the next run finish a killed one. Revocations reach the accounts before the old policy
// is replaced. A key is recorded, and so usable by mint, only after its account and seed are written.
func (r *Rollout) Apply() error {
	s := r.s
	begin := func() error { return r.state.Begin(r.req) }
	policy := func() error { return r.state.Record(r.req) }
	system := func() error { return s.StoreSystemKeys(r.system) }
	err := target.InTurn(r.planner.PrepareOut, s.Servers.Fitness.Record, begin, r.writeRoster, r.renameMinted, r.writeAccounts, r.writeKeys, policy,
		s.WriteRecord, s.WriteConfig, s.Servers.Record, system, s.Servers.PushAndVerify, r.issueUsers, r.stores.Apply)
	r.plan.Applied = err == nil
	return err
}

func (r *Rollout) writeAccounts() error {
	s := r.s
	users := slice.Map(s.Edit.Revoked, func(i keydir.Issued) string { return i.User })
	if err := s.Update(func(accounts.Locked) error { return s.Dir.RecordRevoked(s.Name, users, s.Edit.Revoked, s.Env.Now()) }); err != nil {
		return err
	}
	if len(r.planner.Orders)+len(users)+len(r.planner.Diff) > 0 {
		if err := s.Revise(); err != nil {
			return err
		}
	}
	if err := s.EnsureAccounts(); err != nil || s.Provisioned() {
		return err
	}
	return s.Dir.BeginIssued(s.Name)
}

func (r *Rollout) writeKeys() error {
	var errs []error
	for _, public := range r.s.Edit.Dropped {
		errs = append(errs, r.s.Dir.DropSigningKey(public))
	}
	for _, key := range r.newKeys {
		errs = append(errs, r.s.Dir.KeepSigningKey(key))
	}
	return errors.Join(errs...)
}

// Conclude adds the servers' names to a plan that was applied or is empty. It fails if a server of the directory was missed, if a
// consumer delivers more than the policy grants, or if a removed user may have a credential that is not on record.
func (r *Rollout) Conclude() error {
	s := r.s
	if !s.Request.PlanOnly {
		if err := target.InTurn(s.Servers.PushAndVerify, s.Servers.Record, s.Servers.CheckAdmitted); err != nil {
			return err
		}
	}
	r.plan.Servers = append(r.plan.Servers, s.Servers.Reached()...)
	if err := s.MissedServers(); err != nil {
		return err
	}
	r.plan.Counted = len(s.Servers.Examined()) > 0
	if err := r.proveCallout(); err != nil {
		return err
	}
	if err := r.stores.Conclude(); err != nil || !r.plan.Applied || len(r.planner.LockedOut) == 0 {
		return err
	}
	return condition.FailureAfter(s.Facts(), condition.RevokeByRecord, "the recorded credentials of "+apply.Names(sorted.Set(r.planner.LockedOut))+" are revoked")
}

// proveCallout fails unless the callout's instances serve the policy. It names the open logins that the change does not reach.
func (r *Rollout) proveCallout() error {
	s := r.s
	if !s.Info.Callout || !s.Servers.External() {
		return nil
	}
	callout, err := s.Dir.Account(s.Name, keydir.CalloutAccount)
	if errors.Is(err, keydir.ErrNotFound) { // callout provision was killed
		return nil
	} else if err != nil {
		return err
	}
	want := issuer.Expected{Callout: callout.Public, Accounts: sorted.Keys(r.planner.Accounts)}
	return want.Conclude(r.req, r.state, r.plan, r.old, issuer.On(s.Writer().Links))
}
