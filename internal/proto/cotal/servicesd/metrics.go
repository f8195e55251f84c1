package servicesd

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/cotalctl/cotalctl/internal/base/daemon"
)

// metrics are the services' metrics. A client cannot choose the value of any label.
type metrics struct {
	registry  *prometheus.Registry
	work      *prometheus.CounterVec
	takeovers prometheus.Counter
	epoch     prometheus.Gauge
}

func newMetrics(p *Process) metrics {
	registry := prometheus.NewRegistry()
	add := promauto.With(prometheus.WrapRegistererWithPrefix("cotalctl_services_", registry))
	add.NewGaugeFunc(prometheus.GaugeOpts{Name: "working", Help: "1 while this process is the active one."},
		func() float64 { return daemon.Bit(p.Working()) })
	if dropped := p.config.LogDropped; dropped != nil {
		add.NewCounterFunc(prometheus.CounterOpts{Name: "log_dropped_total", Help: "Log lines that were lost."}, dropped)
	}
	return metrics{registry,
		add.NewCounterVec(prometheus.CounterOpts{Name: "work_total", Help: "Pieces of work by their result."}, []string{"service", "result"}),
		add.NewCounter(prometheus.CounterOpts{Name: "takeovers_total", Help: "Takeovers that this process made to become active."}),
		add.NewGauge(prometheus.GaugeOpts{Name: "epoch", Help: "The last epoch in which this process was active."})}
}

// Metrics returns this copy's metrics.
func (p *Process) Metrics() prometheus.Collector { return p.metrics.registry }

// Endpoints serves /metrics, /healthz and /readyz. A standby copy reports ready too, so that a rolling update can proceed.
func (p *Process) Endpoints() http.Handler {
	return daemon.Probes(daemon.WithRuntime(p.metrics.registry), func() bool { return true }, p.works, p.trial.Causes(p.causes))
}
