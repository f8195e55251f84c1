package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/nats/natserr"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
)

// errIdle ends a first attempt that has stalled with answers missing. Messages can get lost, especially between clusters, so Gather asks
// once more. An attempt with conflicting answers is kept as evidence and not retried.
var errIdle = errors.New("no more replies arrive")

// gathering is the state of one attempt of Gather. One goroutine owns it, and background tasks send their results to that goroutine.
type gathering struct {
	nc       *nats.Conn
	me       whoami.Login
	o        Options
	inbox    string // unique per attempt, so that late answers to an earlier one are ignored
	in       chan *nats.Msg
	refused  chan string // subjects that the broker refuses
	down     chan nats.Status
	results  chan func() // background tasks send their results here
	tasks    int         // running background tasks
	dialed   map[string]bool
	snap     *Snapshot
	rounds   []round
	finished map[string]int   // by server ID, how many of the first rounds need no further answer
	follow   map[round]func() // sends the requests that depend on a round's latest answer
	asked    map[string]bool  // see once
	held     []int            // rounds that wait for the census; see release
	counted  *view            // the servers, once they are known
	leafless bool             // all of them have answered, and none has a leaf node connection
	begun    time.Time
	count    int
	bytes    int
}

func newGathering(nc *nats.Conn, me whoami.Login, o Options) *gathering {
	g := &gathering{
		nc: nc, me: me, o: o, inbox: nc.NewInbox(), begun: o.Now(), dialed: map[string]bool{}, follow: map[round]func(){},
		asked: map[string]bool{}, finished: map[string]int{},
		in: make(chan *nats.Msg, queued), refused: make(chan string, queued), results: make(chan func()),
		down: nc.StatusChanged(nats.RECONNECTING, nats.DISCONNECTED, nats.CLOSED),
	}
	g.snap = &Snapshot{
		Schema: SnapshotSchema, Taken: g.begun.UTC().Round(0),
		Connected: Server{
			ID: nc.ConnectedServerId(), Name: nc.ConnectedServerName(),
			Version: nc.ConnectedServerVersion(), Cluster: nc.ConnectedClusterName(),
		},
		Varz:       newRound[Varz]("VARZ"),
		Routez:     newRound[Routez]("ROUTEZ"),
		Gatewayz:   newRound[Gatewayz]("GATEWAYZ"),
		Leafz:      newRound[Leafz]("LEAFZ"),
		User:       Round[User]{Subject: SubjectUserInfo, Answers: []Answer[User]{}},
		Identities: []Identity{},
		Accounts:   []AccountView{},
		Presented:  presented(&nc.Opts),
	}
	for _, a := range o.Accounts {
		g.snap.Accounts = append(g.snap.Accounts, newAccountView(a))
	}
	for i := range g.snap.Accounts {
		a := &g.snap.Accounts[i]
		g.followPage(a, a.Connz[0])
	}
	return g
}

// followPage arranges that each answer for a page of connections leads to the requests that are still needed.
func (g *gathering) followPage(a *AccountView, page *Round[Connz]) {
	g.follow[page] = func() {
		for _, next := range a.more(page) {
			g.followPage(a, next)
			g.send(next)
		}
	}
}

// run subscribes, sends the requests and collects the answers. It returns the error of the connection or ctx, or errIdle if nothing arrives
// for the idle time.
func (g *gathering) run(ctx context.Context, idle time.Duration) error {
	defer g.nc.RemoveStatusListener(g.down)
	defer watchDenials(g.nc, g.refused)()
	sub, end, err := g.listen()
	if err != nil {
		return err
	}
	defer end()
	greeting := greetingOf(g.nc)
	if !g.nc.IsConnected() { // nats.go then hides the greeting, which would look like a server without JetStream
		return g.lost(nats.ErrDisconnected)
	}
	for _, r := range g.snap.rounds() {
		if err := g.broadcast(r); err != nil {
			return g.lost(err)
		}
	}
	if g.o.Health != nil {
		g.askHealth(ctx, greeting)
	}
	g.inspectAccounts(ctx)
	g.dialNamed(ctx)
	if err := g.nc.FlushWithContext(ctx); err != nil {
		return g.lost(err)
	}
	return g.collect(ctx, sub, idle)
}

// listen subscribes to the inbox. It uses a callback, because all servers answer at once and a few dozen would overflow a channel
// subscription. Unread answers queue up to maxAnswers and maxBytes.
func (g *gathering) listen() (sub *nats.Subscription, end func(), err error) {
	over := make(chan struct{})
	sub, err = g.nc.Subscribe(g.inbox+".*", func(m *nats.Msg) {
		select {
		case g.in <- m:
		case <-over:
		}
	})
	if err == nil {
		err = sub.SetPendingLimits(maxAnswers, maxBytes)
	}
	return sub, func() {
		close(over)
		sub.Unsubscribe() //nolint:errcheck // the connection may be gone by now
	}, err
}

