package hooks

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/internal/quota"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// MaxBody is the size of the largest hook, in bytes.
const MaxBody = 4 << 20

// storeTimeout limits the time to store a hook or its permission request, and so how long a broker outage delays an agent.
const storeTimeout = 4 * time.Second

// Config is what a Receiver needs.
type Config struct {
	Context context.Context // when this context ends, agents are told to ask at their terminals instead
	Space   aep.Space
	Logins  *login.Logins
	Log     *eventlog.Log
	Router  *control.Router
	Rules   *rules.Book  // may be nil
	Logger  *slog.Logger // nil turns logging off
	Policy
}

// Policy is what the operator chooses. The zero value has the defaults.
type Policy struct {
	Ceilings Ceilings
	Secrets  []string // values to redact
	KeepPII  bool     // do not redact e-mail addresses and phone numbers

	// MaxWaiting limits the waiting requests on this instance (default 4096), MaxWaitingEach those of one party (default 256).
	MaxWaiting, MaxWaitingEach int
	// Linger is how long a session stays claimed after its last request, 1 minute by default.
	Linger time.Duration
}

// Receiver serves POST /hooks/AGENT.
type Receiver struct {
	config   Config
	id       string // identifies this instance in the requests that it holds
	sessions sessions

	reading, waiting, lingering *quota.Quota

	mu       sync.Mutex // makes enter and Close mutually exclusive
	stopping context.Context
	stop     context.CancelFunc
	running  sync.WaitGroup
}

// New starts a receiver.
func New(config Config) *Receiver {
	config.Logger = cmp.Or(config.Logger, slog.New(slog.DiscardHandler))
	config.Linger = cmp.Or(config.Linger, time.Minute)
	each, all := cmp.Or(config.MaxWaitingEach, 256), cmp.Or(config.MaxWaiting, 4096)
	r := &Receiver{
		config: config, id: "hooks-" + rand.Text()[:16], sessions: sessions{byKey: map[sessionKey]*session{}},
		reading: quota.New(8*MaxBody, 32*MaxBody), waiting: quota.New(each, all), lingering: quota.New(2*each, 2*all),
	}
	r.stopping, r.stop = context.WithCancel(config.Context)
	cursor := config.Log.FollowNew()
	r.running.Go(func() { cursor.Each(r.stopping, r.sessions.wake, func() {}) })
	return r
}

// Close tells the agents of all waiting requests to ask at their terminals, and waits until that is stored.
func (r *Receiver) Close() {
	r.mu.Lock()
	r.stop()
	r.mu.Unlock()
	r.running.Wait()
}

// enter counts a hook as running, unless the receiver is closed.
func (r *Receiver) enter() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopping.Err() == nil {
		r.running.Add(1)
	}
	return r.stopping.Err() == nil
}
