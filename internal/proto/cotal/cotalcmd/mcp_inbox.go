package cotalcmd

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	answerMessages, answerBytes = 20, 30_000 // leaves room for our own words in 32 KB

	// A durable delivers at most 1,000 unacknowledged messages. So a backlog stays in the broker and in order, and only new posts overflow.
	maxPosts       = 1024
	maxUnreadBytes = 32 << 20
	maxWarnings    = 5

	cancelGrace = 500 * time.Millisecond // a host's cancellation may cross our answer, which the host then ignores
	taskHold    = 45 * time.Second       // after a minute, the broker would give the task to another holder too
)

// inbox holds messages from their arrival until an answer that carries them has reached the host.
type inbox struct {
	handled *handledMessages
	readers atomic.Int32 // calls that wait for a message
	acking  sync.Mutex

	mu        sync.Mutex
	unread    []*unreadMessage
	answers   []*inboxAnswer // not yet acknowledged
	dropped   int64
	warnings  []string
	unclaimed *messageID // a task of the role that no holder has taken
	woken     time.Time  // when the host was last woken; zero if it has not been told of the newest message
	changed   wake.Broadcast
}

type unreadMessage struct {
	heldMessage
	head, text string // text is what has yet to be handed over
	personal   bool   // a direct message, a task or a mention
	arrived    time.Time
	lent       int // the bytes of text that are in an unacknowledged answer
}

// inboxAnswer is what one call of the tool inbox has taken.
type inboxAnswer struct {
	mark     string // unique to the answer's text
	messages []*unreadMessage
	dropped  int64
	request  jsonrpc.ID
	written  time.Time
}

// add keeps a message, or reports false if it is already handled. A redelivery replaces the earlier one.
func (b *inbox) add(m *cotal.Message, self ep.Caller) bool {
	u := &unreadMessage{heldMessage: keepMessage(m, nil), head: messageHead(m), text: exactBody(m), arrived: time.Now(),
		personal: m.Kind != wire.DeliveryChannel || slices.Contains(m.Mentions, strings.ToLower(self.Principal().Actor))}
	same := func(old *unreadMessage) bool { return old.id == u.id && (m.ID != "" || m.Repeats(old.Message)) }
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.handled.has(m) {
		return false
	} else if i := slices.IndexFunc(b.unread, same); i >= 0 {
		b.unread[i].heldMessage = u.heldMessage
		return true
	}
	if b.unread = append(b.unread, u); u.personal {
		b.woken = time.Time{}
	}
	b.trim()
	b.changed.Send()
	return true
}

// trim drops the oldest posts, and if that is not enough the newest direct message. It acknowledges none, so the durable ones come again.
func (b *inbox) trim() {
	posts, size := 0, 0
	for _, u := range b.unread {
		if size += len(u.text); u.Kind == wire.DeliveryChannel {
			posts++
		}
	}
	b.unread = slices.DeleteFunc(b.unread, func(u *unreadMessage) bool {
		drop := (posts > maxPosts || size > maxUnreadBytes) && u.Kind == wire.DeliveryChannel && u.lent == 0
		if drop {
			posts, size, b.dropped = posts-1, size-len(u.text), b.dropped+1
		}
		return drop
	})
	if last := len(b.unread) - 1; size > maxUnreadBytes && last > 0 && b.unread[last].Kind == wire.DeliveryDM {
		b.unread = slices.Delete(b.unread, last, last+1)
	}
}

func (b *inbox) countDropped(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.dropped += n
}

// warn keeps the first few warnings for the next answer. They may quote a peer.
func (b *inbox) warn(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if line := "warning: " + ep.Cut(textfmt.Clean(err.Error()), 200); len(b.warnings) < maxWarnings && !slices.Contains(b.warnings, line) {
		b.warnings = append(b.warnings, line)
	}
}

