//go:build integration && unix

package changes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

func TestSpaceMoveUnderLoad(t *testing.T) { moveUnderLoad(t, 3, 30, false) }

// moveUnderLoad moves a space with its plane and services, killed before every step. A long run is also killed between each step and
// its record, has actions beside the messages, and moves the space back without a kill.
func moveUnderLoad(t *testing.T, agents, messages int, long bool) {
	s := newMoveSite(t)
	want := s.fill(agents, messages)
	exchange := "http://" + s.forward("plane")
	s.serve(rig.MoveFrom, exchange)
	s.put("plane", s.awaitPlane(rig.MoveFrom))
	chat := s.startChat(exchange)
	var actions *rig.Load
	if long { // an action that the move interrupts waits for its redelivery, which is slow
		actions = s.StartLoad()
		s.GoesOn(actions)
	}

	rig.Child(t, "move", s.Work, 1)
	for step := s.next(); step != "done"; step = s.next() {
		if step == "prove" {
			s.serve(rig.MoveTo, exchange) // the services wait for the space
		}
		events := map[bool]int{true: 3, false: 2}[step == "clear"] // the first step is recorded by each run
		if long {
			rig.Child(t, "move", s.Work, events-1)
		}
		rig.Child(t, "move", s.Work, events)
		if got := s.admitting("dave.creds"); got == rig.MoveFrom+rig.MoveTo || got == "" && (step == "release" || step == "open") {
			t.Fatalf("after %s: the brokers of %q take clients", step, got)
		}
	}
	s.arrived(rig.MoveTo, want, chat, "killed before every step")
	if long {
		s.GoesOn(actions)
		s.Log(s.Run(s.moveLine(rig.MoveTo, rig.MoveFrom)))
		s.arrived(rig.MoveFrom, want, chat, "back, without a kill")
		s.GoesOn(actions)
		actions.Stop()
		s.RanOnce(actions)
	}
	chat.check(s)
}

func (s *moveSite) arrived(dir string, want map[string]uint64, c *moveChat, how string) {
	s.Helper()
	before := c.sent.Load()
	cotaltest.Await(s.T, "messages to flow", func() bool { return c.sent.Load() > before+2 && c.plain.IsConnected() })
	s.Logf("%s: a sender was away for %s", how, time.Duration(c.longest.Swap(0)).Round(100*time.Millisecond))
	if got := s.admitting("dave.creds"); got != dir {
		s.Errorf("the brokers of %q take clients, want that of %s", got, dir)
	}
	if d := cmp.Diff(want, s.waiting(dir)); d != "" {
		s.Errorf("messages that wait for each agent (-want +got):\n%s", d)
	}
}

// fill provisions agents that never connect, and leaves direct messages for them.
func (s *moveSite) fill(agents, messages int) map[string]uint64 {
	request := space.Request{Dir: filepath.Join(s.Work, rig.MoveFrom), Server: s.brokers[rig.MoveFrom], Timeout: rig.Patience}
	holders := cotaltest.Must(servicehandle.Open(rig.TestApp(s.Context()).Env(), request))(s.T).Holders(record.Principal)
	var group errgroup.Group
	group.SetLimit(8)
	for n := range agents {
		group.Go(func() error { return holders.Provision(s.Context(), cotaltest.AgentParams(n)) })
	}
	s.OK(group.Wait())
	js := rig.Admin(s.T, s.trustDir(rig.MoveFrom), s.brokers[rig.MoveFrom], "main", "")
	var subjects []string
	for info := range js.Consumers("DM_main") {
		subjects = append(subjects, strings.NewReplacer("*", "x", ">", "x.x").Replace(info.Config.FilterSubject))
	}
	group.SetLimit(64)
	for n := range messages {
		group.Go(func() error { _, err := js.Publish(subjects[n%agents], fmt.Appendf(nil, "%0200d", n)); return err })
	}
	s.OK(group.Wait())
	var want map[string]uint64
	natstest.Await(s, func() string { // a consumer counts a message some time after the stream has acknowledged it
		want = s.waiting(rig.MoveFrom)
		for name, n := range want {
			if len(want) != agents || n != uint64(messages/agents) {
				return fmt.Sprintf("%d agents, and %d messages wait for %s", len(want), n, name)
			}
		}
		return ""
	})
	return want
}

