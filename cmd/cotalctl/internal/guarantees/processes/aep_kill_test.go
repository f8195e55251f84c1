//go:build integration

package processes

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func TestAEPKilled(t *testing.T) { rig.OnOneAndThree(t, rig.Sized(3, 20), killAEP) }

// killAEP kills, in each round, a server and one of two instances at random moments.
func killAEP(t *testing.T, servers, rounds int) {
	random := newKillRandom("kills", servers)
	underAEPLoad(t, servers, func(k *aepKills) {
		for range rounds {
			k.awaitProgress()
			server, i := k.space.Processes[random.IntN(servers)], random.IntN(2)
			kills := []func(){server.Kill, func() { _, _ = k.instances[i].Process.Kill(), k.instances[i].Wait() }}
			for _, n := range random.Perm(2) {
				random.sleepUpTo(200 * time.Millisecond)
				kills[n]()
			}
			random.sleepUpTo(time.Duration(servers) * time.Second) // sometimes long enough for an election
			server.Restart()
			k.instances[i] = k.serve(i)
		}
	})
}

// underAEPLoad runs harm under load: emitters retry each batch until it gets a 202, and one subscriber resumes from its last positions.
func underAEPLoad(t *testing.T, servers int, harm func(*aepKills)) {
	k := &aepKills{t: t, space: aeptest.New(t, aeptest.Options{Servers: servers, Processes: true}), ports: natstest.FreePorts(t, 2)}
	k.instances = []*exec.Cmd{k.serve(0), k.serve(1)}
	ctx, stop := context.WithCancel(t.Context())
	var emitting, reading sync.WaitGroup
	var enough atomic.Bool
	defer func() { stop(); emitting.Wait(); reading.Wait() }()
	for session := range k.sessions {
		emitting.Go(func() { k.emit(ctx, session, &enough) })
	}
	reading.Go(func() { k.subscribe(ctx) })

	harm(k)
	k.awaitProgress()
	enough.Store(true)
	emitting.Wait()
	k.await("the last deliveries", func(s *killedSession, _ int) bool { return s.delivered.Load() == s.accepted.Load() })
	k.checkReplay(0)
	k.checkReplay(1)
	t.Logf("%d events got a 202; %d POSTs were repeated; %d events came live a second time, each after a repeated POST",
		k.total.Load(), k.retries.Load(), k.again.Load())
}

type aepKills struct {
	t                     *testing.T
	space                 *aeptest.Space
	ports                 []int
	instances             []*exec.Cmd
	sessions              [4]killedSession
	total, retries, again atomic.Int64
}

// killedSession counts events, whose seq starts at 0.
type killedSession struct {
	accepted, delivered atomic.Int64
	repeated            sync.Map // seqs that were posted more than once
}

func (k *aepKills) serve(i int) *exec.Cmd {
	cmd := exec.CommandContext(k.t.Context(), "cotalctl", "aep", "serve", k.space.LoginsFile, "--dir", k.space.Dir, "--server", k.space.URL,
		"--listen", fmt.Sprint("127.0.0.1:", k.ports[i]), "--replay", "1000000")
	var log bytes.Buffer
	cmd.Stderr = &log
	natstest.OK(k.t, cmd.Start())
	k.t.Cleanup(func() {
		if _ = cmd.Wait(); k.t.Failed() {
			k.t.Logf("instance %d, %s:\n%s", i, cmd.ProcessState, &log)
		}
	})
	return cmd
}

func (k *aepKills) await(what string, done func(s *killedSession, session int) bool) {
	for session := range k.sessions {
		what := fmt.Sprintf("%s of session %d", what, session)
		natstest.Until(k.t, what, func() bool { return done(&k.sessions[session], session) || k.t.Failed() })
		if k.t.Failed() {
			k.t.Fatal("waiting for ", what)
		}
	}
}

