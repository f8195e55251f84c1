// Package lasting is the one definition of a long-lived connection: how it pings, when it leaves a silent server, and how it reconnects.
//
// Start at [Options]. watch.go puts a socket (socket.go) under each connection, silent.go remembers the servers that have failed one, and
// detour.go where the others went. pings.go lets many connections share their pings.
package lasting

import (
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
)

const (
	// PingInterval is below the ping_interval of broker config, so that a server need not ping.
	PingInterval = 5 * time.Second
	// quietIntervals without a sign of life make a server silent. That leaves it at least two to answer a ping.
	quietIntervals = 3

	// pingsOfWatched, as MaxPingsOut, leaves the verdict to the socket. nats.go counts only pongs, and on a slow link or a busy server those
	// wait behind other data. It still gives up after four minutes, as it does by default.
	pingsOfWatched = 47

	redialWait = 100 * time.Millisecond // and up to as much again, by chance
)

// Options returns the options of a long-lived connection. The caller's own come after the usual ones, and so win.
//
// The connection reconnects without a limit. It does so after a refusal too, because its callbacks present a renewed credential each time.
// It buffers nothing meanwhile, so that no write arrives after its caller has given up. But nats.go closes it for good at an error of the
// server that it does not know, so its owner must handle the end: see [Closed].
func Options(own ...nats.Option) []nats.Option {
	usual := []nats.Option{
		nats.PingInterval(PingInterval),
		nats.MaxPingsOutstanding(pingsOfWatched),
		nats.MaxReconnects(-1),
		nats.ReconnectWait(redialWait),
		nats.ReconnectJitter(redialWait, redialWait),
		nats.IgnoreAuthErrorAbort(),
		nats.ReconnectBufSize(-1),
	}
	return slices.Concat(usual, own, []nats.Option{addWatch})
}

// Closed returns the error for a connection that has closed for good, with the server's last error if there is one.
func Closed(nc *nats.Conn) error {
	if cause := nc.LastError(); cause != nil {
		return fmt.Errorf("%w after this error: %w", nats.ErrConnectionClosed, cause)
	}
	return nats.ErrConnectionClosed
}

// Through connects with a function of the library's user, which gets the result of [Options]. If it adds a dialer after them, no socket is
// watched. It is then called again, and nats.go counts the pongs instead.
func Through(dial func(...nats.Option) (*nats.Conn, error), options []nats.Option) (*nats.Conn, error) {
	nc, err := dial(options...)
	if err != nil {
		return nil, err
	}
	_, watched := nc.Opts.CustomDialer.(Watched)
	if watched || nc.Opts.MaxPingsOut != pingsOfWatched {
		return nc, nil
	}
	nc.SetDisconnectErrHandler(nil)
	nc.SetClosedHandler(nil)
	nc.Close()
	return dial(append(slices.Clip(options), nats.MaxPingsOutstanding(quietIntervals-1))...)
}

// UntilRefused is an option for a connection whose credential is not renewed. It closes once a server has refused that twice.
func UntilRefused(o *nats.Options) error {
	o.IgnoreAuthErrorAbort = false
	return nil
}
