package daemon

import (
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/net/netutil"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

const probeConnections = 512

// ProbeListener keeps listening on the --metrics address while its HTTP handler is replaced.
type ProbeListener struct {
	Address string
	Log     *slog.Logger
	Causes  func() []string // optional: why the process may be away; see [Probes]
	handler atomic.Pointer[http.Handler]
	Attrs   []any // attributes of the log line "ready"
	web     *http.Server
}

// Serve switches to a new handler. The first call opens the listener, if there is an address.
func (p *ProbeListener) Serve(handler http.Handler) error {
	p.handler.Store(&handler)
	if p.web != nil || p.Address == "" {
		return nil
	}
	listener, err := net.Listen("tcp", p.Address)
	if err != nil {
		return exit.Failed(err, "give --metrics a free address, such as 127.0.0.1:9464")
	}
	current := func(w http.ResponseWriter, r *http.Request) {
		SkipBody(w, r)
		(*p.handler.Load()).ServeHTTP(w, r)
	}
	p.web = &http.Server{Handler: http.HandlerFunc(current), ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second,
		MaxHeaderBytes: 16 << 10, ConnState: Shed(probeConnections), ErrorLog: slog.NewLogLogger(p.Log.Handler(), slog.LevelWarn)}
	go p.web.Serve(netutil.LimitListener(listener, probeConnections))
	p.Attrs = []any{"metrics", listener.Addr().String()}
	return nil
}

// Away reports the process as healthy but not ready, while its space is being moved or restored.
func (p *ProbeListener) Away() error {
	return p.Serve(Probes(prometheus.Gatherers{}, func() bool { return true }, func() bool { return false }, p.Causes))
}

// Close stops listening, until the next Serve.
func (p *ProbeListener) Close() {
	if p.web != nil {
		p.web.Close()
	}
	p.web = nil
}
