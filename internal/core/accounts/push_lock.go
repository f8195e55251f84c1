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

// turn keeps the runs that push accounts apart (docs/design/keys.md#one-writer). Servers have no compare-and-swap, so a push that was
// prepared before a revocation would undo it.
//
// A run marks its connection with a subscription before it reads, and until its last push is answered. If it then lists the connections and
// finds no other mark, every later push builds on a later reading. The servers drop the mark of a run that is killed, and show it to runs on
// other machines. Of the runs in one directory, only the holder of a lock asks.
type turn struct {
	*Writer
	ticket string // sorts by age
	unlock func() // nil without the directory's lock
	marks  []*nats.Subscription

	saveTime time.Duration // how long a save may keep the marks; see guard
}

// markWord precedes the ticket in the subject of a mark.
const markWord = "-cotalctl-pushes-"

// newTurn returns a turn that has not begun. The caller ends it.
func (w *Writer) newTurn() *turn {
	return &turn{Writer: w, ticket: fmt.Sprintf("%019d%s", time.Now().UnixNano(), rand.Text()), saveTime: time.Second}
}

// rival is another run that pushes.
type rival struct {
	ticket, from string
	unseen       error // a server has not listed its connections, so there may be one
}

func (r *rival) refusal() error {
	if r.unseen != nil {
		return exit.Refused(fmt.Errorf("the change is pushed, but not confirmed: %w", r.unseen), "run it again when all servers answer")
	}
	return exit.Refused(fmt.Errorf("the change is pushed, but a command on %s is stuck in a push that may undo it", r.from),
		"resume or end that command, and run this one again")
}

// await returns nil once no other run pushes. It gives up, and returns the oldest one, if that takes longer than patience.
func (t *turn) await(ctx context.Context, patience time.Duration) *rival {
	if len(t.remote()) == 0 {
		return nil
	}
	if t.unlock == nil {
		var err error
		if t.unlock, err = keydir.AwaitPushes(ctx, t.Dir, patience); errors.Is(err, keydir.ErrLocked) { // after another error, the marks must do
			return &rival{from: "this machine"}
		}
	}
	t.mark(ctx)
	met := map[string]bool{}
	var end time.Time
	for pause := readAgain(); ; {
		oldest := t.oldestRival(ctx)
		if oldest == nil && t.marks != nil {
			return nil
		}
		if oldest == nil {
			t.mark(ctx)
			continue
		}
		if !met[oldest.ticket] { // the line has moved
			met[oldest.ticket] = true
			end = time.Now().Add(patience)
		}
		if oldest.ticket < t.ticket {
			t.unmark(ctx)
		} else {
			t.mark(ctx)
		}
		if time.Now().After(end) || pause.Sleep(ctx) != nil {
			return oldest
		}
	}
}

// overtake calls push although another command has the turn and seems frozen. The commands of one directory overtake one at a time, because
// the other command may only be slow, and many pushes at once would slow it further.
func (t *turn) overtake(ctx context.Context, push func() error) error {
	if unlock, err := keydir.AwaitOvertaking(ctx, t.Dir, t.Timeout); err == nil {
		defer unlock()
	}
	t.mark(ctx)
	defer t.unmark(ctx)
	return push()
}

// errYielded says that a push was not sent, because the run has given up its turn. What it has read may be out of date.
var errYielded = errors.New("the turn was given up")

// guard returns the context for pushes. A shared state is saved before each push, and its store can be slow or away. The run then gives up
// its turn, so that a revocation need not wait for that store, and the push fails with errYielded.
func (t *turn) guard(ctx context.Context) context.Context {
	return effect.Guard(ctx, func() error {
		saved := make(chan error, 1)
		go func() { saved <- effect.Before(ctx) }()
		select {
		case err := <-saved:
			return err
		case <-time.After(t.saveTime):
		}
		t.unmark(ctx)
		t.saveTime *= 2 // for a large state, even a save without a change may take that long
		return cmp.Or(<-saved, errYielded)
	})
}

// remote returns the links to servers outside this process.
func (t *turn) remote() []*Link {
	return slice.Filter(t.Links, func(l *Link) bool { return l.Local == nil && t.lost[l] == nil })
}

// mark ignores a lost connection, over which nothing can be pushed either.
func (t *turn) mark(ctx context.Context) {
	if t.marks != nil {
		return
	}
	t.marks = []*nats.Subscription{}
	for _, l := range t.remote() {
		if sub, err := l.Pusher.SubscribeSync(l.Pusher.NewInbox() + markWord + t.ticket); err == nil {
			t.marks = append(t.marks, sub)
			flush(ctx, l.Pusher)
		}
	}
}

func (t *turn) unmark(ctx context.Context) {
	if t.marks == nil {
		return
	}
	for _, sub := range t.marks {
		_ = sub.Unsubscribe() // it fails only on a closed connection
	}
	t.marks = nil
	for _, l := range t.remote() {
		flush(ctx, l.Pusher)
	}
}

// oldestRival returns nil if the servers list no mark but this run's. Where they cannot be asked, the directory's lock must do.
func (t *turn) oldestRival(ctx context.Context) (oldest *rival) {
	for _, l := range t.remote() {
		var listed []census.Connection
		var partial error
		if l.Doctor != nil {
			options := map[string]any{"acc": t.Dir.SystemAccount(), "subscriptions": true}
			listed, partial = l.audience(l.wait()).Connections(ctx, census.AllConnections, options)
		}
		if len(listed) > 0 && partial != nil {
			l.patience = 2 * l.wait()
			oldest = cmp.Or(oldest, &rival{ticket: "~", unseen: partial}) // it sorts after every ticket
		}
		for _, c := range listed {
			for _, subject := range c.Subjects {
				_, ticket, isMark := strings.Cut(subject, markWord)
				if isMark && ticket != t.ticket && (oldest == nil || ticket < oldest.ticket) {
					oldest = &rival{ticket: ticket, from: c.IP}
				}
			}
		}
	}
	return oldest
}

func (t *turn) end(ctx context.Context) {
	t.unmark(ctx)
	if t.unlock != nil {
		t.unlock()
	}
}
