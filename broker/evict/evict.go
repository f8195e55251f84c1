// Package evict finds and drops client connections on every server of a NATS cluster, and verifies that they are gone.
//
// The servers that must answer are the members of JetStream's meta group, because a frozen or dead server stays a member. If one is
// silent, the result is an error. A connection is identified by the tags of its user JWT, never by a name that the client chose.
//
// Eviction does not stop a client from reconnecting. Revoke its credential first.
package evict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// Defaults of a [Config].
const (
	DefaultWait    = 3 * time.Second // the server's default auth timeout without TLS, plus one second
	DefaultTimeout = 5 * time.Second
)

const (
	maxRounds     = 8 // most scans that Evict makes after Config.Wait
	parallelScans = 2 // kept low: a CONNZ page can have megabytes, and a server drops a slow client
)

// The errors that explain why it could not be verified that the connections are gone.
var (
	ErrIncomplete = errors.New("the scan is incomplete")            // a server was silent or its answer was unusable; retry
	ErrTopology   = errors.New("unsupported topology")              // a leaf node, or a server outside JetStream's meta group
	ErrUntagged   = errors.New("a connection cannot be identified") // see Conn.TagsUnknown
	ErrReturns    = errors.New("the client keeps reconnecting")     // the client's credential is still valid
)

// Config describes an [Evictor]. Both connections are users of the system account, and may be the same.
type Config struct {
	Observer *nats.Conn // requests $SYS.REQ.SERVER.PING.JSZ, $SYS.REQ.SERVER.PING.STATSZ and $SYS.REQ.ACCOUNT.<account>.CONNZ
	Kicker   *nats.Conn // requests $SYS.REQ.SERVER.*.KICK; only Evict needs it
	Accounts []string   // public keys, or account names if the servers have no operator

	Wait    time.Duration // time between the first complete scan and the last; must exceed the auth timeout of every server
	Timeout time.Duration // how long to wait for the answers to one request

	// Servers replaces the meta group by the names of these servers, keyed by ID. The caller then answers for it that there are no others, also
	// behind leaf nodes, which are listed like clients.
	Servers map[string]string

	// Only for [Evictor.Listeners].
	Listening string  // the one of Accounts in which it looks; "" means all
	Roster    *Roster // shared by the evictors of a process; may be nil
}

// Evictor scans the connections of some accounts. It is safe for concurrent use.
type Evictor struct {
	config    Config
	listeners atomic.Pointer[map[connID]Conn] // cache of the last listing that included users and tags
	scans     chan struct{}
	clock     atomic.Uint64 // orders the requests for scans, and their starts
	latest    atomic.Pointer[scan]
	pause     func(context.Context, time.Duration) error
}

// New checks the configuration. It sends nothing.
func New(c Config) (*Evictor, error) {
	switch {
	case c.Observer == nil:
		return nil, errors.New("evict: no observer connection")
	case len(c.Accounts) == 0:
		return nil, errors.New("evict: no account")
	case c.Wait < 0 || c.Timeout < 0:
		return nil, errors.New("evict: wait and timeout must not be negative")
	}
	for _, account := range c.Accounts {
		if !isToken(account) || account == "PING" { // in these subjects PING means the requester's own account
			return nil, fmt.Errorf("evict: account %q must be a public key, or a name that is one subject token", account)
		}
	}
	c.Accounts = slices.Compact(slices.Sorted(slices.Values(c.Accounts)))
	c.Wait, c.Timeout = cmp.Or(c.Wait, DefaultWait), cmp.Or(c.Timeout, DefaultTimeout)
	return &Evictor{config: c, scans: make(chan struct{}, parallelScans), pause: retry.Sleep}, nil
}

// Sweep returns the connections that match, or all if match is nil. Only a nil error proves that there are no others; with an error it
// returns the connections seen so far. A match that reads tags must check [Conn.TagsUnknown], as [Evictor.Find] does.
func (e *Evictor) Sweep(ctx context.Context, match func(Conn) bool) ([]Conn, error) {
	servers, rosterErr := e.roster(ctx)
	conns, err := e.connections(ctx, servers, e.config.Accounts, query{Auth: true})
	if match != nil {
		conns = slices.DeleteFunc(conns, func(c Conn) bool { return !match(c) })
	}
	return conns, cmp.Or(rosterErr, err)
}

// Find returns the connections tagged "principal:" + principal. The argument only narrows the search. With "uid:abc", a connection is
// left out if its uid tag has none of the listed values. A connection without a uid tag is included.
func (e *Evictor) Find(ctx context.Context, principal string, only ...string) ([]Conn, error) {
	t, err := newTarget(principal, only)
	if err != nil {
		return nil, err
	}
	return t.filter(e.Sweep(ctx, nil))
}

// Evict drops what [Evictor.Find] finds and returns how many it dropped. It succeeds when a complete scan finds nothing, at least
// [Config.Wait] after the first complete one: a login that was admitted before the revocation is invisible until it finishes.
// If a scan is incomplete, Evict drops what it saw and fails.
func (e *Evictor) Evict(ctx context.Context, principal string, only ...string) (int, error) {
	t, err := newTarget(principal, only)
	if err != nil {
		return 0, err
	}
	return e.evict(ctx, t)
}

// EvictFunc is [Evictor.Evict] with a match function, for credentials that have no principal tag. It calls match from one goroutine.
func (e *Evictor) EvictFunc(ctx context.Context, match func(Conn) bool) (int, error) {
	if match == nil {
		return 0, errors.New("evict: no match function")
	}
	return e.evict(ctx, target{principal: "a matching client", match: match})
}

// Drop closes connections that a scan has found, and returns how many were still open. It does not verify that they stay away.
func (e *Evictor) Drop(ctx context.Context, conns []Conn) (int, error) {
	if e.config.Kicker == nil {
		return 0, errNoKicker
	}
	run := eviction{Evictor: e, kicked: map[connID]bool{}, keys: map[string]bool{}}
	err := run.drop(ctx, conns)
	return run.dropped, err
}

var errNoKicker = errors.New("evict: no kicker connection")

func (e *Evictor) evict(ctx context.Context, t target) (_ int, err error) {
	if e.config.Kicker == nil {
		return 0, errNoKicker
	}
	run := eviction{Evictor: e, target: t, kicked: map[connID]bool{}, keys: map[string]bool{}}
	if err := run.first(ctx); err != nil {
		return run.dropped, err
	}
	if err := e.pause(ctx, e.config.Wait); err != nil {
		return run.dropped, fmt.Errorf("%w: waiting for logins in flight: %w", ErrIncomplete, err)
	}
	err = run.last(ctx)
	return run.dropped, err
}

func isToken(s string) bool { return s != "" && !strings.ContainsAny(s, ".*> \t\r\n") }