// await returns true once a message can be taken, and false if ctx or the connection ends before.
func (b *inbox) await(ctx context.Context, closed <-chan struct{}, begun func()) bool {
	b.readers.Add(1)
	defer b.readers.Add(-1)
	for {
		b.mu.Lock()
		ready, changed := len(b.available()) > 0, b.changed.Next()
		b.mu.Unlock()
		if ready {
			return true
		}
		begun()
		select {
		case <-changed:
		case <-closed:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// available returns the messages that no answer carries, the personal ones first.
func (b *inbox) available() []*unreadMessage {
	var personal, posts []*unreadMessage
	for _, u := range b.unread {
		if u.lent == 0 && u.personal {
			personal = append(personal, u)
		} else if u.lent == 0 {
			posts = append(posts, u)
		}
	}
	return append(personal, posts...)
}

// take returns the text of the next answer. A message that is longer than an answer is handed over in pieces.
func (b *inbox) take() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	answer, available := &inboxAnswer{mark: rand.Text(), dropped: b.dropped}, b.available()
	lines, room, remain := b.warnings, answerBytes, len(available)
	for i, u := range available[:min(len(available), answerMessages)] {
		piece := ep.Cut(u.text, max(room-len(u.head), 0))
		if len(piece) < len(u.text) && i > 0 {
			break
		} else if len(piece) == len(u.text) {
			remain--
		}
		u.lent, room = len(piece), room-len(u.head)-len(piece)-1
		lines, answer.messages = append(lines, u.head+piece), append(answer.messages, u)
	}
	text := fmt.Sprintf("Messages in this answer: %d. Still unread: %d.", len(answer.messages), remain)
	if b.dropped > 0 {
		text += fmt.Sprintf(" Channel messages dropped because too many were unread: %d. Those of durable channels come again; see history.", b.dropped)
	}
	if b.warnings, b.dropped = nil, 0; len(lines) > 0 {
		b.answers = append(b.answers, answer)
	}
	return text + fence(answer.mark, lines)
}

// wrote notes that the response to a request has been written.
func (b *inbox) wrote(response *jsonrpc.Response) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, answer := range b.answers {
		if answer.written.IsZero() && strings.Contains(string(response.Result), answer.mark) {
			answer.request, answer.written = response.ID, time.Now()
		}
	}
}

// cancelled makes the messages in the answer to a request unread again.
func (b *inbox) cancelled(request jsonrpc.ID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, answer := range b.remove(func(answer *inboxAnswer) bool { return answer.request == request }) {
		b.dropped += answer.dropped
		for _, u := range answer.messages {
			u.lent = 0
		}
	}
	b.changed.Send()
}

// remove removes and returns those of the written answers that match.
func (b *inbox) remove(match func(*inboxAnswer) bool) (removed []*inboxAnswer) {
	b.answers = slices.DeleteFunc(b.answers, func(answer *inboxAnswer) bool {
		found := !answer.written.IsZero() && match(answer)
		if found {
			removed = append(removed, answer)
		}
		return found
	})
	return removed
}

// acknowledge acknowledges the messages of the answers that were written at least age ago, and returns when the broker knows.
func (b *inbox) acknowledge(age time.Duration) {
	b.acking.Lock()
	defer b.acking.Unlock()
	var done []*cotal.Message
	b.mu.Lock()
	for _, answer := range b.remove(func(answer *inboxAnswer) bool { return time.Since(answer.written) >= age }) {
		for _, u := range answer.messages {
			if u.text, u.lent = u.text[u.lent:], 0; u.text == "" {
				b.handled.add(u.id)
				done = append(done, u.Message)
			} else {
				u.head = strings.TrimSuffix(u.head, continued) + continued
				b.changed.Send()
			}
		}
	}
	b.unread = slices.DeleteFunc(b.unread, func(u *unreadMessage) bool { return u.text == "" })
	b.mu.Unlock()
	var acks sync.WaitGroup
	for _, m := range done {
		acks.Go(func() { _ = m.Ack() }) // if that fails, the message comes again and is acknowledged as handled
	}
	acks.Wait()
}

const continued = " (continued) "

func (b *inbox) hasTask() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(b.unread, func(u *unreadMessage) bool { return u.Kind == wire.DeliveryAnycast })
}

// noteUnclaimed notes which task waits in the broker, or with nil that none does.
func (b *inbox) noteUnclaimed(task *cotal.Message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if task == nil {
		b.unclaimed = nil
	} else if id := idOf(task); b.unclaimed == nil || *b.unclaimed != id {
		b.unclaimed, b.woken = &id, time.Time{}
	}
}

// returnTasks gives the tasks that have been unread for age back to their role. One that is partly read stays, unless age is 0.
func (b *inbox) returnTasks(age time.Duration) {
	var stale []*cotal.Message
	b.mu.Lock()
	b.unread = slices.DeleteFunc(b.unread, func(u *unreadMessage) bool {
		found := u.Kind == wire.DeliveryAnycast && u.lent == 0 && time.Since(u.arrived) >= age &&
			(age == 0 || !strings.HasSuffix(u.head, continued))
		if found {
			stale = append(stale, u.Message)
		}
		return found
	})
	b.mu.Unlock()
	for _, m := range stale {
		_ = m.Nak() // if that fails, the broker takes it back by itself
	}
}

// dueForWaking returns the number of unread personal messages, if one is new or the host was last told a minute ago.
func (b *inbox) dueForWaking(hostListens bool) (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !hostListens || time.Since(b.woken) < time.Minute {
		return 0
	} else if b.unclaimed != nil {
		n, b.woken = 1, time.Now()
	}
	for _, u := range b.unread {
		if u.personal && u.lent == 0 {
			n, b.woken = n+1, time.Now()
		}
	}
	return n
}
