package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/brokers"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/census/servermemory"
)

// link connects the account writer to the first broker (v.Primary), and counts its servers without waiting for slow ones. A failed count is
// accepted, and leaves v.Set nil, only if the command does not need all servers, and the doctor is skipped or has no role in the contract.
func (v *Servers) link() error {
	switch {
	case v.writer.Links != nil || v.NoServer: // it is linked already, or there is nothing to link to
		return nil
	case v.Broker != nil: // an embedded broker needs no connection
		v.writer.Links = []*accounts.Link{{Local: v.Broker}}
		return nil
	}
	config, err := v.config()
	if err := cmp.Or(err, v.connectSystem()); err != nil {
		return err
	}
	v.Primary.URL = v.url
	v.Primary.Listener = v.listener
	if err = v.connectDoctor(); err == nil {
		v.Set, err = brokers.Open(v.Env.Context, config, &v.Primary)
	}
	doctorSkipped := config.Roll.Stated.Skip
	lacksDoctorRole := record.RequireRole(v.contract, contract.RoleDoctor) != nil
	mayStayUncounted := doctorSkipped || lacksDoctorRole
	switch {
	case err == nil: // the servers are counted
		if err := v.checkCounted(&v.Primary); err != nil {
			return err
		}
		v.writer.Links = v.Set.Links()
		keydir.SetAttendance(v.Dir, v.Set.Roll().Attendance())
	case v.needsAllServers || !mayStayUncounted:
		return err
	default: // the servers cannot be counted, so only the resolvers' answers confirm a push
		if v.Primary.Doctor != nil {
			v.Primary.Doctor.Close()
			v.Primary.Doctor = nil
		}
		v.writer.Links = []*accounts.Link{&v.Primary}
	}
	return nil
}

// KnownBrokers returns the addresses at which a directory looks for its servers, and the servers that it expects (the Roll). The result
// lacks the servers that req forgets, and has the leaf nodes that req declares to have logins of their own. Nothing is stored.
func KnownBrokers(d *keydir.Dir, req Request) (brokers.Config, error) {
	known, err := keydir.KnownTo(d)
	forget(&known, req.forget...)
	expected := census.Roll{Memory: known.Declare(req.ownLogins...), Stated: req.stated, Lag: census.ResolverLag, Forgets: req.forgetCommand,
		Exempts: func(leaf string) string { return req.forgetCommand(leaf) + " --own-logins" }}
	return brokers.Config{Roll: expected, Recorded: slice.Map(known.Servers, func(s keydir.Server) string { return s.Address })}, err
}

// config is [KnownBrokers] with this command's URLs and expected numbers of servers, and with the means to connect.
func (v *Servers) config() (brokers.Config, error) {
	c, err := KnownBrokers(v.Dir, v.Req)
	if fit := v.Req.Fit; fit != nil {
		c.Roll.Stated.Servers = fit.Servers
		c.Roll.Stated.Clusters = fit.Cluster
		c.Roll.Stated.Skip = fit.SkipDoctor != "" && !v.needsAllServers
	}
	if own := v.Dir.Announced(v.Env.Context); own != nil && wasSeenAt(c.Roll.Seen, own.URL) { // the directory's broker has no recorded address
		c.Recorded = append(c.Recorded, own.URL)
	}
	c.URLs = strings.Split(v.url, ",")
	c.Dial = v.linkTo
	c.Timeout = v.Timeout
	c.Now = v.Env.Now
	if b := v.Env.batch; b != nil {
		c.Cached = b.greeted.get
	}
	return c, err
}

// wasSeenAt reports whether earlier runs have seen a server at a URL.
func wasSeenAt(seen []census.Seen, url string) bool {
	return slices.ContainsFunc(seen, func(k census.Seen) bool { return k.Address == servermemory.Address(url) })
}

func (r Request) forgetCommand(name string) string {
	return "cotalctl broker forget " + show.Arg(name) + " --dir " + show.Arg(r.Dir)
}

// linkTo connects to another broker of the directory.
func (v *Servers) linkTo(url string) (l *accounts.Link, err error) {
	d := v.at(url)
	l = &accounts.Link{URL: url, Listener: d.listener}
	if l.Pusher, err = d.pusher(v.Req.Creds); err == nil {
		l.Doctor, err = d.system(contract.RoleDoctor)
	}
	if err != nil {
		l.Close()
	}
	return l, err
}

