// Package unused watches a live account and reports which of its users' grants were not used.
//
// Publishes are seen by one subscription for each granted pattern, which ends at the first use. Subscriptions are seen by polling CONNZ.
// A grant is reported as unused only if the watcher would have seen any use of it.
package unused

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// Options say where and how to watch.
type Options struct {
	Dial    func(...nats.Option) (*nats.Conn, error) // connects with the watcher's credential and the given options
	Account string                                   // the files' name for the watcher's account, if the server has another
	Servers int                                      // how many servers must answer; 0 takes what the files imply
	Timeout time.Duration                            // the longest wait for an answer
	Now     func() time.Time
	// AcceptLoss also watches behind gateways and on custom inboxes, although the watcher may then receive messages meant for a client.
	AcceptLoss bool
}

// Watcher is a running watch. Its methods must be called from one goroutine.
type Watcher struct {
	opts   Options
	nc     *nats.Conn
	inbox  string
	msgs   chan *nats.Msg
	closed chan struct{}
	began  time.Time

	self    identity
	grants  *grants
	taps    map[*nats.Subscription]*tap
	poller  poller
	partial []string

	inboxes table  // the inboxes on which clients may receive pulled messages
	unsafe  string // why no publish is watched

	mu   sync.Mutex // guards gaps, which connection callbacks append to
	gaps []string   // reasons why any publish may have been missed
}

const (
	maxGaps = 20
	backlog = 1 << 16 // messages that may wait in Watcher.msgs
)

// Start connects and subscribes. Every publish after it returns is watched. The caller must call Run.
func Start(ctx context.Context, s *input.Input, opts Options) (_ *Watcher, err error) {
	w := &Watcher{opts: opts, msgs: make(chan *nats.Msg, backlog), closed: make(chan struct{}), taps: map[*nats.Subscription]*tap{},
		partial: slices.Clone(s.Partial)}
	w.nc, err = opts.Dial(lasting.Options(nats.Name("cotalctl learn --unused "+uniqueToken()), nats.NoEcho(), lasting.UntilRefused,
		nats.ClosedHandler(func(*nats.Conn) { close(w.closed) }),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { w.gap("the watcher got an error: " + err.Error()) }))...)
	if err != nil {
		return nil, err
	}
	if err := w.start(ctx, s); err != nil {
		w.nc.Close()
		return nil, err
	}
	return w, nil
}

func uniqueToken() string { return nats.NewInbox()[len(nats.InboxPrefix):] }

func (w *Watcher) start(ctx context.Context, s *input.Input) (err error) {
	if w.self, err = w.identify(ctx); err != nil {
		return exit.Failed(fmt.Errorf("cannot find out the watcher's account and permissions: %w", cmp.Or(w.nc.LastError(), err)),
			`watch as a user that may subscribe to ">" and publish `+whoami.Subject+" and "+census.OwnConnections)
	}
	if !slices.ContainsFunc(s.Users, w.inAccount) {
		return w.wrongAccount(s)
	}
	w.grants, w.inbox = newGrants(s, w.inAccount), w.nc.NewInbox()
	w.readClusters(s)
	w.findInboxes(s)
	if err = w.startPolling(); err == nil {
		w.findGateways()
		err = cmp.Or(w.subscribe(), w.nc.FlushTimeout(w.opts.Timeout), w.nc.LastError())
	}
	if err != nil {
		return exit.Failed(fmt.Errorf("cannot subscribe to the granted subjects: %w", err),
			"the watcher needs one subscription for each: raise its limit, or name fewer credentials")
	}
	w.poll()
	w.began = w.opts.Now()
	return nil
}

// inAccount reports whether u is in the watched account. It compares keys if the files have them, because two accounts may share a name.
func (w *Watcher) inAccount(u *input.User) bool {
	switch {
	case u.Set == nil:
		return u.AccountID == w.self.Account
	case w.opts.Account != "":
		return u.AccountName == w.opts.Account
	}
	return u.AccountName == w.self.Account || u.AccountName == w.self.AccountName
}

func (w *Watcher) wrongAccount(s *input.Input) error {
	hint := "watch with a credential of their account"
	if i := slices.IndexFunc(s.Users, func(u *input.User) bool { return u.Set != nil }); i >= 0 {
		hint = "if the policy is applied to this account, add --account " + show.Word(s.Users[i].AccountName)
	}
	return exit.Failed(fmt.Errorf("the watcher is in account %s, but none of the users is", w.Account()), hint)
}

// Account names the account that is watched.
func (w *Watcher) Account() string { return cmp.Or(w.self.AccountName, w.self.Account) }

// Run watches until end delivers, ctx ends or the connection is closed for good. It polls at every tick.
func (w *Watcher) Run(ctx context.Context, ticks, end <-chan time.Time) *Report {
	for {
		select {
		case m := <-w.msgs:
			w.receive(m)
		case <-ticks:
			w.check()
		case <-ctx.Done():
			w.partial = append(w.partial, "the watch was interrupted")
			return w.finish()
		case <-w.closed:
			w.gap("the watch ended early: " + lasting.Closed(w.nc).Error())
			return w.finish()
		case <-end:
			return w.finish()
		}
	}
}

// check verifies that the watcher still has its connection, account and permissions, and then polls.
func (w *Watcher) check() {
	if !w.nc.IsConnected() || w.nc.Stats().Reconnects > 0 {
		w.gap(connectionLost)
	}
	if !w.nc.IsConnected() {
		return
	}
	switch now, err := w.identify(context.Background()); {
	case err != nil:
		w.gap(connectionLost)
	case now.Account != w.self.Account:
		w.gap("the watcher was moved to another account")
	default:
		w.self = now
		w.markFiltered()
		w.poll()
	}
}

const connectionLost = "the watcher lost its connection"

func (w *Watcher) finish() *Report {
	watched := w.opts.Now().Sub(w.began)
	w.check() // the replies to this check arrive after every message that the server had for the watcher
	if w.nc.Stats().Reconnects > 0 {
		w.gap(connectionLost)
	}
	for _, nc := range append(w.poller.direct, w.nc) {
		nc.Close()
	}
	<-w.closed // wait for the last callback
	w.drain()
	w.countServers()
	return w.report(watched)
}

func (w *Watcher) gap(why string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.gaps) < maxGaps && !slices.Contains(w.gaps, why) {
		w.gaps = append(w.gaps, why)
	}
}

func (w *Watcher) drain() {
	for range len(w.msgs) {
		w.receive(<-w.msgs)
	}
}

func (w *Watcher) receive(m *nats.Msg) {
	if m.Sub == w.poller.answers {
		w.answered(m)
	} else if t := w.taps[m.Sub]; t != nil {
		w.published(t, m)
	}
}
