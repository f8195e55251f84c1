package space

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// hastyCount is how long a revocation waits for all servers, before it acts on those that have answered.
const hastyCount = 400 * time.Millisecond

// OpenToRevoke opens a space for a revocation. It waits for no other command, and not for a server that is slow to answer. It goes on
// without the contract if that fails to load. servers is as for [OpenTrust].
func OpenToRevoke(env *Env, req Request, servers int) (*Space, error) {
	began := time.Now()
	req.Unread, req.urgent = true, true
	s, err := Open(env, req)
	if err != nil {
		return nil, err
	}
	s.began, s.stated = began, servers
	if err := target.InTurn(s.checkTrustReachesServers, s.reach); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// reach links the servers that answer at once.
func (s *Space) reach() error {
	if err := s.checkAccess(); err != nil {
		return err
	}
	err := s.countServers(s.stated, false, min(hastyCount, s.req.Timeout))
	if err != nil && s.doctor != nil || err == nil && s.external() && s.Servers()[s.system.ConnectedServerId()] == "" { // it was too hasty
		err = s.findServers(s.stated, false)
	}
	if err == nil {
		err = s.link()
	}
	if err == nil && s.external() && !s.req.PlanOnly { // then the plan's reading serves the push too
		s.sites[0].Listen(s.env.Context)
	}
	return err
}

// awaitOwnBroker waits for a broker that is starting or frozen on the directory, and connects to it. It has loaded the accounts without the
// revocation, and needs a push.
func (s *Space) awaitOwnBroker() error {
	ctx := s.env.Context
	if !s.alone || !keydir.Awaited(ctx, s.dir) {
		return nil
	}
	limit := time.Until(s.began.Add(s.req.Timeout))
	defer retry.Announce(ctx, "the broker of "+show.Path(s.req.Dir)+" to answer", limit.Round(time.Second))()
	return retry.For(ctx, limit, 50*time.Millisecond, func() (again bool, err error) {
		if running := s.dir.Serving(ctx); running != nil {
			s.alone, s.dialer.url = false, running.URL
			s.session = s.space().Open()
			return false, s.reach()
		}
		if !keydir.Awaited(ctx, s.dir) {
			return false, nil
		}
		return true, exit.Refused(fmt.Errorf("the revocation is recorded, but the broker that runs on %s does not answer", show.Path(s.req.Dir)),
			"run it again when the broker answers, or restart the broker")
	})
}

// denyChange plans a denial that no other command can alter meanwhile.
func (s *Space) denyChange(d keydir.Denial) (*Change, error) {
	plan, err := s.planDenial(d)
	if err != nil {
		return nil, err
	}
	return s.newChange(plan, func() error { return s.deny(func() (keydir.Denial, error) { return d, nil }) }), nil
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
		acc.spec.MaxJWT = s.maxPayload()
		if s.dir.CheckCurrent(a, held) == nil && !s.alone {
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
	if !s.alone {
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
// the servers that are slow.
func (s *Space) deny(denial func() (keydir.Denial, error)) error {
	w := s.writer()
	err := w.Deny(s.env.Context, func() (keydir.Denial, error) {
		if err := s.readRecord(); err != nil { // a move may have begun
			return keydir.Denial{}, err
		}
		return denial()
	})
	if err != nil {
		return err
	}
	enforce := func() error { return s.prove(w.Converge(s.env.Context)) }
	if err := target.InTurn(s.awaitOwnBroker, enforce, func() error { return s.awaitServers(enforce) }, s.noteSilent); err != nil {
		return err
	}
	if s.proof.Outdated != nil || s.proof.SystemAhead && w.DeniesInSystem() {
		fmt.Fprintf(s.env.Notes, "cotalctl: note: %s is out of date, so only the servers have the revocation; the next run from the current copy records it\n",
			show.Path(s.req.Dir))
	}
	return nil
}

// awaitServers links the other brokers, and asks again while the list of servers is incomplete and the timeout allows. It calls enforce
// whenever it has found more.
func (s *Space) awaitServers(enforce func() error) error {
	var short *incomplete
	errors.As(s.unproven, &short)
	if err := target.InTurn(s.linkAll, enforce); err != nil || short == nil {
		return err
	}
	announce := sync.OnceFunc(func() {
		fmt.Fprintf(s.env.Notes, "cotalctl: note: the change is in force on %s; waiting up to %v for all servers to answer: %s\n",
			strings.Join(s.told(), ", "), time.Until(s.began.Add(s.req.Timeout)).Round(time.Second), short.got)
	})
	for wait := hastyCount; short != nil && s.countTook >= wait; {
		left := time.Until(s.began.Add(s.req.Timeout)) - greetTime - hastyCount
		if wait = min(4*wait, left); wait < hastyCount {
			return nil
		}
		if err := s.env.Context.Err(); err != nil {
			return err
		}
		announce()
		if s.countServers(s.stated, false, wait) != nil { // the last count stands
			continue
		}
		if !errors.As(s.unproven, &short) {
			short = nil
		}
		if err := target.InTurn(s.relink, enforce); err != nil {
			return err
		}
	}
	return nil
}

// relink follows another count of the named broker's servers.
func (s *Space) relink() error {
	home := s.sites[0]
	home.Servers, home.clusters, s.linkedAll = s.Servers(), s.survey.clusters, false
	s.writer().Forget()
	return s.linkAll()
}
