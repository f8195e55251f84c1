package daemon

import (
	"context"
	"sync"
	"time"
)

const (
	trialPause = time.Second             // between two trials, however often anybody asks
	trialLimit = 5 * time.Second         // after which a trial has failed
	trialWait  = 1500 * time.Millisecond // of a probe for a trial
	trialAge   = 15 * time.Second        // up to which a result stands in; Kubernetes probes every 10 s
)

// Trial finds out whether a process can work by doing a harmless piece of its work. A connection alone does not show that: its server may
// be cut off from the others. An idle process that nobody probes tries nothing. The zero value is ready for use.
type Trial struct {
	mu      sync.Mutex
	running chan struct{} // closed when the trial ends; nil if none runs
	began   time.Time
	ended   time.Time
	failure error
}

// Passes calls try, unless it has just done so, and reports the result. While try is slow, a recent result stands in.
func (t *Trial) Passes(try func(context.Context) error) bool {
	select {
	case <-t.start(try):
	case <-time.After(trialWait):
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	overdue := t.running != nil && time.Since(t.began) > trialLimit
	return t.failure == nil && time.Since(t.ended) < trialAge && !overdue
}

// Passed is [Trial.Passes] for a metric, which must not wait. It reports whether the last trial has passed, or none has ended yet.
func (t *Trial) Passed(try func(context.Context) error) bool {
	t.start(try)
	return t.Failure() == nil
}

// Failure returns the error of the last trial that has ended.
func (t *Trial) Failure() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failure
}

// Causes adds a failed trial to the causes of a probe. Anybody may read those, so it leaves out the error.
func (t *Trial) Causes(others func() []string) func() []string {
	return func() []string {
		if t.Failure() == nil {
			return others()
		}
		return append(others(), "a trial of its work has failed, as when its server is cut off from the others; cotalctl doctor shows why")
	}
}

// start returns a channel that is closed once the result is fresh.
func (t *Trial) start(try func(context.Context) error) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running != nil {
		return t.running
	}
	done := make(chan struct{})
	if time.Since(t.ended) < trialPause {
		close(done)
		return done
	}
	t.running = done
	t.began = time.Now()
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), trialLimit)
		defer cancel()
		err := try(ctx)
		t.mu.Lock()
		defer t.mu.Unlock()
		t.running = nil
		t.ended = time.Now()
		t.failure = err
		close(done)
	}()
	return done
}