// broadcast sends a round's request and starts waiting for every server's answer. It sends nothing that the login is known to lack.
func (g *gathering) broadcast(r round) error {
	g.rounds = append(g.rounds, r)
	if !g.me.Allows(r.subject()) {
		r.refuse(refusedPublish + r.subject())
		return nil
	}
	if sysapi.Bulky(r.subject()) {
		g.held = append(g.held, len(g.rounds)-1)
		return nil
	}
	return g.publish(len(g.rounds)-1, r.body())
}

func (g *gathering) publish(round int, body []byte) error {
	send := sysapi.Send
	if g.leafless {
		send = sysapi.SendPlain
	}
	return send(g.nc, g.rounds[round].subject(), g.inbox+"."+strconv.Itoa(round), body)
}

const refusedPublish = "the broker refuses the publish to "

// send is broadcast for a later request, whose failure concerns only its own round.
func (g *gathering) send(r round) {
	if err := g.broadcast(r); err != nil {
		r.refuse(Explain(err))
	}
}

// watchDenials sends the subject of each permission error on nc to the channel refused, until restore is called. If the channel is full, the
// error is dropped, and the request times out instead.
func watchDenials(nc *nats.Conn, refused chan<- string) (restore func()) {
	before := nc.ErrorHandler()
	nc.SetErrorHandler(func(nc *nats.Conn, sub *nats.Subscription, err error) {
		if subject := deniedSubject(err); subject != "" {
			select {
			case refused <- subject:
			default:
			}
		}
		if before != nil {
			before(nc, sub, err)
		}
	})
	return func() { nc.SetErrorHandler(before) }
}

// deniedSubject returns the subject of a permission error, or "".
func deniedSubject(err error) string {
	if !natserr.Is(err, nats.ErrPermissionViolation) {
		return ""
	}
	_, rest, _ := strings.Cut(err.Error(), `"`)
	subject, _, _ := strings.Cut(rest, `"`)
	return subject
}

// refuse records a permission error for a request's subject or for the inbox.
func (g *gathering) refuse(subject string) {
	for _, r := range g.rounds {
		switch subject {
		case r.subject():
			r.refuse(refusedPublish + subject)
		case g.inbox + ".*":
			r.refuse("the broker refuses the subscription to the reply inbox")
		}
	}
}

// lost records a lost connection in the snapshot and returns nil. If the connection is still up, it returns err.
func (g *gathering) lost(err error) error {
	if g.nc.IsConnected() {
		return err
	}
	g.snap.Interrupted = interrupted
	return nil
}

const interrupted = "the connection was lost while gathering"

// collect reads answers until all have arrived, a limit is reached, the connection is lost or ctx ends.
func (g *gathering) collect(ctx context.Context, sub *nats.Subscription, idle time.Duration) error {
	silence := time.NewTimer(idle)
	defer silence.Stop()
	uncounted := time.After(g.o.Timeout / 8)
	for ; !g.done(); silence.Reset(idle) {
		// Check the deadline first. If answers keep arriving, select alone would choose between them and the deadline at random.
		if ctx.Err() != nil {
			g.dropped(sub)
			return ctx.Err()
		}
		select {
		case m := <-g.in:
			g.take(ctx, m)
		case subject := <-g.refused:
			g.refuse(subject)
		case result := <-g.results:
			g.tasks--
			result()
		case <-g.down:
			g.snap.Interrupted = interrupted
			return nil
		case <-uncounted:
			g.counted = newView(g.snap)
		case <-silence.C:
			if g.tasks == 0 && !g.contradicted() {
				return errIdle
			}
		case <-ctx.Done():
			g.dropped(sub)
			return ctx.Err()
		}
		g.release(ctx)
	}
	g.linger(ctx)
	g.dropped(sub)
	return nil
}

// background runs work in the background. The collecting goroutine calls the function that work returns, unless ctx ends first.
func (g *gathering) background(ctx context.Context, work func(context.Context) func()) {
	g.tasks++
	go func() {
		result := work(ctx)
		select {
		case g.results <- result:
		case <-ctx.Done():
		}
	}()
}

