package rotate

import (
	"errors"
	"fmt"
	"os"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Operator plans to replace the key that signs the directory's accounts. A server trusts the new key only after a restart with the
// new configuration. The returned function unlocks the directory.
//
// If rootFile is set, the operator also gets a new root key, whose seed is written only to that file. If the old root key signs the accounts
// itself, it stays as the signing key. The new root key is then the only change, and no server needs a restart.
func Operator(env *space.Env, req space.Request, rootFile string) (*space.Change, func(), error) {
	d, err := keydir.Open(req.Dir)
	if errors.Is(err, keydir.ErrNotMade) {
		return nil, nil, record.NoDir(req.Dir, keydir.ErrNotMade)
	}
	if err != nil {
		return nil, nil, err
	}
	s := space.NewSpace(env, req, space.ToReplaceOperator)
	s.Name = "" // the operator belongs to the whole directory, not to one space
	s.Dir = d
	if err := s.Lock(); err != nil {
		s.Close()
		return nil, nil, err
	}
	s.Attach()
	takeRoot := rootFile != ""
	onlyRootChanges := takeRoot && d.OneOperatorKey() // the change then starts empty, and planRoot adds its only step
	change := &space.Change{Plan: space.NewPlan(""), Reached: func() []string { return nil }, Apply: func() error { return nil }}
	switch {
	case !takeRoot && d.RootOffline(): // the root key's seed is not in the directory
		err = exit.Refused(errors.New("the root key is offline, and a rotation replaces it too"),
			"name a file for the new one with --take-root FILE")
	case !onlyRootChanges: // replace the key that signs the accounts
		change, err = planOperator(s)
	}
	if err == nil && takeRoot {
		err = planRoot(s, change, rootFile)
	}
	if err != nil {
		s.ReleaseLock()
		return nil, nil, err
	}
	rotate := change.Apply
	change.Apply = func() error { return space.Logged(s, change.Plan, rotate) }
	return change, s.ReleaseLock, nil
}

// planRoot extends a change with a last step that replaces the root key. The change writes the new key's seed to file.
func planRoot(s *space.Space, change *space.Change, file string) error {
	if files.Inside(s.Dir.Path(), file) {
		return exit.Usage(errors.New("--take-root names a file inside the directory"), "name a file that you can move to an offline place")
	}
	if _, err := os.Lstat(file); err == nil && s.Dir.RootOffline() {
		return exit.Refused(fmt.Errorf("%s exists, and the root key is already offline", show.Path(file)),
			"with a new file, this replaces the signing key too, and every server needs a restart")
	} else if err == nil {
		return exit.Refused(fmt.Errorf("%s exists", show.Path(file)), "name a new file; it may have the only copy of a key")
	}
	change.Plan.Actions = append(change.Plan.Actions, provision.Action{Kind: provision.KindKey, Name: "root key", Action: provision.Create,
		Diff: []string{"its seed is only in " + show.Path(file) + "; the directory keeps a signing key"}})
	rotate := change.Apply
	change.Apply = func() error {
		root, err := nkeys.CreatePairWithRand(nkeys.PrefixByteOperator, s.Env.Rand)
		if err != nil {
			return err
		}
		defer root.Wipe()
		seed, _ := root.Seed() // a new pair has one
		if err := effect.Before(s.Env.Context); err != nil {
			return err
		}
		writeSeed := func() error { return files.Create(file, seed) } // first, so that the directory never has a root key whose seed is lost
		setRoot := func() error { return s.Update(func(accounts.Locked) error { return s.Dir.SetRoot(root, s.Env.Now()) }) }
		return target.InTurn(writeSeed, rotate, setRoot, s.WriteConfig)
	}
	return nil
}

// checkRestartable refuses to replace the operator while a broker runs on the directory, or while package condition forbids it.
func checkRestartable(s *space.Space) error {
	running, err := s.Dir.RunningBroker(s.Env.Context)
	if err == nil && running != nil {
		err = exit.Refused(fmt.Errorf("a broker runs on %s: %s", show.Path(s.Request.Dir), connect.Redacted(running.URL)),
			"stop it first: it would keep trusting the old operator, and refuse every account that the new one signs")
	}
	if err != nil {
		return err
	}
	return s.Check(condition.ReplaceOperator)
}

// planOperator plans a new operator key, which signs every account again. The accounts keep the revocations that only the servers have. Unless
// the request is offline, it refuses if another copy of the directory has changed an account on the servers.
func planOperator(s *space.Space) (*space.Change, error) {
	if err := checkRestartable(s); err != nil {
		return nil, err
	}
	all, err := s.Dir.Accounts()
	if err != nil {
		return nil, err
	}
	serverJWTs, warning, err := serverAccounts(s, all)
	if err != nil {
		return nil, err
	}
	agentKey, err := keydir.PlanOperator(s.Dir, all)
	if err != nil {
		return nil, err
	}
	actions := []provision.Action{{Kind: provision.KindKey, Name: "operator key", Action: provision.Create,
		Diff: []string{s.Dir.SignerKey() + " → a new one" + agentSuffix(agentKey) + "; the old key is removed from the directory"}}}
	if warning != "" {
		actions[0].Diff = append(actions[0].Diff, "warning: "+warning)
	}
	for _, a := range all {
		if err := s.Dir.CheckCurrent(a, serverJWTs); err != nil && !s.Request.Offline {
			return nil, condition.Refusal(condition.Facts{Dir: s.Dir, Superseded: err}, condition.ReplaceOperator)
		} else if err != nil {
			actions[0].Diff = append(actions[0].Diff,
				"warning: the servers have a later version of account "+a.Name+", of which only the revocations stay")
		}
	}
	serverRevocations := keydir.Revocations(serverJWTs, s.Env.Now())
	for _, a := range append([]*keydir.Account{{Name: contract.SystemAccount, Claims: s.Dir.SystemClaims()}}, all...) {
		diff := []string{"signed by the new operator"}
		if n := keydir.KeepRevocations(a.Claims, serverRevocations); n > 0 {
			diff = append(diff, "keeps "+textfmt.Count(n, "revocation")+" that only the servers had")
		}
		actions = append(actions, provision.Action{Kind: provision.KindAccount, Name: a.Name, Action: provision.Update, Diff: diff})
	}
	return &space.Change{Plan: space.NewPlan("", actions...), Reached: func() []string { return nil }, Apply: func() error {
		if err := s.Update(func(r accounts.Locked) error { return r.ReplaceOperator(serverJWTs, s.Env.Rand) }); err != nil {
			return err
		}
		return s.WriteConfig()
	}}, nil
}
