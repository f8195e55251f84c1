//go:build integration && unix

package claim_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal/claim"
	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// cluster returns three stock servers, and the third of them.
func cluster(t *testing.T) (*rig, *natstest.Process) {
	r := newRig(t, spacetest.NewStock(t, cotalContract(), "split", "ping_interval: 3s\n"), 2*time.Second)
	return r, r.space.Fleet.Server(t, "n3")
}

// wantSilence wants two candidates refused while n3 is silent. The first may meet an election, so any error will do. The second comes
// when the buckets have leaders again, and its refusal must name the server.
func (r *rig) wantSilence() {
	r.Helper()
	var early sync.WaitGroup
	defer early.Wait()
	early.Go(func() {
		if r.candidate(0).take() == nil {
			r.Error("a second plane took over")
		}
	})
	for _, stream := range []string{authStream, "KV_cotal_records_main"} {
		natstest.Until(r, "a running leader of "+stream, func() bool {
			info, err := r.js.StreamInfo(stream, nats.MaxWait(time.Second)) // a stream without a leader may not answer
			return err == nil && info.Cluster.Leader != "" && info.Cluster.Leader != "n3"
		})
	}
	err := r.candidate(0).take()
	r.want(err, evict.ErrIncomplete)
	r.want(err, claim.ErrUnknown, "n3", "wait until every server answers")
}

func TestLongTwoAtOnceThenFrozenHolder(t *testing.T) {
	r, _ := cluster(t)
	rounds := 3
	if tier.Long {
		rounds = 10
	}
	for range rounds {
		r.want(r.race(0, 1, 2).Release(t.Context()), nil)
	}
	first := r.race(0, 1, 2)
	first.paused.Lock()
	first.sends.Store(new(func([]byte) { first.paused.RLock(); defer first.paused.RUnlock() }))
	thaw := sync.OnceFunc(first.paused.Unlock)
	defer thaw()
	r.want(r.candidate(0).take(), claim.ErrHeld)
	r.successor(0) // succeeds once the server's pings have timed out
	thaw()
	first.awaitFence()
}

func TestLongServerFrozenDeadRestarted(t *testing.T) {
	r, server := cluster(t)
	first := r.successor(2)
	server.Freeze()
	r.wantSilence()
	server.Kill()
	first.awaitFence()
	r.wantSilence()
	server.Restart()
	r.space.Fleet.AwaitReady(t)
	r.want(r.intend(r.successor(0), "a"), nil)
}

func TestLongPeerRemoved(t *testing.T) {
	r, server := cluster(t)
	r.successor(2)
	server.Kill()
	r.wantSilence()
	operator := r.connect(r.space.Fleet.System.User(t, jwt.Permissions{}).Option())
	natstest.Await(t, func() string {
		reply, err := operator.Request("$JS.API.SERVER.REMOVE", []byte(`{"peer":"n3"}`), 5*time.Second)
		if err != nil {
			return err.Error()
		} else if !strings.Contains(string(reply.Data), `"success":true`) {
			return string(reply.Data)
		}
		return ""
	})
	r.want(r.intend(r.successor(0), "a"), nil)
}

func TestLongServerReplacedWhileCutOff(t *testing.T) {
	r, server := cluster(t)
	first := r.successor(2)
	r.want(r.intend(first, "a"), nil)
	server.Freeze()
	r.wantSilence()
	path := filepath.Join(t.TempDir(), "twin.conf")
	server.Edit(func(config string) string {
		twin := regexp.MustCompile(`listen: "[^"]*"`).ReplaceAllString(config, `listen: "127.0.0.1:-1"`)
		twin = regexp.MustCompile(`store_dir: "[^"]*"`).ReplaceAllString(twin, fmt.Sprintf("store_dir: %q", t.TempDir()))
		r.want(os.WriteFile(path, []byte(twin), 0o600), nil)
		return config
	})
	twin := natstest.StartStock(t, path)
	second := r.successor(0)
	r.want(r.intend(first, "b"), ledger.ErrFenced)
	r.want(r.intend(second, "b"), nil)
	twin.Kill()
	server.Thaw()
	first.awaitFence()
}

func TestLongScansUnderWrites(t *testing.T) {
	r, server := cluster(t)
	p := r.holder()
	const n = 200
	r.fill(authPrefix+"cred.a", n, active)
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i += 7 {
			r.put(fmt.Sprintf("cred.a.%05d", i%n), revoked)
		}
	})
	scans := 10
	if tier.Long {
		scans = 100
	}
	for i := 0; i < scans && !t.Failed(); i++ {
		r.put(fmt.Sprintf("cred.b.%d", i), active)
		r.wantRows(p.ScanLedger, "cred.>", n+i+1)
	}
	stop()
	writer.Wait()
	server.Stop()
	if found, err := p.ScanLedger(t.Context(), "cred.a.>"); err == nil && len(found) != n {
		t.Errorf("during the election: got %d rows, want all or an error", len(found))
	}
	r.space.Fleet.AwaitReady(t)
	r.wantRows(p.ScanLedger, "cred.a.>", n)
}
