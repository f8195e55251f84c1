//go:build integration

package cotal_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	pt "github.com/cotalctl/cotalctl/broker/cotal/internal/planetest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

const (
	fleetPatience = 20 * time.Second
	frozenFor     = fleetPatience/10 + time.Second/2 // longer than the evictor waits for a server
)

func needsAllServers(write string) bool { return write == "evict" || write == "revoke keys" }

// runFrozen freezes a server before write number at, and thaws it when the operation has answered or has waited long.
// It returns the writes sent meanwhile, and whether the operation had "finished", "refused" or "waited".
func runFrozen(p *pt.Process, s pt.Scenario, server *natstest.Process, at int) (during []string, outcome string) {
	var mu sync.Mutex
	var writes []string
	waited, answer := make(chan struct{}), make(chan error, 1)
	p.Before(func(write string) {
		mu.Lock()
		defer mu.Unlock()
		if len(writes) == at {
			server.Freeze()
			time.AfterFunc(frozenFor, func() { close(waited) })
		}
		writes = append(writes, write)
	})
	defer p.Before(nil)
	go func() { answer <- s.Do(p); close(answer) }()
	select {
	case err := <-answer:
		if outcome = "finished"; err != nil {
			outcome = "refused"
		}
	case <-waited:
		outcome = "waited"
	}
	mu.Lock()
	during = slices.Clone(writes[min(at, len(writes)):])
	mu.Unlock()
	server.Thaw()
	<-answer
	return during, outcome
}

// The plane and the evictor are connected to n3. Without the tag long, only a takeover is tried, at its middle write.
func TestLongEachServerFrozenAtEveryWrite(t *testing.T) {
	for _, o := range operations {
		if !tier.Long && o.name != "takeover" {
			continue
		}
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			w := &world{Rig: pt.NewFleet(t, fleetPatience)}
			s, outcomes := o.scenario(w), map[string]int{}
			writes, want := w.Uninterrupted(t, s)
			for at := range writes {
				if !tier.Long && at != len(writes)/2 {
					continue
				}
				for _, server := range w.Fleet.All() {
					t.Run(fmt.Sprint(server.Name(), " before ", at), func(t *testing.T) {
						p := w.Prepare(t, s)
						during, outcome := runFrozen(p, s, server, at)
						outcomes[outcome]++
						wantStopped(t, during, outcome)
						w.Fleet.AwaitReady(t)
						natstest.OK(t, s.Resume(p))
						w.Judge(t, s, p, want)
					})
				}
			}
			t.Log(outcomes)
		})
	}
}

// wantStopped fails if an operation went past a step that the frozen server had to confirm.
func wantStopped(t *testing.T, during []string, outcome string) {
	t.Helper()
	if len(during) == 0 {
		t.Error("the operation ended before the freeze")
	}
	if i := slices.IndexFunc(during, needsAllServers); i >= 0 && (outcome == "finished" || len(slices.Compact(slices.Clone(during[i:]))) > 1) {
		t.Errorf("with a frozen server the operation %s after %q", outcome, during)
	}
}

// The leader of the ledger stalls until another is elected, and thaws with old rows.
func TestLongStalledLeader(t *testing.T) {
	t.Parallel()
	w := &world{Rig: pt.NewFleet(t, fleetPatience)}
	leader := func() string {
		return natstest.Must(w.Admin("auth").StreamInfo("KV_cotal_auth_main"))(t).Cluster.Leader
	}
	for leader() == "n3" { // the plane's own server
		w.Reset(t)
	}
	p := w.Start(t)
	w.withRoot(t, p)
	stalled := w.Fleet.Server(t, leader())
	stalled.Freeze()
	wantRefusal(t, w.takeover(p), cotal.Unavailable, "evict local.Ada")
	wantSame(t, 1, natstest.Must(p.Resolve(p.Ctx, ada))(t).Epoch)
	stalled.Thaw()
	for i := range 200 {
		if _, err := p.MintDerived(p.Ctx, w.ada, fmt.Sprint("c", i), w.inAnHour(), "handle.k.h"); err == nil {
			t.Fatal("a mint passed the frozen gate")
		}
	}
	w.Fleet.AwaitReady(t)
	natstest.OK(t, p.Resume(p.Ctx))
	w.wantDropped(t, p)
	natstest.Must(p.MintRoot(p.Ctx, w.ada, 2, w.inAnHour()))(t)
	w.State(t).Check(t)
}
