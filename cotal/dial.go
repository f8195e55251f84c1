package cotal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// A client must not retry forever (§13.12). nats.go options can override the pauses and maxReconnects.
const (
	connectAttempts = 3
	reconnectWait   = 500 * time.Millisecond // the mean pause while no server is reached
	unsetWait       = -1                     // as nats.ReconnectWait: the caller has chosen none
	maxReconnects   = 600                    // attempts per server
)

// ErrDropped means that the broker has hung up several times before it has authenticated the connection (§13.12).
var ErrDropped = errors.New("CONNECT may exceed the broker's max_control_line; have the operator verify it")

// dial opens a connection for a user of the file. It is closed with c, and c ends if the broker closes it.
func (c *Conn) dial(user int) (_ *nats.Conn, err error) {
	c.renewal.adopting.Lock()
	defer c.renewal.adopting.Unlock()
	u := c.user(user)
	l := &link{index: user}
	l.user.Store(&u)
	options := slices.Concat(usualOptions("cotal "+u.Tag("profile")), c.nats, []nats.Option{l.login(), nats.CustomInboxPrefix(u.Inbox())})
	if c.login != nil {
		options = append(options, c.login.option(), nats.IgnoreAuthErrorAbort()) // endIfRevoked decides when to give up
	} else if c.renews() {
		options = append(options, nats.IgnoreAuthErrorAbort()) // keepRenewed decides when to give up
	}
	if c.patient {
		options = append(options, nats.MaxReconnects(-1))
	}
	connected := make(chan struct{})
	defer close(connected)
	options = append(options, l.countGreetings, backOff, func(o *nats.Options) error {
		if c.login != nil {
			o.CustomReconnectDelayCB = c.endIfRevoked(l, connected, o.CustomReconnectDelayCB)
		}
		if c.patient || o.MaxReconnect == maxReconnects {
			o.CustomReconnectDelayCB = c.limitDrops(l, connected, o.CustomReconnectDelayCB)
		}
		return nil
	})
	for range connectAttempts {
		if l.nc, err = nats.Connect(c.url, lasting.Options(options...)...); !dropped(err) {
			break
		}
	}
	if dropped(err) && l.greetings.Load() == 0 {
		return nil, fmt.Errorf("%w: the connection is accepted, and closed before a server has greeted", nats.ErrNoServers)
	}
	if err != nil {
		return nil, explain(u, err)
	}
	c.onClose(l.nc.Close)
	c.endWith(l)
	if c.renews() {
		err = c.renewWith(l)
	}
	return l.nc, cmp.Or(err, checkFloor(l.nc))
}

// usualOptions come before the caller's. They depart from [lasting.Options] where §13.12 wants an end, and in the pause of [backOff].
func usualOptions(name string) []nats.Option {
	return []nats.Option{nats.Name(name), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}),
		nats.MaxReconnects(maxReconnects), lasting.UntilRefused, nats.ReconnectWait(unsetWait)}
}

// countGreetings must follow the option of the login. A frozen server or a load balancer accepts connections too, but only after a greeting
// does the client present its credential.
func (l *link) countGreetings(o *nats.Options) error {
	present := o.UserJWT
	o.UserJWT = func() (string, error) {
		l.greetings.Add(1)
		return present()
	}
	return nil
}

// backOff sets the pause between two rounds over the servers, unless the caller has chosen one. It must follow the option of the login.
func backOff(o *nats.Options) error {
	if o.CustomReconnectDelayCB != nil {
		return nil
	}
	var reached atomic.Bool
	present := o.UserJWT
	o.UserJWT = func() (string, error) {
		reached.Store(true)
		return present()
	}
	failures := 0
	o.CustomReconnectDelayCB = func(round int) time.Duration {
		if o.ReconnectWait != unsetWait {
			return o.ReconnectWait + rand.N(max(o.ReconnectJitter, 1))
		}
		failed := reached.Swap(false)
		if failed {
			failures++
		}
		if round <= 1 {
			failures = 0
		}
		if !failed && failures == 1 { // the quick second try is only for a server that is there
			failures = 0
		}
		return retry.Reconnect(failures)
	}
	return nil
}

