//go:build integration && unix

package root

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// lineAgent is a running "cotalctl agent --lines" whose standard input stays open.
type lineAgent struct {
	shellJob
	s      *planeShell
	input  io.Writer
	orders int
}

// agentLine has the members of an agent's output that the tests read.
type agentLine struct {
	Event, Tag, Text string
	Ref              uint64
	Roster           []wire.Presence
	Error            *cotal.Error
}

func (s *planeShell) lineAgent(flags string) *lineAgent {
	s.Helper()
	log := natstest.Must(os.CreateTemp(s.work, "*.log"))(s.T)
	defer log.Close()
	cmd := exec.CommandContext(s.Context(), "cotalctl", append([]string{"agent", "--lines", "--plane", s.exchange}, strings.Fields(flags)...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.work, log, log
	a := &lineAgent{shellJob: shellJob{cmd, func() string { return s.read(filepath.Base(log.Name())) }}, s: s, input: natstest.Must(cmd.StdinPipe())(s.T)}
	s.ok(cmd.Start())
	s.Cleanup(func() { _ = cmd.Wait() })
	s.await(`"event": "ready"`, a.output)
	s.logOnFailure("agent "+flags, a.shellJob)
	return a
}

func (a *lineAgent) lines(event string) (found []agentLine) {
	for text := range strings.Lines(a.output()) {
		if line := (agentLine{}); json.Unmarshal([]byte(text), &line) == nil && line.Event == event {
			found = append(found, line)
		}
	}
	return found
}

// try writes an input line with the given members, and returns the answer.
func (a *lineAgent) try(members string) (answer agentLine) {
	a.s.Helper()
	a.orders++
	natstest.Must(fmt.Fprintf(a.input, `{"tag": "t%d", %s}`+"\n", a.orders, members))(a.s.T)
	a.s.ok(json.Unmarshal([]byte(a.s.await(fmt.Sprintf(`^.*"tag": "t%d".*}$`, a.orders), a.output)), &answer))
	return answer
}

func (a *lineAgent) do(members string) agentLine {
	a.s.Helper()
	answer := a.try(members)
	if answer.Error != nil {
		a.s.Fatalf("%s: %v", members, answer.Error)
	}
	return answer
}

// hears waits for a message, and returns its latest ref.
func (a *lineAgent) hears(text string) (ref uint64) {
	a.s.Helper()
	a.s.await(`"text": "`+regexp.QuoteMeta(text)+`"}$`, a.output)
	for _, m := range a.lines("message") {
		if m.Text == text {
			ref = m.Ref
		}
	}
	return ref
}

// wantHeard checks how often each message was printed.
func (a *lineAgent) wantHeard(want map[string]int) {
	a.s.Helper()
	got := map[string]int{}
	for _, m := range a.lines("message") {
		got[m.Text]++
	}
	if diff := cmp.Diff(want, got); diff != "" || len(a.lines("ready")) != 1 {
		a.s.Errorf("want one ready and these messages (-want +got):\n%s\n%s", diff, a.output())
	}
}

// connected waits until an input line succeeds. Call it once the old credential is refused, to wait for the new connection.
func (a *lineAgent) connected() {
	a.s.Helper()
	cotaltest.Await(a.s.T, "the agent to connect again", func() bool { return a.try(`"roster": true`).Error == nil })
}

// logOnFailure shows a job's output if the test fails, without the lines for answered requests and admitted logins.
func (s *planeShell) logOnFailure(name string, job shellJob) {
	s.Cleanup(func() {
		if s.Failed() {
			s.Logf("%s:\n%s", name, regexp.MustCompile(`.*\b(answered|admitted)\b.*\n`).ReplaceAllString(job.output()+"\n", ""))
		}
	})
}

// up runs "cotalctl up" until the test ends.
func (s *planeShell) up(flags ...string) shellJob {
	s.Helper()
	job := s.start("cotalctl up -v --broker 127.0.0.1:-1 " + strings.Join(flags, " "))
	s.logOnFailure("up", job)
	s.broker = strings.Fields(s.await(`is ready on \S+`, job.output))[3]
	s.exchange = regexp.MustCompile(`http://[\d.:]+`).FindString(s.run("cotalctl principal activate sender --channel '>' --secret-out sender.secret"))
	return job
}

// counter is a program for serve --lines. It answers with the number of requests that it has had, so a new process would answer 1 again.
const counter = `n=0; while read -r line; do n=$((n+1)); id=${line#*\"id\":}; echo "{\"id\": ${id%%,*}, \"result\": {\"count\": $n}}"; done`

func (s *planeShell) serveCounter(file string) shellJob {
	s.Helper()
	s.ok(os.WriteFile(filepath.Join(s.work, "counter.sh"), []byte(counter), 0o600))
	job := s.start("cotalctl serve --lines --creds " + file + " --plane " + s.exchange + " -- sh counter.sh")
	s.await("serves", job.output)
	s.logOnFailure("serve", job)
	return job
}

// count waits until the counter listens and the caller can look it up, which needs the plane and the services. Then it calls it once.
func (s *planeShell) count(secret string) int {
	s.Helper()
	awaitOneListener(s.T, s.work, s.broker, "com.acme.counter", "next")
	call := "cotalctl call --creds " + secret + " --plane " + s.exchange + " com.acme.counter"
	natstest.Await(s, func() string {
		if list := s.start(call + " --timeout 5s"); list.Wait() != nil {
			return "the list of the counter's commands: " + list.output()
		}
		return ""
	})
	var result struct{ Count int }
	s.ok(json.Unmarshal([]byte(s.run(call+" next --timeout "+patience.String())), &result))
	return result.Count
}

// awaitOneListener waits until the server of the space directory in work has exactly one subscription for an endpoint's command.
func awaitOneListener(t *testing.T, work, url, endpoint, command string) {
	t.Helper()
	nc := connectWith(t, url, filepath.Join(work, ".cotal", "creds", "doctor.creds"))
	defer nc.Close()
	prefix := cotaltest.Name.Subject("ep", string(ep.One), ep.Token(endpoint), command) + "."
	natstest.Until(t, "exactly one subscription below "+prefix, func() bool {
		reply := natstest.Must(nc.Request("$SYS.REQ.SERVER.PING.CONNZ", []byte(`{"subscriptions":true}`), patience))(t)
		return strings.Count(string(reply.Data), `"`+prefix) == 1
	})
}

func (s *planeShell) say(to, text string) {
	s.Helper()
	s.run(fmt.Sprintf("cotalctl say --creds sender.secret --plane %s %s %s", s.exchange, to, text))
}
