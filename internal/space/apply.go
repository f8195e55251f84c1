package space

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/provision"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// ApplyRequest asks for a policy to be put into force in the space of its name.
type ApplyRequest struct {
	Request
	Policy *contract.Contract
	Text   []byte   // that Policy was loaded from
	Adopt  []string // stores to take over, as the policy names them
	Out    string   // directory for the credentials of listed users
	Renew  []string // users, or profiles, whose credentials are replaced
	Force  bool     // a profile in Renew includes its users who were revoked by hand, and a lost roster is started again
}

// Rollout is the plan of a policy for a directory, which stays locked until Close.
type Rollout struct {
	Plan *apply.Plan

	s       *Space
	text    []byte
	old     *contract.Contract // the policy as last applied; nil if there is none
	diff    []apply.Item       // from old to the new policy
	issued  []trust.Issued     // credentials that the accounts admit
	newKeys []nkeys.KeyPair
	system  *systemEdit
	stores  *provision.Plan

	out     string
	renew   []string
	force   bool
	roster  *trust.Roster
	due     []contract.User // who gets a credential
	orders  []userOrder     // one for each of due
	written []apply.Credential
}

// PlanApply compares a policy with a directory and its servers. Unless the request is PlanOnly, a missing directory is made.
func PlanApply(env *Env, req ApplyRequest) (*Rollout, error) {
	s := &Space{env: env, req: req.Request, name: req.Policy.Name, contract: req.Policy, applying: true}
	s.topology, _ = s.contract.Topology("")
	target := show.Path(req.Dir)
	if isVacant(req.Dir) {
		target += " (new, with an operator of its own)"
	}
	r := &Rollout{Plan: apply.NewPlan(s.name, target), s: s, text: req.Text, out: req.Out, renew: req.Renew, force: req.Force}
	adopt, err := r.adopted(req.Adopt)
	if err = errors.Join(err, checkRenew(req.Renew, s.contract), CheckName(s.contract, s.name), s.trustable()); err != nil {
		return nil, err
	}
	stores := func() error { return r.planStores(adopt) }
	if err := inTurn(s.openDir, r.readRecord, r.noteOthers, r.connect, r.planProfiles, r.planUsers, r.planAccounts, r.planSystem, stores,
		r.checkConsumers, r.planRecord); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// inTurn runs steps until one fails.
func inTurn(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// Close unlocks the directory and ends the connections.
func (r *Rollout) Close() {
	for _, key := range r.newKeys {
		key.Wipe()
	}
	r.s.Close()
}

// applied reports whether the space is kept by apply. Its record then names the copy of the policy, relative to the directory.
func (r Record) applied() bool { return r.Contract == filepath.ToSlash(trust.PolicyFile(r.Space)) }

// readRecord reads what was applied before. The directory is locked, so another run cannot change it any more.
func (r *Rollout) readRecord() error {
	s := r.s
	rec, err := Recorded(s.req.Dir, s.name)
	if err != nil {
		return err
	}
	s.known = rec.Contract != ""
	s.info = trust.SpaceInfo{Contract: filepath.ToSlash(trust.PolicyFile(s.name)), Name: s.name, Topology: s.topology.Name,
		Replicas: max(1, rec.Replicas), Scoped: rec.Scoped}
	if s.known {
		was, err := rec.contract()
		switch {
		case rec.applied() && err != nil:
			return exit.Failed(fmt.Errorf("the policy as it was last applied cannot be read: %s", err.Error()),
				"restore "+show.Path(filepath.Join(rec.Dir, rec.Contract))+" from a backup or from version control")
		case rec.applied():
			r.old = was
		case err != nil || !was.Policy:
			return exit.Refused(fmt.Errorf("space %s was provisioned with the contract %s", s.name, rec.Contract),
				"give the policy another name, or name another directory with --dir")
		}
	}
	r.diff = apply.Diff(r.old, s.contract)
	r.Plan.Add(apply.Notes(r.old, s.contract)...)
	return r.keepAccounts()
}

// keepAccounts refuses a policy that drops an account, whose users would stay in force, or moves the first, which is stored by position.
func (r *Rollout) keepAccounts() error {
	if r.old == nil {
		return nil
	}
	was, _ := r.old.Topology("")
	further := r.s.topology.Accounts[1:]
	for i, name := range was.Accounts {
		if (i > 0) != slices.Contains(further, name) {
			return exit.Refused(fmt.Errorf("account %s was removed or changed its place, and apply deletes no account", name),
				"begin the list with accounts: ["+strings.Join(was.Accounts, ", ")+"]; an account without profiles admits nobody")
		}
	}
	r.s.edit.added = slices.DeleteFunc(slices.Clone(further), func(name string) bool { return slices.Contains(was.Accounts, name) })
	return nil
}

// noteOthers tells the author of a renamed policy that the old one stays in force.
func (r *Rollout) noteOthers() error {
	s := r.s
	if s.known || s.dir == nil {
		return nil
	}
	others, err := s.dir.Spaces()
	if others = slices.DeleteFunc(others, func(name string) bool { return name == s.name }); len(others) > 0 {
		r.Plan.Warn(apply.Note, apply.KindPolicy, s.name, "new beside "+apply.Names(others)+
			", whose credentials stay valid and whose streams are not taken over")
	}
	return err
}

func (r *Rollout) connect() error {
	if r.s.dir == nil {
		return nil
	}
	if from := r.s.dir.MovedFrom(r.s.env.Context); from != "" && r.s.req.Server == "" {
		return exit.Refused(fmt.Errorf("the directory was moved or copied from %s, where its broker still runs", show.Path(from)),
			"stop that broker and start it here, or name it with --server")
	}
	return inTurn(r.s.start, r.s.heard, r.s.beFit, r.s.greet)
}

// planRecord adds what changes in the directory alone.
func (r *Rollout) planRecord() error {
	if r.Plan.Pending() {
		return nil
	}
	if len(r.diff) > 0 {
		r.Plan.Warn(apply.Change, apply.KindPolicy, r.s.name, "only the directory's copy of the policy changes")
	}
	done, err := r.s.configured()
	if err == nil && !done {
		r.Plan.Warn(apply.Change, apply.KindPolicy, r.s.name, "server.conf is out of date: written again")
	}
	return err
}

// Apply carries out the plan. The order lets the next run finish one that was killed: revocations are in the accounts before the old
// policy is replaced, and a key is on record, where mint finds it, only after its account and seed are written.
func (r *Rollout) Apply() error {
	s := r.s
	if refused := r.stores.Refused(); len(refused) > 0 {
		return &provision.RefusedError{Actions: refused}
	}
	log := func() error { return s.fitness.record("") }
	policy := func() error { return s.dir.WritePolicy(s.name, r.text) }
	stores := func() error { return r.stores.Apply(s.env.Context, s.env.applied) }
	system := func() error { return s.applySystem(r.system) }
	err := inTurn(r.prepareOut, log, r.writeRoster, r.writeAccounts, r.writeKeys, policy, s.writeRecord, s.writeConfig, s.recordServers,
		r.push, r.issueUsers, system, stores)
	r.Plan.Applied = err == nil
	return err
}

func (r *Rollout) writeAccounts() error {
	s := r.s
	var users []string
	for _, i := range s.edit.outdated {
		users = append(users, i.User)
	}
	if err := s.dir.RecordRevoked(s.name, users, nil, s.env.Now()); err != nil {
		return err
	}
	for range 2 { // the second pass adds the imports from accounts that the first one made
		for _, acc := range s.accounts {
			if _, err := s.ensureAccount(acc.spec); err != nil {
				return err
			}
		}
	}
	if s.known {
		return nil
	}
	return s.dir.BeginIssued(s.name)
}

func (r *Rollout) writeKeys() error {
	var errs []error
	for _, public := range r.s.dropped {
		errs = append(errs, r.s.dir.DropSigningKey(public))
	}
	for _, key := range r.newKeys {
		errs = append(errs, r.s.dir.KeepSigningKey(key))
	}
	return errors.Join(errs...)
}

func (r *Rollout) push() error {
	if !slices.ContainsFunc(r.s.accounts, func(acc accountState) bool { return acc.change != trust.None || acc.stale }) {
		return nil
	}
	if err := r.s.push(); err != nil {
		return err
	}
	return r.s.uncached
}

// Conclude names the servers in a plan that was applied or has nothing to do. It fails if another server of the directory runs,
// or if a consumer delivers more than the policy grants.
func (r *Rollout) Conclude() error {
	s := r.s
	if r.Plan.Applied { // clients had the old grants until the push
		if err := r.checkConsumers(); err != nil {
			return err
		}
	}
	r.Plan.Servers = append(r.Plan.Servers, s.told()...)
	if len(s.servers) > 0 {
		others, err := s.untold()
		if err != nil {
			return err
		}
		if len(others) > 0 {
			return s.notTold(others)
		}
		r.Plan.Counted = true
	}
	if unmet := r.Plan.With(apply.Unmet); len(unmet) > 0 {
		return exit.Refused(fmt.Errorf("the grants are applied, but the policy is not in force for consumer %s", apply.Names(unmet)),
			"have its client update the filter, or delete it with nats consumer rm STREAM NAME; then run apply again")
	}
	return nil
}
