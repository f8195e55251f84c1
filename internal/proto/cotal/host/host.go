// Package host runs evictor, plane and services in one process: for one space (space.go), or for all spaces of a directory (host.go). It
// stops them while their space is marked Away (away.go). See docs/design/cotal.md#all-spaces-in-one-process.
package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/evictord"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	lockName              = "plane.lock"
	firstPause, lastPause = 250 * time.Millisecond, 10 * time.Second // backoff between restarts of a space
	firstRestart          = 25 * time.Millisecond                    // a client that is back before the callout waits for 2 s
	lastRestart           = 2 * time.Second                          // the longest pause of [Restart]
	scanInterval          = 500 * time.Millisecond                   // how often the records of all spaces are polled
	recheck               = 10 * time.Second                         // see [plane.Config]
	renewInterval         = 2 * time.Second                          // how often the services renew their lease
	turnTime              = 15 * time.Second                         // how long a starting space may delay the start of the next
)

// Host serves every space of a directory that has a plane.
type Host struct {
	parts Parts
	log   *slog.Logger
	dir   *keydir.Dir
	turns chan struct{} // limits concurrent starts, because logins time out when the CPU is overloaded
	ready atomic.Bool

	mu      sync.Mutex
	waiting bool // true while another process has the lock
	spaces  map[string]*entry
}

// entry is a space of the directory.
type entry struct {
	watchedRecord
	stop  context.CancelFunc // set while a goroutine serves the space, or tries to
	tried bool               // the first start has succeeded or failed
	// These fields, like stop and tried, are guarded by Host.mu.
	running  *Space
	reason   string // why the space is not served
	hint     string
	failures int
}

// New returns a host for the directory that p names. If p names no servers, it uses the broker that runs on that directory.
// [plane.SpaceName] in the server URLs is replaced by each space's name.
func New(p Parts) (*Host, error) {
	dir, err := keydir.Open(p.Plane.Space.Dir)
	if errors.Is(err, keydir.ErrNotMade) {
		err = record.NoDir(p.Plane.Space.Dir, keydir.ErrNotMade)
	}
	p.Plane.Recheck = recheck
	p.Plane.Space.Options = append(slices.Clip(p.Plane.Space.Options), (&lasting.Pings{Every: time.Second}).Share)
	p.renew = renewInterval
	p.pool = &evictord.Pool{Log: p.Plane.Log.With("part", "evictor")}
	return &Host{parts: p, log: p.Plane.Log, dir: dir, turns: make(chan struct{}, 2*runtime.GOMAXPROCS(0)), spaces: map[string]*entry{}}, err
}

// Run waits until no other process serves the directory, and then serves until ctx ends. It calls ready with the URL of the exchange once
// it has tried each space. A failing space does not make Run fail.
func (h *Host) Run(ctx context.Context, ready func(url string)) error {
	unlock, err := h.awaitLock(ctx)
	if unlock == nil {
		return err
	}
	defer unlock()
	life, end := context.WithCancelCause(ctx)
	defer end(nil)
	shared, err := plane.Share(h.parts.Plane.Web, h.log, end)
	if err != nil {
		return err
	}
	defer shared.Close()
	h.parts.Plane.Shared = shared
	var serving sync.WaitGroup
	defer serving.Wait()
	for announced := false; life.Err() == nil; _ = retry.Sleep(life, scanInterval) {
		if h.scan(life, &serving) && !announced {
			announced = true
			h.ready.Store(true)
			ready(shared.URL())
		}
	}
	if h.ready.Store(false); ctx.Err() != nil {
		return nil
	}
	return context.Cause(life)
}

// awaitLock takes the directory's lock, so that two processes do not split the spaces between two listeners. Safety does not depend on it:
// each plane also takes an exclusive claim on its space.
func (h *Host) awaitLock(ctx context.Context) (unlock func(), err error) {
	path := filepath.Join(h.dir.Path(), lockName)
	if unlock, err = files.TryLock(path); !errors.Is(err, files.ErrLocked) {
		return unlock, err
	}
	h.log.Warn("waiting", "for", "the process that serves all spaces of "+show.Path(h.dir.Path()))
	h.setWaiting(true)
	defer h.setWaiting(false)
	if unlock, err = files.Lock(ctx, path); errors.Is(err, files.ErrLocked) { // ctx has ended
		return nil, nil
	}
	return unlock, err
}

