// Package daemon holds the parts that the HTTP-serving processes share: the listener, its certificate, and a rate-limited logger.
package daemon

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/netutil"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

const (
	headerBytes = 64 << 10
	headerWait  = 10 * time.Second
	bodyWait    = time.Minute // applies only to the request body, so it does not end streams
	idleWait    = 2 * time.Minute
	stopWait    = 2 * time.Second // how long a shutdown waits for running requests
)

// Web is a listener for HTTP or HTTPS.
type Web struct {
	URL string

	listener net.Listener
	tls      *tls.Config
	most     int // the limit of connections
	open     atomic.Int64
}

// Listen listens on address. A nil config means plain HTTP. Clients beyond the limit of connections wait.
func Listen(address string, config *tls.Config, connections int) (*Web, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, exit.Failed(err, "give --listen a free address, such as 127.0.0.1:8788")
	}
	return &Web{URL: urlOf(listener.Addr().String(), config), listener: netutil.LimitListener(listener, connections), tls: config, most: connections}, nil
}

// Close frees the address.
func (w *Web) Close() { w.listener.Close() }

// Open returns the number of requests under way.
func (w *Web) Open() int64 { return w.open.Load() }

// urlOf returns a URL that a client can use. It replaces an unspecified address such as [::], and prefers a name that the certificate
// covers.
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
		if n := slices.IndexFunc(names, func(name string) bool { return !strings.Contains(name, "*") && !Loopback(name) }); n >= 0 {
			host = names[n]
		} else if slices.Contains(names, "localhost") && ip.IsUnspecified() {
			host = "localhost"
		}
	}
	return "https://" + net.JoinHostPort(host, port)
}

// Loopback reports whether a host, without a port, is localhost or a loopback address.
func Loopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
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

// Serve answers requests until stop is called, which waits briefly for running requests. It sets no write timeout: streams and sockets
// set a deadline for each of their writes.
func (w *Web) Serve(handler http.Handler, log *slog.Logger) (stop func()) {
	requests, cancel := context.WithCancel(context.Background())
	var active sync.Map // connections with a request; net/http writes the end of an answer after the handler has returned
	shed := Shed(w.most)
	track := func(conn net.Conn, state http.ConnState) {
		shed(conn, state)
		if state == http.StateActive {
			active.Store(conn, true)
		} else {
			active.Delete(conn)
		}
	}
	busy := func() bool {
		for range active.Range {
			return true
		}
		return w.Open() > 0
	}
	web := &http.Server{TLSConfig: w.tls, MaxHeaderBytes: headerBytes, ConnState: track,
		ReadHeaderTimeout: headerWait, ReadTimeout: bodyWait, IdleTimeout: idleWait,
		ErrorLog:    slog.NewLogLogger(log.Handler(), slog.LevelWarn),
		BaseContext: func(net.Listener) context.Context { return requests },
		Handler: http.HandlerFunc(func(answer http.ResponseWriter, r *http.Request) {
			w.open.Add(1)
			defer w.open.Add(-1)
			handler.ServeHTTP(answer, r)
		}),
	}
	if web.TLSConfig != nil {
		go web.ServeTLS(w.listener, "", "")
	} else {
		go web.Serve(w.listener)
	}
	await := func() {
		for began := time.Now(); busy() && time.Since(began) < stopWait; {
			time.Sleep(5 * time.Millisecond)
		}
	}
	return func() {
		go web.Shutdown(requests) // do not wait for Shutdown, which also waits for connections that have sent nothing
		await()
		cancel()
		await()
		web.Close()
	}
}
