package space

import (
	"fmt"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// denyChange plans a denial that no other command can alter meanwhile.
func (s *Space) denyChange(d keydir.Denial) (*Change, error) {
	plan, err := s.planDenial(d)
	if err != nil {
		return nil, err
	}
	records := logger{s}.valid()
	return s.bareChange(plan, func() error { return s.deny(func() (keydir.Denial, error) { return d, nil }, &records) }), nil
}

// planDenial shows what a denial changes, and what else the servers lack.
func (s *Space) planDenial(d keydir.Denial) (*provision.Plan, error) {
	u := &accountUpdate{Space: s}
	for _, name := range s.topology.Accounts {
		a, held, err := s.withHeld(name)
		if err != nil {
			return nil, err
		}
		acc := accountState{name: name, spec: accounts.DenialSpec(a, d, nil, s.env.Now()), change: keydir.None}
		acc.spec.MaxJWT = s.servers.maxPayload()
		if s.dir.CheckCurrent(a, held) == nil && !s.servers.alone {
			err = u.inspect(&acc)
		} else if _, err = s.dir.PlanAccount(acc.spec); err == nil { // it refuses the directory's own keys
			acc.diff = slice.Map(sorted.Keys(d.Users[a.Public]), func(user string) string { return "revocations: + " + user })
			acc.diff = append(acc.diff, slice.Map(d.Signers[a.Public], func(key string) string { return "signing_keys: - " + key })...)
			if len(acc.diff) > 0 {
				acc.change = keydir.Update
			}
		}
		if err != nil {
			return nil, err
		}
		u.accounts = append(u.accounts, acc)
	}
	if !s.servers.alone {
		_ = u.inspectCallout() // the convergence reports it, after the revocation
	}
	system, err := s.editSystem()
	if err == nil {
		err = s.planSystemPush(system, d.Users[s.dir.SystemAccount()])
	}
	if err != nil {
		return nil, err
	}
	return newPlan(s.name, append(u.accountUpdates(), system.actions...)...), nil
}

// deny records a denial and brings it into force: first on the servers that have answered, then on the directory's other brokers, and last on
// the servers that are slow. records are the space's credentials once denial has returned.
func (s *Space) deny(denial func() (keydir.Denial, error), records *[]keydir.Issued) error {
	var entry changelog.Entry
	w := s.writer()
	err := w.Deny(s.env.Context, func() (keydir.Denial, error) {
		if err := s.readRecord(); err != nil { // a move may have begun
			return keydir.Denial{}, err
		}
		d, err := denial()
		entry = logger{s}.denialEntry(d, *records)
		if s.req.Detached { // nothing but the denial is saved
			entry.Late = true
			line, _ := entry.Line(s.env.Now()) // it has only texts and numbers
			d.Log = string(line)
		}
		return d, err
	})
	if err != nil {
		return err
	}
	if !entry.Late && len(entry.Ended)+len(entry.Items) > 0 {
		changelog.Warn(s.env.Notes, changelog.Append(logFolder(s.dir, s.name), s.env.Now(), entry))
	}
	v := &s.servers
	if err := target.InTurn(v.awaitOwnBroker, v.enforce, v.enforceOnRest, v.noteSilent); err != nil {
		return err
	}
	if s.servers.proof.Outdated != nil || s.servers.proof.SystemAhead && w.DeniesInSystem() {
		fmt.Fprintf(s.env.Notes, "cotalctl: note: %s is out of date, so only the servers have the revocation; the next run from the current copy records it\n",
			show.Path(s.req.Dir))
	}
	return nil
}

// awaitOwnBroker waits for a broker that is starting or frozen on the directory, and connects to it. It has loaded the accounts without the
// revocation, and needs a push.
func (v *servers) awaitOwnBroker() error {
	ctx := v.env.Context
	if !v.alone || !keydir.Awaited(ctx, v.dir) {
		return nil
	}
	limit := time.Until(v.began.Add(v.req.Timeout))
	defer retry.Announce(ctx, "the broker of "+show.Path(v.req.Dir)+" to answer", limit.Round(time.Second))()
	return retry.For(ctx, limit, 50*time.Millisecond, func() (again bool, err error) {
		if running := v.dir.Serving(ctx); running != nil {
			v.alone = false
			v.url = running.URL
			return false, target.InTurn(v.checkAccess, v.link)
		}
		if !keydir.Awaited(ctx, v.dir) {
			return false, nil
		}
		return true, exit.Refused(fmt.Errorf("the revocation is recorded, but the broker that runs on %s does not answer", show.Path(v.req.Dir)),
			"run it again when the broker answers, or restart the broker")
	})
}

// enforceOnRest calls enforce whenever a search has found more servers.
func (v *servers) enforceOnRest() error {
	return v.search(v.enforce, func(why error) {
		left := time.Until(v.began.Add(v.timeout)).Round(time.Second)
		v.say(fmt.Sprintf("note: the change is in force on %s; waiting up to %v for all servers to answer: %s", strings.Join(v.told(), ", "), left, why))
	})
}
