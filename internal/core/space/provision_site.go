package space

import (
	"errors"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// SiteOf says whose stores a command sees.
func SiteOf(s *Space) target.Site {
	v := &s.Servers
	site := target.Site{Own: s.Dir == nil || !v.External() || usesOwnStore(v), Temporary: s.Request.Shared}
	if v.Primary.Pusher != nil {
		site.Cluster = new(v.Primary.Pusher.ConnectedClusterName())
	}
	if s.Dir != nil {
		site.InDirectory = func(account, stream string) (exists, holds bool) {
			if a, err := s.Account(account); err == nil {
				exists, holds = keydir.StreamInStore(s.Dir.Path(), a.Public, stream)
			}
			return exists, holds
		}
	}
	return site
}

// usesOwnStore reports whether the command has reached the single server that runs on the directory, even by its URL.
func usesOwnStore(v *Servers) bool {
	if v.clustered || v.own != nil {
		return !v.clustered
	}
	running := v.Dir.Serving(v.Env.Context)
	return running != nil && v.connected[running.ServerID] != ""
}

// MadeIn reads the record of a space's stores.
func MadeIn(s *Space) *target.Made {
	return target.ReadMade(target.State{Home: record.Home(s.Request.Dir), Policy: s.Name}, SiteOf(s), s.Env.Notes)
}

// CompareBeliefs makes the plans of sp compare what the servers believe, if the doctor has checked them.
func CompareBeliefs(s *Space, sp *provision.Space) {
	if len(s.Servers.Examined()) > 1 {
		provision.SetComparison(sp, func() (census.Comparison, error) { return comparisonOf(s, s.Topology.Accounts) })
	}
}

// CheckAgreement refuses servers that differ about JetStream's meta group, if the doctor has checked them.
func CheckAgreement(s *Space) error {
	if len(s.Servers.Examined()) < 2 {
		return nil
	}
	servers, err := comparisonOf(s, nil)
	if err != nil {
		return err
	}
	beliefs, err := servers.Compare(s.Env.Context, census.AgreeTime)
	if err != nil || beliefs.Disagreement == "" {
		return err
	}
	return exit.Refused(errors.New(provision.Disagreeing(beliefs.Disagreement)), "")
}

func comparisonOf(s *Space, accounts []string) (census.Comparison, error) {
	keys := map[string]string{}
	for _, name := range accounts {
		a, err := s.Account(name)
		switch {
		case err == nil:
			keys[name] = a.Public
		case !errors.Is(err, keydir.ErrNotFound): // a new account has no streams
			return census.Comparison{}, err
		}
	}
	err := s.Servers.connectDoctor()
	return census.Comparison{Conn: s.Servers.Primary.Doctor, Servers: s.Servers.Examined(), Accounts: keys}, err
}
