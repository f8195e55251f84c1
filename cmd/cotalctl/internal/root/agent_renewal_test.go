//go:build integration && unix

package root

import (
	"fmt"
	"strings"
	"testing"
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
