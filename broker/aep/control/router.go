package control

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	lapseBeats  = 5        // how many heartbeats may be missed before claims lapse
	endedPrefix = "ended " // starts a message on the subject Who; a party and a group follow
)

// Config is what a Router needs.
type Config struct {
	Space  aep.Space
	Conn   *nats.Conn // the relay's connection
	Log    *eventlog.Log
	Logger *slog.Logger // nil turns logging off

	// Beat is the time between heartbeats, 1 s by default. All instances must use the same value.
	Beat time.Duration
	// Grace is how long to wait for a claim from another instance, 250 ms by default.
	Grace time.Duration
}

// Router tracks the claims of all instances and delivers commands to this instance's links.
type Router struct {
	cfg     Config
	id      string // prefix of the ids of this router's groups
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
	claims  *table
	settled atomic.Pointer[time.Time] // when the replies to the last askAll should have arrived

	mu     sync.Mutex
	groups map[*login.Login]*group
}

// New starts a router and asks the other instances for their claims.
func New(cfg Config) (*Router, error) {
	cfg.Beat = cmp.Or(cfg.Beat, time.Second)
	cfg.Grace = cmp.Or(cfg.Grace, 250*time.Millisecond)
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	r := &Router{cfg: cfg, id: rand.Text()[:16], claims: newTable(), groups: map[*login.Login]*group{}}
	r.ctx, r.stop = context.WithCancel(context.Background())
	for subject, handle := range map[string]nats.MsgHandler{cfg.Space.Claim("*", "*"): r.onClaim, cfg.Space.Who(): r.onWho} {
		sub, err := cfg.Conn.Subscribe(subject, handle)
		if err != nil {
			r.stop()
			return nil, fmt.Errorf("listen to claims: %w", err)
		}
		context.AfterFunc(r.ctx, func() { _ = sub.Unsubscribe() })
	}
	r.askAll()
	cursor := cfg.Log.FollowNew()
	r.running.Go(func() {
		defer r.stop()
		cursor.Each(r.ctx, r.deliver, func() {
			cfg.Logger.Warn("the stream dropped events before their commands were delivered; senders may retry")
		})
	})
	r.running.Go(r.watch)
	return r, nil
}

// Close closes every link and withdraws its claims.
func (r *Router) Close() {
	r.mu.Lock()
	r.stop()
	r.mu.Unlock()
	r.running.Wait()
}

// watch expires old claims, and asks for all claims after a reconnect.
func (r *Router) watch() {
	connected := r.cfg.Conn.StatusChanged(nats.CONNECTED)
	defer r.cfg.Conn.RemoveStatusListener(connected)
	tick := time.NewTicker(r.cfg.Beat)
	defer tick.Stop()
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-tick.C:
			r.claims.lapse(time.Now().Add(-lapseBeats * r.cfg.Beat))
		case _, open := <-connected:
			if !open {
				connected = nil
			}
			r.askAll()
		}
	}
}

func (r *Router) askAll() {
	settled := time.Now().Add(r.cfg.Grace)
	r.settled.Store(&settled)
	r.callRoll(aep.AskAll)
}

// callRoll requests a group's claims. It needs no retry: while claims are missing, each heartbeat of the group triggers another request.
func (r *Router) callRoll(group string) { _ = r.cfg.Conn.Publish(r.cfg.Space.Who(), []byte(group)) }

func (r *Router) onClaim(m *nats.Msg) {
	party, link, ok := r.cfg.Space.Claimant(m.Subject)
	c, err := aep.ParseClaim(m.Data)
	if !ok || err != nil || strings.HasPrefix(c.Group, r.id) {
		return
	}
	if incomplete := r.claims.applyMessage(party, link, c, time.Now()); incomplete {
		r.callRoll(c.Group)
	}
}

// onWho handles "*", a group's name, or the notice that a group has ended. It ignores other bodies, because a client can direct the
// broker's own replies to this subject.
func (r *Router) onWho(m *nats.Msg) {
	asked := string(m.Data)
	if ended, ok := strings.CutPrefix(asked, endedPrefix); ok {
		party, group, _ := strings.Cut(ended, " ")
		r.claims.ended(party, group)
		return
	}
	if asked != aep.AskAll && !strings.HasPrefix(asked, r.id) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, g := range r.groups {
		if asked == aep.AskAll || asked == g.id {
			wake.Up(g.asked)
		}
	}
}

// Instance returns a random name that distinguishes this process from other instances.
func (r *Router) Instance() string { return r.id }