// noAccount makes [accounts.Link.CheckTrusts] judge only by the keys that the servers report, and not by who has signed an account.
const noAccount = ""

// checkCounted refuses servers that do not trust the directory's operator key, and with needsAllServers also servers whose clock is off. The
// key is not checked while it is being replaced (rekeys), nor with noWait, so that a revocation is recorded before its push fails.
func (v *Servers) checkCounted(l *accounts.Link) error {
	c := l.Census
	for _, s := range c.Members() {
		if err := checkClock(s.Name, s.Ahead); err != nil && v.needsAllServers {
			return err
		}
	}
	if err := v.learnKeys(c.Connected.Operators); err != nil || v.noWait || v.rekeys {
		return err
	}
	return v.WithRemedy(l.CheckTrusts(noAccount, v.Dir.SignerKey()))
}

// learnKeys makes the directory accept the signing keys that its external operator has added, and stores them if the run may write. A
// revocation that cannot get the lock goes on, and only pushes.
func (v *Servers) learnKeys(operators []*jwt.OperatorClaims) error {
	learn := func() bool {
		return slices.ContainsFunc(operators, func(op *jwt.OperatorClaims) bool { return keydir.LearnKeys(v.Dir, op) })
	}
	foundNew := learn()
	readOnly := v.Req.PlanOnly || v.writer.PushOnly
	if !foundNew || readOnly {
		return nil
	}
	err := v.writer.Update(v.Env.Context, func(accounts.Locked) error {
		learn() // taking the lock may have reloaded the directory
		return keydir.KeepKeys(v.Dir)
	})
	if v.noWait && errors.Is(err, keydir.ErrLocked) {
		v.writer.PushOnly = true
		return nil
	}
	return err
}

// LinkAll connects the account writer to every running broker of the directory. It waits for servers that may still answer.
func (v *Servers) LinkAll() error { return v.search(nil, nil) }

// search implements [Servers.LinkAll], and runs once per command. It calls found whenever there are more servers, and waiting before a long
// wait. Both may be nil. Without found, a command that needs all servers and may wait checks the new ones with [Servers.checkCounted].
func (v *Servers) search(found func() error, waiting func(error)) error {
	if err := v.link(); err != nil || v.searched || v.Set == nil {
		return err
	}
	v.searched = true
	o := brokers.Search{Until: time.Now().Add(v.Timeout), Waiting: waiting, Found: func() error {
		v.writer.Links = v.Set.Links()
		keydir.SetAttendance(v.Dir, v.Set.Roll().Attendance())
		v.writer.DropReadings() // the cached JWTs lack those of the new servers
		switch {
		case found != nil:
			return found()
		case v.needsAllServers && !v.noWait:
			return cmp.Or(slice.Map(v.Set.Links(), v.checkCounted)...)
		}
		return nil
	}}
	// o.Until ends the wait for a silent server, and o.Forming the wait for a cluster that has just started.
	switch limit := retry.Limit(v.Env.Context, v.Timeout); {
	case v.noWait && v.Req.PlanOnly: // the plan of a revocation, or an inspection, does not wait at all
		o.Until = time.Now()
	case v.noWait: // a revocation's timeout counts from the start of the command
		o.Until = v.began.Add(v.Timeout)
	case v.needsAllServers || v.Req.Patient: // only these wait for a cluster to form
		o.Forming = time.Now().Add(limit)
		if census.Forming(v.Primary.Census.Servers, v.Set.Roll().Stated.Servers) {
			defer retry.Announce(v.Env.Context, awaitedCluster, limit.Round(time.Second))()
		}
	}
	return v.Set.Complete(v.Env.Context, o)
}

// CheckAllReached links all brokers, and returns why some server may lack the accounts, or nil if every server is accounted for. If one is
// missing, it also stores the expected servers in the directory.
func (v *Servers) CheckAllReached() error {
	if v.Set == nil {
		return v.Result.Lost
	}
	if err := v.LinkAll(); err != nil {
		return err
	}
	coverage := v.Set.Roll().Call() // compares the expected servers with those that have answered; a gap is a missing server
	for _, note := range coverage.Notes {
		v.Say("note: " + note)
	}
	if coverage.Warning != "" {
		v.Say("warning: " + coverage.Warning)
	}
	if len(coverage.Gaps) > 0 && !v.Req.PlanOnly { // the next run must report a missing leaf node even if it has left by then
		_ = v.remember("") // records no new URL; the error is dropped because this run fails anyway
	}
	return cmp.Or(coverage.Err(), v.Result.Lost)
}

