// Package serve has what the commands of long-running processes share: their log, their probes, and the broker that they run or
// join. It also has cotalctl broker.
package serve

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/net/netutil"

	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// WithLog runs a service with a log that never blocks it.
func WithLog(a *app.App, serve func(*app.App, *daemon.LogBuffer) error) error {
	signal.Ignore(syscall.SIGPIPE) // otherwise a closed log pipe kills the process
	buffer := daemon.NewLogBuffer(a.Stderr)
	slog.SetDefault(slog.New(slog.NewJSONHandler(buffer, nil)))
	err := serve(a, buffer)
	if !buffer.Close(time.Second) {
		a.Stderr = io.Discard // printing err would block too
	}
	return err
}

const probeConnections = 512

// ListenForProbes serves the address of --metrics, if there is one. The attributes are for the log line "ready".
func ListenForProbes(address string, handler http.Handler, log *slog.Logger) (attrs []any, stop func(), err error) {
	if address == "" {
		return nil, func() {}, nil
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, nil, exit.Failed(err, "give --metrics a free address, such as 127.0.0.1:9464")
	}
	unread := func(w http.ResponseWriter, r *http.Request) {
		daemon.SkipBody(w, r)
		handler.ServeHTTP(w, r)
	}
	web := &http.Server{Handler: http.HandlerFunc(unread), ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second, MaxHeaderBytes: 16 << 10,
		ConnState: daemon.Shed(probeConnections),
		ErrorLog:  slog.NewLogLogger(log.Handler(), slog.LevelWarn)}
	go web.Serve(netutil.LimitListener(listener, probeConnections))
	return []any{"metrics", listener.Addr().String()}, func() { web.Close() }, nil
}

// ProbeListener keeps the address of --metrics open while the service behind it changes.
type ProbeListener struct {
	Address string
	Log     *slog.Logger
	handler atomic.Pointer[http.Handler]
	Attrs   []any // attributes of the log line "ready"
	stop    func()
}

// Serve switches to a new handler. The first call opens the listener.
func (p *ProbeListener) Serve(handler http.Handler) (err error) {
	if p.handler.Swap(&handler) == nil {
		current := func(w http.ResponseWriter, r *http.Request) { (*p.handler.Load()).ServeHTTP(w, r) }
		p.Attrs, p.stop, err = ListenForProbes(p.Address, http.HandlerFunc(current), p.Log)
	}
	return err
}

// Away reports the process as healthy but not ready, while its space is being moved or restored.
func (p *ProbeListener) Away() error {
	return p.Serve(daemon.Probes(prometheus.Gatherers{}, func() bool { return true }, func() bool { return false }))
}

func (p *ProbeListener) Close() {
	if p.stop != nil {
		p.stop()
	}
}

// brokerWait is how long a service waits for a broker that is starting at the same time.
const brokerWait = 10 * time.Second

// Servers returns --server, else the URL of the space directory's broker.
func Servers(ctx context.Context, server, path string) (string, error) {
	if server != "" {
		return server, nil
	}
	const hint = "name the servers with --server, or start cotalctl broker run"
	dir, err := keydir.OpenRecords(path)
	if err != nil {
		return "", exit.Usage(fmt.Errorf("no --server, and %v", err), hint)
	}
	ctx, cancel := context.WithTimeout(ctx, brokerWait)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		if running := dir.Serving(ctx); running != nil {
			return running.URL, nil
		}
	}
	return "", exit.Failed(fmt.Errorf("no broker runs on %s", path), hint)
}

// TextLog returns the log of a service that a person watches: only warnings, unless verbose.
func TextLog(w io.Writer, verbose bool) *slog.Logger {
	level := map[bool]slog.Level{false: slog.LevelWarn, true: slog.LevelInfo}[verbose]
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level}))
}
