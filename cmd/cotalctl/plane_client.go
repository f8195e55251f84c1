package main

import (
	"errors"
	"os"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// planeFlags name the space whose plane the operator asks.
type planeFlags struct {
	Space string `help:"Space. Default: the directory's only one." placeholder:"NAME"`
	dirFlag
}

func (f planeFlags) client(a *app) (*api.Client, error) {
	dir, record, err := space.OpenRecorded(f.Dir, f.Space)
	if err != nil {
		return nil, err
	}
	return api.Operator(dir.Path(), record.Space).Noting(a.stderr), nil
}

// askPlane calls a route on the operator's socket.
func askPlane[In, Out any](a *app, f planeFlags, route api.Route[In, Out], in In) (out Out, err error) {
	f.await(a)
	client, err := f.client(a)
	if err != nil {
		return out, err
	}
	return route.Call(a.ctx, client, in)
}

// While they start, cotalctl up and cbqs serve keep touching a marker file. It is next to the space directory, not in it, because a new
// space directory must be empty.
const (
	startSuffix = ".starting"
	startFresh  = 5 * time.Second
	startGrace  = time.Second // time allowed for a process that was launched together with this one
	startPoll   = 25 * time.Millisecond
)

// announceStart makes other commands wait until started is called. If the marker cannot be written, they wait only for startGrace.
func announceStart(dir string) (started func()) {
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		defer os.Remove(dir + startSuffix)
		for {
			_ = os.WriteFile(dir+startSuffix, []byte("cotalctl is starting\n"), 0o600)
			select {
			case <-stop:
				return
			case <-time.After(startFresh / 10):
			}
		}
	}()
	return sync.OnceFunc(func() { close(stop); <-stopped })
}

// await waits for a plane that is starting. If there is none, the caller's next request reports that.
func (f planeFlags) await(a *app) {
	awaitStart(a, f.Dir, func() bool {
		client, err := f.client(a)
		return err == nil && client.Listening(a.ctx)
	})
}

// awaitStart waits for as long as a start is announced, and then briefly until ready.
func awaitStart(a *app, dir string, ready func() bool) {
	for began := time.Now(); a.ctx.Err() == nil && time.Since(began) < api.CallTime; time.Sleep(startPoll) {
		if info, err := os.Stat(dir + startSuffix); err == nil && time.Since(info.ModTime()) < startFresh {
			continue
		}
		if time.Since(began) > startGrace || ready() {
			return
		}
	}
}

func notFound(err error) bool {
	failure, ok := errors.AsType[*api.Error](err)
	return ok && failure.Code == api.NotFound
}
