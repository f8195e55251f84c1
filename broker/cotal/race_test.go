//go:build integration

package cotal_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	pt "github.com/cotalctl/cotalctl/broker/cotal/internal/planetest"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

// race is one round in which callers mint concurrently for one lifecycle. Every fifth caller mints a root and logs in with it.
type race struct {
	*world
	p       *pt.Process
	login   func(cotal.Credential) (*nats.Conn, error)
	who     wire.Holder
	callers sync.WaitGroup

	mu       sync.Mutex
	released []cotal.Credential
	conns    []*nats.Conn
	refused  []error
}

func (r *race) call(i int) (nc *nats.Conn, c cotal.Credential, err error) {
	if i%5 != 0 {
		c, err = r.p.MintDerived(r.p.Ctx, r.who, fmt.Sprint("c", i), r.inAnHour(), fmt.Sprint("handle.k.h", i%3))
	} else if c, err = r.p.MintRoot(r.p.Ctx, r.who, 1, r.inAnHour()); err == nil {
		nc, err = r.login(c)
	}
	return nc, c, err
}

// start launches n callers, and returns when answered of them have finished.
func (r *race) start(n, answered int) {
	begin, done := make(chan struct{}), make(chan struct{}, n)
	for i := range n {
		r.callers.Go(func() {
			<-begin
			nc, c, err := r.call(i)
			r.mu.Lock()
			defer r.mu.Unlock()
			if done <- struct{}{}; err != nil {
				r.refused = append(r.refused, err)
			} else if r.released = append(r.released, c); nc != nil {
				r.conns = append(r.conns, nc)
			}
		})
	}
	close(begin)
	for range answered {
		<-done
	}
}

// escaped fails if a mint got past the freeze. It runs after the barrier has revoked the rows of its first list.
func (r *race) escaped() error {
	r.callers.Wait()
	status, err := r.p.Show(r.p.Ctx, r.who.Principal)
	states := map[string]string{}
	for _, c := range status.Credentials {
		if states[c.ID] = c.State; c.State != "revoked" {
			return fmt.Errorf("%s is still active", c.ID)
		}
	}
	for _, c := range r.released {
		if states[c.ID] == "" {
			return fmt.Errorf("%s was released without a row", c.ID)
		}
	}
	return err
}

// judge returns how many mints had written their rows when they lost the gate.
func (r *race) judge(t *testing.T) (lost int) {
	for _, nc := range r.conns {
		if stillConnected(nc) {
			t.Error("a login survived the takeover")
		}
	}
	for _, err := range r.refused {
		if code := cotal.CodeOf(err); errors.Is(err, ledger.ErrClosed) {
			lost++
		} else if code != cotal.Conflict && code != cotal.PermissionDenied && !errors.Is(err, nats.ErrAuthorization) {
			t.Errorf("refused for another reason than the freeze: %v", err)
		}
	}
	return lost
}

// runRaces runs a control round without a freeze, and then the rounds. Every second freeze uses another connection.
func runRaces(t *testing.T, callers, rounds int) (released, lost int) {
	w := &world{Rig: pt.New(t, "split")}
	var current atomic.Pointer[race]
	check := beforeEviction(func() error { return current.Load().escaped() })
	p := w.Start(t, check)
	barriers, login, random := []*pt.Process{p, w.Twin(t, p, check)}, w.Callout(t, p), rand.New(rand.NewPCG(1, 2))
	var logins, split int
	for round := range rounds + 1 {
		name := fmt.Sprint("r", round)
		who := natstest.Must(p.Activate(p.Ctx, opID(name), wire.Principal{Owner: "local", Actor: name}, nil))(t)
		r := &race{world: w, p: p, login: login, who: who}
		current.Store(r)
		switch {
		case round == 0:
			r.start(callers, callers)
		case round%2 == 0:
			r.start(callers, random.IntN(callers/10))
		default: // the freeze is held back in the socket
			meanwhile(t, barriers[1], "gate", func() error { r.start(callers, random.IntN(callers/10)); return nil })
		}
		_, err := barriers[round%2].Takeover(p.Ctx, opID("t"+name), r.who)
		if errors.Is(err, ledger.ErrUnknown) { // the freeze was held back until the store timed out
			err = p.Resume(p.Ctx)
		}
		natstest.OK(t, err)
		if lost += r.judge(t); round > 0 {
			released, logins, split = released+len(r.released), logins+len(r.conns), split+min(1, len(r.released), len(r.refused))
		} else if len(r.released) != callers || len(r.conns) != callers/5 {
			t.Fatalf("without a freeze %d of %d were released: %v", len(r.released), callers, r.refused)
		}
		if round%10 == 0 || round == rounds {
			t.Logf("%d calls: %d came before the freeze (%d logins), %d lost the gate after writing rows; the freeze split %d of %d rounds",
				callers*round, released, logins, lost, split, round)
		}
	}
	return released, lost
}

func TestMintsAgainstAFreeze(t *testing.T) {
	t.Parallel()
	runRaces(t, 50, 2)
}
