// Package relay passes NATS client connections to a server and records what they do. It speaks plain text to clients, on loopback only,
// and TLS to a server that needs it. It changes nothing but the server's INFO. See docs/design/checks.md#learn-uses-a-relay.
package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// Options configure a relay.
type Options struct {
	Server  string // URLs, separated by commas; each connection goes to the first that answers
	Record  *record.Record
	Listen  string        // a loopback HOST:PORT, or :PORT; default: a free port
	TLS     connect.TLS   // settings for connections to the server; any setting makes TLS mandatory
	Timeout time.Duration // time limit for reaching one server; default 10s
	Note    func(string)  // called once for each problem; may be nil
}

// Relay is a running relay.
type Relay struct {
	options  Options
	upstream *upstream
	listener net.Listener

	ctx      context.Context // ends all connections
	cancel   context.CancelFunc
	sessions sync.WaitGroup
	open     atomic.Int64 // clients that have not hung up

	mu    sync.Mutex
	noted map[string]bool
}

// Start checks that a server answers, and listens. ctx bounds only the start; the caller closes the relay.
func Start(ctx context.Context, o Options) (*Relay, error) {
	address, err := loopback(cmp.Or(o.Listen, ":0"))
	if err != nil {
		return nil, err
	}
	r := &Relay{options: o, noted: map[string]bool{}}
	if r.upstream, err = newUpstream(o); err != nil {
		return nil, err
	}
	server, _, err := r.upstream.dial(ctx)
	if err != nil {
		return nil, exit.Failed(err, "check --server, and --tlsca if the server has a private certificate authority")
	}
	_ = server.Close()
	if r.listener, err = net.Listen("tcp", address); err != nil {
		return nil, exit.Failed(err, "choose another port with --listen")
	}
	r.ctx, r.cancel = context.WithCancel(context.WithoutCancel(ctx))
	r.sessions.Go(r.accept)
	return r, nil
}

// loopback refuses an address that another machine could reach. It resolves no names.
func loopback(address string) (string, error) {
	host, port, err := net.SplitHostPort(address)
	if _, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil {
		return "", exit.Usage(fmt.Errorf("--listen must be HOST:PORT, not %q", address), "for example --listen 127.0.0.1:4333")
	}
	if host == "" || host == "localhost" {
		host = "127.0.0.1"
	}
	if !net.ParseIP(host).IsLoopback() {
		return "", exit.Usage(fmt.Errorf("--listen %s is not a loopback address: credentials would cross the network in plain text", address),
			"run learn on the program's host or in its pod, with --listen 127.0.0.1:"+port)
	}
	return net.JoinHostPort(host, port), nil
}

// URL is where clients connect.
func (r *Relay) URL() string { return "nats://" + r.listener.Addr().String() }

// LoginURL is URL with the user and password, or token, of the first server's URL. Do not print it.
func (r *Relay) LoginURL() string {
	return (&url.URL{Scheme: "nats", User: r.upstream.servers[0].User, Host: r.listener.Addr().String()}).String()
}

func (r *Relay) accept() {
	for {
		client, err := r.listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // out of file descriptors, until a connection ends
			r.partial("the relay could not accept a connection: " + err.Error())
			time.Sleep(100 * time.Millisecond)
		default:
			r.sessions.Go(func() { r.serve(client) })
		}
	}
}

// Drain stops listening and waits at most patience for the connections to end. It returns how many clients are still connected.
func (r *Relay) Drain(patience time.Duration) int {
	_ = r.listener.Close()
	done := make(chan struct{})
	go func() { r.sessions.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(patience):
	}
	return int(r.open.Load())
}

// Close cuts all connections. Afterwards the relay no longer changes the record.
func (r *Relay) Close() {
	_ = r.listener.Close()
	r.cancel()
	r.sessions.Wait()
}

// partial reports a problem that may have hidden operations. It ignores problems caused by Close.
func (r *Relay) partial(reason string) {
	if r.ctx.Err() == nil {
		r.options.Record.MarkPartial(reason)
		r.note(reason)
	}
}

func (r *Relay) note(text string) {
	const maxNotes = 20
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.options.Note != nil && r.ctx.Err() == nil && !r.noted[text] && len(r.noted) < maxNotes {
		r.noted[text] = true
		r.options.Note(text)
	}
}
