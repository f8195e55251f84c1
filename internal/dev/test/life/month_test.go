//go:build integration && linux

package life_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestShortMonth is TestMonth for four agents, on the real clock. A day lasts as long as a credential.
func TestShortMonth(t *testing.T) {
	t.Parallel()
	const ttl = 10 * time.Second // a renewal has a quarter of it, and takes two seconds on a busy machine
	m := &month{machine: newMachine(t, natstest.Must(binaries.Cotalctl())(t)), days: 4, shifts: 2, agents: 4, teams: 2, posts: 1600,
		padding: 1000, restarts: map[int]syscall.Signal{2: syscall.SIGKILL}, flags: []string{"--ttl", ttl.String()},
		away: func(agent, day int) bool { return agent < 2 && (day == 2 || day == 3) },
		pass: func() { time.Sleep(ttl / 2) }}
	m.live()
}

// month is the daily use of a Cotal space that runs in cotalctl up.
type month struct {
	machine
	days, shifts  int // a shift is a part of a day: the present agents post and read, and then time passes
	agents, teams int
	posts         int
	padding       int                    // bytes of text in each post
	restarts      map[int]syscall.Signal // by day; the signal comes while the agents post
	flags         []string               // of up
	away          func(agent, day int) bool
	pass          func() // lets the time of a shift pass
	flood         *flood // nil if every member behaves

	space, server *daemon
	members       []*member
	actions       []*cotal.Submission
	numbers       atomic.Int64  // of the attempts to post
	confirmed     atomic.Int64  // posts
	stuck         int           // how often a member has asked for its copies again
	memory        map[int][]int // by day, the KB of the space's process at the end of each shift
}

// shipScript is an action that notes its start, and runs until the test makes a file.
const shipScript = `n=$(tr -dc 0-9); echo $n >>starts; until [ -e end-$n ] || [ ! -e starts ]; do sleep 0.2; done; echo $n`

func (m *month) live() {
	m.begin()
	for day := 1; day <= m.days; day++ {
		m.spend(day)
		if m.t.Failed() {
			m.t.Fatalf("stopped on day %d", day)
		}
		var failed int64
		for _, a := range m.members {
			failed += a.failedAcks.Load()
		}
		m.t.Logf("day %d: memory in KB %v; so far %d posts, %d failed acknowledgements, %d requests for redelivery",
			day, m.memory[day], m.confirmed.Load(), failed, m.stuck)
	}
	m.attend(func(int) bool { return true })
	m.awaitRead()
	m.finishAction(m.days)
	m.checkActions()
	if m.flood != nil {
		m.flood.check()
		return
	}
	m.checkMembers()
	m.checkStores()
}

func (m *month) begin() {
	m.flags, m.memory = append(m.flags, loopbackFlags(m.t)...), map[int][]int{}
	m.space = m.up(m.flags...)
	m.run("endpoint", "add", "com.acme.ship", "--action", "deploy", "--invite", "ship.invite")
	var grants []string
	if m.flood != nil {
		grants = m.flood.begin(m)
	}
	for i := range m.agents {
		a := newMember(m.machine, fmt.Sprint("agent", i), fmt.Sprint("team", i%m.teams), i%2 == 0, grants...)
		a.flood = m.flood
		m.members = append(m.members, a)
		m.t.Cleanup(a.leave)
	}
	m.server = m.start("serve", "--creds", "ship.invite", "--", "sh", "-c", shipScript).await("serves")
}

// spend lives one day. Its action ends a shift into the next day, so each one outlasts the credential under which it began.
func (m *month) spend(day int) {
	present := m.attend(func(agent int) bool { return !m.away(agent, day) })
	m.startAction(day)
	for shift := range m.shifts {
		before := int(m.confirmed.Load())
		count := m.posts*((day-1)*m.shifts+shift+1)/(m.days*m.shifts) - before
		endFlood := func() {}
		if m.flood != nil {
			endFlood = m.flood.shift(shift, present)
		}
		wait := m.post(present, count)
		if signal, restart := m.restarts[day]; restart && shift == 0 {
			m.restart(signal, before+count/2)
		}
		wait()
		endFlood()
		m.awaitRead()
		m.memory[day] = append(m.memory[day], m.space.memory())
		if shift == 1 && day > 1 {
			m.finishAction(day - 1)
		}
		m.pass()
	}
}

