//go:build integration && long

package cotal_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestLongRedemptionsRaceARevocation(t *testing.T) {
	const rounds, workers = 25, 64
	w, p := newHandleWorld(t)
	var mu sync.Mutex
	for round := range rounds {
		id := fmt.Sprint("h", round)
		w.parent = signAs(t, "acme", w.draft("acme", id, w.ann))
		natstest.OK(t, p.RegisterHandle(p.Ctx, [][]byte{w.parent}))
		leaf := w.live(t, "ann")
		var warm, done sync.WaitGroup
		warm.Add(workers)
		for worker := range workers {
			done.Go(func() {
				for n := 0; ; n++ {
					a, err := redeem(p, fmt.Sprint(worker, "-", n), w.ben, w.parent, leaf)
					if n == 0 { // control: before the revocation, every redemption succeeds
						wantSame(t, "", cotal.CodeOf(err))
						warm.Done()
					}
					if err != nil {
						wantRefusal(t, err, cotal.PermissionDenied, "revoked")
						return
					}
					mu.Lock()
					w.issued = append(w.issued, a)
					mu.Unlock()
				}
			})
		}
		warm.Wait()
		natstest.OK(t, p.RevokeHandle(p.Ctx, opID(id), "acme", id))
		done.Wait()
	}
	w.wantRevoked(t, p)
	w.wantNoneActive(t, ".handle-")
	t.Logf("%d released and then revoked, %d refused", len(w.issued), rounds*workers)
}
