package space

import (
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/connect"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/provision"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// RotateOperator plans to replace the key that signs the directory's accounts. A server trusts the new key only after a restart with the
// new configuration. The returned function unlocks the directory.
func RotateOperator(env *Env, req Request) (*Change, func(), error) {
	d, err := trust.Open(req.Dir)
	if errors.Is(err, trust.ErrNotMade) {
		return nil, nil, NoDir(req.Dir, trust.ErrNotMade)
	}
	if err != nil {
		return nil, nil, err
	}
	s := &Space{env: env, req: req, dir: d}
	if err := s.lock(); err != nil {
		return nil, nil, err
	}
	running, err := d.RunningBroker(env.Context)
	if err == nil && running != nil {
		err = exit.Refused(fmt.Errorf("a broker runs on %s: %s", show.Path(req.Dir), connect.Redacted(running.URL)),
			"stop it first: it would go on trusting the old operator, and refuse every account that the new one signs")
	}
	if err == nil {
		err = errors.Join(s.checkNoRemoteServers(""), allHere(d))
	}
	if err != nil {
		s.unlock()
		return nil, nil, err
	}
	plan, err := operatorPlan(d)
	return &Change{Plan: plan, Told: func() []string { return nil }, Apply: func() error {
		if err := d.RotateOperator(env.Now(), env.Rand); err != nil {
			return err
		}
		return s.writeConfig()
	}}, s.unlock, err
}

func operatorPlan(d *trust.Dir) (*provision.Plan, error) {
	accounts, err := d.Accounts()
	if err != nil {
		return nil, err
	}
	signed := func(name string) provision.Action {
		return provision.Action{Kind: provision.KindAccount, Name: name, Action: provision.Update, Diff: []string{"signed by the new operator"}}
	}
	actions := []provision.Action{{Kind: provision.KindKey, Name: "operator key", Action: provision.Create,
		Diff: []string{d.OperatorKey() + " → a new one; the old seed is removed"}}, signed(contract.SystemAccount)}
	for _, a := range accounts {
		actions = append(actions, signed(a.Name))
	}
	return newPlan("", actions...), nil
}
