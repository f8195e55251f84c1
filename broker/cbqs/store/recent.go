package store

import (
	"slices"
	"time"
)

const (
	recentBytes = 4 << 20
	recentMS    = 2000
)

// recent caches the last runs of a log, so that readers near the head need no server request. Readers share the slice, so it is never
// modified.
type recent struct {
	runs   []run
	forget *time.Timer
}

// remember caches a batch and evicts old runs. Call it under the lock, after moving the tail.
func (l *Log) remember(batch []run) {
	kept := l.recent.runs
	for len(kept) > 0 && (l.tail.offset-kept[0].offset > recentBytes || l.tail.atMS-kept[0].atMS > recentMS) {
		kept = kept[1:]
	}
	l.recent.runs = slices.Concat(kept, batch)
	if l.recent.forget == nil {
		l.recent.forget = time.AfterFunc(time.Hour, func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.recent.runs = nil
		})
	}
	l.recent.forget.Reset(recentMS * time.Millisecond)
}
