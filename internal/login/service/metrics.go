package service

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/rows"
)

// ownReasons are the refusal reasons of the service itself, as opposed to those of issuers, rules and rows.
var ownReasons = []string{callout.ReasonBadRequest, callout.ReasonWrongKey, callout.ReasonClock, callout.ReasonOverloaded,
	callout.ReasonTooLarge, callout.ReasonTimeout, callout.ReasonInternal, callout.ReasonNotSent,
	reasonConnectionType, reasonSourceNetwork, reasonOldServer}

// metrics holds the service's metrics. Clients cannot choose any label value.
type metrics struct {
	registry          *prometheus.Registry
	admitted, refused *prometheus.CounterVec
	fetches           *prometheus.CounterVec
	duration          prometheus.Histogram
	stale, loaded     prometheus.Gauge
	unreadable, herd  prometheus.Gauge
	readerExpiry      prometheus.Gauge
}

func newMetrics(ready func() bool, log *daemon.LogBuffer) *metrics {
	registry := prometheus.NewRegistry()
	add := promauto.With(prometheus.WrapRegistererWithPrefix("cotalctl_callout_", registry))
	m := &metrics{
		registry: registry,
		admitted: add.NewCounterVec(prometheus.CounterOpts{Name: "admitted_total", Help: "Logins that got a user JWT."}, []string{"rule"}),
		refused:  add.NewCounterVec(prometheus.CounterOpts{Name: "refused_total", Help: "Refused requests."}, []string{"reason"}),
		fetches: add.NewCounterVec(prometheus.CounterOpts{Name: "key_fetches_total", Help: "Fetches of an issuer's key set."},
			[]string{"issuer", "result"}),
		duration: add.NewHistogram(prometheus.HistogramOpts{Name: "duration_seconds", Help: "Time from a request to its answer.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 13)}),
		stale:  add.NewGauge(prometheus.GaugeOpts{Name: "rules_stale", Help: "1 if the last reload failed and older rules are active."}),
		loaded: add.NewGauge(prometheus.GaugeOpts{Name: "rules_loaded_timestamp_seconds", Help: "When the active rules were loaded."}),

		herd:       add.NewGauge(prometheus.GaugeOpts{Name: "herd", Help: "1 while a herd of clients is not getting in."}),
		unreadable: add.NewGauge(prometheus.GaugeOpts{Name: "rows_unreadable", Help: "1 if a bucket of required entries failed its last check."}),
		readerExpiry: add.NewGauge(prometheus.GaugeOpts{Name: "reader_expiry_timestamp_seconds",
			Help: "When the reader's credential expires; 0 if it never does."}),
	}
	add.NewCounterFunc(prometheus.CounterOpts{Name: "log_dropped_total", Help: "Log lines that could not be written."}, log.Dropped)
	add.NewGaugeFunc(prometheus.GaugeOpts{Name: "ready", Help: "1 if this instance accepts logins."}, func() float64 {
		if ready() {
			return 1
		}
		return 0
	})
	for _, reason := range slices.Concat(ownReasons, identity.Reasons(), login.Reasons, rows.Reasons) {
		m.refused.WithLabelValues(reason) // starts at 0, so that rate() sees the first refusal
	}
	return m
}

func (m *metrics) count(o callout.Outcome) {
	m.duration.Observe(o.Took.Seconds())
	if o.Refusal != nil {
		m.refused.WithLabelValues(o.Refusal.Reason).Inc()
		return
	}
	for _, attr := range o.Attrs {
		if attr.Key == ruleKey {
			m.admitted.WithLabelValues(attr.Value.String()).Inc()
		}
	}
}

func (m *metrics) reloaded(err error) {
	if err != nil {
		m.stale.Set(1)
		return
	}
	m.stale.Set(0)
	m.loaded.SetToCurrentTime()
}

func (m *metrics) fetched(issuer string, err error) {
	result := "ok"
	if err != nil {
		result = "failed"
	}
	m.fetches.WithLabelValues(issuer, result).Inc()
}

// Metrics returns the registry, to which the enclosing process may add its own metrics.
func (s *Service) Metrics() *prometheus.Registry { return s.metrics.registry }

// issuerKeys exports the number of usable keys of each issuer. Missing keys do not affect readiness, because other issuers still work.
type issuerKeys struct {
	service *Service
	desc    *prometheus.Desc
}

func newIssuerKeys(s *Service) issuerKeys {
	const help = "Usable keys of an issuer. At 0 its tokens are refused."
	return issuerKeys{s, prometheus.NewDesc("cotalctl_callout_issuer_keys", help, []string{"issuer"}, nil)}
}

func (k issuerKeys) Describe(out chan<- *prometheus.Desc) { out <- k.desc }

func (k issuerKeys) Collect(out chan<- prometheus.Metric) {
	for _, status := range k.service.rules.Keys() {
		out <- prometheus.MustNewConstMetric(k.desc, prometheus.GaugeValue, float64(status.Keys), status.Issuer)
	}
}
