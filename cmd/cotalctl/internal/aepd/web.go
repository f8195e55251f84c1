package aepd

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"golang.org/x/net/netutil"

	"github.com/cotalctl/cotalctl/internal/exit"
)

const (
	headerBytes = 64 << 10
	headerWait  = 10 * time.Second
	bodyWait    = time.Minute // it ends with the body, so it cuts no stream
	idleWait    = 2 * time.Minute
	stopWait    = 2 * time.Second // for the requests that are under way at a stop
)

func (i *Instance) listen() (net.Listener, error) {
	listener, err := net.Listen("tcp", i.config.Listen)
	if err != nil {
		return nil, exit.Failed(err, "give --listen a free address, such as 127.0.0.1:8788")
	}
	i.onStop(func() { listener.Close() })
	if i.URL = "http://" + listener.Addr().String(); i.config.TLS != nil {
		i.URL = "https://" + listener.Addr().String()
	}
	return netutil.LimitListener(listener, i.config.Connections), nil
}

// serve sets no timeout for writing: streams and sockets bound each of their writes.
func (i *Instance) serve(listener net.Listener, handler http.Handler) {
	requests, cancel := context.WithCancel(context.Background())
	var open atomic.Int64
	i.metrics.gauge("requests_open", "Requests under way, with streams and waiting hooks.", func() float64 { return float64(open.Load()) })
	web := &http.Server{TLSConfig: i.config.TLS, MaxHeaderBytes: headerBytes,
		ReadHeaderTimeout: headerWait, ReadTimeout: bodyWait, IdleTimeout: idleWait,
		ErrorLog:    slog.NewLogLogger(i.log.Handler(), slog.LevelWarn),
		BaseContext: func(net.Listener) context.Context { return requests },
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			open.Add(1)
			defer open.Add(-1)
			handler.ServeHTTP(w, r)
		}),
	}
	if web.TLSConfig != nil {
		go web.ServeTLS(listener, "", "")
	} else {
		go web.Serve(listener)
	}
	await := func() {
		for began := time.Now(); open.Load() > 0 && time.Since(began) < stopWait; {
			time.Sleep(5 * time.Millisecond)
		}
	}
	i.onStop(func() {
		go web.Shutdown(requests) // alone it would wait for connections that have sent nothing
		await()
		cancel()
		await()
		web.Close()
	})
}
