package space

import (
	"context"
	"errors"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// SiteOf says whose stores a command sees.
func SiteOf(s *Space) target.Site {
	v := &s.Servers
	site := target.Site{Own: s.Dir == nil || !v.External() || v.own != nil && !v.clustered, Temporary: s.Request.Shared}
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

// CompareBeliefs makes the plans of sp compare what the servers believe, if the doctor has checked them.
func CompareBeliefs(s *Space, sp *provision.Space) {
	if len(s.Servers.Examined()) > 1 {
		provision.SetBeliefs(sp, func(ctx context.Context) (census.Beliefs, error) { return beliefsOf(ctx, s, s.Topology.Accounts) })
	}
}

// CheckAgreement refuses servers that differ about JetStream's meta group, if the doctor has checked them.
func CheckAgreement(s *Space) error {
	if len(s.Servers.Examined()) < 2 {
		return nil
	}
	beliefs, err := beliefsOf(s.Env.Context, s, nil)
	if err != nil || beliefs.Disagreement == "" {
		return err
	}
	return exit.Refused(errors.New(provision.Disagreeing(beliefs.Disagreement)), "")
}

func beliefsOf(ctx context.Context, s *Space, accounts []string) (census.Beliefs, error) {
	keys := map[string]string{}
	for _, name := range accounts {
		if a, err := s.Account(name); err == nil { // a new account has no streams
			keys[name] = a.Public
		}
	}
	if err := s.Servers.connectDoctor(); err != nil {
		return census.Beliefs{}, err
	}
	return census.Compare(ctx, s.Servers.Primary.Doctor, keys)
}
