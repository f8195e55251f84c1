package evictord

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

type metrics struct {
	registry *prometheus.Registry
	requests *prometheus.CounterVec
	evicted  prometheus.Counter
	expiry   *prometheus.GaugeVec
}

func newMetrics(p *Process) metrics {
	registry := prometheus.NewRegistry()
	add := promauto.With(prometheus.WrapRegistererWithPrefix("cotalctl_evictor_", registry))
	add.NewGaugeFunc(prometheus.GaugeOpts{Name: "ready", Help: "As /readyz."}, func() float64 {
		pooled := p.config.Pool != nil // the evictors of many spaces would all ask the same servers
		return daemon.Bit(p.Ready() && (pooled || p.trial.Passed(p.try)))
	})
	if dropped := p.config.LogDropped; dropped != nil {
		add.NewCounterFunc(prometheus.CounterOpts{Name: "log_dropped_total", Help: "Log lines that were lost."}, dropped)
	}
	return metrics{registry,
		add.NewCounterVec(prometheus.CounterOpts{Name: "requests_total", Help: "Requests by their result."}, []string{"command", "result"}),
		add.NewCounter(prometheus.CounterOpts{Name: "evicted_total", Help: "Connections that were dropped."}),
		add.NewGaugeVec(prometheus.GaugeOpts{Name: "credential_expiry_timestamp_seconds", Help: "When a credential in use expires."},
			[]string{"profile"})}
}

// Metrics returns the evictor's metrics.
func (p *Process) Metrics() prometheus.Collector { return p.metrics.registry }

// Endpoints serves /metrics, /healthz and /readyz. The process is healthy while it runs: it exits if it needs a restart.
func (p *Process) Endpoints() http.Handler {
	return daemon.Probes(p.metrics.registry, func() bool { return true }, p.works, p.causes)
}

// causes tells a probe why the evictor is not ready. Anybody may read that, so it leaves out the errors that may have an address.
func (p *Process) causes() []string {
	if errors.Is(p.trial.Failure(), evict.ErrIncomplete) && p.Ready() {
		return append(lasting.Silent(), "it is connected, but cannot confirm an eviction, because not every server answers")
	}
	return lasting.Silent()
}

func (p *Process) observe(o evictor.Outcome) {
	p.metrics.requests.WithLabelValues(o.Command, o.Result).Inc()
	p.metrics.evicted.Add(float64(o.Evicted))
	level, attrs := slog.LevelInfo, []any{"caller", o.Caller, "result", o.Result, "ms", o.Took.Milliseconds()}
	if o.Principal != "" {
		attrs = append(attrs, "principal", o.Principal, "evicted", o.Evicted)
	}
	if o.Err != nil {
		level, attrs = slog.LevelWarn, append(attrs, "error", o.Err)
	}
	if o.Command == evictor.LiveChannels { // called every few seconds, by a caller that logs failures itself
		level = slog.LevelDebug
	}
	p.config.Log.Log(context.Background(), level, o.Command, attrs...)
}

// repeatAfter is how long a repeated warning is suppressed.
const repeatAfter = 10 * time.Minute

type warnings struct {
	sync.Mutex
	logged map[string]time.Time
}

// warn logs a warning, unless the same one was logged within repeatAfter.
func (p *Process) warn(message string, attrs ...any) {
	w := &p.warnings
	w.Lock()
	defer w.Unlock()
	if w.logged == nil {
		w.logged = map[string]time.Time{}
	}
	maps.DeleteFunc(w.logged, func(_ string, at time.Time) bool { return time.Since(at) > repeatAfter })
	if key := fmt.Sprint(message, attrs); w.logged[key].IsZero() {
		w.logged[key] = time.Now()
		p.config.Log.Warn(message, attrs...)
	}
}
