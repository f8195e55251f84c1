package cotal

import (
	"context"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// changeListeners are the runs that a cancel or a resume may concern. Either can reach another instance than theirs.
type changeListeners struct {
	mu    sync.Mutex
	names map[chan struct{}]string
}

// listen returns a channel that has a value when the goal of a fingerprint, or the checkpoint of a token, may have changed.
func (l *changeListeners) listen(name string) (changed chan struct{}, stop func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.names == nil {
		l.names = map[chan struct{}]string{}
	}
	changed = make(chan struct{}, 1)
	l.names[changed] = name
	return changed, func() { l.mu.Lock(); delete(l.names, changed); l.mu.Unlock() }
}

// tell passes on an answer of the step changes, and reports whether anyone listens.
func (l *changeListeners) tell(news ep.Settled) bool {
	named := map[string]bool{}
	for _, name := range news.Changed {
		named[name] = true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for changed, name := range l.names {
		if news.Missed || named[name] {
			select {
			case changed <- struct{}{}:
			default:
			}
		}
	}
	return len(l.names) > 0
}

// followChanges waits at the commit service, with one call for all runs, and only while there are any.
func (j *journal) followChanges() {
	const pause, wait = 50 * time.Millisecond, 3 * time.Second
	var news ep.Settled
	for store.Sleep(j.work, pause) == nil {
		if !j.changes.tell(ep.Settled{}) {
			continue
		}
		_ = j.conn.insist(j.work, wait, func(ctx context.Context) error { // each run also asks by itself, now and then
			got, err := j.settleOnce(ctx, ep.Settle{Step: ep.StepChanges, Cursor: news.Cursor, ForMs: milliseconds(wait)})
			if err == nil {
				news = got
				j.changes.tell(news)
			}
			return err
		})
	}
}
