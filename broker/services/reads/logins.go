package reads

import (
	"context"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	maxLogins = 4096
	idleTime  = 30 * time.Second // less than ack_wait, so that an idle login gives its messages back before they are redelivered
	loginWait = 15 * time.Second
)

// accountOf maps each kind of read to the account of its durables.
var accountOf = map[string]string{ep.OfDirect: duty.InSpace, ep.OfTasks: duty.InSpace, ep.OfEvents: duty.InSpace,
	ep.OfDecisions: duty.InAuthority, ep.OfResults: duty.InAuthority, ep.OfRecord: duty.InAuthority}

// logins is a pool of read-mediator connections, one per caller, because a credential must name every durable that it may bind.
type logins struct {
	group *duty.Group
	limit int
	mu    sync.Mutex
	open  map[loginKey]*login
}

type loginKey struct {
	who          ep.Caller
	account, acl string // acl is the digest of the ACL entry: a changed entry needs a new credential
}

type login struct {
	ready   chan struct{} // closed when err, conn, history and queues are set
	err     error
	conn    *nats.Conn
	history *backlog.History
	queues  map[string]*backlog.Queue

	calls int // number of calls using the login
	used  time.Time
}

// with calls use with the caller's login, and opens the login if necessary.
func (all *logins) with(ctx context.Context, c *call, account string, use func(*login) error) error {
	acl, err := ep.Marshal(c.acl)
	if err != nil {
		return err
	}
	key := loginKey{c.who, account, ep.Digest(acl)}
	l, fresh, err := all.enter(key)
	if err != nil {
		return err
	}
	defer func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		l.calls, l.used = l.calls-1, time.Now()
	}()
	if fresh {
		l.err = l.connect(all.group, key, c.acl)
		close(l.ready)
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-l.ready:
	}
	if l.err != nil {
		return l.err
	}
	return use(l)
}

// enter returns the login for key and counts one more call on it. At the limit it closes the login that has been idle longest.
func (all *logins) enter(key loginKey) (l *login, fresh bool, err error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if l = all.open[key]; l != nil && l.broken() {
		all.remove(key)
		l = nil
	}
	if fresh = l == nil; fresh {
		if len(all.open) >= all.limit && !all.makeRoom() {
			return nil, false, ep.Refuse(ep.ResourceExhausted, "the services already read for %d callers, which is their limit; try again later", all.limit)
		} else if err := all.group.Context().Err(); err != nil {
			return nil, false, err
		}
		l = &login{ready: make(chan struct{})}
		all.open[key] = l
	}
	l.calls++
	return l, fresh, nil
}

func (all *logins) makeRoom() bool {
	var oldest *loginKey
	for key, l := range all.open {
		if l.calls == 0 && (oldest == nil || l.used.Before(all.open[*oldest].used)) {
			oldest = &key
		}
	}
	if oldest != nil {
		all.remove(*oldest)
	}
	return oldest != nil
}

func (all *logins) remove(key loginKey) {
	go all.open[key].close()
	delete(all.open, key)
}

// closeIdle closes idle logins until ctx ends, and then closes the rest.
func (all *logins) closeIdle(ctx context.Context) error {
	for retry.Sleep(ctx, idleTime/6) == nil {
		all.mu.Lock()
		for key, l := range all.open {
			if l.calls == 0 && time.Since(l.used) > idleTime {
				all.remove(key)
			}
		}
		all.mu.Unlock()
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	var closing sync.WaitGroup
	for _, l := range all.open {
		closing.Go(l.close)
	}
	closing.Wait()
	return nil
}

// connect opens the login. It does not use the call's context, because other calls may be waiting for the same login.
func (l *login) connect(g *duty.Group, key loginKey, acl *ep.ACL) (err error) {
	ctx, cancel := context.WithTimeout(g.Context(), loginWait)
	defer cancel()
	caller, err := callerParams(key.who, acl)
	if err != nil {
		return err
	}
	l.conn, err = g.Connect(ctx, duty.Login{Profile: "read-mediator", Account: key.account,
		Params: duty.Params{"endpoint": ep.Delivery, "callers": []any{caller}}})
	if err != nil {
		return err
	}
	l.history, l.queues = backlog.NewHistory(l.conn, g.Space, key.who), map[string]*backlog.Queue{}
	for of, account := range accountOf {
		if q := backlog.NewQueue(l.conn, g.Space, key.who, acl, of); account == key.account && q != nil {
			l.queues[of] = q
		}
	}
	return nil
}

func callerParams(who ep.Caller, acl *ep.ACL) (duty.Params, error) {
	p := who.Principal()
	params := duty.Params{"owner": p.Owner, "actor": p.Actor, "uid": who.UID, "messages": true}
	if acl.Role != "" {
		params["role"] = acl.Role
	}
	channels, readers := make([]any, len(acl.AllowSubscribe)), make([]any, len(acl.Readers))
	for i, channel := range acl.AllowSubscribe {
		channels[i] = channel
	}
	for i, reader := range acl.Readers {
		if err := ep.Unmarshal(reader, &readers[i]); err != nil {
			return nil, err
		}
	}
	params["allowSubscribe"], params["readers"] = channels, readers
	return params, nil
}

func (l *login) broken() bool {
	select {
	case <-l.ready:
		return l.err != nil || l.conn.IsClosed()
	default:
		return false
	}
}

func (l *login) close() {
	if <-l.ready; l.err == nil {
		for _, q := range l.queues {
			q.Close()
		}
		l.conn.Close()
	}
}
