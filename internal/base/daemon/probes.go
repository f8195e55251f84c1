package daemon

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// WithRuntime adds the metrics of Go and of the process.
func WithRuntime(metrics prometheus.Gatherer) prometheus.Gatherer {
	runtime := prometheus.NewRegistry()
	runtime.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return prometheus.Gatherers{metrics, runtime}
}

// Probes serves /metrics, /healthz and /readyz of any process. A failed probe has a further line for each of causes, which may be nil.
func Probes(metrics prometheus.Gatherer, healthy, ready func() bool, causes func() []string) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{}))
	mux.Handle("GET /healthz", probe(healthy, causes))
	mux.Handle("GET /readyz", probe(promptly(ready), causes))
	return mux
}

// promptly takes a check that blocks for a failed one. nats.go keeps a connection locked while it waits for a server.
func promptly(ok func() bool) func() bool {
	const limit = 2 * time.Second
	return func() bool {
		result := make(chan bool, 1)
		go func() { result <- ok() }()
		select {
		case is := <-result:
			return is
		case <-time.After(limit):
			return false
		}
	}
}

func probe(ok func() bool, causes func() []string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if ok() {
			fmt.Fprintln(w, "ok")
			return
		}
		lines := []string{"unavailable"}
		if causes != nil {
			lines = append(lines, causes()...)
		}
		http.Error(w, strings.Join(lines, "\n"), http.StatusServiceUnavailable)
	}
}
