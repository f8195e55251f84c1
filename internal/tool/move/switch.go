package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/transfer"
)

// switchName runs the user's --switch command, and waits until URL leads to the target.
func (m *Move) switchName() error {
	var servers map[string]string
	var asked time.Time
	leads := func() error {
		if time.Since(asked) > 5*time.Second { // a server that is restarted has a new id
			if err := m.on(m.To, func(s *space.Space) error { servers = transfer.ServerNames(s); return nil }); err != nil {
				return err
			}
			asked = time.Now()
		}
		if err := m.leadsTo(servers, "the target"); err != nil {
			return exit.Failed(err, "change its DNS record or proxy; if clients have no such name, give the target's URL as --url")
		}
		return nil
	}
	switch err := leads(); {
	case err == nil || servers == nil:
		return err
	case m.Switch == nil:
		m.note("now point %s at the target", connect.Redacted(m.URL))
	default:
		if err := m.Switch(m.env.Context); err != nil {
			return fmt.Errorf("--switch: %w", err)
		}
	}
	return m.await(m.Wait, leads)
}

// leadsTo fails unless at least one server answers at URL, and all that answer are in servers.
func (m *Move) leadsTo(servers map[string]string, broker string) error {
	greeted, err := m.greeters()
	if len(greeted) == 0 {
		return fmt.Errorf("%s leads to no server: %w", connect.Redacted(m.URL), err)
	}
	if slices.ContainsFunc(greeted, func(id string) bool { _, among := servers[id]; return !among }) {
		return fmt.Errorf("%s does not lead to %s", connect.Redacted(m.URL), broker)
	}
	return nil
}

// greeters returns the ids of the servers at all addresses of URL. failure is the error of an address that did not answer.
func (m *Move) greeters() (ids []string, failure error) {
	options := nats.GetDefaultOptions()
	for _, option := range m.To.Options {
		if err := option(&options); err != nil {
			return nil, err
		}
	}
	way, err := connect.WayOf(&options)
	if err != nil {
		return nil, err
	}
	hosts, err := Hosts(m.URL)
	for _, u := range hosts {
		ctx, cancel := context.WithTimeout(m.env.Context, m.To.Timeout)
		addresses, err := net.DefaultResolver.LookupHost(ctx, u.Hostname())
		cancel()
		failure = cmp.Or(err, failure)
		port := cmp.Or(u.Port(), "4222")
		for _, address := range addresses {
			way.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) { // dial the IP address, but keep the host name for TLS
				return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(address, port))
			}
			ctx, cancel := context.WithTimeout(m.env.Context, m.To.Timeout)
			info, err := way.Read(ctx, net.JoinHostPort(u.Hostname(), port))
			if cancel(); err == nil {
				ids = append(ids, info.ID)
			}
			failure = cmp.Or(err, failure)
		}
	}
	return ids, errors.Join(err, failure)
}

// Hosts parses a comma-separated list of client URLs.
func Hosts(urls string) (hosts []*url.URL, err error) {
	for text := range strings.SplitSeq(urls, ",") {
		if text = strings.TrimSpace(text); !strings.Contains(text, "://") {
			text = "nats://" + text
		}
		u, err := url.Parse(text)
		if err != nil || u.Hostname() == "" || u.User != nil || u.Scheme != "nats" && u.Scheme != "tls" {
			return nil, exit.Usage(errors.New("--url must be nats://HOST:PORT or tls://HOST:PORT"), "it is what clients connect to")
		}
		hosts = append(hosts, u)
	}
	return hosts, nil
}
