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

// Link leads to servers that are joined by routes or gateways, so that one request reaches them all. It is not safe for concurrent use.
type Link struct {
	URL    string     // that the connections were made to
	Pusher *nats.Conn // may push and look up account JWTs
	Doctor *nats.Conn // may ask for ACCOUNTZ and CONNZ; if nil, only resolvers are read
	Rescue bool       // Pusher may have the permission for the system account only
	Local  Resolver   // a broker in this process; it replaces the connections

	Servers map[string]string // names of the servers that must answer, by id; if empty, any will do
	Census  *census.Census    // set by [Link.Count]
	// Listener connects a user who may subscribe to [keydir.PushSubjects]. Without one, the pushes of others are not heard.
	Listener func() (*nats.Conn, error)

	full     int                 // servers that answer lookups; 0 if none or not known
	noFull   bool                // no server listens for lookups
	caches   map[string]bool     // whether a server has a cache resolver, by id, as far as its answers have shown that
	signers  map[string][]string // of the JWTs that were last read, by account
	patience time.Duration       // see [Link.wait]
	dated    time.Time           // the latest iat that was pushed to servers which refuse an older JWT
	listener *nats.Conn
	pushes   chan *nats.Msg
}

// Resolver is the store of a broker in this process.
type Resolver interface {
	LookupAccount(ctx context.Context, account string) (string, error)
	PushAccount(ctx context.Context, accountJWT string) error
}

// longestLead is how far ahead quick changes can plausibly have dated a JWT. A later date comes from another clock.
const longestLead = 10 * time.Second

// Close closes the connections. Each change of an account is dated a second after the last, so a quick one is dated ahead. Close waits for
// that date if the servers refuse older JWTs, because they would refuse the next push of a program such as nsc until then.
func (l *Link) Close() {
	for _, nc := range []*nats.Conn{l.Pusher, l.Doctor, l.listener} {
		if nc != nil {
			nc.Close()
		}
	}
	if lead := time.Until(l.dated); lead <= longestLead {
		time.Sleep(lead)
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
	case known || l.full >= len(l.Servers):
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

// wait is how long a request waits for other servers after the first answer. It is short, so that a server that has just frozen does not hold
// up the rest, and doubles whenever it was too short.
func (l *Link) wait() time.Duration { return max(l.patience, 500*time.Millisecond) }

// silent returns the names of the servers that are not among those who have answered.
func (l *Link) silent(answered map[string]string) (names []string) {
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

// maxHeard limits the pushes that wait to be read.
const maxHeard = 1 << 14

// Listen subscribes to the pushes of others, and reports whether it has only now begun. Servers have no compare-and-swap, so a push may
// replace one that came after the last reading. Without a full resolver it does not listen: a subscriber would hide that no server takes pushes.
func (l *Link) Listen(ctx context.Context) (began bool) {
	if l.Listener == nil || l.noFull || l.listener != nil && l.listener.IsConnected() {
		return false
	}
	nc, err := l.Listener()
	if err != nil { // the next run repairs what this one cannot hear
		l.Listener = nil
		return true
	}
	l.listener, l.pushes = nc, make(chan *nats.Msg, maxHeard)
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

// heard returns what was pushed since the last call. It is not verified.
func (l *Link) heard(ctx context.Context) (tokens []string) {
	if l.listener == nil {
		return nil
	}
	flush(ctx, l.listener)
	for len(l.pushes) > 0 {
		tokens = append(tokens, string((<-l.pushes).Data))
	}
	return tokens
}
