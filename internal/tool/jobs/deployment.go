package jobs

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"reflect"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

// deployment adds the record of a [target.Deployment], and its check, to the runs of any target.
type deployment struct {
	target.Target
	job     *Apply
	records target.State
	folders []target.Folder // those that this run delivers to

	lostLogins []apply.Item // see tryPolicy

	// The results of admit.
	was     target.Deployment
	applied []byte
	next    target.Deployment
	warning string
	back    map[string]string // the undone changes that the run brings back
}

// admit refuses a run that would undo a newer one. It is called before a server is asked, and again under the target's lock.
func (d *deployment) admit(req target.Request) error {
	was, errRecord := d.records.Deployment()
	applied, errText := d.records.AppliedText()
	if err := cmp.Or(errRecord, errText); err != nil {
		return err
	}
	if d.back != nil && reflect.DeepEqual(was, d.was) && bytes.Equal(applied, d.applied) {
		return nil
	}
	d.was = was
	d.applied = applied
	d.next = was
	d.back = map[string]string{}

	v := newVersions(d.records, req.Policy)
	c := d.checkout(req, v)
	last := d.lastCommit()
	var err error
	d.next.Commit, d.warning, err = c.Follow(req.Context, last)
	if err == nil {
		err = d.followLeavers(req, c, v, last)
	}
	if !c.Same {
		d.noteUndone(v, req.Kept != "" || req.Replace && d.next.Commit.Left != nil)
	}
	return unlessPlanned(err, d.job.Plan, req.Notes)
}

// followLeavers keeps the users out whom a hotfix has removed, until a commit has removed them too. A colleague's commit still lists them.
func (d *deployment) followLeavers(req target.Request, c state.Checkout, v versions, last target.Commit) error {
	next := d.next.Commit
	var leavers []string
	if last.Departed && len(d.was.Leavers) > 0 {
		_, leavers = split(v.applied(), d.was.Leavers) // --previous may have brought some back
	}
	d.next.Leavers = nil
	if next.Departed {
		d.next.Leavers = leavers
	}
	if c.Same || req.Kept != "" || req.Policy.Users == nil { // for a version that the target has kept, see noteUndone
		return nil
	}
	rollsBack := req.Replace && c.IsCommitted(req.Context) // a shared state records no commit of a shallow clone
	if next.Departed && !rollsBack {
		_, d.next.Leavers = split(req.Policy, sorted.Set(leavers, listedIn(v.applied())))
	}
	back, _ := split(req.Policy, leavers)
	editedAgain := next.Departed && next.ID == last.ID
	if len(back) == 0 || req.Replace || editedAgain {
		return nil
	}
	inGit := !next.Departed // a generated policy is in no commit
	for _, read := range c.Since(req.Context, last.ID) {
		if committed := v.rewritten(read); committed != nil {
			inGit = true
			back, _ = split(committed, back)
		}
	}
	if len(back) == 0 || !inGit {
		return nil
	}
	return exit.Refused(fmt.Errorf("this commit would bring back %s, whom a run without a commit has removed; nothing was changed", apply.Names(back)),
		"commit the removal, which a shallow clone may not show; if you mean to readmit, --replace applies it as it is")
}

// unlessPlanned turns a refusal into a note if the run only shows its plan, as for a pull request.
func unlessPlanned(err error, planned bool, notes io.Writer) error {
	if err == nil || !planned {
		return err
	}
	fmt.Fprintf(notes, "cotalctl: note: without --plan this run is refused: %s\n", err)
	return nil
}

func (d *deployment) checkout(req target.Request, v versions) state.Checkout {
	c := state.Checkout{Text: req.Text, Replace: req.Replace, Strict: d.job.Work.State != nil, Undoes: v.undoes}
	c.Same = bytes.Equal(policyfiles.Plain(req.Text), policyfiles.Plain(d.applied))
	c.Reverts = func() bool { return contract.EnvironmentOf(req.Policy) != "" && d.records.Reverts(req.Policy) }
	c.AdmitsUsers = func() bool { return v.admitsUsers(d.was.Undone) }
	if d.job.InFile {
		c.File = d.job.File
	}
	return c
}

// lastCommit also finds what version 1.0 has noted: in the header of a shared state, and otherwise only in the log.
func (d *deployment) lastCommit() (c target.Commit) {
	shared := d.job.Work.State
	if inHeader, known := shared.Commit(d.records.Policy); known {
		return inHeader
	}
	if shared != nil || d.was.Policy == digestOf(d.applied) {
		return d.was.Commit
	}
	runs := loggedCommits(d.records)
	if d.was.Commit.ID != "" && (len(runs) == 0 || runs[0].Policy != changelog.Text(d.applied)) {
		return d.was.Commit
	}
	for _, e := range runs {
		if c.ID = cmp.Or(c.ID, e.Commit); c.ID != e.Commit {
			c.Behind = append(c.Behind, e.Commit)
		}
	}
	return c
}

