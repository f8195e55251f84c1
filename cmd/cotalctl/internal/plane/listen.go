package plane

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane/api"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/exit"
)

// Web configures the HTTP listener on which holders reach the plane.
type Web struct {
	Address   string // HOST:PORT
	URL       string // the URL that holders use; derived from Address if empty
	Cert, Key string // PEM files; without them only a loopback address is accepted
}

// Check refuses settings that are incomplete or would expose secrets. It opens no port.
func (w Web) Check() error {
	host, _, err := net.SplitHostPort(w.Address)
	switch {
	case err != nil:
		return exit.Usage(fmt.Errorf("--exchange, got %q, want HOST:PORT", w.Address), "")
	case (w.Cert == "") != (w.Key == ""):
		return exit.Usage(errors.New("--https-cert and --https-key, got one, want both"), "")
	case w.Cert == "" && !exchange.Loopback(host):
		return exit.Usage(fmt.Errorf("--exchange %s would carry secrets unencrypted", w.Address),
			"add --https-cert and --https-key, or listen on 127.0.0.1 behind a proxy with TLS")
	case strings.Contains(w.URL, spacePath("")):
		return exit.Usage(fmt.Errorf("--public-url %s has a path", w.URL), "name only scheme, host and port")
	case w.URL != "":
		return api.CheckURL(w.URL)
	case host == "" || net.ParseIP(host).IsUnspecified():
		return exit.Usage(fmt.Errorf("--exchange %s names no host for holders", w.Address), "add --public-url https://HOST:PORT")
	}
	return nil
}

func (w Web) listen(log *slog.Logger) (listener net.Listener, url string, err error) {
	cert := &certificate{files: w, failed: func(err error) { log.Error("the old certificate stays in use", "error", err) }}
	if w.Cert != "" {
		if err := cert.load(); err != nil {
			return nil, "", exit.Failed(err, "--https-cert and --https-key name a certificate and its key in PEM")
		}
	}
	if listener, err = net.Listen("tcp", w.Address); err != nil {
		return nil, "", exit.Failed(err, "give --exchange a free address")
	}
	host, _, _ := net.SplitHostPort(w.Address)
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	scheme := "http://"
	if w.Cert != "" {
		scheme, listener = "https://", tls.NewListener(listener, &tls.Config{GetCertificate: cert.get})
	}
	if w.URL != "" {
		return listener, strings.TrimSuffix(w.URL, "/"), nil
	}
	return listener, scheme + net.JoinHostPort(host, port), nil
}

// certificate reads its files again once a minute, so that renewing them needs no restart.
type certificate struct {
	files  Web
	failed func(error)

	mu      sync.Mutex
	current *tls.Certificate
	read    time.Time
}

func (c *certificate) load() error {
	c.read = time.Now()
	pair, err := tls.LoadX509KeyPair(c.files.Cert, c.files.Key)
	if err == nil {
		c.current = &pair
	}
	return err
}

func (c *certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.read) > time.Minute {
		if err := c.load(); err != nil {
			c.failed(err)
		}
	}
	return c.current, nil
}
