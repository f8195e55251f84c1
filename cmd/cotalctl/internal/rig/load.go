//go:build integration && unix

package rig

import (
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
)

func (s *PlaneShell) Agent(file string) *cotal.Conn {
	c := cotaltest.Must(cotal.Connect("", cotal.CredentialsFile(filepath.Join(s.Work, file)), cotal.NATS(nats.PingInterval(2*time.Second))))(s.T)
	s.Cleanup(c.Close)
	return c
}

// Load submits actions one after another, and counts how often each has run.
type Load struct {
	Finished atomic.Int64
	runs     sync.Map // maps an action's id to an *atomic.Int64
	Stop     func()
}

func (s *PlaneShell) StartLoad() *Load {
	s.Run("cotalctl endpoint add com.acme.ci --action build -o ci.creds")
	s.Run("cotalctl principal activate alice --call com.acme.ci -o alice.creds")
	l := new(Load)
	ctx := s.Context()
	service := cotaltest.Must(s.Agent("ci.creds").Serve(ctx, nil))(s.T)
	service.Handle("build", func(_ context.Context, r *cotal.Request) (any, error) {
		count, _ := l.runs.LoadOrStore(r.ID, new(atomic.Int64))
		return count.(*atomic.Int64).Add(1), nil
	})
	serving, stopService := context.WithCancel(ctx)
	served := make(chan error, 1)
	go func() { served <- service.Run(serving) }()
	<-service.Ready()
	ci := cotaltest.Must(s.Agent("alice.creds").Endpoint(ctx, "com.acme.ci"))(s.T)
	prefix := rand.Text()[:8]
	var stopping atomic.Bool
	var callers sync.WaitGroup
	for caller := range 4 {
		callers.Go(func() {
			for n := 0; !stopping.Load() && ctx.Err() == nil; n++ {
				for id := fmt.Sprint(prefix, caller, "-", n); ctx.Err() == nil && build(ctx, ci, id) != nil; {
					_ = store.Sleep(ctx, 100*time.Millisecond)
				}
				l.Finished.Add(1)
			}
		})
	}
	l.Stop = func() { stopping.Store(true); callers.Wait(); stopService(); <-served }
	return l
}

func build(ctx context.Context, ci *cotal.Endpoint, id string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	submitted, err := ci.Submit(ctx, "build", map[string]any{}, cotal.ID(id), cotal.GoalID(id))
	if err != nil {
		return err
	}
	defer submitted.Close()
	return submitted.Result(ctx, nil)
}

func (s *PlaneShell) GoesOn(l *Load) {
	s.Helper()
	before := l.Finished.Load()
	for deadline := time.Now().Add(3 * time.Minute); l.Finished.Load() < before+12; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.Fatal("the work does not go on")
		}
	}
}

func (s *PlaneShell) RanOnce(l *Load) {
	for id, count := range l.runs.Range {
		if n := count.(*atomic.Int64).Load(); n != 1 {
			s.Errorf("action %s has run %d times", id, n)
		}
	}
}