// noteUndone finds the undone changes that the run brings back, and adds those that it undoes itself.
func (d *deployment) noteUndone(v versions, goesBack bool) {
	for _, digest := range d.was.Undone {
		if line := v.changes()[digest]; line != "" {
			d.back[digest] = line
		}
	}
	if len(d.back) > 0 {
		d.warning = "brings back what --previous, --as-found or --replace has undone: " + apply.Names(sorted.Set(sorted.Values(d.back)))
	}
	if goesBack {
		d.next.Undone = sorted.Set(d.was.Undone, sorted.Keys(changesOf(v.next, v.applied())))
	}
}

// Plan implements target.Target. The record is written before the first change, so that an older job cannot undo half a run.
func (d *deployment) Plan(req target.Request) (target.Rollout, error) {
	begins := req.Begins
	req.Begins = func() error { return target.InTurn(begins, func() error { return d.write(req.Text) }) }
	inner, err := d.Target.Plan(req)
	if err != nil {
		return nil, err
	}
	if !req.Interim { // its text is not that of the checkout
		err = d.admit(req)
	}
	if err != nil {
		inner.Close()
		return nil, err
	}
	if plan := inner.Plan(); d.warning != "" && !req.Interim && plan.Pending() {
		plan.Warn(apply.Note, apply.KindPolicy, plan.Policy, d.warning)
	}
	if !req.Interim {
		inner.Plan().Add(d.lostLogins...)
	}
	return recorded{inner, d, req}, nil
}

func digestOf(policy []byte) string { return changelog.Digest(changelog.Text(policy)) }

func (d *deployment) write(policy []byte) error {
	d.next.Policy = digestOf(policy)
	d.next.Folders = withFolders(d.was.Folders, d.folders)
	d.job.Work.State.SetCommit(d.records.Policy, d.next.Commit)
	return d.records.WriteDeployment(d.next)
}

// recorded is a rollout that ends by writing the record.
type recorded struct {
	target.Rollout
	of  *deployment
	req target.Request
}

// Conclude implements target.Rollout. A run without changes counts too: after a revert, the commit before it is old.
func (r recorded) Conclude() error {
	d := r.of
	err := r.Rollout.Conclude()
	if d.job.Plan || r.Plan().OnlyRead {
		return err
	}
	d.noteOtherFolders(r)
	if r.req.Interim || r.wouldLoop() {
		return err
	}
	if shared := d.job.Work.State; shared != nil && !r.Plan().Applied { // fetching copies must need no write access
		shared.SetCommit(d.records.Policy, d.next.Commit)
		return err
	}
	d.next.Undone = slice.Filter(d.next.Undone, func(digest string) bool { return d.back[digest] == "" })
	if r.req.Kept != "" && !r.Plan().Pending() { // a way back that had nothing to do has left the stored policy as it is
		d.next.Commit.Departed = d.was.Commit.Departed
		d.next.Undone = d.was.Undone
	}
	stored, _ := d.records.AppliedText() // the plan has read it
	if unwritten := d.write(stored); unwritten != nil {
		fmt.Fprintf(r.req.Notes, "cotalctl: warning: the commit and the folder of this run are not remembered: %s\n", show.Name(unwritten.Error()))
	}
	return err
}

// wouldLoop reports whether a run without changes would change a record that is in git. A job that commits it would start itself again.
func (r recorded) wouldLoop() bool {
	d := r.of
	onlyLater := d.next.Commit.ID != d.was.Commit.ID && d.next.Commit.Text == d.was.Commit.Text
	return onlyLater && !r.Plan().Applied && state.IsTracked(r.req.Context, d.records.Path(target.DeploymentFile))
}

// Provisioning plans provision space, with the same record and checks as for a policy.
func (c Changer) Provisioning(env *space.Env, s *space.Space) (*space.Change, error) {
	lostLogins, err := tryContract(s)
	if err != nil {
		return nil, err
	}
	change, err := c.following(env, s)
	if err == nil {
		change.Assessed.Add(lostLogins...)
	}
	return change, err
}

// following plans provision space, unless that would undo a newer commit.
func (c Changer) following(env *space.Env, s *space.Space) (*space.Change, error) {
	from := space.SourceOf(s)
	if from == nil {
		return space.Provision(s)
	}
	record, err := from.Records.Deployment()
	if err != nil {
		return nil, err
	}
	checkout := state.Checkout{File: from.Path, Text: from.Policy, Texts: from.Texts, Same: from.InForce, Replace: c.Replace}
	checkout.Undoes = func(func(string) []byte) bool { return space.DiffersFromStored(s) }
	var doubt string
	record.Commit, doubt, err = checkout.Follow(env.Context, record.Commit)
	if err != nil && CodeOf(err) == exit.CodeFindings {
		err = exit.Refused(errors.Unwrap(err), "pull; if you mean to go back, or that commit was changed on its way here, run provision space with --replace")
	}
	if err := unlessPlanned(err, c.PlanOnly, env.Notes); err != nil {
		return nil, err
	}
	change, err := space.Provision(s)
	if err != nil || record.Commit.ID == "" {
		return change, err
	}
	if doubt != "" {
		change.Assessed.Warn(apply.Note, apply.KindContract, from.Name, doubt)
	}
	rest := change.Apply
	write := func() error { return from.Records.WriteDeployment(record) }
	change.Apply = func() error { return target.InTurn(write, rest) }
	return change, nil
}
