package service

import (
	"net/http"

	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

// Endpoints serves /metrics, /healthz and /readyz.
func (s *Service) Endpoints() http.Handler {
	return daemon.Probes(daemon.WithRuntime(s.metrics.registry), s.healthy, s.Ready, lasting.Silent)
}
