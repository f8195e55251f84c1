//go:build integration && linux

package life_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestShortFloodedMonth is TestFloodedMonth for four agents and two days, in which no time passes. It only logs the delays.
func TestShortFloodedMonth(t *testing.T) {
	t.Parallel()
	m := &month{machine: newMachine(t, natstest.Must(binaries.Cotalctl())(t)), days: 2, shifts: 2, agents: 4, teams: 2, posts: 200,
		padding: 200, restarts: map[int]syscall.Signal{2: syscall.SIGTERM},
		flood: &flood{length: time.Second, quiet: time.Second / 2, large: 64 << 10, most: 200},
		away:  func(agent, day int) bool { return agent == 0 && day == 2 },
		pass:  func() {}}
	m.live()
}

const (
	buildEndpoint, builderRole = "com.acme.build", "builder"

	probePause = 25 * time.Millisecond
	onset      = 3 * time.Second // the start of a flood, whose delays are also logged alone
)

// flood is a member that sends all it can and reads nothing. The others meanwhile send probes, whose delays are measured.
type flood struct {
	length, quiet time.Duration // how long the probes of a day last, with the flood and without it
	large         int           // bytes of its large messages
	most          int           // how many of each kind it tries in a day; 0 if there is no limit
	worstRatio    float64       // of the median delays; 0 if they are only logged

	month *month
	bot   *cotal.Conn

	mu      sync.Mutex
	sent    map[string]int // by kind, what the space has taken of the bot
	refused map[string]int
	probes  map[int]probe
	delays  map[series][]time.Duration
	tasks   map[int]int               // by number: 1 for its confirmation, and -1 for each arrival
	posts   map[string]map[string]int // confirmed, by channel and sender
}

type probe struct {
	number int
	sent   time.Time
	phases []string
}

type series struct{ kind, phase string }

// begin adds the bot and an endpoint that all share. It returns the further grants of the others.
func (f *flood) begin(m *month) (grants []string) {
	f.month, f.sent, f.refused, f.probes = m, map[string]int{}, map[string]int{}, map[int]probe{}
	f.delays, f.tasks, f.posts = map[series][]time.Duration{}, map[int]int{}, map[string]map[string]int{}
	m.run("endpoint", "add", buildEndpoint, "--action", "build", "--invite", "build.invite")
	f.bot = newMember(m.machine, "bot", "ci,team0,team1", false, "--call", buildEndpoint).connect(m.t)
	m.t.Cleanup(f.bot.Close)
	conn := (&member{plane: m.holder("build")}).connect(m.t)
	m.t.Cleanup(conn.Close)
	service := natstest.Must(conn.Serve(m.t.Context(), nil))(m.t)
	service.Handle("build", func(ctx context.Context, r *cotal.Request) (any, error) {
		if r.Caller == f.bot.Self() { // its work takes time, so that a backlog can form
			return nil, retry.Sleep(ctx, 200*time.Millisecond)
		}
		return r.Args, nil
	})
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := service.Run(m.t.Context()); m.t.Context().Err() == nil {
			m.t.Errorf("%s has ended: %v", buildEndpoint, err)
		}
	})
	m.t.Cleanup(serving.Wait)
	select {
	case <-service.Ready():
	case <-time.After(natstest.Patience):
		m.t.Fatalf("%s is not ready", buildEndpoint)
	}
	return []string{"--call", buildEndpoint, "--role", builderRole}
}

// shift measures the delays in the first shift of a day, without the flood and then with it. The flood goes on until end is called.
func (f *flood) shift(shift int, present []*member) (end func()) {
	if shift > 0 {
		return func() {}
	}
	f.month.awaitRead() // those who have come back catch up first
	endpoints := map[*member]*cotal.Endpoint{}
	for _, a := range present {
		endpoints[a] = f.endpoint(a.conn)
	}
	f.probe(present, endpoints, "quiet", f.quiet)
	end = f.start()
	f.probe(present, endpoints, "flood", f.length)
	return end
}

func (f *flood) endpoint(conn *cotal.Conn) (build *cotal.Endpoint) {
	f.insist("look up the endpoint", func(ctx context.Context) (err error) {
		build, err = conn.Endpoint(ctx, buildEndpoint)
		return err
	})
	if build == nil {
		f.month.t.FailNow()
	}
	return build
}

