package aepd

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/cotalctl/cotalctl/internal/base/daemon"
)

// metrics are the instance's metrics. A client cannot choose the value of any label.
type metrics struct {
	registry   *prometheus.Registry
	add        promauto.Factory
	admissions *prometheus.CounterVec
	stale      prometheus.Gauge
	unreadable prometheus.Gauge
}

func newMetrics(i *Instance) *metrics {
	m := &metrics{registry: prometheus.NewRegistry()}
	m.add = promauto.With(prometheus.WrapRegistererWithPrefix("cotalctl_aep_", m.registry))
	m.admissions = m.add.NewCounterVec(prometheus.CounterOpts{Name: "admissions_total", Help: "Tokens that were accepted or refused."}, []string{"result"})
	for _, result := range []string{"admitted", "refused", "undecided"} {
		m.admissions.WithLabelValues(result) // starts at 0, so that rate() sees the first one
	}
	m.stale = m.add.NewGauge(prometheus.GaugeOpts{Name: "rules_stale", Help: "1 if the last reload failed and older rules still apply."})
	m.unreadable = m.add.NewGauge(prometheus.GaugeOpts{Name: "rows_unreadable", Help: "1 if a bucket of required entries failed its last check."})
	m.add.NewCounterFunc(prometheus.CounterOpts{Name: "log_dropped_total", Help: "Log lines that could not be written."}, i.config.Buffer.Dropped)
	m.gauge("ready", "1 if this instance can store and deliver events.", func() float64 {
		return daemon.Bit(i.Ready() && i.trial.Passed(i.Log.Check))
	})
	m.gauge("logins", "Tokens that have a connection to the broker.", func() float64 { return float64(i.Logins.Len()) })
	return m
}

func (m *metrics) gauge(name, help string, value func() float64) {
	m.add.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value)
}
