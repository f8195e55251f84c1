//go:build integration

package writers

import (
	"bytes"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// The places where a command stands still.
const (
	gateConnect = "connect" // it has read the record
	gateLookUp  = "look-up"
	gateAnswer  = "answer" // the servers have answered a look-up
	gatePush    = "push"   // it has committed
	gateTurn    = "turn"   // it may be waiting for another command that pushes
)

type gateVerdict string

const (
	passes      gateVerdict = "passes"
	isCut       gateVerdict = "fails, and ends the command"
	losesAnswer gateVerdict = "arrives, and ends the command"
)

// writerLane relays one command at a time to a server, and holds it at the gates.
type writerLane struct {
	url, to  string
	arrivals chan string
	verdicts chan gateVerdict
	gating   atomic.Bool // a command uses the lane
	cut      atomic.Bool
	greeted  atomic.Bool
	marked   atomic.Bool // its command has asked for the turn to push

	turn  sync.Mutex // one connection at a time stands at a gate
	mu    sync.Mutex
	conns []net.Conn // to the command
}

func newWriterLane(t testing.TB, to string) *writerLane {
	l := &writerLane{to: to, arrivals: make(chan string), verdicts: make(chan gateVerdict)}
	l.url = "nats://" + rig.ServeEach(t, l.relay)
	return l
}

func (l *writerLane) relay(client net.Conn) {
	defer client.Close()
	upstream, err := net.Dial("tcp", l.to)
	if err != nil {
		return
	}
	defer upstream.Close()
	l.mu.Lock()
	l.conns = append(l.conns, client)
	l.mu.Unlock()
	var asked atomic.Bool
	go func() {
		l.copy(client, upstream, func(data []byte) string {
			if bytes.Contains(data, []byte("MSG ")) && asked.Swap(false) {
				return gateAnswer
			}
			return ""
		})
		client.Close()
		_, _ = io.Copy(io.Discard, upstream) // until the server has read all, and closes
	}()
	l.copy(upstream, client, func(data []byte) string {
		if bytes.Contains(data, []byte("-cotalctl-pushes-")) {
			l.marked.Store(true)
		}
		switch {
		case bytes.HasPrefix(data, []byte("CONNECT ")) && !l.greeted.Swap(true):
			return gateConnect
		case bytes.Contains(data, []byte("PUB $SYS.REQ.CLAIMS.UPDATE")):
			return gatePush
		case bytes.Contains(data, []byte(".CLAIMS.LOOKUP ")):
			asked.Store(true)
			return gateLookUp
		}
		return ""
	})
}

func (l *writerLane) copy(to, from net.Conn, gateOf func([]byte) string) {
	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil || l.cut.Load() {
			return
		}
		verdict := l.stand(gateOf(buffer[:n]))
		if verdict != isCut {
			_, _ = to.Write(buffer[:n]) // the next read fails too
		}
		if verdict != passes {
			l.end()
			return
		}
	}
}

func (l *writerLane) stand(gate string) gateVerdict {
	if gate == "" || !l.gating.Load() {
		return passes
	}
	l.turn.Lock()
	defer l.turn.Unlock()
	l.arrivals <- gate
	return <-l.verdicts
}

// end closes the command's connections.
func (l *writerLane) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, conn := range l.conns {
		conn.Close()
	}
	l.conns = nil
}

// writerRun is a step that has begun.
type writerRun struct {
	step  writerStep
	lane  *writerLane
	gate  string
	ended bool
	done  func(code int) // updates the model
	exit  chan int
	said  *lockWatch
}

// lockWatch collects a command's output, and notices when it says that it waits for a lock.
type lockWatch struct {
	natstest.Log
	waits chan struct{}
}

func (l *lockWatch) Write(text []byte) (int, error) {
	if s := string(text); strings.Contains(s, "waiting up to") && strings.Contains(s, " lock") {
		select {
		case l.waits <- struct{}{}:
		default:
		}
	}
	return l.Log.Write(text)
}

// start begins a step, and returns when it stands at its first gate or has ended.
func (w *writerWorld) start(s writerStep, lane *writerLane) *writerRun {
	r := &writerRun{step: s, lane: lane, exit: make(chan int, 1), said: &lockWatch{waits: make(chan struct{}, 1)}}
	w.note("%s begins", s.name)
	lane.greeted.Store(false)
	lane.gating.Store(true)
	var do func(io.Writer) int
	do, r.done = s.begin(w, lane.url)
	go func() { r.exit <- do(r.said) }()
	w.await(r)
	return r
}

var wrongKey = regexp.MustCompile("still accepts users of the old key|rejects users of the new key")

// await returns when a command stands at a gate or has ended. Beside one that has the turn to push, it may do neither.
func (w *writerWorld) await(r *writerRun) {
	inLine := func() bool {
		return slices.ContainsFunc(w.lanes, func(l *writerLane) bool { return l != r.lane && l.marked.Load() })
	}
	for end := time.Now().Add(2 * rig.Patience); !w.arrives(r, inLine); {
		if inLine() {
			r.gate = gateTurn
			return
		}
		if time.Now().After(end) {
			w.fail("%s hangs:\n%s", r.step.name, r.said.String())
		}
	}
}

func (w *writerWorld) arrives(r *writerRun, inLine func() bool) bool {
	select {
	case r.gate = <-r.lane.arrivals:
	case code := <-r.exit:
		r.ended = true
		w.note("%s exits with %d\n%s", r.step.name, code, r.said.String())
		// A revocation's late push brings the old keys back until it has read again, and a rotation must then say so.
		truthful := r.step.command == "rotate signing-key" && wrongKey.MatchString(r.said.String())
		if code != 0 && !w.faults && !w.unsteady && !truthful {
			w.fail("4: %s must succeed", r.step.name)
		}
		w.faults = w.faults || code != 0
		r.lane.gating.Store(false)
		r.lane.end()
		r.lane.marked.Store(false)
		r.lane.cut.Store(false)
		r.done(code)
	case <-r.said.waits:
		if r.gate != gateTurn && !inLine() {
			w.fail("4: %s waits for a command that stands still", r.step.name)
		}
		return false
	case <-time.After(20 * time.Millisecond):
		return false
	}
	return true
}