// insist repeats a request whose answer is lost, as it may be when a credential is renewed. A refusal for lack of room fails the test.
func (f *flood) insist(what string, request func(context.Context) error) {
	t := f.month.t
	err := retry.For(t.Context(), natstest.Patience, 50*time.Millisecond, func() (bool, error) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		err := request(ctx)
		if err != nil {
			t.Logf("%s: %v", what, err)
		}
		return err != nil && ep.CodeOf(err) != ep.ResourceExhausted, err
	})
	if err != nil {
		t.Errorf("a member cannot %s: %v", what, err)
	}
}

// start runs one loop of the bot for each kind of message.
func (f *flood) start() (end func()) {
	ctx, cancel := context.WithCancel(f.month.t.Context())
	send := func(size int, to ...cotal.Destination) func(int) error {
		text := strings.Repeat("x", size)
		return func(n int) error { return f.bot.Send(ctx, to[n%len(to)], text) }
	}
	channels := []cotal.Destination{cotal.Channel("ci"), cotal.Channel("all"), cotal.Channel("team0"), cotal.Channel("team1")}
	var present, absent []cotal.Destination
	for _, a := range f.month.members {
		if a.conn != nil {
			present = append(present, cotal.Peer(a.id))
		} else {
			absent = append(absent, cotal.Peer(a.id))
		}
	}
	build := f.endpoint(f.bot)
	loops := map[string]func(int) error{
		"small posts":           send(100, channels...),
		"large posts":           send(f.large, channels...),
		"direct to the present": send(100, present...),
		"tasks":                 send(100, cotal.Role(builderRole)),
		"actions": func(n int) error {
			action, err := build.Submit(ctx, "build", map[string]int{"n": n})
			if err == nil {
				action.Close()
			}
			return err
		},
	}
	if len(absent) > 0 {
		loops["direct to the absent"] = send(f.large, absent...)
	}
	var running sync.WaitGroup
	for kind, once := range loops {
		running.Go(func() {
			for n := 0; ctx.Err() == nil && (n < f.most || f.most == 0 || !f.hasSent(kind)); n++ {
				err := once(n)
				f.count(kind, err)
				if err != nil {
					_ = retry.Sleep(ctx, 10*time.Millisecond) // the loop notices the end
				}
			}
		})
	}
	stop := func() {
		cancel()
		running.Wait()
	}
	f.month.t.Cleanup(stop)
	return func() {
		for kind := range loops {
			natstest.Until(f.month.t, "the bot to send "+kind, func() bool { return f.hasSent(kind) })
		}
		stop()
	}
}

func (f *flood) hasSent(kind string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.sent[kind] > 0
}

func (f *flood) count(kind string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		f.sent[kind]++
	} else if ep.CodeOf(err) == ep.ResourceExhausted {
		f.refused[kind]++
	}
}

// probe sends at a fixed rate. It does not wait for answers in between, or slow times would have fewer samples.
func (f *flood) probe(present []*member, endpoints map[*member]*cotal.Endpoint, phase string, length time.Duration) {
	m := f.month
	var probing sync.WaitGroup
	defer probing.Wait()
	ticker := time.NewTicker(probePause)
	defer ticker.Stop()
	for i := range int(length / probePause) {
		<-ticker.C
		p := probe{number: int(m.numbers.Add(1)), sent: time.Now(), phases: []string{phase}}
		if phase == "flood" && i < int(onset/probePause) {
			p.phases = append(p.phases, "onset")
		}
		f.mu.Lock()
		f.probes[p.number] = p
		f.mu.Unlock()
		from, to := present[p.number/4%len(present)], m.members[(p.number/4+1)%m.agents]
		send := func(to cotal.Destination) {
			f.insist("send", func(ctx context.Context) error { return from.conn.Send(ctx, to, fmt.Sprint("post ", p.number)) })
		}
		probing.Go(func() {
			switch i % 4 {
			case 0:
				send(cotal.Channel(from.team))
				m.expect(from, from.team, p.number)
			case 1:
				send(cotal.Peer(to.id))
				to.expect(p.number)
			case 2:
				send(cotal.Role(builderRole))
				f.mu.Lock()
				defer f.mu.Unlock()
				f.tasks[p.number]++
			case 3:
				f.act(endpoints[from], p)
			}
		})
	}
}

