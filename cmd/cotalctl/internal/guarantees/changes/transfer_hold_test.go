//go:build integration && unix

package changes

import (
	"bufio"
	"io"
	"net"
	"os/exec"
	"strings"
	"sync"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file stops a run at a chosen point, by a relay in front of the target.

// transferPoint is reached when the run has sent lines that fit all of these, in this order. The target does not get the last line.
type transferPoint struct {
	name  string
	lines []func(line string) bool
}

func transferAt(name string, lines ...func(string) bool) transferPoint {
	return transferPoint{name, lines}
}

var (
	transferFirstPush   = transferAt("at the first push", transferRequest("CLAIMS.UPDATE"))
	transferFirstStream = transferAt("at the first stream", transferRequest("STREAM.RESTORE.ORDERS"))
	transferUnproven    = transferAt("before a stream is checked", transferRequest("STREAM.RESTORE.ORDERS"), transferRequest("STREAM.INFO"))
	transferLastStream  = transferAt("at the last stream", transferRequest("STREAM.RESTORE.COPY"))
	transferCopied      = transferAt("after the copy", transferRequest("STREAM.RESTORE.COPY"), transferRequest("CLAIMS.LOOKUP"))
	transferOpening     = transferAt("at the opening", transferOpens)
)

func transferRequest(subject string) func(string) bool {
	return func(line string) bool { return strings.Contains(line, "PUB ") && strings.Contains(line, subject) }
}

// transferOpens reports whether the line is the JWT with which shop admits clients.
func transferOpens(line string) bool {
	token := strings.TrimSpace(line)
	claims, err := jwt.DecodeAccountClaims(token)
	return err == nil && claims.Name == "shop" && !keydir.BlocksConnections(token)
}

// transferHeld is a run that waits for the target.
type transferHeld struct {
	scene   *transferScene
	process *exec.Cmd
	stderr  strings.Builder
	reached chan struct{}
	passes  chan bool // says whether the target gets the line that is held
	ended   chan struct{}

	mu    sync.Mutex
	ahead []func(string) bool
}

// holdAt starts the command as a process, and returns when it has reached the point.
func (s *transferScene) holdAt(point transferPoint) *transferHeld {
	s.Helper()
	h := &transferHeld{scene: s, ahead: point.lines, reached: make(chan struct{}), passes: make(chan bool, 1), ended: make(chan struct{})}
	s.to.url = "nats://" + rig.ServeEach(s.T.T, h.relay)
	h.process = exec.CommandContext(s.Context(), "cotalctl", s.command()...)
	h.process.Stderr = &h.stderr
	natstest.OK(s, h.process.Start())
	go func() {
		_ = h.process.Wait() // result reads the exit code
		close(h.ended)
	}()
	s.Cleanup(func() {
		close(h.passes)
		<-h.ended
	})
	select {
	case <-h.reached:
	case <-h.ended:
		s.Fatalf("the run was not held %s: %s", point.name, h.result())
	}
	return h
}

func (h *transferHeld) relay(client net.Conn) {
	defer client.Close()
	target, err := net.Dial("tcp", strings.TrimPrefix(h.scene.to.servers.URL(), "nats://"))
	if err != nil {
		return
	}
	defer target.Close()
	go func() { _, _ = io.Copy(client, target) }()
	lines := bufio.NewReader(client)
	for {
		line, err := lines.ReadString('\n')
		if err != nil {
			return
		}
		if h.isLast(line) {
			close(h.reached)
			if !<-h.passes {
				return
			}
		}
		if _, err := io.WriteString(target, line); err != nil {
			return
		}
	}
}

// isLast reports whether the run reaches its point with this line.
func (h *transferHeld) isLast(line string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.ahead) == 0 || !h.ahead[0](line) {
		return false
	}
	h.ahead = h.ahead[1:]
	return len(h.ahead) == 0
}

func (h *transferHeld) result() transferResult {
	<-h.ended
	return transferResult{code: h.process.ProcessState.ExitCode(), stderr: h.stderr.String()}
}

func (h *transferHeld) kill() {
	natstest.OK(h.scene, h.process.Process.Kill())
	<-h.ended
}

// pass gives the target the line that is held, and waits for the end of the run.
func (h *transferHeld) pass() transferResult {
	h.passes <- true
	return h.result()
}

// cut closes the connection that is held, and waits for the end of the run.
func (h *transferHeld) cut() transferResult {
	h.passes <- false
	return h.result()
}

func (s *transferScene) killAt(point transferPoint) {
	s.Helper()
	held := s.holdAt(point)
	held.kill()
	held.cut()
}
