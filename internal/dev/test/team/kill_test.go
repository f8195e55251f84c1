//go:build integration && clients && linux

package team_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const applyWithOut = "cotalctl apply policy.yaml --yes --out creds"

// killAt runs a command, and kills it at a moment of its gate. It reports false if the command has succeeded before that moment.
func (c *clone) killAt(moment int, command string) bool {
	c.t.Helper()
	ctx, kill := context.WithCancel(c.t.Context())
	defer kill()
	dead := make(chan struct{})
	code, out := c.gated(func(now int) bool {
		if now == moment {
			kill()
			<-dead
		}
		return now < moment
	}).try(ctx, "exec "+command)
	close(dead)
	killed := ctx.Err() != nil
	if killed && code != -1 || !killed && code != 0 {
		c.t.Fatalf("%s, to be killed at moment %d: exit code %d:\n%s", command, moment, code, out)
	}
	if left := must.Get(os.ReadDir(c.tmp)); killed != (len(left) > 0) {
		c.t.Fatalf("%s: killed is %t, and TMPDIR has %v", command, killed, left)
	}
	return killed
}

// resume runs the command after a kill on the same machine. It must not wait for the lease, and must clear TMPDIR.
func (c *clone) resume(command string) {
	c.t.Helper()
	if out := c.sh(0, command); strings.Contains(out, startsAgainNote) {
		c.t.Fatalf("%s has waited for a run that is dead:\n%s", command, out)
	}
	if left := must.Get(os.ReadDir(c.tmp)); len(left) > 0 {
		c.t.Fatalf("%s leaves %v in TMPDIR", command, left)
	}
}

// atEveryMoment calls attempt until it reports that its job got through.
func atEveryMoment(t *testing.T, saves int, attempt func(moment int) (killed bool)) {
	moment := 0
	for attempt(moment) {
		moment++
	}
	t.Logf("killed at %d moments", moment)
	if moment < 2*saves {
		t.Errorf("want at least %d saves", saves)
	}
}

// beginWithCredentials is begin, and collects the users' credentials.
func (m *team) beginWithCredentials(users ...string) (*clone, *handedOut) {
	c, h := m.begin(users...), &handedOut{team: m}
	c.sh(0, applyWithOut)
	h.collect(c)
	h.verify("at the start", users...)
	return c, h
}

func TestKilledApplyIsFinished(t *testing.T) {
	onEachStore(t, func(t *testing.T, m *team) {
		c, h := m.beginWithCredentials("stays", "renewed", "u0")
		atEveryMoment(t, 2, func(moment int) bool {
			removed, added := fmt.Sprint("u", moment), fmt.Sprint("u", moment+1)
			c.commit(policy("stays", "renewed", added))
			h.revoked(removed, "renewed")
			const job = applyWithOut + " --renew web.renewed"
			before := m.remoteMarks()
			killed := c.killAt(moment, job)
			h.collect(c)
			if moment == 0 {
				m.requireMarks("a kill before the first save", before, m.remoteMarks())
				c.resume(job)
			} else if killed {
				c.resume(applyWithOut) // the state knows of the renewal
			}
			h.collect(c)
			h.verify(fmt.Sprint("moment ", moment), "stays", "renewed", added)
			if _, err := os.Stat(c.path("creds/web." + removed + ".creds")); err == nil {
				t.Errorf("moment %d: the file of %s is still there", moment, removed)
			}
			return killed
		})
		h.revokeAll(m.clone())
	})
}

func TestKilledRevokeIsFinished(t *testing.T) {
	onEachStore(t, func(t *testing.T, m *team) {
		c, h := m.beginWithCredentials("stays", "u0", "u1", "u2", "u3", "u4", "u5", "u6")
		atEveryMoment(t, 1, func(moment int) bool { // it takes no lease
			user := fmt.Sprint("u", moment)
			h.revoked(user)
			killed := c.killAt(moment, "cotalctl revoke web."+user)
			if killed {
				c.resume(applyWithOut) // nobody repeats the revocation
			}
			credentials := len(h.all)
			if h.collect(c); len(h.all) != credentials {
				t.Fatalf("moment %d: apply has made a new credential", moment)
			}
			h.verify(fmt.Sprint("moment ", moment), "stays")
			return killed
		})
	})
}

func TestKilledMintLeavesNoUnknownCredential(t *testing.T) {
	onEachStore(t, func(t *testing.T, m *team) {
		c, h, survivors := m.begin("stays"), &handedOut{team: m}, 0
		atEveryMoment(t, 2, func(moment int) bool {
			user, credentials := fmt.Sprint("u", moment), len(h.all)
			job := fmt.Sprintf("cotalctl mint web --set user=%s -o %[1]s.creds", user)
			killed := c.killAt(moment, job)
			if h.collect(c); killed {
				survivors += len(h.all) - credentials
				c.resume(job)
				h.collect(c)
			}
			h.verify(fmt.Sprint("moment ", moment), user)
			return killed
		})
		if survivors == 0 {
			t.Error("no killed run has left a credential, so nothing shows that the state knows it")
		}
		h.revokeAll(m.clone())
	})
}

