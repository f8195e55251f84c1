package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/brokers"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// link connects the writer to the servers of the named broker that answer at once.
func (v *servers) link() error {
	switch {
	case v.writer.Links != nil || v.alone:
		return nil
	case v.broker != nil:
		v.writer.Links = []*accounts.Link{{Local: v.broker}}
		return nil
	}
	config, err := v.config()
	if err := cmp.Or(err, v.connectSystem()); err != nil {
		return err
	}
	v.home.URL = v.url
	v.home.Listener = v.listener
	if err = v.connectDoctor(); err == nil {
		v.set, err = brokers.Open(v.env.Context, config, &v.home)
	}
	excused := config.Roll.Stated.Skip || requireRole(v.contract, contract.RoleDoctor) != nil
	switch {
	case err == nil:
		if err := v.checkCounted(&v.home); err != nil {
			return err
		}
		v.writer.Links = v.set.Links()
	case v.strict || !excused:
		return err
	default: // only the resolvers' answers are the proof
		if v.home.Doctor != nil {
			v.home.Doctor.Close()
			v.home.Doctor = nil
		}
		v.writer.Links = []*accounts.Link{&v.home}
	}
	return nil
}

// KnownBrokers returns where a directory looks for its servers, and which it expects.
func KnownBrokers(d *keydir.Dir, req Request) (brokers.Config, error) {
	known, err := keydir.KnownTo(d)
	forget(&known, req.forget...)
	roll := census.Roll{Memory: known.Declare(req.ownLogins...), Stated: req.stated, Lag: census.ResolverLag, Forgets: req.forgetCommand,
		Exempts: func(leaf string) string { return req.forgetCommand(leaf) + " --own-logins" }}
	return brokers.Config{Roll: roll, Recorded: slice.Map(known.Servers, func(s keydir.Server) string { return s.Address })}, err
}

func (v *servers) config() (brokers.Config, error) {
	c, err := KnownBrokers(v.dir, v.req)
	if fit := v.req.Fit; fit != nil {
		c.Roll.Stated.Servers = fit.Servers
		c.Roll.Stated.Clusters = fit.Cluster
		c.Roll.Stated.Skip = fit.SkipDoctor != "" && !v.strict
	}
	c.URLs = strings.Split(v.url, ",")
	c.Dial = v.linkTo
	c.Timeout = v.timeout
	c.Now = v.env.Now
	if b := v.env.batch; b != nil {
		c.Cached = b.greeted.get
	}
	return c, err
}

func (r Request) forgetCommand(name string) string {
	return "cotalctl broker forget " + show.Arg(name) + " --dir " + show.Arg(r.Dir)
}

// linkTo connects to another broker of the directory.
func (v *servers) linkTo(url string) (l *accounts.Link, err error) {
	d := v.at(url)
	l = &accounts.Link{URL: url, Listener: d.listener}
	if l.Pusher, err = d.pusher(v.req.Creds); err == nil {
		l.Doctor, err = d.system(contract.RoleDoctor)
	}
	if err != nil {
		l.Close()
	}
	return l, err
}

// checkCounted refuses servers on which a change would go wrong. An untrusted key stops a revocation only after it is recorded.
func (v *servers) checkCounted(l *accounts.Link) error {
	c := l.Census
	for _, s := range c.Members() {
		if err := checkClock(s.Name, s.Ahead); err != nil && v.strict {
			return err
		}
	}
	if err := v.learnKeys(c.Connected.Operators); err != nil || v.urgent || v.rekeys {
		return err
	}
	return v.withRemedy(l.CheckTrusts("", v.dir.SignerKey()))
}

func (v *servers) learnKeys(operators []*jwt.OperatorClaims) error {
	learn := func() bool {
		return slices.ContainsFunc(operators, func(op *jwt.OperatorClaims) bool { return keydir.LearnKeys(v.dir, op) })
	}
	if !learn() || v.req.PlanOnly || v.writer.Detached {
		return nil
	}
	err := v.writer.Update(v.env.Context, func(accounts.Record) error {
		learn() // the lock may have read the directory again
		return keydir.KeepKeys(v.dir)
	})
	if v.urgent && errors.Is(err, keydir.ErrLocked) {
		v.writer.Detached = true
		return nil
	}
	return err
}

