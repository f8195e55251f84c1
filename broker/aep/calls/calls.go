// Package calls notifies people by webhook that permission requests are waiting. Every instance polls the inbox, and the event log elects
// the instance that sends each notification. Start in calls.go.
package calls

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	maxAttempts = 3   // attempts per notification
	maxCalls    = 32  // concurrent notifications
	maxRouted   = 200 // requests of one party that a notification can cover
)

// Request is a request that is waiting for an answer.
type Request struct {
	*eventlog.Entry
	Key       string    // identifies the request in the page's URL
	Expires   time.Time // zero if the request never expires
	Dangerous func() bool
	Called    []string // people who were already notified, from the attention.routed events
}

// Inbox lists the waiting requests.
type Inbox interface {
	Waiting() []Request // in stored order
	CatchUp(context.Context) error
}

// Config says who is notified and when. All instances must use the same Config. A zero duration selects the default.
type Config struct {
	People    []Person
	PublicURL string        // URL of the approval page
	After     time.Duration // delay before the first notification for a request that is not dangerous; default 20s
	Every     time.Duration // minimum time between a person's notifications about one party; default 1m; each attempt gets 1/12 of it
}

// Caller sends the notifications of one instance.
type Caller struct {
	Config
	log    *eventlog.Log
	inbox  Inbox
	logger *slog.Logger
	client *http.Client

	stop      context.CancelFunc
	running   sync.WaitGroup
	mu        sync.Mutex
	busy      map[line]bool
	notBefore map[line]time.Time // earliest time of each line's next notification
}

// line is the key for rate limiting. Each line gets at most one notification per Config.Every. Dangerous requests have separate lines, so that
// they do not wait behind an ordinary notification.
type line struct {
	person, party string
	urgent        bool
}

// Start polls the inbox and sends notifications until Close.
func Start(c Config, log *eventlog.Log, inbox Inbox, logger *slog.Logger) *Caller {
	c.After, c.Every = cmp.Or(c.After, 20*time.Second), cmp.Or(c.Every, time.Minute)
	ctx, stop := context.WithCancel(context.Background())
	caller := &Caller{Config: c, log: log, inbox: inbox, logger: logger, client: newClient(c.Every / 12), stop: stop,
		busy: map[line]bool{}, notBefore: map[line]time.Time{}}
	caller.running.Go(func() {
		for len(c.People) > 0 && retry.Sleep(ctx, min(c.After/4, 250*time.Millisecond)) == nil {
			for party, waiting := range byParty(inbox.Waiting()) {
				caller.startDueCalls(ctx, party, waiting)
			}
		}
	})
	return caller
}

// Close cancels the notifications in progress.
func (c *Caller) Close() {
	c.stop()
	c.running.Wait()
}

func byParty(waiting []Request) map[string][]Request {
	of, now := map[string][]Request{}, time.Now()
	for _, r := range waiting {
		if r.Expires.IsZero() || now.Before(r.Expires) {
			of[r.Owner] = append(of[r.Owner], r)
		}
	}
	return of
}

// due returns the requests about which p must be notified now. The first person is notified after Config.After, or at once for a dangerous
// request. The second is notified when half of the request's time has passed, the third after half of the rest, and so on.
func (c *Caller) due(p Person, rank int, waiting []Request) (due []Request, urgent bool) {
	for _, r := range waiting {
		early := rank > 0 && (r.Expires.IsZero() || time.Until(r.Expires) > r.Expires.Sub(r.At)>>rank)
		if early || len(due) == maxRouted || slices.Contains(r.Called, p.Name) {
			continue
		}
		if dangerous := r.Dangerous(); dangerous || time.Since(r.At) >= c.After {
			due, urgent = append(due, r), urgent || dangerous
		}
	}
	return due, urgent
}

// startDueCalls starts the notifications about a party that are due.
func (c *Caller) startDueCalls(ctx context.Context, party string, waiting []Request) {
	people := slices.DeleteFunc(slices.Clone(c.People), func(p Person) bool { return !p.isFor(party) })
	for rank, p := range people {
		due, urgent := c.due(p, rank, waiting)
		if l := (line{p.Name, party, urgent}); len(due) > 0 && c.take(l) {
			c.running.Go(func() {
				until, err := c.call(ctx, l, p, rank)
				if err != nil && ctx.Err() == nil {
					c.logger.Warn("a webhook notification failed; it is retried while the request waits", "to", p.Name, "party", party, "error", err)
				}
				c.release(l, until)
			})
		}
	}
}

