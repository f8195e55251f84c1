package cotal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/internal/inbox"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Renewal names the source of later credential files. The connection asks it in the last quarter of a credential's time, and when the
// broker refuses a credential that has expired or whose signing key was replaced. It then logs in again, and everything that runs on it goes
// on. A file for another lifecycle or epoch, or with fewer grants, is not used, and a revocation always ends the connection.
//
// After an error, next is asked again as long as the client reconnects, unless the error has the code [ep.Unauthenticated].
func Renewal(next func(context.Context) ([]byte, error)) Option {
	return func(o *options) error { o.renew = next; return nil }
}

// renewal is the state with which a [Conn] replaces its credential.
type renewal struct {
	users   atomic.Pointer[[]creds.User] // nil until the first renewal
	refused chan struct{}                // signals that a link has a new refusal

	adopting sync.Mutex // held while the users change, and while a link is made
	links    []*link
}

// link is the connection of one user of the file.
type link struct {
	index int
	user  atomic.Pointer[creds.User]
	nc    *nats.Conn
	inbox *inbox.Box

	greetings atomic.Uint64 // how often a server has asked for the credential

	mu       sync.Mutex
	refusals []error // of the current user, since the last connect
}

func (c *Conn) renews() bool { return c.renew != nil && c.login == nil }

// user returns a user of the current credential file.
func (c *Conn) user(index int) creds.User {
	if users := c.renewal.users.Load(); users != nil {
		return (*users)[index]
	}
	return c.file.Users[index]
}

// Expires is when the current credential ends. It is zero for one that does not, and after [Login].
func (c *Conn) Expires() time.Time { return c.user(0).Expires }

// login presents the link's current user at each connect.
func (l *link) login() nats.Option {
	var presented *creds.User // nats.go calls both functions in turn, under its lock
	return nats.UserJWT(func() (string, error) {
		presented = l.user.Load()
		return presented.JWT, nil
	}, func(nonce []byte) ([]byte, error) {
		key, err := nkeys.FromSeed([]byte(presented.Seed))
		if err != nil {
			return nil, err
		}
		defer key.Wipe()
		return key.Sign(nonce)
	})
}

// renewWith makes a link take part in renewals. The caller holds the lock adopting.
func (c *Conn) renewWith(l *link) (err error) {
	l.inbox, err = inbox.Open(l.nc, l.user.Load().Inbox())
	c.onClose(l.inbox.Close)
	c.renewal.links = append(c.renewal.links, l)
	next := l.nc.ErrorHandler()
	l.nc.SetErrorHandler(func(nc *nats.Conn, sub *nats.Subscription, err error) {
		if isRefusal(err) {
			l.mu.Lock()
			l.refusals = append(l.refusals[:min(len(l.refusals), maxReconnects)], err) // a patient link may be refused for days
			l.mu.Unlock()
			wake.Up(c.renewal.refused)
		}
		if next != nil {
			next(nc, sub, err)
		}
	})
	return err
}

func (l *link) forgetRefusals() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refusals = nil
}

// refusal returns why the broker has refused the link, or nil. It is final after a revocation, or once every server has had its turn.
func (l *link) refusal() (revoked, final bool, err error) {
	servers := len(l.nc.Servers())
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.refusals) == 0 {
		return false, false, nil
	}
	revoked = slices.ContainsFunc(l.refusals, func(err error) bool { return natserr.Is(err, nats.ErrAuthRevoked) })
	return revoked, revoked || len(l.refusals) > servers, l.refusals[0]
}

// keepRenewed runs as long as the connection. It goes by the wall clock, which unlike a timer counts the time that a laptop sleeps.
func (c *Conn) keepRenewed() {
	const leastPause, mostPause = 50 * time.Millisecond, time.Minute
	for {
		old := c.user(0)
		margin := time.Until(old.Expires) / 4
		for c.user(0).JWT == old.JWT {
			pause := mostPause
			if !old.Expires.IsZero() {
				pause = min(max(margin/8, leastPause), mostPause)
			}
			select {
			case <-c.Done():
				return
			case <-c.renewal.refused:
				c.afterRefusal()
			case <-time.After(pause):
				if !old.Expires.IsZero() && time.Until(old.Expires) < margin {
					_, _ = c.adopt(func(next []creds.User) bool { return next[0].Expires.After(old.Expires) }) // it is asked again
				}
			}
		}
	}
}

// afterRefusal adopts a credential that mends the cause of a refusal, or else ends the connection once the refusal is final.
func (c *Conn) afterRefusal() {
	c.renewal.adopting.Lock()
	links := slices.Clone(c.renewal.links)
	c.renewal.adopting.Unlock()
	for _, l := range links {
		revoked, final, err := l.refusal()
		if err == nil {
			continue
		}
		// After a takeover, the successor's file has the same signing key. So it is not mistaken for a renewal while this one is valid.
		u := *l.user.Load()
		mends := func(next []creds.User) bool { return expired(u) || next[l.index].Issuer != u.Issuer }
		if !revoked {
			if adopted, err := c.adopt(mends); adopted || err != nil && ep.CodeOf(err) != ep.Unauthenticated { // the plane may be down
				return
			}
		}
		if final {
			c.end(fmt.Errorf("the connection is closed: %w", explain(u, err)))
			for _, l := range links {
				l.nc.Close()
			}
			return
		}
	}
}

// adopt asks for a credential file, and moves every link to it if it continues the current one and is wanted. After an error another try may help.
func (c *Conn) adopt(wanted func(next []creds.User) bool) (bool, error) {
	ctx, cancel := rail.Bounded(c.life)
	defer cancel()
	text, err := c.renew(ctx)
	if err != nil {
		return false, err
	}
	file, err := creds.Parse(text)
	if err != nil || c.file.Epoch != "" && file.Epoch != c.file.Epoch || !slices.EqualFunc(c.file.Users, file.Users, continues) {
		return false, nil
	}
	if stale := slices.ContainsFunc(file.Users, expired); stale && file.Users[0].JWT != c.user(0).JWT {
		return false, errors.New("the next credential has expired on its way")
	} else if stale || !wanted(file.Users) {
		return false, nil
	}
	c.renewal.adopting.Lock()
	defer c.renewal.adopting.Unlock()
	c.renewal.users.Store(&file.Users)
	for _, l := range c.renewal.links {
		u := &file.Users[l.index]
		l.user.Store(u)
		l.forgetRefusals()
		l.inbox.Move(u.Inbox())
	}
	return true, nil
}

// continues reports whether a user can do the work of an earlier one. An endpoint's grants name its epoch.
func continues(old, next creds.User) bool {
	for _, tag := range []string{"profile", "space", "principal", "uid", "endpoint", "instance"} {
		if old.Tag(tag) != next.Tag(tag) {
			return false
		}
	}
	covers := func(had, has []string) bool {
		return !slices.ContainsFunc(had, func(grant string) bool { return !slices.Contains(has, strings.ReplaceAll(grant, old.Key, next.Key)) })
	}
	return covers(old.Publish, next.Publish) && covers(old.Subscribe, next.Subscribe)
}