func (f *flood) act(build *cotal.Endpoint, p probe) {
	var got struct{ N int }
	f.insist("run an action", func(ctx context.Context) error {
		action, err := build.Submit(ctx, "build", map[string]int{"N": p.number}, cotal.ID(fmt.Sprint("probe-", p.number)))
		if err != nil {
			return err
		}
		defer action.Close()
		return action.Result(ctx, &got)
	})
	if got.N != p.number {
		f.month.t.Errorf("action %d has the result %d", p.number, got.N)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.measure("actions", p)
}

// measure notes the end of a probe. The caller holds the lock.
func (f *flood) measure(kind string, p probe) {
	for _, phase := range p.phases {
		key := series{kind, phase}
		f.delays[key] = append(f.delays[key], time.Since(p.sent))
	}
}

// note measures a message that a member has got. It reports whether the member has no account to keep of it.
func (f *flood) note(a *member, m *cotal.Message) (done bool) {
	if m.From.ID == f.bot.Self().ID {
		return true
	}
	var number int
	if _, err := fmt.Sscanf(m.Text(), "post %d", &number); err != nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	kind := "durable posts"
	switch {
	case m.ToService != "":
		kind = "tasks"
		f.tasks[number]--
	case m.Channel == "":
		kind = "direct messages"
	case a.live:
		kind = "live posts"
	}
	if p := f.probes[number]; p.sent.After(a.arrived) {
		f.measure(kind, p)
	}
	return kind == "tasks"
}

func (f *flood) notePost(from *member, channel string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.posts[channel] == nil {
		f.posts[channel] = map[string]int{}
	}
	f.posts[channel][from.id]++
}

// check runs at the end, when each member has all its posts and direct messages.
func (f *flood) check() {
	m := f.month
	f.awaitTasks()
	f.checkHistory(m.members[0], "all")
	for _, a := range m.members[:m.teams] {
		f.checkHistory(a, a.team)
	}
	m.run("principal", "activate", "late", "--invite", "late.invite")
	m.t.Logf("the bot has sent %v, and was refused %v", f.sent, f.refused)
	if len(f.sent) != 6 {
		m.t.Error("the bot has not sent all six kinds")
	}
	purged, err := m.command("principal", "retire", "bot", "--purge").CombinedOutput()
	if err != nil && !strings.Contains(string(purged), "a holder has taken it") { // the others still work on its tasks
		m.t.Errorf("the purge has failed: %v\n%s", err, purged)
	}
	for _, kind := range []string{"live posts", "durable posts", "direct messages", "actions", "tasks"} {
		quiet, flooded := f.median(kind, "quiet"), f.median(kind, "flood")
		ratio := float64(flooded) / float64(quiet)
		m.t.Logf("median delay of %s: %v without the flood, %v with it (%.2f times), %v in its first %v", kind, quiet, flooded, ratio,
			f.median(kind, "onset"), onset)
		if f.worstRatio > 0 && ratio > f.worstRatio && kind != "tasks" { // a task also waits for the one that its holder has
			m.t.Errorf("the flood delays %s more than %v times", kind, f.worstRatio)
		}
	}
}

// awaitTasks also waits out ack_wait, in case a restart has lost a delivery.
func (f *flood) awaitTasks() {
	t := f.month.t
	natstest.OK(t, retry.For(t.Context(), time.Minute+natstest.Patience, 50*time.Millisecond, func() (bool, error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		for number, owed := range f.tasks {
			if owed > 0 {
				return true, fmt.Errorf("nobody has got task %d", number)
			}
		}
		return false, nil
	}))
}

// checkHistory wants the 1,000 newest posts of each of the others (§8).
func (f *flood) checkHistory(reader *member, channel string) {
	t, kept := f.month.t, map[string]int{}
	for m, err := range reader.conn.History(t.Context(), channel, time.Time{}) {
		natstest.OK(t, err)
		kept[m.From.ID]++
	}
	for _, sender := range sorted.Keys(f.posts[channel]) {
		if want := min(f.posts[channel][sender], 1000); kept[sender] < want {
			t.Errorf("#%s has %d posts of %s, want %d", channel, kept[sender], sender, want)
		}
	}
	for _, d := range natstest.Must(reader.conn.DroppedPosts(t.Context(), channel))(t) {
		if d.Sender != f.bot.Self().ID {
			t.Errorf("the space has dropped %+v", d)
		}
	}
}

func (f *flood) median(kind, phase string) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := slices.Sorted(slices.Values(f.delays[series{kind, phase}]))
	if len(all) == 0 {
		f.month.t.Fatalf("no delay of %s was measured in the phase %s", kind, phase)
	}
	return all[len(all)/2].Round(time.Microsecond)
}