func TestLostAnswerOfASaveIsNoFailure(t *testing.T) {
	onEachStore(t, func(t *testing.T, m *team) {
		c, h := m.beginWithCredentials("stays", "also", "removed")
		c.commit(policy("stays", "also", "added"))
		var lost atomic.Int64
		c.gated(func(moment int) bool {
			lost.Add(int64(moment % 2))
			return moment%2 == 0
		}).resume(applyWithOut)
		if lost.Load() < 2 {
			t.Errorf("%d answers were lost, want those of at least two saves", lost.Load())
		}
		h.revoked("removed")
		h.collect(c)
		h.verify("after the lost answers", "stays", "added")
		m.clone().resume("cotalctl revoke web.added") // the lease is free
		h.revoked("added")
		h.verify("after the next run")
	})
}

// TestLeaseRunsOut takes a minute, mostly idle. Its cases run side by side without t.Parallel, so that they occupy one slot.
func TestLeaseRunsOut(t *testing.T) {
	t.Parallel()
	var cases sync.WaitGroup
	for _, store := range stores {
		cases.Go(func() { t.Run("killed/"+store, func(t *testing.T) { killedOnAnotherMachine(t, newTeam(t, store)) }) })
	}
	cases.Go(func() { t.Run("frozen", func(t *testing.T) { frozenPastItsLease(t, newTeam(t, "git")) }) })
	cases.Wait()
}

// afterTheLease runs a command that must wait for a lease which nobody renews.
func (c *clone) afterTheLease(code int, within time.Duration, command string) {
	c.t.Helper()
	began := time.Now()
	c.sh(code, command, startsAgainNote)
	if waited := time.Since(began); waited < time.Minute || waited > within {
		c.t.Errorf("%s took %v, want between a minute and %v", command, waited, within)
	}
}

func killedOnAnotherMachine(t *testing.T, m *team) {
	c, h := m.beginWithCredentials("stays", "revoked")
	c.commit(policy("stays"))
	if !c.killAt(1, applyWithOut) {
		t.Fatal("the job made no save")
	}
	h.verify("before the next run") // the server has not heard of it
	m.clone().afterTheLease(0, 2*time.Minute, "cotalctl apply policy.yaml --yes")
	h.revoked("revoked")
	h.verify("after the next run", "stays")
}

// frozenPastItsLease stops a job while its push is on the way. The push arrives after a newer one, and undoes that on the server.
func frozenPastItsLease(t *testing.T, m *team) {
	m.settings = "ping_interval: \"2m\"\n" // the default; otherwise the server drops the job with its push
	c, h := m.beginWithCredentials("stays", "first", "second")
	c.commit(policy("stays", "second"))
	other, second := m.clone(), must.Get(os.ReadFile(c.path("creds/web.second.creds")))
	pushing, ended := make(chan struct{}), make(chan struct{})
	held, release := context.WithCancel(t.Context())
	defer release()
	var out bytes.Buffer
	job := c.command(t.Context(), "exec cotalctl apply policy.yaml --yes --server "+m.holdPush(func() { close(pushing); <-held.Done() }))
	job.Stdout, job.Stderr = &out, &out
	natstest.OK(t, job.Start())
	go func() { _ = job.Wait(); close(ended) }() // the code says how it ended
	t.Cleanup(func() { <-ended })
	select {
	case <-pushing:
	case <-ended:
		t.Fatalf("the job pushed nothing:\n%s", &out)
	}
	natstest.OK(t, job.Process.Signal(syscall.SIGSTOP))

	other.commit(policy("stays"))
	other.afterTheLease(3, 3*time.Minute, "cotalctl apply policy.yaml --yes") // it also waits for the stuck push, which may undo its own
	h.revoked("first", "second")
	h.verify("while the job is frozen", "stays")
	_, version := m.storedObject()

	release()
	awaitPart(t, m.root+"/nats.conf.log", func() error {
		if !m.admits(second) {
			return errors.New("the late push has done no harm, so there is nothing to repair")
		}
		return nil
	})
	natstest.OK(t, job.Process.Signal(syscall.SIGCONT))
	<-ended
	const message = "the run stopped halfway, because the state could not be saved: another run has changed the state"
	if code := job.ProcessState.ExitCode(); code != 3 || !strings.Contains(out.String(), message) || !strings.Contains(out.String(), "then cotalctl apply") {
		t.Errorf("the thawed job exits with %d, want 3 and the advice to apply:\n%s", code, &out)
	}
	if _, now := m.storedObject(); now != version {
		t.Error("the thawed job has written the state")
	}
	other.resume("cotalctl apply policy.yaml --yes")
	h.verify("after the repair", "stays")
}