// limitDrops wraps the pause of a link. It ends c if rounds have for too long reached a server, and got neither in nor a refusal.
func (c *Conn) limitDrops(l *link, connected <-chan struct{}, pause nats.ReconnectDelayHandler) nats.ReconnectDelayHandler {
	var reached uint64
	var drops int
	return func(round int) time.Duration {
		<-connected
		nc := l.nc
		before := reached
		reached = l.greetings.Load()
		_, _, refusal := l.refusal()
		next := pause(round)
		drops += max(1, int(next/reconnectWait))
		if round <= 1 || reached == before || refusal != nil || isRefusal(nc.LastError()) || natserr.TimedOut(nc.LastError()) {
			drops = 0
		}
		if drops >= maxReconnects {
			c.end(fmt.Errorf("the connection is closed: %w", explain(*l.user.Load(), io.EOF)))
			go nc.Close()
		}
		return next
	}
}

// endWith ends c when a link closes. It also closes the link if that reconnects to a server that is too old (see [checkFloor]).
func (c *Conn) endWith(l *link) {
	nc := l.nc
	admitted := l.greetings.Load() // as at the last login; nats.go runs its handlers one at a time
	reconnected, closed := nc.ReconnectHandler(), nc.ClosedHandler()
	nc.SetReconnectHandler(func(nc *nats.Conn) {
		admitted = l.greetings.Load()
		l.forgetRefusals()
		if err := checkFloor(nc); err != nil {
			c.end(err)
			nc.Close()
		} else if reconnected != nil {
			reconnected(nc)
		}
	})
	nc.SetClosedHandler(func(nc *nats.Conn) {
		err := cmp.Or(nc.LastError(), nats.ErrConnectionClosed)
		if errors.Is(err, nats.ErrNoServers) && l.greetings.Load() >= admitted+connectAttempts {
			err = io.EOF // servers were reachable, but each dropped the connection
		}
		c.end(fmt.Errorf("the connection is closed: %w", explain(*l.user.Load(), err)))
		if closed != nil {
			closed(nc)
		}
	})
}

// dropped reports whether a server has accepted a connection and hung up without a reason, or because of its CONNECT line.
func dropped(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return (op.Op == "read" || op.Op == "write") && !op.Timeout()
	}
	return errors.Is(err, io.EOF) || err != nil && strings.Contains(strings.ToLower(err.Error()), "maximum control line")
}

// isRefusal reports whether a server has refused a credential.
func isRefusal(err error) bool {
	return err != nil && slices.ContainsFunc([]error{nats.ErrAuthorization, nats.ErrAuthExpired, nats.ErrAuthRevoked},
		func(target error) bool { return natserr.Is(err, target) })
}

func expired(u creds.User) bool { return !u.Expires.IsZero() && time.Until(u.Expires) < time.Second }

// explain says why a connection has failed. A server says "Authorization Violation" whatever is wrong with a credential.
func explain(u creds.User, err error) error {
	switch {
	case dropped(err):
		return fmt.Errorf("%w (the JWT has %d bytes: %v)", ErrDropped, len(u.JWT), err)
	case !isRefusal(err):
		return err
	case expired(u):
		return declined(ep.Unauthenticated, "the credential expired at %s", u.Expires.UTC().Format(time.RFC3339))
	}
	return declined(ep.Unauthenticated, "the broker refuses the credential: it is revoked, superseded, or for another space")
}

// checkFloor refuses a server that is too old for message schedules (§13.12). It reads the version and the API level from the server's
// INFO.
func checkFloor(nc *nats.Conn) error {
	const schedulesLevel = 2 // JetStream API level
	version := nc.ConnectedServerVersion()
	jetStream, level := nc.ConnectedServerJetStream()
	var major, minor int
	_, _ = fmt.Sscanf(version, "%d.%d", &major, &minor) // an unparsable version counts as too old
	switch {
	case !nc.IsConnected(): // the next reconnect is checked
	case slices.Compare([]int{major, minor}, []int{2, 12}) < 0:
		return declined(ep.FailedPrecondition, "the broker's version must be at least 2.12, not %.32q", version)
	case jetStream && level < schedulesLevel:
		return declined(ep.FailedPrecondition, "the broker has no message schedules: its JetStream API level is %d, but they need %d", level, schedulesLevel)
	}
	return nil
}