func (h *Host) setWaiting(waiting bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.waiting = waiting
	h.ready.Store(waiting) // a waiting process reports ready, so that a rolling update can proceed
}

// scan starts and stops spaces according to their records. It reports whether every space that should run has been tried.
func (h *Host) scan(ctx context.Context, serving *sync.WaitGroup) (tried bool) {
	folders, _ := os.ReadDir(filepath.Join(h.dir.Path(), "spaces")) // on an error, the known spaces are still checked
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, folder := range folders {
		if h.spaces[folder.Name()] == nil && folder.IsDir() {
			h.spaces[folder.Name()] = &entry{}
		}
	}
	tried = true
	for name, e := range h.spaces {
		err := e.update(h.dir, name, h.log)
		gone := errors.Is(err, fs.ErrNotExist)
		switch wanted := !gone && e.Plane && e.Away == ""; {
		case wanted && e.stop == nil:
			ctx, stop := context.WithCancel(ctx)
			e.stop, e.reason, e.hint = stop, "it is starting", ""
			serving.Go(func() { h.keep(ctx, name, e) })
		case wanted:
		case e.stop != nil:
			e.stop()
		case gone:
			delete(h.spaces, name)
		default:
			h.explain(name, e, err)
		}
		tried = tried && (e.stop == nil || e.tried)
	}
	return tried
}

// explain records why a space is not served.
func (h *Host) explain(name string, e *entry, unread error) {
	level, reason, hint := slog.LevelInfo, "it has no plane", "if it is a Cotal space: cotalctl plane enable "+name
	if unread != nil {
		level, reason, hint = slog.LevelError, unread.Error(), ""
	} else if e.Away != "" {
		level, reason, hint = slog.LevelWarn, "it is away: "+e.Away, ""
	}
	h.note(level, name, e, reason, hint)
}

// note stores the reason why a space is not served, and logs it if it has changed.
func (h *Host) note(level slog.Level, name string, e *entry, reason, hint string) {
	if e.reason != reason {
		h.log.Log(context.Background(), level, "not serving", "space", name, "reason", reason, "hint", hint)
	}
	e.reason, e.hint = reason, hint
}

// keep serves a space until ctx ends, and restarts it whenever it fails.
func (h *Host) keep(ctx context.Context, name string, e *entry) {
	own := new(ep.Incarnation)
	for backoff := retry.NewBackoff(firstPause, lastPause); ctx.Err() == nil; {
		var since time.Time
		err := h.serve(ctx, name, own, func(s *Space) {
			h.mu.Lock()
			defer h.mu.Unlock()
			since, e.running, e.tried, e.reason, e.hint = time.Now(), s, true, "", ""
			h.log.Info("serving", "space", name, "exchange", s.Plane.URL())
		})
		if !since.IsZero() && time.Since(since) > lastPause {
			backoff.Reset()
		}
		h.ended(name, e, err)
		pause := backoff.Next()
		_ = retry.Sleep(ctx, pause/2+rand.N(pause/2))
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	e.stop()
	e.stop = nil
}

func (h *Host) ended(name string, e *entry, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if e.running, e.tried = nil, true; err == nil {
		h.note(slog.LevelInfo, name, e, "it is released", "")
		return
	}
	e.failures++
	hint := exit.HintOf(err)
	if coded, ok := errors.AsType[*exit.Error](err); ok && coded.Hint != "" {
		hint = coded.Hint
	}
	h.note(slog.LevelError, name, e, err.Error(), hint)
}

// serve waits for a free start slot, and then calls [Parts.Serve].
func (h *Host) serve(ctx context.Context, name string, own *ep.Incarnation, ready func(*Space)) error {
	select {
	case h.turns <- struct{}{}:
	case <-ctx.Done():
		return nil
	}
	p := h.parts
	p.Own = own
	p.paused = sync.OnceFunc(func() { <-h.turns })
	defer p.paused()
	defer time.AfterFunc(turnTime, p.paused).Stop()
	at := &p.Plane.Space
	at.Name, at.Server, p.Plane.Log = name, strings.ReplaceAll(at.Server, plane.SpaceName, name), h.log.With("space", name)
	if at.Server == "" {
		running := h.dir.Announced(ctx)
		if running == nil {
			return exit.Failed(fmt.Errorf("no broker runs on %s", show.Path(at.Dir)), "start cotalctl broker run, or name the servers with --server")
		}
		at.Server = running.URL
	}
	return p.Serve(ctx, func(s *Space) { p.paused(); ready(s) })
}
