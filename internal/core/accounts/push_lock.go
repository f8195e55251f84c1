package accounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// pushLock lets only one run at a time push accounts (docs/design/keys.md#one-writer). Servers have no compare-and-swap, so a push that was
// prepared before a revocation would undo the revocation.
//
// A run claims the lock with a subscription, from before it reads until its last push is answered. If it then lists the connections and finds
// no other claim, every later push by another run is based on a later read. The servers show the subscription to runs on other machines, and
// drop it if the run is killed. Runs that share a directory first take a file lock, so only one of them asks the servers.
type pushLock struct {
	*Writer
	ticket string               // identifies this run; older tickets sort first
	unlock func()               // nil without the directory's lock
	subs   []*nats.Subscription // this run's claim, one for each link; nil exactly while the run makes no claim

	saveTime time.Duration // how long the run keeps the lock while it saves a shared state; see guard
}

// lockInfix precedes the ticket in the subject of the lock's subscription.
const lockInfix = "-cotalctl-pushes-"

// newPushLock returns a lock that is not acquired yet. The caller must release it.
func (w *Writer) newPushLock() *pushLock {
	return &pushLock{Writer: w, ticket: fmt.Sprintf("%019d%s", time.Now().UnixNano(), rand.Text()), saveTime: time.Second}
}

// otherRun is another run that claims the push lock.
type otherRun struct {
	ticket string
	from   string // its IP address, or "this machine"
	unseen error  // a server has not listed its connections, so another run may exist
}

func (r *otherRun) refusal() error {
	if r.unseen != nil {
		return exit.Refused(fmt.Errorf("the change is pushed, but not confirmed: %w", r.unseen), "run it again when all servers answer")
	}
	return exit.Refused(fmt.Errorf("the change is pushed, but a command on %s is stuck in a push that may undo it", r.from),
		"resume or end that command, and run this one again")
}

// acquire returns nil once this run claims the lock and no other run does. Of several runs that claim it, the oldest keeps its claim, and the
// others withdraw theirs until it has finished. acquire waits up to maxHold for each other run, and then gives up and returns that run.
func (p *pushLock) acquire(ctx context.Context, maxHold time.Duration) *otherRun {
	if len(p.remote()) == 0 {
		return nil
	}
	if p.unlock == nil {
		var err error
		p.unlock, err = keydir.AwaitPushes(ctx, p.Dir, maxHold)
		if errors.Is(err, keydir.ErrLocked) { // other errors: rely on the subscriptions
			return &otherRun{from: "this machine"}
		}
	}
	p.subscribe(ctx)
	seen := map[string]bool{}
	var end time.Time
	for pause := readBackoff(); ; {
		oldest := p.oldestOtherRun(ctx)
		if oldest == nil && p.subs != nil {
			return nil
		}
		if oldest == nil { // this run had withdrawn its claim, so it claims the lock and checks again
			p.subscribe(ctx)
			continue
		}
		if !seen[oldest.ticket] { // the wait starts anew for each run
			seen[oldest.ticket] = true
			end = time.Now().Add(maxHold)
		}
		if oldest.ticket < p.ticket { // the other run is older, and goes first
			p.unsubscribe(ctx)
		} else {
			p.subscribe(ctx)
		}
		if time.Now().After(end) {
			return oldest
		}
		if err := pause.Sleep(ctx); err != nil {
			return oldest
		}
	}
}

// bypass calls push although another command has the lock and seems frozen. The commands of one directory do this one at a time, because the
// other command may only be slow, and many pushes at once would slow it further.
func (p *pushLock) bypass(ctx context.Context, push func() error) error {
	if unlock, err := keydir.AwaitOvertaking(ctx, p.Dir, p.Timeout); err == nil {
		defer unlock()
	}
	p.subscribe(ctx)
	defer p.unsubscribe(ctx)
	return push()
}

// errLockReleased means that a push was not sent, because the run has released the push lock. The run must read the servers again.
var errLockReleased = errors.New("the turn was given up")

// guard returns the context for pushes. If the directory is a shared state, each push first saves it to its remote store, which can be slow or
// unreachable. If a save takes longer than p.saveTime, the run withdraws its claim, so that a revocation need not wait for that store. It still
// waits for the save, and the push then fails with errLockReleased, or with the error of the save.
func (p *pushLock) guard(ctx context.Context) context.Context {
	saveState := func() error { return effect.Before(ctx) } // does nothing for a plain directory

	return effect.Guard(ctx, func() error { // [Link.send] calls this in place of saveState
		saved := make(chan error, 1)
		go func() { saved <- saveState() }()
		select {
		case err := <-saved:
			return err
		case <-time.After(p.saveTime):
		}
		p.unsubscribe(ctx)
		p.saveTime *= 2 // for a large state, even a save without a change may take that long
		return cmp.Or(<-saved, errLockReleased)
	})
}

// remote returns the links to servers outside this process.
func (p *pushLock) remote() []*Link {
	return slice.Filter(p.Links, func(l *Link) bool { return l.Local == nil && p.lost[l] == nil })
}

// subscribe claims the lock on every link. It ignores a lost connection, because nothing can be pushed over it either.
func (p *pushLock) subscribe(ctx context.Context) {
	if p.subs != nil {
		return
	}
	p.subs = []*nats.Subscription{}
	for _, l := range p.remote() {
		if sub, err := l.Pusher.SubscribeSync(l.Pusher.NewInbox() + lockInfix + p.ticket); err == nil {
			p.subs = append(p.subs, sub)
			flush(ctx, l.Pusher)
		}
	}
}

func (p *pushLock) unsubscribe(ctx context.Context) {
	if p.subs == nil {
		return
	}
	for _, sub := range p.subs {
		_ = sub.Unsubscribe() // it fails only on a closed connection
	}
	p.subs = nil
	for _, l := range p.remote() {
		flush(ctx, l.Pusher)
	}
}

// oldestOtherRun returns nil if no other run claims the lock. If only some servers answer, it assumes such a run on the others. If the servers
// cannot be asked at all, it assumes none, and only the directory's lock protects a push. A missing answer also doubles the link's wait.
func (p *pushLock) oldestOtherRun(ctx context.Context) (oldest *otherRun) {
	for _, l := range p.remote() {
		var listed []census.Connection
		var partial error
		if l.Doctor != nil {
			options := map[string]any{"acc": p.Dir.SystemAccount(), "subscriptions": true}
			listed, partial = l.audience(l.wait()).Connections(ctx, census.AllConnections, options)
		}
		if len(listed) > 0 && partial != nil { // only some servers have answered
			l.patience = 2 * l.wait()
			oldest = cmp.Or(oldest, &otherRun{ticket: "~", unseen: partial}) // "~" sorts after every ticket
		}
		for _, c := range listed {
			for _, subject := range c.Subjects {
				_, ticket, isLock := strings.Cut(subject, lockInfix)
				if !isLock || ticket == p.ticket {
					continue
				}
				if oldest == nil || ticket < oldest.ticket {
					oldest = &otherRun{ticket: ticket, from: c.IP}
				}
			}
		}
	}
	return oldest
}

func (p *pushLock) release(ctx context.Context) {
	p.unsubscribe(ctx)
	if p.unlock != nil {
		p.unlock()
	}
}
