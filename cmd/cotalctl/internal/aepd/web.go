package aepd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/net/netutil"

	aeplogin "github.com/cotalctl/cotalctl/broker/aep/login"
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
	i.URL = urlOf(listener.Addr().String(), i.config.TLS)
	return netutil.LimitListener(listener, i.config.Connections), nil
}

// urlOf returns a URL that a client can use: [::] is no host, and a certificate holds only for its names.
func urlOf(address string, config *tls.Config) string {
	host, port, _ := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	if ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	if config == nil {
		return "http://" + net.JoinHostPort(host, port)
	}
	if leaf := leafOf(config); leaf != nil && !ip.IsLoopback() && (ip.IsUnspecified() || leaf.VerifyHostname(host) != nil) {
		names := slices.Clone(leaf.DNSNames)
		for _, ip := range leaf.IPAddresses {
			names = append(names, ip.String())
		}
		if n := slices.IndexFunc(names, func(name string) bool { return !strings.Contains(name, "*") && !aeplogin.Loopback(name) }); n >= 0 {
			host = names[n]
		} else if slices.Contains(names, "localhost") && ip.IsUnspecified() {
			host = "localhost"
		}
	}
	return "https://" + net.JoinHostPort(host, port)
}

func leafOf(config *tls.Config) *x509.Certificate {
	if config.GetCertificate == nil {
		return nil
	}
	if pair, err := config.GetCertificate(&tls.ClientHelloInfo{}); err == nil && pair != nil {
		return pair.Leaf
	}
	return nil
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
