package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

// loginWait replaces nats.go's default timeout of two seconds, which is about as long as a server takes to refuse an unknown account.
const loginWait = 5 * time.Second

// To connects to one of the servers, and gives up early if ctx ends. It detects servers that want the TLS handshake before INFO.
//
// Only a reconnect goes to an address that a server advertises. Behind a load balancer those cannot be reached, and their failure would hide
// why the login was refused. To learn why, it may try a refusing address twice; a caller that must see each refusal behind a load balancer
// gives nats.IgnoreDiscoveredServers.
func To(ctx context.Context, servers string, options ...nats.Option) (*nats.Conn, error) {
	return Through(ctx, servers, func(dialer nats.Option) (*nats.Conn, error) {
		return nats.Connect(servers, slices.Concat([]nats.Option{nats.Timeout(loginWait)}, options, []nats.Option{dialer})...)
	})
}

// Through is [To] for code that calls nats.Connect itself. open must put dialer after its other options.
func Through[C interface{ Close() }](ctx context.Context, servers string, open func(dialer nats.Option) (C, error)) (C, error) {
	defer retry.Mention(ctx, "a connection to "+cmp.Or(Redacted(servers), "the broker"))()
	return interruptible(ctx, func() (C, error) {
		first := &attempt{}
		conn, err := open(first.option)
		first.over.Store(true)
		refuser := first.refuser.Load()
		if err == nil || refuser == nil {
			return conn, err
		}
		// nats.go returns only the error of the last address that it tried. So end the second attempt with the server that refused.
		second := &attempt{last: *refuser}
		defer second.over.Store(true)
		return open(second.option)
	})
}

// interruptible calls dial, but returns early if ctx ends. A connection that arrives later is closed.
func interruptible[C interface{ Close() }](ctx context.Context, dial func() (C, error)) (C, error) {
	type outcome struct {
		conn C
		err  error
	}
	done := make(chan outcome, 1)
	go func() {
		conn, err := dial()
		done <- outcome{conn, err}
	}()
	select {
	case o := <-done:
		return o.conn, o.err
	case <-ctx.Done():
		go func() {
			if o := <-done; o.err == nil {
				o.conn.Close()
			}
		}()
		var none C
		return none, ctx.Err()
	}
}

// attempt is one call of nats.Connect, before any reconnect.
type attempt struct {
	last    string                 // if set, the only address to dial
	refuser atomic.Pointer[string] // the first address that answered, if the client then went on to another
	over    atomic.Bool
}

func (a *attempt) option(o *nats.Options) error {
	d := &dialer{attempt: a, options: o, through: proxy(o), watch: lasting.NewWatch(o)}
	o.CustomDialer = d
	o.SkipHostLookup = true // nats.go would pass an IP address, but the certificate is for the host name
	if a.last != "" && !a.over.Load() {
		others := slices.DeleteFunc(slices.Clone(o.Servers), func(url string) bool { return greeting.Address(url) == a.last })
		own := slices.DeleteFunc(slices.Clone(o.Servers), func(url string) bool { return slices.Contains(others, url) })
		o.Servers, o.NoRandomize, o.IgnoreDiscoveredServers = append(others, own...), true, true
	}
	return nil
}

// dialer serves one connection, which dials one server at a time.
type dialer struct {
	*attempt
	options  *nats.Options
	through  nats.CustomDialer // nil dials directly
	watch    *lasting.Watch
	secured  atomic.Bool            // the last Dial completed a TLS handshake
	answered atomic.Pointer[string] // the first address that has sent something
}

var errNotDialed = errors.New("the address is left for a reconnect")

// admits reports whether an address may be dialed now.
func (d *dialer) admits(address string) bool {
	switch {
	case d.over.Load():
		return true
	case d.last != "":
		return address == d.last
	case d.answered.Load() == nil: // no server has advertised anything
		return true
	}
	d.refuser.CompareAndSwap(nil, d.answered.Load())
	return slices.ContainsFunc(d.options.Servers, func(url string) bool { return greeting.Address(url) == address })
}

// Dial implements nats.CustomDialer.
func (d *dialer) Dial(network, address string) (net.Conn, error) {
	if !d.admits(address) {
		return nil, errNotDialed
	}
	ctx, cancel := context.WithTimeout(context.Background(), cmp.Or(d.options.Timeout, nats.DefaultTimeout))
	defer cancel()
	d.secured.Store(false)
	way, err := WayOf(d.options)
	if err != nil {
		return nil, err
	}
	way.Dial = d.watch.Over(way.Dial)
	open := way.Open
	if d.options.TLSHandshakeFirst || webSocket(d.options) { // the client speaks first, so there is no INFO to wait for
		open = way.Connect
	}
	conn, err := open(ctx, address)
	if err != nil {
		return nil, err
	}
	answered := func() { d.answered.CompareAndSwap(nil, &address) }
	if _, secured := conn.(*tls.Conn); secured {
		d.secured.Store(true)
		answered()
		return conn, nil
	}
	return &loginConn{Conn: conn, left: maxFirstLine, answered: answered, over: &d.over}, nil
}

// Watch implements [lasting.Watched].
func (d *dialer) Watch() *lasting.Watch { return d.watch }

// SkipTLSHandshake tells the client library that the handshake was done.
func (d *dialer) SkipTLSHandshake() bool { return d.secured.Load() }
