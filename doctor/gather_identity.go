package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

// Identity records which server answered at an address, according to the INFO that a server sends on connect.
type Identity struct {
	Of       string    `json:"of"`                 // id of the server that claims the address
	Address  string    `json:"address"`            // host:port that was dialed; "" if the server advertises none
	Stated   bool      `json:"stated"`             // the operator stated the address
	Found    Server    `json:"found"`              // the server at the address; zero if none was reached
	Error    string    `json:"error"`              // why the dial or the TLS verification failed, or ""
	NotAfter time.Time `json:"not_after,omitzero"` // expiry of the server's TLS certificate; zero without TLS
}

// maxAddresses limits the number of dials, because a forged answer can list any number of addresses.
const maxAddresses = 1024

// dialServer dials the addresses of the server that has just answered VARZ. It sends no credential, because a forged answer could name an
// attacker's address. The connected server needs no dial.
func (g *gathering) dialServer(ctx context.Context) {
	a := g.snap.Varz.Answers[len(g.snap.Varz.Answers)-1]
	if !g.o.Identify || a.Data == nil {
		return
	}
	if a.Server.ID == g.snap.Connected.ID {
		if !g.dialed[a.Server.ID] {
			g.dialed[a.Server.ID] = true
			g.snap.Identities = append(g.snap.Identities, g.connected())
		}
		return
	}
	addresses, stated := a.Data.addresses(), false
	if at := g.o.Addresses[a.Server.Name]; at != "" {
		addresses, stated = []string{hostPort(at)}, true
	}
	if len(addresses) == 0 {
		g.snap.Identities = append(g.snap.Identities, Identity{Of: a.Server.ID, Error: "it advertises no client address"})
	}
	for _, address := range addresses {
		key := a.Server.ID + " " + address
		if g.dialed[key] || len(g.dialed) >= maxAddresses {
			continue
		}
		g.dialed[key] = true
		g.background(ctx, func(ctx context.Context) func() {
			id := Identity{Of: a.Server.ID, Address: address, Stated: stated}
			if err := id.connect(ctx, g.way()); err != nil {
				id.Error = Explain(err)
			}
			return func() { g.snap.Identities = append(g.snap.Identities, id) }
		})
	}
}

// way returns the settings for dialing servers directly.
func (g *gathering) way() greeting.Way {
	return greeting.Way{Dial: g.o.Dial, TLS: g.o.TLS, Name: greeting.HostName(g.nc.Opts.Servers)}
}

// connected is the identity of the connection's own server.
func (g *gathering) connected() Identity {
	id := Identity{Of: g.snap.Connected.ID, Address: g.nc.ConnectedAddr(), Found: g.snap.Connected}
	if state, err := g.nc.TLSConnectionState(); err == nil && len(state.PeerCertificates) > 0 {
		id.NotAfter = state.PeerCertificates[0].NotAfter.UTC()
	}
	return id
}

// addresses returns the server's own client addresses: the configured host or, if it listens on every interface, all advertised addresses
// with its port.
func (v *Varz) addresses() []string {
	if v.Port == 0 {
		return nil
	}
	port := strconv.Itoa(v.Port)
	if ip := net.ParseIP(v.Host); v.Host != "" && (ip == nil || !ip.IsUnspecified()) {
		return []string{net.JoinHostPort(v.Host, port)}
	}
	var out []string
	for _, u := range v.ConnectURLs {
		if _, p, err := net.SplitHostPort(u); err == nil && p == port {
			out = append(out, u)
		}
	}
	return out
}

// hostPort returns the host and port of a URL. Any other string is returned unchanged.
func hostPort(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		return u.Host
	}
	return address
}

// connect reads the INFO at the address and disconnects. If the server requires TLS, it also verifies its certificate.
func (id *Identity) connect(ctx context.Context, way greeting.Way) error {
	conn, err := way.Open(ctx, id.Address)
	if err != nil {
		return err
	}
	defer conn.Close()
	if deadline, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(deadline); err != nil {
			return err
		}
	}
	i, err := greeting.Read(conn)
	if err != nil {
		return err
	}
	found := Server{ID: i.ID, Name: i.Name, Version: i.Version, Cluster: i.Cluster}
	if found.oversized() {
		return errors.New("the INFO there " + errOversized.Error())
	}
	id.Found = found
	secure, done := conn.(*tls.Conn)
	if !done {
		if !i.TLS {
			return nil
		}
		if secure, err = way.Handshake(ctx, conn, id.Address); err != nil {
			return err
		}
	}
	id.NotAfter = secure.ConnectionState().PeerCertificates[0].NotAfter.UTC()
	return nil
}

func sortIdentities(ids []Identity) {
	slices.SortStableFunc(ids, func(a, b Identity) int {
		return cmp.Or(cmp.Compare(a.Of, b.Of), strings.Compare(a.Address, b.Address), cmp.Compare(a.Found.ID, b.Found.ID))
	})
}

// dialNamed dials every address that the connection was given, if there are several. The connection uses only one, so an unrouted server at
// another address would go unnoticed. A silent address is not a failure by itself.
func (g *gathering) dialNamed(ctx context.Context) {
	addresses := namedAddresses(g.nc.Opts.Servers)
	if len(addresses) < 2 {
		return
	}
	for _, address := range addresses[:min(len(addresses), maxAddresses)] {
		g.background(ctx, func(ctx context.Context) func() {
			ctx, cancel := context.WithTimeout(ctx, g.o.Timeout/4)
			defer cancel()
			id := Identity{Address: address, Stated: true}
			if err := id.connect(ctx, g.way()); err != nil {
				id.Error = Explain(err)
			}
			return func() { g.snap.Named = append(g.snap.Named, id) }
		})
	}
}

// namedAddresses returns the host and port of each URL. It skips WebSocket URLs, which send INFO only after an upgrade.
func namedAddresses(urls []string) []string {
	var out []string
	for _, text := range urls {
		if !strings.Contains(text, "://") {
			text = "nats://" + text
		}
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil || u.Hostname() == "" || u.Scheme == "ws" || u.Scheme == "wss" {
			continue
		}
		out = append(out, net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "4222")))
	}
	return sortedSet(out)
}