// waiting counts the messages that wait for each agent of fill.
func (s *moveSite) waiting(dir string) map[string]uint64 {
	got := map[string]uint64{}
	for info := range rig.Admin(s.T, s.trustDir(dir), s.brokers[dir], "main", "").Consumers("DM_main") {
		if strings.Contains(info.Name, "-u0000") {
			got[info.Name] = info.NumPending
		}
	}
	if len(got) == 0 {
		s.Fatal("no agent has a durable")
	}
	return got
}

// serve starts evictor, plane and services. The plane gets the proxies' URLs, and writes them into the files that it issues.
func (s *moveSite) serve(dir, exchange string) {
	free := fmt.Sprint("127.0.0.1:", natstest.FreePorts(s.T, 1)[0]) // the proxy needs the address before the plane listens
	s.put(dir+".plane", "http://"+free)
	at := " --space main --dir " + dir
	s.jobs[dir+" evictor"] = s.Start("cotalctl plane evictor" + at)
	s.jobs[dir+" plane"] = s.Start("cotalctl plane serve --exchange " + free + " --public-url " + exchange + " --server " + s.url + at)
	s.jobs[dir+" services"] = s.Start("cotalctl services serve" + at)
	s.Cleanup(func() {
		for _, part := range []string{" evictor", " plane", " services"} {
			if s.Failed() {
				s.Logf("%s:\n%s", dir+part, s.jobs[dir+part].Output())
			}
		}
	})
}

func (s *moveSite) awaitPlane(dir string) (url string) {
	s.Await(`"msg":"working"`, s.jobs[dir+" services"].Output)
	return s.Read(dir + ".plane")
}

// moveChat sends numbered direct messages to the command agent, and to a client that logs in with a secret.
type moveChat struct {
	sent, longest atomic.Int64 // acknowledged messages; the longest wait for an acknowledgement
	stop          func()
	plain         *nats.Conn // uses the default options of nats.go
	bob           rig.ShellJob
	carol         sync.Map // maps a text to an *atomic.Int64
}

func (s *moveSite) startChat(exchange string) *moveChat {
	s.Run("cotalctl principal activate dave -o dave.creds")
	s.Run("cotalctl principal activate bob -o bob.creds")
	s.Run("cotalctl principal activate carol --secret-out carol.secret")
	c := &moveChat{bob: s.Start("cotalctl agent --creds bob.creds")}
	dave := s.Agent("dave.creds")
	secret := s.Read("carol.secret")
	c.plain = cotaltest.Must(natstest.Dial(s.url, nats.UserCredentials(filepath.Join(s.Work, "dave.creds"))))(s.T)
	s.Cleanup(c.plain.Close)
	carol := cotaltest.Must(cotal.Connect(s.url, cotal.Plane(exchange), cotal.Login("main", func() (string, error) { return secret, nil })))(s.T)
	s.Cleanup(carol.Close)
	go func() {
		for m, err := range carol.Messages(s.Context()) {
			if err == nil {
				count, _ := c.carol.LoadOrStore(m.Text(), new(atomic.Int64))
				count.(*atomic.Int64).Add(1)
				_ = m.Ack() // an unacknowledged message is redelivered, and dropped as a duplicate
			}
		}
	}()
	ctx, stop := context.WithCancel(s.Context())
	var sender sync.WaitGroup
	c.stop = func() { stop(); sender.Wait() }
	sender.Go(func() {
		for n := 0; store.Sleep(ctx, 20*time.Millisecond) == nil; n++ {
			began := time.Now()
			if !sendUntilStored(ctx, dave, "bob", n) || !sendUntilStored(ctx, dave, "carol", n) {
				return
			}
			c.sent.Add(1)
			c.longest.Store(max(c.longest.Load(), int64(time.Since(began))))
		}
	})
	return c
}

func chatText(n int) string { return fmt.Sprintf("number-%d-end", n) }

