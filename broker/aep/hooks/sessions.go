package hooks

import (
	"container/list"
	"errors"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/login"
)

// idleSessions is how many unused sessions stay cached. Others are read from the log again.
const idleSessions = 1024

var errBusy = errors.New("too many hooks or waiting requests at once")

type sessionKey struct{ party, name string }

// session is one session at this instance.
type session struct {
	sessionKey

	// The lock is a channel, so that a hook can stop waiting for it. It guards the fields below.
	lock chan struct{}
	state
	read    uint64             // the state includes all entries up to this sequence
	last    uint64             // sequence of the owner's last message, the precondition for the next append
	waiters map[string]*waiter // keyed by request id

	// Guarded by sessions.mu.
	users    int
	idle     *list.Element
	watchers map[*login.Login]*watcher
}

// sessions caches the sessions in use, and the most recently used idle ones.
type sessions struct {
	mu    sync.Mutex
	byKey map[sessionKey]*session
	idle  list.List
}

// use returns a session, which the caller must release.
func (all *sessions) use(key sessionKey) *session {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.byKey[key]
	if s == nil {
		s = &session{sessionKey: key, lock: make(chan struct{}, 1), waiters: map[string]*waiter{}, watchers: map[*login.Login]*watcher{}}
		all.byKey[key] = s
	} else if s.users == 0 {
		all.idle.Remove(s.idle)
	}
	s.users++
	return s
}

func (all *sessions) release(s *session) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s.users--; s.users > 0 {
		return
	}
	if s.idle = all.idle.PushBack(s); all.idle.Len() > idleSessions {
		delete(all.byKey, all.idle.Remove(all.idle.Front()).(*session).sessionKey)
	}
}

// wake notifies the watcher of each session that has one of the entries.
func (all *sessions) wake(entries []*eventlog.Entry) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, e := range entries {
		if s := all.byKey[sessionKey{e.Owner, e.Session}]; s != nil {
			for _, w := range s.watchers {
				w.wake()
			}
		}
	}
}

func since(t time.Time) int64 { return max(time.Since(t).Milliseconds(), 0) }
