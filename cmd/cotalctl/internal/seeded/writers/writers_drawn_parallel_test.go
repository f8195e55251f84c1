//go:build integration

package writers

import (
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func (w *drawnWorld) revokeInParallel() {
	const when = "during parallel revocations"
	var removals []drawnRemoval
	for range []int{2, 4, 8, mostAtOnce}[w.dice.IntN(4)] {
		removals = append(removals, w.newRevocation())
	}
	w.note("%d revocations run at once", len(removals))
	stop := w.keepTrying(when)
	defer stop()
	var ends []<-chan struct{}
	for _, r := range removals {
		ends = append(ends, w.beginRevocation(when, r, w.cluster[0].ClientURL()))
	}
	for _, ended := range ends {
		<-ended
	}
}

// beginRevocation starts a command that must succeed, and closes the channel when it has ended.
func (w *drawnWorld) beginRevocation(when string, r drawnRemoval, url string) <-chan struct{} {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if code, _ := w.run(nil, append(r.args, "--server", url, "--timeout", rig.Patience.String())...); code != 0 {
			w.Errorf("3: %s, revoke: got exit %d, want 0", when, code)
			return
		}
		w.confirm(when, r.user)
	}()
	return ended
}

// slowPush is the longest delay of a push on a slow link. It needs a limit, because the next revocation may wait for its turn.
const slowPush = 500 * time.Millisecond

// overtakeRevocation runs a second revocation while the push of the first is on its way. Parallel commands rarely do that by chance.
func (w *drawnWorld) overtakeRevocation() {
	const when = "after a slow push beside another revocation"
	first := w.newRevocation()
	second := w.newRevocation()
	lane := newWriterLane(w, fmt.Sprint("127.0.0.1:", w.cluster[0].port))
	lane.gating.Store(true)
	slow := w.beginRevocation(when, first, lane.url)
	var fast <-chan struct{}
	for {
		select {
		case gate := <-lane.arrivals:
			if gate == gatePush && fast == nil {
				fast = w.beginRevocation(when, second, w.cluster[0].ClientURL())
				select {
				case <-fast:
				case <-time.After(slowPush):
				}
			}
			for _, u := range w.lastRemoved(1) {
				w.wantRefused(when, u, w.cluster[:1])
			}
			lane.verdicts <- passes
		case <-slow:
			lane.gating.Store(false)
			if fast == nil {
				w.Fatal("the first revocation has not pushed through its lane")
			}
			<-fast
			return
		}
	}
}
