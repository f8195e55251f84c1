package serve

import (
	"os"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
)

// While they start, cotalctl up and cbqs serve keep touching a marker file. It is next to the space directory, not in it, because a new
// space directory must be empty.
const (
	StartSuffix = ".starting"
	startWait   = 2 * time.Minute
	startFresh  = 5 * time.Second
	startGrace  = time.Second // time allowed for a process that was launched together with this one
	StartPoll   = 25 * time.Millisecond
)

// AnnounceStart writes the marker file, which makes other commands wait until started is called. If that fails, they wait only for startGrace.
func AnnounceStart(dir string) (started func()) {
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		defer os.Remove(dir + StartSuffix)
		for {
			_ = os.WriteFile(dir+StartSuffix, []byte("cotalctl is starting\n"), 0o600)
			select {
			case <-stop:
				return
			case <-time.After(startFresh / 10):
			}
		}
	}()
	return sync.OnceFunc(func() { close(stop); <-stopped })
}

// AwaitStart waits while the marker file is fresh. Without one, it waits until ready returns true, but for at most startGrace.
func AwaitStart(a *app.App, dir string, ready func() bool) {
	defer retry.Mention(a.Ctx, "a process that may be starting on "+show.Path(dir))()
	for began := time.Now(); a.Ctx.Err() == nil && time.Since(began) < startWait; time.Sleep(StartPoll) {
		if info, err := os.Stat(dir + StartSuffix); err == nil && time.Since(info.ModTime()) < startFresh {
			continue
		}
		if time.Since(began) > startGrace || ready() {
			return
		}
	}
}
