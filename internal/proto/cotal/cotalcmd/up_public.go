package cotalcmd

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/gate"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
)

// public is the listener of up for other machines. It is nil without --public.
type public struct {
	host     string
	listener net.Listener
}

// listenPublic checks --public and takes the broker's public port, before anything is created. It moves the plane to that host too.
func (c *UpCmd) listenPublic(config *plane.Config) (*public, error) {
	if c.Public == "" {
		return nil, nil
	}
	host, port, err := net.SplitHostPort(c.Public)
	if err != nil {
		host, port = strings.Trim(c.Public, "[]"), "4223"
	}
	address, _ := netip.ParseAddr(host)
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || address.IsUnspecified() || !address.IsValid() && !hostName().MatchString(host) {
		return nil, exit.Usage(fmt.Errorf("--public must be the HOST or HOST:PORT that other machines connect to, not %.100q", c.Public),
			"for example 192.168.1.20, or build.example.com:4223")
	}
	if local, _, _ := serve.ListenAddress("broker", c.Broker, 4222); !exchange.Loopback(local) {
		return nil, exit.Usage(fmt.Errorf("--broker %s would admit other machines without TLS", c.Broker), "leave it on loopback; --public has a port of its own")
	}
	bind := "" // a name, or the address of a router, may stand for any interface
	if own, err := net.Listen("tcp", net.JoinHostPort(address.String(), "0")); address.IsValid() && err == nil {
		bind = host
		own.Close()
	}
	config.Web.Address = cmp.Or(c.Exchange, net.JoinHostPort(bind, "4280"))
	_, planePort, err := net.SplitHostPort(config.Web.Address)
	if err != nil || planePort == "0" {
		return nil, exit.Usage(fmt.Errorf("with --public, --exchange must be HOST:PORT with a fixed port, not %q", c.Exchange), "every invitation names the port")
	}
	config.Web.URL, config.PublicServer = "https://"+net.JoinHostPort(host, planePort), "tls://"+net.JoinHostPort(host, port)
	listener, err := net.Listen("tcp", net.JoinHostPort(bind, port))
	if err != nil {
		return nil, exit.Failed(err, "give --public a free port, as HOST:PORT")
	}
	return &public{host, listener}, nil
}

var hostName = lazy.Regexp(`^[A-Za-z0-9]([A-Za-z0-9.-]{0,251}[A-Za-z0-9])?$`)

// open gives the plane the directory's certificate, and passes connections to the broker until ctx ends.
func (p *public) open(ctx context.Context, a *app.App, dir string, config *plane.Config) error {
	if p == nil {
		return nil
	}
	certificate, err := gate.Certify(filepath.Join(dir, "tls"), p.host, a.Now())
	if err != nil {
		return err
	}
	config.Web.Cert, config.Web.Key, config.Pin = certificate.CertFile, certificate.KeyFile, certificate.Pin
	go gate.Serve(ctx, p.listener, strings.TrimPrefix(config.Space.Server, "nats://"), certificate.Config)
	return nil
}

func (p *public) close() {
	if p != nil {
		p.listener.Close()
	}
}
