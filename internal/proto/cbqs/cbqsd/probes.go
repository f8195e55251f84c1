package cbqsd

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

// Status is the body of /statusz, in the envelope of CIP-42.
type Status struct {
	System        string            `json:"system"`
	Version       string            `json:"version"`
	Network       string            `json:"network"` // always empty: snapshots do not name the network
	Status        string            `json:"status"`  // healthy, degraded or unhealthy
	UptimeSeconds uint64            `json:"uptime_seconds"`
	BootID        uint64            `json:"boot_id"`
	Counters      map[string]uint64 `json:"counters"`
	Gauges        map[string]uint64 `json:"gauges"`
	Detail        Detail            `json:"detail"`
}

// Detail is the daemon-specific part of a Status. It is public, so it contains no error text.
type Detail struct {
	Role     Role     `json:"role"`
	Degraded bool     `json:"degraded"` // the flag of §17: a snapshot is too old, or cannot be refreshed
	Reasons  []string `json:"reasons"`
}

func (i *Instance) newProbes() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.CollectorFunc(i.collect))
	mux := http.NewServeMux()
	mux.Handle("/", daemon.Probes(daemon.WithRuntime(registry), i.alive, func() bool { return i.Ready() == nil }, lasting.Silent))
	began, boot := time.Now(), 1+rand.Uint64N(1<<53-1) // boot is never 0, and JavaScript can represent it exactly
	mux.HandleFunc("GET /statusz", func(w http.ResponseWriter, _ *http.Request) {
		status := i.status()
		status.UptimeSeconds, status.BootID = uint64(time.Since(began).Seconds()), boot
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(status) // fails only if the client has disconnected
	})
	return mux
}

// alive is false if only a restart helps. A standby is alive, and so is an instance that waits for a server.
func (i *Instance) alive() bool {
	select {
	case <-i.done:
		return false
	default:
		return true
	}
}

func (i *Instance) collect(out chan<- prometheus.Metric) {
	for _, s := range i.series() {
		kind := prometheus.GaugeValue
		if s.counter() {
			kind = prometheus.CounterValue
		}
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc("cotalctl_cbqs_"+s.name, s.help, nil, nil), kind, float64(s.value))
	}
}

func (i *Instance) status() Status {
	s := Status{System: "cbqsd", Version: i.config.Version, Status: "healthy", Counters: map[string]uint64{}, Gauges: map[string]uint64{},
		Detail: Detail{Role: i.Role(), Reasons: []string{}}}
	for _, one := range i.series() {
		if one.counter() {
			s.Counters[one.name] = one.value
		} else {
			s.Gauges[one.name] = one.value
		}
	}
	failing, stale := s.Gauges["snapshots_failing"], s.Gauges["snapshots_stale"]
	s.Detail.Degraded = failing+stale > 0
	t := i.term.Load()
	for _, c := range []struct { // the worst comes last
		holds          bool
		status, reason string
	}{
		{failing > 0, "degraded", fmt.Sprint("streams whose snapshot cannot be refreshed: ", failing)},
		{stale > 0, "degraded", fmt.Sprint("streams whose snapshot is too old for new sessions: ", stale)},
		{s.Gauges["signing_key_missing"] > 0, "unhealthy", "none of the keys is the provider's signing key"},
		{t != nil && t.chain.Ready() != nil, "unhealthy", "the snapshot refresh has stopped"},
		{t != nil && t.store.Ready() != nil, "unhealthy", "the store takes no writes"},
		{s.Detail.Role == Starting, "unhealthy", "waiting for the servers"},
	} {
		if c.holds {
			s.Status, s.Detail.Reasons = c.status, append(s.Detail.Reasons, c.reason)
		}
	}
	if s.Status == "unhealthy" {
		s.Detail.Reasons = append(s.Detail.Reasons, lasting.Silent()...)
	}
	return s
}
