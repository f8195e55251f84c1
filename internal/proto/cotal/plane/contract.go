package plane

import (
	"errors"
	"reflect"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
)

// edition is a version of the space's contract, with the rules that admit logins under it.
type edition struct {
	*servicehandle.Resident
	rules   *login.Rules
	fetched sync.Map // the last api.File of each incarnation; see fetch
}

// issuing returns the edition that new credentials get. The plane's own connections keep that of its start.
func (s *Server) issuing() *edition { return s.edition.Load() }

// readRules loads the plane's logins file with the contract in force.
func (s *Server) readRules(r *servicehandle.Resident) (*edition, error) {
	text := loginsFile(r.Contract, r.Topology, r.Name, s.url)
	rules, err := loader.Parse(s.path(loginsName), text, loader.Options{Dir: r.Dir.Path(), Provisioned: true})
	if err != nil {
		return nil, err
	}
	acceptNamesAsIDs(rules)
	rules.Barred = s.barred
	return &edition{Resident: r, rules: rules}, nil
}

// errOwnGrants ends a plane, so that its process starts the next one.
var errOwnGrants = errors.New("the provisioned contract changes the stores, or what the plane and the services may do")

// followContract takes up each contract that is provisioned. Until that succeeds, the callout reports a failed reload.
func (s *Server) followContract() {
	interval := max(time.Second/2, s.config.Recheck/5)
	pause := retry.NewBackoff(interval, sweepInterval)
	for retry.Sleep(s.life, retry.Aligned(pause.Next())) == nil {
		var err error
		if s.issuing().Outdated() {
			err = s.takeUp()
		} else if s.untaken == nil {
			pause.Reset()
			continue
		}
		s.untaken = err
		_ = s.callout.Reload() // it logs the error
	}
}

func (s *Server) takeUp() error {
	r, err := servicehandle.Open(s.config.Env, s.config.Space)
	if err == nil {
		err = checkContract(r)
	}
	if err != nil {
		return err
	}
	next, err := s.readRules(r)
	if err != nil {
		return err
	}
	if needsStart(s.issuing(), next) {
		provisioned := func(*keydir.Dir) error { return nil } // provision space has the lock until the streams are ready
		if err = space.Edit(s.config.Env, r.Dir.Path(), time.Second, provisioned); err == nil {
			s.end(errOwnGrants)
		}
		return err
	}
	s.edition.Store(next)
	s.log.Info("took up the provisioned contract", "version", login.OriginOf(next.rules).Version.ID)
	return nil
}

// needsStart reports whether an edition changes more than what clients get. A connection keeps the grants that it was opened with.
func needsStart(old, next *edition) bool {
	origin := needs.BuiltIn("cotal-v0.5")
	own := sorted.Set(ServiceProfiles(), origin.Processes["plane"])
	logins := func(c *contract.Contract) []string {
		return slice.Map(own, func(profile string) string { return needs.Login(c, origin, profile) })
	}
	profiles := slice.Filter(sorted.Set(logins(old.Contract), logins(next.Contract)), func(name string) bool {
		return old.Contract.Profiles[name] != nil || next.Contract.Profiles[name] != nil
	})
	narrows := func(from, to *edition) bool {
		return len(issuer.Narrowed(from.Contract, to.Contract, old.Name, profiles)) > 0
	}
	oldStores, _ := floorsOf(old.Resident) // an error leaves them different
	nextStores, _ := floorsOf(next.Resident)
	sameRules := login.OriginOf(old.rules).Logins.Rules == login.OriginOf(next.rules).Logins.Rules && old.Contract.Name == next.Contract.Name
	return !sameRules || !reflect.DeepEqual(oldStores, nextStores) || narrows(old, next) || narrows(next, old)
}