// take stores one answer with the request (round) that it replies to.
func (g *gathering) take(ctx context.Context, m *nats.Msg) {
	m.Data = sysapi.Body(m)
	g.count++
	g.bytes += len(m.Data)
	token, _ := strings.CutPrefix(m.Subject, g.inbox+".")
	i, err := strconv.Atoi(token)
	if err != nil || i < 0 || i >= len(g.rounds) {
		return // not a reply to one of our requests
	}
	r := g.rounds[i]
	if len(m.Data) == 0 && m.Header.Get("Status") == "503" {
		r.refuse("no server listens for " + r.subject() + " in the account of this credential")
		return
	}
	r.take(m.Data, g.o.Now().Sub(g.begun))
	if r == round(&g.snap.Varz) {
		g.dialServer(ctx)
	}
	if next := g.follow[r]; next != nil {
		next()
	}
	if len(g.in) == 0 { // report progress only when no answer is waiting, because it is slow to compute
		g.progress()
	}
}

// done reports whether no further answer can matter.
func (g *gathering) done() bool {
	if g.full() || g.snap.Varz.Refused != "" {
		return true
	}
	if len(g.in) > 0 || g.tasks > 0 {
		return false
	}
	awaited := func(a Answer[Varz]) bool { return a.Server.ID != "" && g.unanswered(a.Server.ID) != "" }
	if slices.ContainsFunc(g.snap.Varz.Answers, awaited) { // before the view, which is too slow to build after each answer
		return false
	}
	return newView(g.snap).settled(Expect{Servers: g.o.Servers, Clusters: g.o.Clusters})
}

func (g *gathering) progress() {
	if g.o.Progress == nil {
		return
	}
	servers := *g.snap
	servers.Accounts = nil // this can run after each answer, so it must not go through the accounts
	v := newView(&servers)
	done, what := 0, ""
	for _, m := range v.members {
		waiting := g.unanswered(m.ID)
		if waiting == "" {
			done++
		} else if what == "" {
			what = m.Name + ": " + waiting
		}
	}
	g.o.Progress(done, v.serverCount(), what)
}

// unanswered names a request that the server has not answered yet, or returns "". Only the connected server answers USER.INFO.
func (g *gathering) unanswered(id string) string {
	for _, r := range g.rounds[g.finished[id]:] {
		if r.refusal() != "" || r.answered(id) || r.subject() == SubjectUserInfo && id != g.snap.Connected.ID {
			g.finished[id]++
			continue
		}
		return r.subject()[strings.LastIndexByte(r.subject(), '.')+1:]
	}
	return ""
}

// finish sorts the snapshot, so that it does not depend on the order of arrival.
func (g *gathering) finish() {
	for _, r := range g.rounds {
		r.sort()
	}
	if h := g.snap.Health; h != nil {
		slices.SortStableFunc(h.Healthz, func(a, b *Round[Healthz]) int { return cmp.Compare(a.Request, b.Request) })
		slices.SortFunc(h.Stores, func(a, b *Round[Storez]) int { return cmp.Compare(a.Request, b.Request) })
		slices.SortFunc(h.Loaded, func(a, b *Round[Accountz]) int { return cmp.Compare(a.Request, b.Request) })
	}
	sortIdentities(g.snap.Identities)
	sortIdentities(g.snap.Named)
}

// minLinger is the minimum time to keep listening after the last expected answer.
const minLinger = 5 * time.Millisecond

// linger keeps listening after all answers are in, for as long as the slowest one took. A forged answer can arrive before the real one, and
// the forgery shows only when the real answer arrives too.
func (g *gathering) linger(ctx context.Context) {
	if g.snap.Varz.Refused != "" {
		return
	}
	wait := minLinger
	for _, a := range g.snap.Varz.Answers {
		wait = max(wait, a.After)
	}
	over := time.NewTimer(wait)
	defer over.Stop()
	for !g.full() {
		select {
		case m := <-g.in:
			g.take(ctx, m)
		case result := <-g.results: // the result of a dial that a second answer started
			g.tasks--
			result()
		case <-g.down:
			g.snap.Interrupted = interrupted
			return
		case <-over.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// contradicted reports whether any answers conflict, including those about accounts.
func (g *gathering) contradicted() bool {
	v := newView(g.snap)
	v.markAccountConflicts(g.snap.Accounts)
	return v.contradicted()
}

func (g *gathering) full() bool {
	if g.count < maxAnswers && g.bytes < maxBytes {
		return false
	}
	g.cutOff(fmt.Sprintf("replies kept arriving, and were cut off after %d replies and %d bytes", g.count, g.bytes))
	return true
}

// dropped records answers that came faster than they could be read.
func (g *gathering) dropped(sub *nats.Subscription) {
	if n, err := sub.Dropped(); err == nil && n > 0 {
		g.cutOff("the replies came faster than they could be read, and some were dropped")
	}
}

func (g *gathering) cutOff(why string) {
	for _, r := range g.rounds {
		r.cutOff(why)
	}
}
