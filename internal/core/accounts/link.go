package accounts

import (
	"cmp"
	"context"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// Link connects to servers that are joined by routes or gateways, so that one request reaches them all. It is not safe for concurrent use.
type Link struct {
	URL    string     // the address that the connections use
	Pusher *nats.Conn // may push and look up account JWTs
	Doctor *nats.Conn // may ask for ACCOUNTZ and CONNZ; if nil, only resolvers are read
	Rescue bool       // Pusher may be allowed to push only the system account
	Local  Resolver   // a broker in this process; it replaces the connections

	Servers map[string]string // names of the servers that must answer, by id; if empty, any server may answer
	Census  *census.Census    // set by [Link.Count]
	// Listener connects a user who may subscribe to [keydir.PushSubjects]. If it is nil, pushes by other programs go unnoticed.
	Listener func() (*nats.Conn, error)

	full       int                 // number of servers that answer lookups; 0 if none or not known
	noFull     bool                // no server listens for lookups
	caches     map[string]bool     // the ids of the servers that have answered a push; true for those with a cache resolver
	signers    map[string][]string // the issuers of the JWTs that were last read, by account
	patience   time.Duration       // replaces the short first value of [Link.wait] if it is longer
	latestDate time.Time           // the latest iat that was pushed to servers which refuse an older JWT
	listener   *nats.Conn
	pushes     chan *nats.Msg
}

// Resolver is the store of a broker in this process.
type Resolver interface {
	LookupAccount(ctx context.Context, account string) (string, error)
	PushAccount(ctx context.Context, accountJWT string) error
}

// maxAhead is how far into the future a series of quick changes can date a JWT. A later date comes from another machine's clock.
const maxAhead = 10 * time.Second

// Close closes the connections. Each change of an account is dated at least a second after the last, so a JWT can have a future date. If the
// servers refuse older JWTs, Close waits for that date, because until then they would refuse a push by a program such as nsc.
func (l *Link) Close() {
	for _, nc := range []*nats.Conn{l.Pusher, l.Doctor, l.listener} {
		if nc != nil {
			nc.Close()
		}
	}
	if ahead := time.Until(l.latestDate); ahead <= maxAhead {
		time.Sleep(ahead)
	}
}

// TakesNoPush reports whether a push may be impossible, because no server has a full resolver.
func (l *Link) TakesNoPush() bool { return l.noFull }

// ResolverOf returns what the answers so far have shown of a server's resolver.
func (l *Link) ResolverOf(id string) census.Resolver {
	cache, known := l.caches[id]
	switch {
	case cache || l.noFull:
		return census.CacheResolver
	case known || l.full >= len(l.Servers): // it has answered a push as a full resolver, or all servers answer lookups
		return census.FullResolver
	}
	return census.UnknownResolver
}

// MaxPayload returns the size of the largest JWT that reaches every server.
func (l *Link) MaxPayload() int {
	own := int(l.Pusher.MaxPayload())
	if l.Census == nil {
		return own
	}
	return cmp.Or(l.Census.MaxPayload(), own)
}

// wait returns how long a request waits for other servers after the first answer. The time starts short, so that a frozen server does not delay
// the others, and doubles whenever a server has not answered in time.
func (l *Link) wait() time.Duration { return max(l.patience, 500*time.Millisecond) }

// noteSilent returns the names of the servers that have not answered. If there are any, it doubles the wait.
func (l *Link) noteSilent(answered map[string]string) (names []string) {
	for id, name := range l.Servers {
		if _, has := answered[id]; !has {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		l.patience = 2 * l.wait()
	}
	return sorted.Set(names)
}

// maxQueuedPushes limits how many pushes by other programs can wait to be read.
const maxQueuedPushes = 1 << 14

// Listen subscribes to pushes by other programs, and reports whether this call tried to connect. Servers have no compare-and-swap, so our push
// may replace one that we have not read. Without a full resolver it does nothing: a subscriber would hide that no server takes pushes.
func (l *Link) Listen(ctx context.Context) (began bool) {
	listening := l.listener != nil && l.listener.IsConnected()
	if listening || l.Listener == nil || l.noFull {
		return false
	}
	nc, err := l.Listener()
	if err != nil { // the next run repairs the pushes that this run misses
		l.Listener = nil
		return true
	}
	l.listener, l.pushes = nc, make(chan *nats.Msg, maxQueuedPushes)
	for _, subject := range keydir.PushSubjects() {
		_, _ = nc.ChanSubscribe(subject, l.pushes) // it fails only on a closed connection
	}
	flush(ctx, l.listener)
	return true
}

func flush(ctx context.Context, nc *nats.Conn) {
	ctx, cancel := context.WithTimeout(ctx, nc.Opts.Timeout)
	defer cancel()
	_ = nc.FlushWithContext(ctx) // the next request notices a lost connection
}

// receivedPushes returns the JWTs that were pushed since the last call. It does not verify them.
func (l *Link) receivedPushes(ctx context.Context) (tokens []string) {
	if l.listener == nil {
		return nil
	}
	flush(ctx, l.listener)
	for len(l.pushes) > 0 {
		tokens = append(tokens, string((<-l.pushes).Data))
	}
	return tokens
}
