package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
)

// Identity records which server answered at an address, according to the INFO that a server sends on connect.
type Identity struct {
	Of       string    `json:"of"`                 // id of the server that claims the address
	Address  string    `json:"address"`            // host:port that was dialed; "" if the server advertises none
	Stated   bool      `json:"stated"`             // the operator stated the address
	Found    Server    `json:"found"`              // the server at the address; zero if none was reached
	Error    string    `json:"error"`              // why the dial or the TLS verification failed, or ""
	NotAfter time.Time `json:"not_after,omitzero"` // expiry of the server's TLS certificate; zero without TLS

	NotBefore time.Time `json:"not_before,omitzero"` // the start of that certificate's life
	Rejected  bool      `json:"rejected,omitempty"`  // the certificate at one of the connection's addresses has failed the verification
	Refuses   bool      `json:"refuses,omitempty"`   // the server has ended the handshake, because it does not accept the doctor's certificate
	Authority Expiry    `json:"authority,omitzero"`  // the first to expire among the authorities that vouch for that certificate
}

// maxAddresses limits the number of dials, because a forged answer can list any number of addresses.
const maxAddresses = 1024

// advertisedWait limits the wait at an address that the operator has not given.
const advertisedWait = 5 * time.Second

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
		addresses, stated = []string{at}, true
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
			if !stated { // a firewall may drop the packets, and the answers must not wait for that
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, min(g.o.Timeout/2, advertisedWait))
				defer cancel()
			}
			id := Identity{Of: a.Server.ID, Address: hostPort(address), Stated: stated}
			if err := id.connect(ctx, g.way(), address); err != nil && !stated && natserr.Of(err) == natserr.NoServer {
				id.Error = "it cannot be reached from here"
			} else if err != nil {
				id.Error = Explain(err)
			}
			return func() { g.snap.Identities = append(g.snap.Identities, id) }
		})
	}
}

// way returns the settings for dialing servers directly.
func (g *gathering) way() greeting.Way {
	return greeting.Way{Dial: g.o.Dial, TLS: g.o.TLS, Name: greeting.HostName(g.nc.Opts.Servers), Secure: g.nc.Opts.Secure}
}

// connected is the identity of the connection's own server.
func (g *gathering) connected() Identity {
	id := Identity{Of: g.snap.Connected.ID, Address: g.nc.ConnectedAddr(), Found: g.snap.Connected}
	if state, err := g.nc.TLSConnectionState(); err == nil && len(state.PeerCertificates) > 0 {
		id.presents(state)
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

// connect reads the INFO at a URL or an address, and disconnects. If the server requires TLS, it also verifies its certificate.
func (id *Identity) connect(ctx context.Context, way greeting.Way, server string) (err error) {
	defer func() { id.Refuses = refusesCertificate(err) }()
	conn, i, err := way.Greet(ctx, server)
	if err != nil {
		return err
	}
	defer conn.Close()
	found := Server{ID: i.ID, Name: i.Name, Version: i.Version, Cluster: i.Cluster}
	if found.oversized() {
		return errors.New("the INFO there " + errOversized.Error())
	}
	id.Found = found
	secure, done := conn.(*tls.Conn)
	if !done {
		if !i.TLS || greeting.IsWebSocket(server) {
			return nil
		}
		if secure, err = way.Handshake(ctx, conn, id.Address); err != nil {
			return err
		}
	}
	id.presents(secure.ConnectionState())
	if done { // the server has sent its INFO after the handshake
		return nil
	}
	// In TLS 1.3 the client is done before the server has judged its certificate. The server answers with an alert, or else closes too.
	_ = secure.CloseWrite() // the alert can be read even if this fails
	if _, err := secure.Read(make([]byte, 1)); refusesCertificate(err) {
		return err
	}
	return nil
}

// refusesCertificate reports whether an error is a server's alert about the client's certificate. Package tls has no type for an alert
// that it has received.
func refusesCertificate(err error) bool {
	alert, is := errors.AsType[*net.OpError](err)
	return is && alert.Op == "remote error" && strings.Contains(alert.Err.Error(), "certificate")
}

// presents records the server's certificate. Of several verified chains, clients can use the one that lasts longest.
func (id *Identity) presents(state tls.ConnectionState) {
	id.NotBefore = state.PeerCertificates[0].NotBefore.UTC()
	id.NotAfter = state.PeerCertificates[0].NotAfter.UTC()
	for _, chain := range state.VerifiedChains {
		authorities := expiries(expiry.OfCertificates(chain[1:]...))
		if len(authorities) > 0 && authorities[0].Until.After(id.Authority.Until) {
			id.Authority = authorities[0]
		}
	}
}

// presented returns the expiries of a connection's client certificate and its chain.
func presented(o *nats.Options) []Expiry {
	var own []tls.Certificate
	if o.TLSConfig != nil {
		own = o.TLSConfig.Certificates
	}
	if o.TLSCertCB != nil {
		c, _ := o.TLSCertCB() // it has just served for the connection
		own = []tls.Certificate{c}
	}
	var all expiry.List
	for _, c := range own {
		chain, _ := x509.ParseCertificates(slices.Concat(c.Certificate...)) // likewise
		all = append(all, expiry.OfCertificates(chain...)...)
	}
	return expiries(all)
}

func sortIdentities(ids []Identity) {
	slices.SortStableFunc(ids, func(a, b Identity) int {
		return cmp.Or(cmp.Compare(a.Of, b.Of), strings.Compare(a.Address, b.Address), cmp.Compare(a.Found.ID, b.Found.ID))
	})
}

// dialNamed dials every address that the connection was given, if there are several. The connection uses only one, so an unrouted server at
// another address would go unnoticed. A silent address is not a failure by itself.
func (g *gathering) dialNamed(ctx context.Context) {
	urls := urlsByAddress(g.nc.Opts.Servers)
	addresses := sorted.Keys(urls)
	if len(addresses) < 2 {
		return
	}
	for _, address := range addresses[:min(len(addresses), maxAddresses)] {
		g.background(ctx, func(ctx context.Context) func() {
			ctx, cancel := context.WithTimeout(ctx, g.o.Timeout/4)
			defer cancel()
			id := Identity{Address: address, Stated: true}
			way := g.way()
			way.Name = "" // a client checks the certificate by the host of each URL that it is given
			if err := id.connect(ctx, way, urls[address]); err != nil {
				id.Error = Explain(err)
				_, id.Rejected = errors.AsType[*tls.CertificateVerificationError](err)
			}
			return func() { g.snap.Named = append(g.snap.Named, id) }
		})
	}
}

// urlsByAddress returns the valid URLs by their host and port.
func urlsByAddress(urls []string) map[string]string {
	out := map[string]string{}
	for _, url := range urls {
		out[greeting.Address(url)] = url
	}
	delete(out, "")
	return out
}

// addressesOf returns what was found at a server's own addresses, followed by the operator's addresses that led to it.
func (s *Snapshot) addressesOf(server string) []Identity {
	own := slice.Filter(s.Identities, func(id Identity) bool { return id.Of == server })
	return append(own, slice.Filter(s.Named, func(id Identity) bool { return id.Found.ID == server })...)
}