// awaitProgress waits until both instances are ready again and every session has new deliveries.
func (k *aepKills) awaitProgress() {
	for i := range k.ports {
		k.await(fmt.Sprint("instance ", i), func(*killedSession, int) bool { return k.call(k.t.Context(), i, "/readyz", nil, nil) == http.StatusOK })
	}
	var before [len(k.sessions)]int64
	for session := range before {
		before[session] = k.sessions[session].accepted.Load()
	}
	k.await("new deliveries", func(s *killedSession, session int) bool { return s.delivered.Load() > before[session]+100 })
}

// call sends a request and returns the status, or 0 if the connection failed. It passes each streamed event to take.
func (k *aepKills) call(ctx context.Context, instance int, path string, body []byte, take func(session int, seq int64)) int {
	method := map[bool]string{true: "GET", false: "POST"}[body == nil]
	request, _ := http.NewRequestWithContext(ctx, method, fmt.Sprint("http://127.0.0.1:", k.ports[instance], path), bytes.NewReader(body))
	request.Header = http.Header{"Authorization": {"Bearer " + k.space.Token("all")}, "Aep-Version": {"0.1"}, "Content-Type": {"application/x-ndjson"}}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	if response.StatusCode/100 == 4 {
		k.t.Errorf("%s: %s, which a client would not try again", path, response.Status)
	}
	for lines := bufio.NewReader(response.Body); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return response.StatusCode
		}
		if data, ok := strings.CutPrefix(line, "data: "); ok {
			e, err := aep.Parse([]byte(data))
			if err != nil {
				k.t.Error(err)
				return 0
			}
			take(int(e.Session[0]-'0'), e.Seq)
		}
	}
}

func (k *aepKills) emit(ctx context.Context, session int, enough *atomic.Bool) {
	s := &k.sessions[session]
	random := newKillRandom("emitter", session)
	for !enough.Load() && ctx.Err() == nil {
		first, n := s.accepted.Load(), 1+random.Int64N(20)
		var body []byte
		for seq := first; seq < first+n; seq++ {
			body = fmt.Appendf(body, `{"aep":"0.1","id":"%[2]d","type":"progress.status","time":"2026-07-03T10:00:00Z",`+
				`"source":"aep://host/%[1]d","agent":"coder","session":"%[1]d","seq":%[2]d}`+"\n", session, seq)
		}
		for k.call(ctx, random.IntN(2), "/events", body, nil) != http.StatusAccepted && ctx.Err() == nil {
			for seq := first; seq < first+n; seq++ {
				s.repeated.Store(seq, true)
			}
			k.retries.Add(1)
			time.Sleep(20 * time.Millisecond)
		}
		s.accepted.Add(n)
		k.total.Add(n)
		random.sleepUpTo(20 * time.Millisecond)
	}
}

func (k *aepKills) subscribe(ctx context.Context) {
	random := newKillRandom("subscriber", 0)
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		var from []aep.Position
		for session := range k.sessions {
			from = append(from, aep.Position{Session: fmt.Sprint(session), Seq: k.sessions[session].delivered.Load() - 1})
		}
		positions, _ := json.Marshal(from)
		k.call(ctx, random.IntN(2), "/stream?from="+url.QueryEscape(string(positions)), nil, func(session int, seq int64) {
			s := &k.sessions[session]
			if _, repeated := s.repeated.Load(seq); repeated && seq < s.delivered.Load() {
				k.again.Add(1) // §5: a redelivery must pass
			} else if !s.delivered.CompareAndSwap(seq, seq+1) && !k.t.Failed() {
				k.t.Errorf("session %d: got seq %d live, want %d", session, seq, s.delivered.Load())
			}
		})
	}
}

func (k *aepKills) checkReplay(instance int) {
	var next [len(k.sessions)]int64
	status := k.call(k.t.Context(), instance, "/stream?from=all&live=0", nil, func(session int, seq int64) {
		if seq != next[session] {
			k.t.Fatalf("session %d: got seq %d in the replay, want %d", session, seq, next[session])
		}
		next[session]++
	})
	for session, got := range next {
		if want := k.sessions[session].accepted.Load(); got != want {
			k.t.Errorf("session %d at instance %d: status %d, replayed %d events, want %d", session, instance, status, got, want)
		}
	}
}
