package plane

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"golang.org/x/net/netutil"
	"golang.org/x/sync/semaphore"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// Web configures the HTTP listener on which clients reach the plane.
type Web struct {
	Address   string // HOST:PORT
	URL       string // the URL that clients use; derived from Address if empty
	Cert, Key string // PEM files; without them only a loopback address is accepted
}

// Check refuses settings that are incomplete or would expose secrets. It opens no port.
func (w Web) Check() error {
	host, _, err := net.SplitHostPort(w.Address)
	switch {
	case err != nil:
		return exit.Usage(fmt.Errorf("--exchange must be HOST:PORT, not %q", w.Address), "")
	case (w.Cert == "") != (w.Key == ""):
		return exit.Usage(errors.New("--https-cert and --https-key must be used together"), "")
	case w.Cert == "" && !exchange.Loopback(host):
		return exit.Usage(fmt.Errorf("--exchange %s would carry secrets unencrypted", w.Address),
			"add --https-cert and --https-key, or listen on 127.0.0.1 behind a proxy with TLS")
	case strings.Contains(w.URL, spacePath("")):
		return exit.Usage(fmt.Errorf("--public-url %s has a path", w.URL), "name only scheme, host and port")
	case w.URL != "":
		return api.CheckURL(w.URL)
	case host == "" || net.ParseIP(host).IsUnspecified():
		return exit.Usage(fmt.Errorf("--exchange %s names no host that clients can connect to", w.Address), "add --public-url https://HOST:PORT")
	}
	return nil
}

func (w Web) listen(log *slog.Logger) (listener net.Listener, url string, err error) {
	var config *tls.Config
	if w.Cert != "" {
		if config, err = daemon.ServerTLS(w.Cert, w.Key, "--https-cert and --https-key", log); err != nil {
			return nil, "", err
		}
	}
	if listener, err = net.Listen("tcp", w.Address); err != nil {
		return nil, "", exit.Failed(err, "give --exchange a free address")
	}
	listener = netutil.LimitListener(listener, maxConnections)
	host, _, _ := net.SplitHostPort(w.Address)
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	scheme := "http://"
	if w.Cert != "" {
		scheme, listener = "https://", tls.NewListener(listener, config)
	}
	if w.URL != "" {
		return listener, strings.TrimSuffix(w.URL, "/"), nil
	}
	return listener, scheme + net.JoinHostPort(host, port), nil
}

// Limits of the exchange. A caller is authenticated only after its request has been read, because a proof signs the body.
const (
	maxConnections = 8192
	smallBody      = 16 << 10
	largeBodies    = 16 // how many bodies above smallBody are read at a time
	largeBodyWait  = 5 * time.Second
)

// boundBodies limits the memory that callers can fill before they are authenticated.
func boundBodies(next http.Handler) http.Handler {
	turns := semaphore.NewWeighted(largeBodies)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		small := 0 <= r.ContentLength && r.ContentLength <= smallBody
		if small || r.Header.Get("Authorization") == "" || strings.HasSuffix(r.URL.Path, string(api.Exchange)) {
			if r.Body = http.MaxBytesReader(w, r.Body, smallBody); r.ContentLength > smallBody {
				daemon.SkipBody(w, r)
				refuse(w, api.Error{Code: api.BadRequest, Message: "the body is too large: a login, or a call without a caller, may have at most 16 KiB"})
				return
			}
		} else if turns.Acquire(r.Context(), 1) == nil {
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(largeBodyWait)) // restart the timeout: time in the queue does not count
			body, _ := io.ReadAll(io.LimitReader(r.Body, api.MaxRequest+1))
			r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(body), r.Body)) // if the read failed, the route gets the error when it reads on
			turns.Release(1)
		} else {
			return
		}
		next.ServeHTTP(w, r)
	})
}
