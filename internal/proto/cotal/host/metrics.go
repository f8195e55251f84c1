package host

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

// Status is the answer of /statusz.
type Status struct {
	Schema  string        `json:"schema"`
	Waiting bool          `json:"waiting"` // another process serves the directory
	Spaces  []SpaceStatus `json:"spaces"`  // sorted by name
}

// SpaceStatus says whether a space is served, or why it is not.
type SpaceStatus struct {
	Space    string `json:"space"`
	Served   bool   `json:"served"`
	Exchange string `json:"exchange,omitempty"`
	Reason   string `json:"reason,omitempty"`
	Hint     string `json:"hint,omitempty"`
	Failures int    `json:"failures"`

	wanted  bool
	running *Space
}

// Status returns the state of all spaces.
func (h *Host) Status() Status {
	h.mu.Lock()
	defer h.mu.Unlock()
	status := Status{Schema: "cotalctl/spaces/v1", Waiting: h.waiting, Spaces: []SpaceStatus{}}
	for _, name := range slices.Sorted(maps.Keys(h.spaces)) {
		e := h.spaces[name]
		s := SpaceStatus{Space: name, Reason: e.reason, Hint: e.hint, Failures: e.failures, wanted: e.stop != nil, running: e.running}
		if e.running != nil {
			s.Exchange = e.running.Plane.URL()
			if s.Served = e.running.services.Working(); !s.Served {
				s.Reason = "its services are not active in this process: they wait for the lease or for a server"
			}
		}
		status.Spaces = append(status.Spaces, s)
	}
	return status
}

// Served returns the names of the spaces whose plane answers.
func (h *Host) Served() (names []string) {
	for _, s := range h.Status().Spaces {
		if s.running != nil {
			names = append(names, s.Space)
		}
	}
	return names
}

// Endpoints serves /metrics, /healthz, /readyz and /statusz. A space that fails does not make the process unready while another works.
func (h *Host) Endpoints() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{h}, prometheus.NewCounterFunc(
		prometheus.CounterOpts{Name: "cotalctl_spaces_log_dropped_total", Help: "Log lines that were lost."}, h.parts.Plane.Buffer.Dropped))
	mux := http.NewServeMux()
	mux.Handle("/", daemon.Probes(daemon.WithRuntime(registry), func() bool { return true }, h.works, lasting.Silent))
	mux.HandleFunc("GET /statusz", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(h.Status()) // fails only if the client has disconnected
	})
	return mux
}

// works reports whether the process waits for another, has no space to serve, or can serve one.
func (h *Host) works() bool {
	wanted := slice.Filter(h.Status().Spaces, func(s SpaceStatus) bool { return s.wanted })
	works := func(s SpaceStatus) bool { return s.running != nil && s.running.Plane.Works() }
	switch {
	case !h.ready.Load():
		return false
	case len(wanted) == 0 || works(wanted[0]):
		return true
	}
	results := make(chan bool, len(wanted))
	for _, s := range wanted[1:] { // all at once, because each may take its time
		go func() { results <- works(s) }()
	}
	for range wanted[1:] {
		if <-results {
			return true
		}
	}
	return false
}

// collector exports the metrics of each running space with the label space.
type collector struct{ *Host }

// Describe sends no descriptors, because the set of spaces changes at run time.
func (collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(out chan<- prometheus.Metric) {
	served := prometheus.NewDesc("cotalctl_spaces_served", "1 if this process serves a space that it should serve.", []string{"space"}, nil)
	failures := prometheus.NewDesc("cotalctl_spaces_failures_total", "Starts and runs of a space that failed.", []string{"space"}, nil)
	for _, s := range c.Status().Spaces {
		if !s.wanted {
			continue
		}
		out <- prometheus.MustNewConstMetric(served, prometheus.GaugeValue, daemon.Bit(s.Served), s.Space)
		out <- prometheus.MustNewConstMetric(failures, prometheus.CounterValue, float64(s.Failures), s.Space)
		if r := s.running; r != nil {
			for _, part := range []prometheus.Collector{r.evictor.Metrics(), r.Plane.Metrics(), r.services.Metrics()} {
				prometheus.WrapCollectorWith(prometheus.Labels{"space": s.Space}, part).Collect(out)
			}
		}
	}
}