// linkAll is link for every broker of the directory that runs. It waits for servers that may still answer.
func (v *servers) linkAll() error { return v.search(nil, nil) }

// search is linkAll with the callbacks of a [brokers.Search].
func (v *servers) search(found func() error, waiting func(error)) error {
	if err := v.link(); err != nil || v.searched || v.set == nil {
		return err
	}
	v.searched = true
	o := brokers.Search{Until: time.Now().Add(v.timeout), Waiting: waiting, Found: func() error {
		v.writer.Links = v.set.Links()
		v.writer.Forget()
		switch {
		case found != nil:
			return found()
		case v.strict && !v.urgent:
			return cmp.Or(slice.Map(v.set.Links(), v.checkCounted)...)
		}
		return nil
	}}
	switch limit := retry.Limit(v.env.Context, v.timeout); {
	case v.urgent && v.req.PlanOnly:
		o.Until = time.Now()
	case v.urgent:
		o.Until = v.began.Add(v.timeout)
	case v.strict || v.req.Patient:
		o.Forming = time.Now().Add(limit)
		if census.Forming(v.home.Census.Servers, v.set.Roll().Stated.Servers) {
			defer retry.Announce(v.env.Context, awaitedCluster, limit.Round(time.Second))()
		}
	}
	return v.set.Complete(v.env.Context, o)
}

// missed returns why some server may lack the accounts, or nil if each is accounted for.
func (v *servers) missed() error {
	if v.set == nil {
		return v.proof.Lost
	}
	if err := v.linkAll(); err != nil {
		return err
	}
	coverage := v.set.Roll().Call()
	for _, note := range coverage.Notes {
		v.say("note: " + note)
	}
	if len(coverage.Gaps) > 0 && !v.req.PlanOnly { // the next run must miss a leaf node even if that has left by then
		_ = v.remember("") // this run fails anyway
	}
	return cmp.Or(coverage.Err(), v.proof.Lost)
}

// Unproven returns why some servers may have been missed, or nil if all are known to have answered.
func (s *Space) Unproven() error { return s.servers.missed() }

// OthersBehind checks the directory's other brokers, which the doctor's snapshot does not cover. It describes their outdated accounts, and
// returns the findings about their issuers.
// err says which servers could not be asked, or is [ErrPinned]. linked says whether the named broker has leaf nodes, a hub or gateways.
func OthersBehind(env *Env, req Request, linked bool) (lines []string, issuers []issuer.Finding, err error) {
	d, err := keydir.OpenRecords(req.Dir)
	if err != nil {
		return nil, nil, err
	}
	known, err := keydir.KnownTo(d)
	if err != nil || !linked && !d.Guest() && known.Equal(census.Memory{}) {
		return nil, nil, err
	}
	req.PlanOnly = true
	s, err := Open(env, req, toInspect)
	if err != nil {
		return nil, nil, err
	}
	defer s.Close()
	if err := s.servers.linkAll(); err != nil || s.servers.set == nil {
		return nil, nil, err
	}
	lines, err = s.servers.behind()
	issuers, unseen := s.servers.issuersBeyond()
	coverage := s.servers.set.Roll().Call()
	coverage.Gaps = slice.Filter(coverage.Gaps, func(g census.Gap) bool { return g.Kind != census.Silent }) // those are D001's
	return lines, issuers, cmp.Or(err, unseen, coverage.Err())
}

func (v *servers) behind() (lines []string, err error) {
	own, err := v.writer.InOrder()
	if err != nil {
		return nil, err
	}
	if !v.dir.Guest() {
		own = append(own, v.dir.System())
	}
	if err := v.checkAdmitted(); err != nil {
		return nil, err
	}
	for _, l := range v.set.Links()[1:] {
		names := strings.Join(sorted.Set(sorted.Values(l.Servers)), ", ")
		for _, a := range own {
			held, err := l.Read(v.env.Context, a.Public)
			if err != nil {
				return lines, err
			}
			if !held.Only(a.JWT) {
				lines = append(lines, fmt.Sprintf("%s does not have the directory's JWT of account %s", names, a.Name))
			}
		}
	}
	return lines, nil
}