func sendUntilStored(ctx context.Context, from *cotal.Conn, to string, n int) bool {
	for {
		try, cancel := context.WithTimeout(ctx, time.Second)
		err := from.Send(try, cotal.Peer(to), chatText(n), func(m *wire.CotalMessage) { m.ID = fmt.Sprint(to, n) })
		if cancel(); err == nil || store.Sleep(ctx, 50*time.Millisecond) != nil {
			return err == nil
		}
	}
}

// check expects every acknowledged message exactly once at both receivers.
func (c *moveChat) check(s *moveSite) {
	c.stop()
	counts := func() (lost, twice int) {
		bob := c.bob.Output()
		for n := range int(c.sent.Load()) {
			count, _ := c.carol.LoadOrStore(chatText(n), new(atomic.Int64))
			for _, got := range []int{strings.Count(bob, chatText(n)), int(count.(*atomic.Int64).Load())} {
				lost, twice = lost+max(0, 1-got), twice+max(0, got-1)
			}
		}
		return lost, twice
	}
	lost, twice := counts()
	for began := time.Now(); lost > 0 && time.Since(began) < 3*rig.Patience; lost, twice = counts() {
		time.Sleep(50 * time.Millisecond)
	}
	if s.Logf("%d messages to each of two receivers", c.sent.Load()); lost+twice > 0 {
		s.Errorf("%d are lost, and %d came twice", lost, twice)
	}
}

// TestSpaceMoveUndo undoes a move from every step that allows it.
func TestSpaceMoveUndo(t *testing.T) {
	s := newMoveSite(t)
	want := s.fill(1, 3)
	s.Run("cotalctl mint inspector -o any.creds")
	for i, step := range []string{"clear", "release", "shut", "copy", "prove", "switch"} {
		rig.Child(t, "move", s.Work, 2*i+1)
		if s.next() != step {
			t.Fatalf("the record has %q, want %s", s.next(), step)
		}
		s.Run(s.moveLine(rig.MoveFrom, rig.MoveTo) + " --undo")
		if got := s.admitting("any.creds"); got != rig.MoveFrom || s.next() != "" || !cmp.Equal(want, s.waiting(rig.MoveFrom)) {
			t.Fatalf("undone before %s: the brokers of %q take clients, and the record has %q", step, got, s.next())
		}
		if _, err := os.Stat(filepath.Join(s.Work, rig.MoveTo, "spaces", "main")); err == nil {
			t.Fatalf("undone before %s: the target has the space", step)
		}
	}
}

// TestSpaceMoveRepeatsRelease kills a move that has marked the space as away, but has not recorded that step.
func TestSpaceMoveRepeatsRelease(t *testing.T) {
	const beforeRecordOfRelease = 4
	s := newMoveSite(t)
	s.Run("cotalctl mint inspector -o any.creds")
	rig.Child(t, "move", s.Work, beforeRecordOfRelease)
	away := natstest.Must(s.trustDir(rig.MoveFrom).Space("main"))(t).Away
	if away == "" || s.next() != "release" {
		t.Fatalf("got the mark %q and the step %q, want a mark and release", away, s.next())
	}
	s.Run(s.moveLine(rig.MoveFrom, rig.MoveTo))
	if got := s.admitting("any.creds"); got != rig.MoveTo {
		t.Errorf("the brokers of %q take clients, want that of %s", got, rig.MoveTo)
	}
}

// TestSpaceMoveWithoutRoom checks that a target without room is refused before anything changes, so that another target still works.
func TestSpaceMoveWithoutRoom(t *testing.T) {
	s := newMoveSite(t)
	s.fill(1, 100)
	s.Run("cotalctl provision space other --dir small")
	config := s.Run("cotalctl broker config --dir small --listen 127.0.0.1:-1 --name small --store store 2>/dev/null")
	s.put("small.conf", strings.Replace(config, "store_dir", "max_file_store: 10KB, store_dir", 1))
	small := natstest.StartConfigured(t, filepath.Join(s.Work, "small.conf"))
	s.Ends(s.Start(s.moveLine(rig.MoveFrom, "small")+" --to-server "+small.ClientURL()), 3, "no room")
	s.Run(s.moveLine(rig.MoveFrom, rig.MoveTo) + " --plan")
}