// MissedServers returns why some servers may have been missed, or nil if all are known to have answered.
func (s *Space) MissedServers() error {
	v := &s.Servers
	takesAccessAway := v.kind == condition.RevokeKey || v.kind == condition.Keys
	if err := v.CheckAllReached(); err != nil {
		return err
	}
	if errors.Is(v.Result.Superseded, keydir.ErrBlocked) { // the space may live on other servers now
		return v.Result.Superseded
	}
	if err := CheckMajority(s); err != nil && (takesAccessAway || v.kind == condition.ReplaceSystem) {
		return err
	}
	if !takesAccessAway || v.Req.PlanOnly || v.reach() != condition.OwnBroker {
		return nil
	}
	missed, err := unreached(v) // the broker on the directory does not stand in for them
	if len(missed) == 0 {
		return err
	}
	return exit.Refused(fmt.Errorf("these servers are away, and will not get the change when they return: %s", strings.Join(missed, ", ")),
		"run it again when they are back; if they are gone for good, run "+v.Req.forgetCommand(missed[0]))
}

// CheckMajority fails if a run whose change must last has reached no majority of the known servers. Call it after [Servers.CheckAllReached].
func CheckMajority(s *Space) error {
	if s.Request.PlanOnly {
		return nil
	}
	return s.Servers.Set.Roll().Call().AfterChange()
}

// OthersBehind checks the directory's other brokers, which the doctor's snapshot does not cover. It returns a line for each account that was not
// pushed to them, and the findings about their issuers. err says which servers could not be asked, or is
// [ErrPinned]. linked says whether the named broker has leaf nodes, a hub or gateways.
func OthersBehind(env *Env, req Request, linked bool) (lines []string, issuers []issuer.Finding, err error) {
	d, err := keydir.OpenRecords(req.Dir)
	if err != nil {
		return nil, nil, err
	}
	known, err := keydir.KnownTo(d)
	if err != nil {
		return nil, nil, err
	}
	externalOperator := d.Guest()
	remembersServers := !known.Equal(census.Memory{})
	if worthChecking := linked || externalOperator || remembersServers; !worthChecking {
		return nil, nil, nil
	}
	req.PlanOnly = true
	s, err := Open(env, req, toInspect)
	if err != nil {
		return nil, nil, err
	}
	defer s.Close()
	if err := s.Servers.LinkAll(); err != nil || s.Servers.Set == nil {
		return nil, nil, err
	}
	lines, err = notPushedLines(&s.Servers)
	issuers, issuersErr := issuersOfAllBrokers(&s.Servers)
	coverage := s.Servers.Set.Roll().Call()
	coverage.Gaps = slice.Filter(coverage.Gaps, func(g census.Gap) bool { return g.Kind != census.Silent }) // check D001 reports silent servers
	return lines, issuers, cmp.Or(err, issuersErr, coverage.Err())
}

// notPushedLines returns a line for each account whose current JWT a broker other than the first lacks. It may fail with [ErrPinned].
func notPushedLines(v *Servers) (lines []string, err error) {
	own, err := v.writer.InOrder()
	if err != nil {
		return nil, err
	}
	if ownsSystemAccount := !v.Dir.Guest(); ownsSystemAccount {
		own = append(own, v.Dir.System())
	}
	if err := v.CheckAdmitted(); err != nil {
		return nil, err
	}
	for _, l := range v.Set.Links()[1:] {
		names := strings.Join(sorted.Set(sorted.Values(l.Servers)), ", ")
		for _, a := range own {
			serverJWTs, err := l.Read(v.Env.Context, a.Public)
			if err != nil {
				return lines, err
			}
			if !serverJWTs.Only(a.JWT) {
				lines = append(lines, fmt.Sprintf("%s does not have the directory's JWT of account %s", names, a.Name))
			}
		}
	}
	return lines, nil
}