func (c *Caller) take(l line) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.busy[l] || len(c.busy) >= maxCalls || time.Now().Before(c.notBefore[l]) {
		return false
	}
	delete(c.notBefore, l)
	c.busy[l] = true
	return true
}

func (c *Caller) release(l line, until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.busy, l)
	c.notBefore[l] = until
}

// call sends the next notification of l, unless another instance does. It returns when to check the line again.
func (c *Caller) call(ctx context.Context, l line, p Person, rank int) (time.Time, error) {
	soon := time.Now().Add(c.Every / 12)
	if err := c.inbox.CatchUp(ctx); err != nil {
		return soon, err
	}
	waiting := byParty(c.inbox.Waiting())[l.party]
	due, urgent := c.due(p, rank, waiting)
	if len(due) == 0 || urgent != l.urgent {
		return time.Time{}, nil
	}
	mine, until, err := c.claim(ctx, l)
	if err != nil {
		return soon, err
	} else if !mine {
		return until, nil
	}
	if l.urgent { // an urgent notification also covers the ordinary requests
		_, _, _ = c.claim(ctx, line{l.person, l.party, false})
	}
	for try := 1; ; try++ {
		again, err := post(ctx, c.client, p, c.message(l, waiting))
		if err == nil {
			break
		} else if !again || try == maxAttempts || retry.Sleep(ctx, c.Every/60*time.Duration(try)) != nil {
			return until, err
		}
	}
	if rank == 0 { // the message also counted requests that are not yet due
		due = slices.DeleteFunc(waiting, func(r Request) bool { return slices.Contains(r.Called, p.Name) })
	}
	return until, c.record(ctx, p, due[:min(len(due), maxRouted)])
}

// claim reports whether this instance sends the line's next notification, and returns the earliest time for the one after it. Time is divided
// into slots of Config.Every, and the first instance to write its time into a slot wins. The previous slot is read too, or sealed with 0, so
// that notifications on both sides of a slot boundary are still Config.Every apart.
func (c *Caller) claim(ctx context.Context, l line) (mine bool, until time.Time, err error) {
	now := time.Now()
	slot, me := now.UnixNano()/int64(c.Every), fmt.Sprint(now.UnixMilli(), " ", rand.Text())
	for i, value := range []string{"0", me} {
		first, err := c.log.First(ctx, fmt.Sprint("call ", l, c.Every, slot-1+int64(i)), value)
		if err != nil {
			return false, until, err
		}
		at, _, _ := strings.Cut(first, " ")
		millis, _ := strconv.ParseInt(at, 10, 64)
		if mine, until = first == me, time.UnixMilli(millis).Add(c.Every); until.After(now) {
			return mine, until, nil
		}
	}
	return false, now.Add(c.Every / 12), nil // an instance whose clock is ahead has already written 0 to this slot
}

func (c *Caller) message(l line, waiting []Request) message {
	m := message{party: l.party, count: len(waiting), urgent: l.urgent, link: c.PublicURL}
	if m.link != "" && len(waiting) == 1 && waiting[0].Key != "" {
		m.link += "#request=" + waiting[0].Key
	}
	for _, r := range waiting {
		if !r.Expires.IsZero() && (m.expires.IsZero() || r.Expires.Before(m.expires)) {
			m.expires = r.Expires
		}
	}
	return m
}

// record stores an attention.routed event in each request's session, naming the person notified (AEP-0002 §7 item 3).
func (c *Caller) record(ctx context.Context, p Person, requests []Request) error {
	for _, r := range requests {
		e, err := aep.New(aep.Event{ID: rand.Text(), Type: "attention.routed", Time: time.Now().UTC().Format(time.RFC3339Nano),
			Source: "aep://inbox/agent/cotalctl-calls", Agent: "cotalctl-calls", Session: r.Session, Subject: r.ID, Cause: r.ID,
			Data: fmt.Appendf(nil, `{"to":%q,"via":%q}`, p.Name, p.Kind)})
		if err == nil {
			_, err = c.log.Send(ctx, c.log.Relay(), e, eventlog.Target{Owner: r.Owner})
		}
		if err != nil {
			return fmt.Errorf("recording it: %w", err)
		}
	}
	return nil
}
