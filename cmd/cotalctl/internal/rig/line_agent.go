//go:build integration && unix

package rig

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
	ShellJob
	s      *PlaneShell
	Input  io.Writer
	orders int
}

// AgentLine has the members of an agent's output that the tests read.
type AgentLine struct {
	Event, Tag, Text string
	Ref              uint64
	Roster           []wire.Presence
	Error            *cotal.Error
}

func (s *PlaneShell) LineAgent(flags string) *lineAgent {
	s.Helper()
	log := natstest.Must(os.CreateTemp(s.Work, "*.log"))(s.T)
	defer log.Close()
	cmd := exec.CommandContext(s.Context(), "cotalctl", append([]string{"agent", "--lines", "--plane", s.Exchange}, strings.Fields(flags)...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.Work, log, log
	a := &lineAgent{ShellJob: ShellJob{cmd, func() string { return s.Read(filepath.Base(log.Name())) }}, s: s, Input: natstest.Must(cmd.StdinPipe())(s.T)}
	s.OK(cmd.Start())
	s.Cleanup(func() { _ = cmd.Wait() })
	s.Await(`"event": "ready"`, a.Output)
	s.LogOnFailure("agent "+flags, a.ShellJob)
	return a
}

func (a *lineAgent) Lines(event string) (found []AgentLine) {
	for text := range strings.Lines(a.Output()) {
		if line := (AgentLine{}); json.Unmarshal([]byte(text), &line) == nil && line.Event == event {
			found = append(found, line)
		}
	}
	return found
}

// try writes an input line with the given members, and returns the answer.
func (a *lineAgent) try(members string) (answer AgentLine) {
	a.s.Helper()
	a.orders++
	natstest.Must(fmt.Fprintf(a.Input, `{"tag": "t%d", %s}`+"\n", a.orders, members))(a.s.T)
	a.s.OK(json.Unmarshal([]byte(a.s.Await(fmt.Sprintf(`^.*"tag": "t%d".*}$`, a.orders), a.Output)), &answer))
	return answer
}

func (a *lineAgent) Do(members string) AgentLine {
	a.s.Helper()
	answer := a.try(members)
	if answer.Error != nil {
		a.s.Fatalf("%s: %v", members, answer.Error)
	}
	return answer
}

// Hears waits for a message, and returns its latest ref.
func (a *lineAgent) Hears(text string) (ref uint64) {
	a.s.Helper()
	a.s.Await(`"text": "`+regexp.QuoteMeta(text)+`"}$`, a.Output)
	for _, m := range a.Lines("message") {
		if m.Text == text {
			ref = m.Ref
		}
	}
	return ref
}

// WantHeard checks how often each message was printed.
func (a *lineAgent) WantHeard(want map[string]int) {
	a.s.Helper()
	got := map[string]int{}
	for _, m := range a.Lines("message") {
		got[m.Text]++
	}
	if diff := cmp.Diff(want, got); diff != "" || len(a.Lines("ready")) != 1 {
		a.s.Errorf("want one ready and these messages (-want +got):\n%s\n%s", diff, a.Output())
	}
}

// Connected waits until an input line succeeds. Call it once the old credential is refused, to wait for the new connection.
func (a *lineAgent) Connected() {
	a.s.Helper()
	cotaltest.Await(a.s.T, "the agent to connect again", func() bool { return a.try(`"roster": true`).Error == nil })
}

// LogOnFailure shows a job's output if the test fails, without the lines for answered requests and admitted logins.
func (s *PlaneShell) LogOnFailure(name string, job ShellJob) {
	s.Cleanup(func() {
		if s.Failed() {
			s.Logf("%s:\n%s", name, regexp.MustCompile(`.*\b(answered|admitted)\b.*\n`).ReplaceAllString(job.Output()+"\n", ""))
		}
	})
}

// Up runs "cotalctl up" until the test ends.
func (s *PlaneShell) Up(flags ...string) ShellJob {
	s.Helper()
	job := s.Start("cotalctl up -v --broker 127.0.0.1:-1 " + strings.Join(flags, " "))
	s.LogOnFailure("up", job)
	s.Broker = strings.Fields(s.Await(`is ready on \S+`, job.Output))[3]
	s.Exchange = regexp.MustCompile(`http://[\d.:]+`).FindString(s.Run("cotalctl principal activate sender --channel '>' --secret-out sender.secret"))
	return job
}

// counter is a program for serve --lines. It answers with the number of requests that it has had, so a new process would answer 1 again.
const counter = `n=0; while read -r line; do n=$((n+1)); id=${line#*\"id\":}; echo "{\"id\": ${id%%,*}, \"result\": {\"count\": $n}}"; done`

func (s *PlaneShell) ServeCounter(file string) ShellJob {
	s.Helper()
	s.OK(os.WriteFile(filepath.Join(s.Work, "counter.sh"), []byte(counter), 0o600))
	job := s.Start("cotalctl serve --lines --creds " + file + " --plane " + s.Exchange + " -- sh counter.sh")
	s.Await("serves", job.Output)
	s.LogOnFailure("serve", job)
	return job
}

// Count waits until the counter listens and the caller can look it up, which needs the plane and the services. Then it calls it once.
func (s *PlaneShell) Count(secret string) int {
	s.Helper()
	AwaitOneListener(s.T, s.Work, s.Broker, "com.acme.counter", "next")
	call := "cotalctl call --creds " + secret + " --plane " + s.Exchange + " com.acme.counter"
	natstest.Await(s, func() string {
		if list := s.Start(call + " --timeout 5s"); list.Wait() != nil {
			return "the list of the counter's commands: " + list.Output()
		}
		return ""
	})
	var result struct{ Count int }
	s.OK(json.Unmarshal([]byte(s.Run(call+" next --timeout "+Patience.String())), &result))
	return result.Count
}

// AwaitOneListener waits until the server of the space directory in work has exactly one subscription for an endpoint's command.
func AwaitOneListener(t *testing.T, work, url, endpoint, command string) {
	t.Helper()
	nc := ConnectWith(t, url, filepath.Join(work, ".cotal", "creds", "doctor.creds"))
	defer nc.Close()
	prefix := cotaltest.Name.Subject("ep", string(ep.One), ep.Token(endpoint), command) + "."
	natstest.Until(t, "exactly one subscription below "+prefix, func() bool {
		reply := natstest.Must(nc.Request("$SYS.REQ.SERVER.PING.CONNZ", []byte(`{"subscriptions":true}`), Patience))(t)
		return strings.Count(string(reply.Data), `"`+prefix) == 1
	})
}

func (s *PlaneShell) Say(to, text string) {
	s.Helper()
	s.Run(fmt.Sprintf("cotalctl say --creds sender.secret --plane %s %s %s", s.Exchange, to, text))
}
