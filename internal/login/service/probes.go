package service

import (
	"cmp"
	"context"
	"net/http"

	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

// Endpoints serves /metrics, /healthz and /readyz.
func (s *Service) Endpoints() http.Handler {
	return daemon.Probes(daemon.WithRuntime(s.metrics.registry), s.healthy, s.Works, s.trial.Causes(lasting.Silent))
}

// Works reports whether the service takes logins now, and can admit some.
func (s *Service) Works() bool { return s.Ready() && s.trial.Passes(s.try) }

// try fails if every rule needs a bucket that cannot be read.
func (s *Service) try(ctx context.Context) (err error) {
	read := map[string]error{}
	for _, rule := range s.rules.Current().Granting() {
		err = nil
		for _, must := range rule.Must {
			if _, tried := read[must.Bucket]; !tried {
				read[must.Bucket] = s.reader.rows.Load().Try(ctx, must.Bucket)
			}
			err = cmp.Or(err, read[must.Bucket])
		}
		if err == nil {
			break
		}
	}
	if err != nil || s.config.Try == nil {
		return err
	}
	return s.config.Try(ctx)
}
