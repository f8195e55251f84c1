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

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// turn keeps the runs that push accounts apart (docs/design/keys.md#one-writer). Servers have no compare-and-swap, so a push that was
// prepared before a revocation would undo it.
//
// A run marks its connection with a subscription before it reads, and until its last push is answered. If it then lists the connections and
// finds no other mark, every later push builds on a later reading. The servers drop the mark of a run that is killed, and show it to runs on
// other machines. The directory's lock only spares the runs of one machine from asking again and again.
type turn struct {
	*Writer
	ticket string // sorts by age
	unlock func() // nil without the directory's lock
	marks  []*nats.Subscription
}

// markWord precedes the ticket in the subject of a mark.
const markWord = "-cotalctl-pushes-"

// lineUp waits for the runs of the same directory. The caller ends the turn.
func (w *Writer) lineUp(ctx context.Context) *turn {
	t := &turn{Writer: w}
	t.queue(ctx, w.Wait)
	t.ticket = fmt.Sprintf("%019d%s", time.Now().UnixNano(), rand.Text())
	return t
}

// rival is another run that pushes.
type rival struct{ ticket, from string }

// await returns nil once no other run pushes. It gives up, and returns the oldest one, if that takes longer than patience. Either way this
// run is then marked.
func (t *turn) await(ctx context.Context, patience time.Duration) *rival {
	if len(t.remote()) == 0 {
		return nil
	}
	t.mark(ctx)
	var first rival
	var end time.Time
	for pause := readAgain(); ; {
		oldest := t.oldestRival(ctx)
		if oldest == nil && t.marks != nil {
			return nil
		}
		if oldest != nil && oldest.ticket > first.ticket { // the line has moved
			first = *oldest
			end = time.Now().Add(patience)
		}
		givesUp := oldest != nil && time.Now().After(end) || ctx.Err() != nil
		if oldest != nil && oldest.ticket < t.ticket && !givesUp {
			t.unmark(ctx)
		} else {
			t.mark(ctx)
		}
		if givesUp {
			return cmp.Or(oldest, &first)
		}
		if oldest != nil {
			_ = pause.Sleep(ctx)
		}
	}
}

// queue takes the directory's lock, and reports whether another run has kept it.
func (t *turn) queue(ctx context.Context, patience time.Duration) (locked bool) {
	if t.unlock != nil || len(t.remote()) == 0 {
		return false
	}
	var err error
	t.unlock, err = keydir.AwaitPushes(ctx, t.Dir, patience)
	return errors.Is(err, keydir.ErrLocked)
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
		if l.Doctor != nil { // a silent server is no reason to stop here, since it will not confirm anything
			options := map[string]any{"acc": t.Dir.SystemAccount(), "subscriptions": true}
			listed, _ = l.audience(l.wait()).Connections(ctx, census.AllConnections, options)
		}
		if len(listed) == 0 && t.queue(ctx, 0) {
			return &rival{"0", "this machine"}
		}
		for _, c := range listed {
			for _, subject := range c.Subjects {
				_, ticket, isMark := strings.Cut(subject, markWord)
				if isMark && ticket != t.ticket && (oldest == nil || ticket < oldest.ticket) {
					oldest = &rival{ticket, c.IP}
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
