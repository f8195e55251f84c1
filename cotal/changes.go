package cotal

import (
	"context"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// changeListeners tracks the handler runs that wait for a cancel or a resume request, which may arrive at a different instance.
type changeListeners struct {
	mu    sync.Mutex
	names map[chan struct{}]string
}

// listen returns a channel that is signalled when a goal or a checkpoint may have changed. name is the goal's fingerprint or the
// checkpoint's token.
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

// tell wakes the listeners that an answer to [ep.StepChanges] names, and reports whether any listener exists.
func (l *changeListeners) tell(news ep.Settled) bool {
	named := map[string]bool{}
	for _, name := range news.Changed {
		named[name] = true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for changed, name := range l.names {
		if news.Missed || named[name] {
			wake.Up(changed)
		}
	}
	return len(l.names) > 0
}

// followChanges long-polls the commit service while listeners exist, with one call for all of them.
func (j *journal) followChanges() {
	const pause, wait = 50 * time.Millisecond, 3 * time.Second
	var news ep.Settled
	for retry.Sleep(j.work, pause) == nil {
		if !j.changes.tell(ep.Settled{}) {
			continue
		}
		_ = j.conn.retry(j.work, wait, func(ctx context.Context) error { // errors are ignored: each run also polls on its own
			got, err := j.settleOnce(ctx, ep.Settle{Step: ep.StepChanges, Cursor: news.Cursor, ForMs: milliseconds(wait)})
			if err == nil {
				news = got
				j.changes.tell(news)
			}
			return err
		})
	}
}
