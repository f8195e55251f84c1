package lasting

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

// Watch follows the sockets of one connection.
type Watch struct {
	options *nats.Options
	current atomic.Pointer[socket] // the last one that has logged in

	mu    sync.Mutex
	tried map[string]bool // the addresses of the first connect
}

// Watched is a [nats.CustomDialer] that opens its sockets through a [Watch].
type Watched interface{ Watch() *Watch }

// NewWatch returns the watch for a connection that is about to be made. It moves silent servers to the end of the list, because each
// would cost the whole timeout.
func NewWatch(o *nats.Options) *Watch {
	w := &Watch{options: o, tried: map[string]bool{}}
	isSilent := func(url string) bool { return silent.has(greeting.Address(url)) }
	if !w.judges() || o.NoRandomize || !slices.ContainsFunc(o.Servers, isSilent) {
		return w
	}
	var first, last []string
	for _, at := range rand.Perm(len(o.Servers)) {
		if url := o.Servers[at]; isSilent(url) {
			last = append(last, url)
		} else {
			first = append(first, url)
		}
	}
	o.Servers = append(first, last...)
	o.NoRandomize = true
	return w
}

// judges is false for a connection without [Options], and for one whose caller has a rule of its own.
func (w *Watch) judges() bool {
	return w.options.MaxPingsOut == pingsOfWatched && w.options.PingInterval > 0
}

// DialFunc opens a TCP connection.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// Over returns a function that dials with another one, or directly if that is nil.
func (w *Watch) Over(dial DialFunc) DialFunc {
	if !w.judges() {
		return dial
	}
	if dial == nil {
		dial = dialDirectly
	}
	return func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		for _, candidate := range w.candidates(address) {
			if conn, err = w.open(ctx, dial, network, candidate); err == nil {
				break
			}
		}
		return conn, err
	}
}

func (w *Watch) open(ctx context.Context, dial DialFunc, network, address string) (net.Conn, error) {
	began := time.Now()
	wait := w.greetingWait(address)
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	conn, err := dial(ctx, network, address)
	if err != nil {
		silent.noteMute(address, began)
		w.noteFailure(address, true)
		return nil, err
	}
	s := &socket{Conn: conn, watch: w, address: address, opened: began}
	s.mute = time.AfterFunc(wait, func() {
		s.timedOut.Store(true)
		_ = conn.Close() // the read reports it
	})
	return s, nil
}

// greetingWait returns how long a server may take to send its first byte. Usually the caller's timeout comes first, but nats.go has none
// for WebSocket. The wait is short while a first connect has other servers to try. It is short after a silence too, because the list may
// have the silent server under a second address; then it grows with the outage, in case all servers are slow.
func (w *Watch) greetingWait(address string) time.Duration {
	const short, partOfOutage = 2 * time.Second, 4
	usual := 2 * cmp.Or(w.options.Timeout, nats.DefaultTimeout)
	switch last := w.current.Load(); {
	case last == nil && w.hasOthers(address):
		return min(usual, short)
	case last != nil && (last.verdict.Load() != nil || silent.has(address)):
		return min(usual, max(short, time.Since(last.silence().Since)/partOfOutage))
	}
	return usual
}

// hasOthers reports whether servers are left to try after an address.
func (w *Watch) hasOthers(address string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tried[address] = true
	return len(w.tried) < len(w.options.Servers)
}

// dialDirectly picks another of a name's addresses after a silence. A frozen server still accepts connections, so the first address would
// always win.
func dialDirectly(ctx context.Context, network, address string) (net.Conn, error) {
	var direct net.Dialer
	if !silent.has(address) {
		return direct.DialContext(ctx, network, address)
	}
	host, port, _ := net.SplitHostPort(address)
	if hosts, _ := net.DefaultResolver.LookupHost(ctx, host); len(hosts) > 1 { // the second dial reports a failure
		if conn, err := direct.DialContext(ctx, network, net.JoinHostPort(hosts[rand.N(len(hosts))], port)); err == nil {
			return conn, nil
		}
	}
	return direct.DialContext(ctx, network, address)
}

// socketOf returns the socket that a connection has last used, or nil if it is not watched.
func socketOf(nc *nats.Conn) *socket {
	if dialer, ok := nc.Opts.CustomDialer.(Watched); ok {
		return dialer.Watch().current.Load()
	}
	return nil
}

// dialer adds a watch to the caller's dialer, which may be nil.
type dialer struct {
	watch *Watch
	own   nats.CustomDialer
}

func addWatch(o *nats.Options) error {
	if _, has := o.CustomDialer.(Watched); !has {
		o.CustomDialer = &dialer{NewWatch(o), o.CustomDialer}
	}
	return nil
}

// OwnDialer returns the dialer that the caller of [Options] has given, or nil.
func OwnDialer(o *nats.Options) nats.CustomDialer {
	if d, added := o.CustomDialer.(*dialer); added {
		return d.own
	}
	return o.CustomDialer
}

// Watch implements [Watched].
func (d *dialer) Watch() *Watch { return d.watch }

// Dial implements [nats.CustomDialer].
func (d *dialer) Dial(network, address string) (net.Conn, error) {
	o := d.watch.options
	own := cmp.Or[nats.CustomDialer](d.own, cmp.Or(o.Dialer, &net.Dialer{Timeout: o.Timeout}))
	dial := func(_ context.Context, network, address string) (net.Conn, error) { return own.Dial(network, address) }
	if direct, ok := own.(*net.Dialer); ok {
		dial = direct.DialContext
	}
	return d.watch.Over(dial)(context.Background(), network, address)
}

// SkipTLSHandshake passes on the answer of the caller's dialer.
func (d *dialer) SkipTLSHandshake() bool {
	own, has := d.own.(interface{ SkipTLSHandshake() bool })
	return has && own.SkipTLSHandshake()
}