// attend lets members come and go, and returns those that are present.
func (m *month) attend(wanted func(agent int) bool) (present []*member) {
	for i, a := range m.members {
		if !wanted(i) {
			a.leave()
			continue
		}
		if a.conn == nil {
			a.arrive(m.t)
		}
		present = append(present, a)
	}
	return present
}

// post shares out a number of posts among the senders. It returns a function that waits until the broker has confirmed that many.
func (m *month) post(senders []*member, count int) (wait func()) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*natstest.Patience)
	var posting sync.WaitGroup
	for i, a := range senders {
		posting.Go(func() {
			for n := i; n < count; n += len(senders) {
				if err := m.postOne(ctx, a); err != nil {
					m.t.Errorf("%s cannot post: %v", a.name, err)
					return
				}
			}
		})
	}
	wait = func() { posting.Wait(); cancel() }
	m.t.Cleanup(func() { cancel(); wait() })
	return wait
}

// postOne sends until a post is confirmed. Each attempt is a new post, because one that is not confirmed may or may not arrive.
func (m *month) postOne(ctx context.Context, from *member) error {
	for {
		number, channel := int(m.numbers.Add(1)), from.team
		if number%50 == 0 {
			channel = "all"
		}
		attempt, cancel := context.WithTimeout(ctx, 3*time.Second)
		err := from.conn.Send(attempt, cotal.Channel(channel), fmt.Sprintf("post %d %s", number, strings.Repeat("x", m.padding)))
		cancel()
		if err == nil {
			m.confirmed.Add(1)
			m.expect(from, channel, number)
			return nil
		} else if ctx.Err() != nil || from.conn.Err() != nil {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// expect records that the broker has confirmed a post.
func (m *month) expect(from *member, channel string, number int) {
	for _, a := range m.members {
		if a.reads(channel) {
			a.expect(number)
		}
	}
	if m.flood != nil {
		m.flood.notePost(from, channel)
	}
}

// restart stops the space's process once a number of posts is confirmed, and starts it again.
func (m *month) restart(signal syscall.Signal, after int) {
	natstest.Until(m.t, "posts before the restart", func() bool { return int(m.confirmed.Load()) >= after })
	m.space.stop(signal)
	m.space = m.up(m.flags...)
}

// awaitRead returns when each present member has every confirmed post or a notice for it, and has acknowledged all its copies.
func (m *month) awaitRead() {
	for _, a := range m.members {
		if a.conn != nil {
			m.awaitMember(a)
		}
	}
}

// awaitMember is patient as long as the member makes progress. If a reconnect has lost a delivery or its acknowledgement, the copy would come
// again after a minute. So a member that is stuck asks for its copies now, as a new connection does.
func (m *month) awaitMember(a *member) {
	last, since, asked := "", time.Now(), time.Now()
	for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
		ctx, cancel := context.WithTimeout(m.t.Context(), 2*time.Second)
		behind := a.behind(ctx)
		if behind != last {
			last, since, asked = behind, time.Now(), time.Now()
		} else if behind != "" && time.Since(asked) > 300*time.Millisecond {
			a.conn.Read(ctx, ep.Query{Of: ep.OfDirect, Release: true}) // it is repeated if it fails
			asked, m.stuck = time.Now(), m.stuck+1
		}
		cancel()
		if behind == "" {
			return
		} else if time.Since(since) > 2*natstest.Patience || a.conn.Err() != nil {
			m.t.Fatal(behind)
		}
		time.Sleep(pause)
	}
}

// caller is the member that submits the actions. It is never away.
func (m *month) caller() *cotal.Conn { return m.members[m.agents-1].conn }

func (m *month) starts() []string {
	text, _ := os.ReadFile(m.path("starts")) // the first action makes the file
	return strings.Fields(string(text))
}

func (m *month) startAction(day int) {
	natstest.Await(m.t, func() string { // the id makes it safe to submit again
		ctx, cancel := context.WithTimeout(m.t.Context(), 5*time.Second)
		defer cancel()
		ship, err := m.caller().Endpoint(ctx, "com.acme.ship")
		if err != nil {
			return err.Error()
		}
		action, err := ship.Submit(ctx, "deploy", map[string]int{"day": day}, cotal.ID(fmt.Sprint("day-", day)))
		if err != nil {
			return err.Error()
		}
		m.actions = append(m.actions, action)
		return ""
	})
	natstest.Until(m.t, fmt.Sprint("the start of action ", day), func() bool { return slices.Contains(m.starts(), strconv.Itoa(day)) })
}

func (m *month) finishAction(day int) {
	must.OK(os.WriteFile(m.path(fmt.Sprint("end-", day)), nil, 0o600))
	ctx, cancel := context.WithTimeout(m.t.Context(), 2*natstest.Patience)
	defer cancel()
	var got int
	if err := m.actions[day-1].Result(ctx, &got); err != nil || got != day {
		m.t.Errorf("action %d: got the result %d: %v", day, got, err)
	}
}

func (m *month) checkMembers() {
	var delivered, lost, fetched int
	for i, a := range m.members {
		got, missing, _ := a.tally()
		delivered, lost, fetched = delivered+got, lost+missing, fetched+int(a.fetched.Load())
		present := 0
		for day := 1; day <= m.days; day++ {
			if !m.away(i, day) {
				present++
			}
		}
		if n := int(a.fetched.Load()); n < present {
			m.t.Errorf("%s has fetched %d credentials in %d days, want one a day", a.name, n, present)
		}
	}
	m.t.Logf("%d confirmed posts, %d arrivals, %d missing with a notice, none without; the agents have fetched %d credentials",
		m.confirmed.Load(), delivered, lost, fetched)
	if int(m.confirmed.Load()) != m.posts || delivered < m.posts {
		m.t.Errorf("want %d posts, and at least as many arrivals", m.posts)
	}
}

func (m *month) checkActions() {
	var want []string
	for day := range m.days {
		want = append(want, strconv.Itoa(day+1))
	}
	if got := m.starts(); !slices.Equal(got, want) || !m.server.running() {
		m.t.Errorf("started actions: got %v, want each of %d once; serve still runs: %t", got, m.days, m.server.running())
	}
}

// checkStores compares sizes on disk. It waits, because the broker removes files in the background.
func (m *month) checkStores() {
	var report string
	natstest.Await(m.t, func() string {
		sizes, total := m.streamBytes(), int64(0)
		for _, size := range sizes {
			total += size
		}
		chat := sizes["CHAT_main"]
		report = fmt.Sprintf("the stores have %d KB, %.2f times the chat stream; the largest are", total>>10, float64(total)/float64(chat))
		names := slices.SortedFunc(maps.Keys(sizes), func(a, b string) int { return cmp.Compare(sizes[b], sizes[a]) })
		for _, name := range names[:min(5, len(names))] {
			report += fmt.Sprintf(" %s (%d KB)", name, sizes[name]>>10)
		}
		if chat == 0 || total > 2*chat {
			return report
		}
		return ""
	})
	m.t.Log(report)
}

// memory returns the KB of the process that are resident and belong to no file.
func (d *daemon) memory() (kb int) {
	_, rest, _ := strings.Cut(string(must.Get(os.ReadFile(fmt.Sprintf("/proc/%d/status", d.cmd.Process.Pid)))), "RssAnon:")
	must.Get(fmt.Sscan(rest, &kb))
	return kb
}
