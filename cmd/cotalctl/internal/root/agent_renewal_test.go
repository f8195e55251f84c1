//go:build integration && unix

package root

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestRenewedFile lets the files of an agent and an endpoint expire. A process whose file was renewed goes on, and the others exit.
func TestRenewedFile(t *testing.T) {
	s := newPlaneShell(t)
	s.up()
	const ttl = " --ttl 8s"
	s.run("cotalctl endpoint add com.acme.counter next")
	s.run("cotalctl principal activate caller --call com.acme.counter --secret-out caller.secret")
	s.say("team", "history")

	s.run("cotalctl principal activate ann --channel team -o ann.creds" + ttl)
	ann := s.lineAgent("--creds ann.creds")
	s.run("cotalctl principal activate ann -o ann.creds")
	s.run("cotalctl endpoint add com.acme.counter -o counter.creds" + ttl)
	served := s.serveCounter("counter.creds")
	s.run("cotalctl endpoint add com.acme.counter -o counter.creds")
	before := s.count("caller.secret")

	s.run("cotalctl principal activate ben -o ben.creds" + ttl)
	swapped := s.lineAgent("--creds ben.creds")
	s.run("cotalctl principal activate eva -o ben.creds")
	s.run("cotalctl endpoint add com.acme.idle next -o idle.creds" + ttl)
	idle := s.serveCounter("idle.creds")
	s.run("cotalctl principal activate joe -o joe.creds" + ttl)
	unchanged := s.lineAgent("--creds joe.creds")

	s.ends(swapped.shellJob, 3, "ben.creds now belongs to another principal")
	s.ends(idle, 3, "idle.creds")
	s.ends(unchanged.shellJob, 3, "joe.creds") // the last file to expire
	ann.connected()
	s.say("team", "afterwards")
	s.say("@ann", "direct")
	ann.hears("afterwards")
	ann.hears("direct")
	ann.wantHeard(map[string]int{"history": 1, "afterwards": 1, "direct": 1})
	if after := s.count("caller.secret"); after <= before || served.output() != "com.acme.counter serves next" {
		t.Errorf("the program has counted %d and then %d, want the same process and no further output:\n%s", before, after, served.output())
	}
	if warnings := ann.lines("warning"); len(warnings) > 0 {
		t.Errorf("a renewed file needs no warning:\n%s", ann.output())
	}
}

// TestWorkOutlivesAFetchedFile keeps an action running and a task unacknowledged until the credentials that began them have expired.
func TestWorkOutlivesAFetchedFile(t *testing.T) {
	s := newPlaneShell(t)
	up := s.up("--ttl 6s")
	for name, text := range map[string]string{
		"ship.yaml": "endpoint: com.acme.ship\ncommands: [{name: deploy, action: true}]\n",
		"deploy.sh": "echo start >>runs; read -r result <release; echo $result\n",
		"runs":      "",
	} {
		s.ok(os.WriteFile(filepath.Join(s.work, name), []byte(text), 0o600))
	}
	s.run("mkfifo release")
	s.run("cotalctl endpoint add -f ship.yaml --invite ship.invite")
	s.run("cotalctl principal activate ann --role reviewer --invite ann.invite")
	s.run("cotalctl principal activate dana --call com.acme.ship --invite dana.invite")
	served := s.start("cotalctl serve --creds ship.invite -- sh deploy.sh")
	s.await("serves", served.output)
	ann := s.lineAgent("--creds ann.invite --manual-ack")
	call := s.start("cotalctl call --creds dana.invite com.acme.ship deploy")
	s.await("start", func() string { return s.read("runs") })
	s.say("%reviewer", "held")
	held := ann.hears("held")

	// A connection fetches its next file in the last quarter of a file's time. So after two more, the present one has expired.
	before := len(up.output())
	natstest.Await(s, func() string {
		fetches := map[string]int{}
		renewed := 0
		for _, m := range fetchedFor.FindAllStringSubmatch(up.output()[before:], -1) {
			if fetches[m[1]]++; fetches[m[1]] == 2 {
				renewed++
			}
		}
		if renewed < 3 {
			return fmt.Sprint("two more files each for serve, agent and call, after ", fetches)
		}
		return ""
	})

	s.start("echo 42 >release")
	s.ends(call, 0, "\n42")
	ann.do(fmt.Sprint(`"ack": `, held))
	s.say("%reviewer", "next")
	ann.hears("next")
	ann.wantHeard(map[string]int{"held": 1, "next": 1})
	if runs := s.read("runs"); runs != "start" {
		t.Errorf("want one start of the action, got %q", runs)
	}
	if len(ann.lines("warning")) > 0 || served.output() != "com.acme.ship serves deploy" {
		t.Errorf("a renewal needs no warning:\n%s\n%s", ann.output(), served.output())
	}
}

// fetchedFor matches the plane's log of a credential file that a secret has fetched.
var fetchedFor = regexp.MustCompile(`answered .*route=/v1/credentials .*principal=(\S+)`)

// TestSecretOutlivesKeys refuses the fetched files of an agent and an endpoint in two ways. Both go on where they were, as does the plane.
func TestSecretOutlivesKeys(t *testing.T) {
	s := newPlaneShell(t)
	s.up()
	s.run("cotalctl endpoint add com.acme.counter next --secret-out counter.secret")
	s.run("cotalctl principal activate ann --channel stays,left --read 'joined.>' --call com.acme.counter --secret-out ann.secret")
	s.run("cotalctl principal activate ben --secret-out ben.secret")
	s.say("stays", "history")
	s.serveCounter("counter.secret")
	ann, ben := s.lineAgent("--creds ann.secret --manual-ack --channel stays,left"), s.lineAgent("--creds ben.secret")
	s.run("cotalctl principal activate coder --secret-out coder.secret")
	coder := startMCP(t, s.work, "--creds", "coder.secret", "--plane", s.exchange).connected()
	defer coder.close()
	ann.do(`"join": "joined.later"`)
	ann.do(`"leave": "left"`)
	ann.do(`"status": "working", "activity": "reading"`)
	ann.do(fmt.Sprint(`"ack": `, ann.hears("history")))
	heard, counted := map[string]int{"history": 1}, s.count("ann.secret")

	for round, commands := range [][]string{{"rotate signing-key", "rotate signing-key --remove-old"}, {"revoke '*'"}} {
		text := func(word string) string { return fmt.Sprint(word, round) }
		s.say("@ann", text("acknowledged"))
		ann.do(fmt.Sprint(`"ack": `, ann.hears(text("acknowledged"))))
		s.say("@ann", text("held"))
		held := ann.hears(text("held"))
		for _, command := range commands {
			s.run("cotalctl " + command)
		}
		if n := s.count("ann.secret"); n <= counted {
			t.Errorf("%s: the program has counted %d and then %d, want the same process", commands, counted, n)
		}
		ann.connected()
		ben.connected()
		s.say("@coder", text("direct"))
		coder.hears("@coder sender: " + text("direct"))
		s.say("left", text("left"))
		for _, to := range []string{"@ann", "stays", "joined.later"} {
			s.say(to, text(to))
			ann.do(fmt.Sprint(`"ack": `, ann.hears(text(to))))
			heard[text(to)] = 1
		}
		ann.do(fmt.Sprint(`"ack": `, held))
		heard[text("acknowledged")], heard[text("held")] = 1, 1
		ann.wantHeard(heard)
		if roster := asJSON(t, ben.do(`"roster": true`).Roster); !strings.Contains(roster, `"status":"working"`) || !strings.Contains(roster, "reading") {
			t.Errorf("%s: ann has lost her status: %s", commands, roster)
		}
	}
}
