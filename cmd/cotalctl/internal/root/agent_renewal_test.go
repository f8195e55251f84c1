//go:build integration && unix

package root_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestRenewedFile lets the files of an agent and an endpoint expire. A process whose file was renewed goes on, and the others exit.
func TestRenewedFile(t *testing.T) {
	s := rig.NewPlaneShell(t)
	s.Up()
	const ttl = " --ttl 8s"
	s.Run("cotalctl endpoint add com.acme.counter next")
	s.Run("cotalctl principal activate caller --call com.acme.counter --secret-out caller.secret")
	s.Say("team", "history")

	s.Run("cotalctl principal activate ann --channel team -o ann.creds" + ttl)
	ann := s.LineAgent("--creds ann.creds")
	s.Run("cotalctl principal activate ann -o ann.creds")
	s.Run("cotalctl endpoint add com.acme.counter -o counter.creds" + ttl)
	served := s.ServeCounter("counter.creds")
	s.Run("cotalctl endpoint add com.acme.counter -o counter.creds")
	before := s.Count("caller.secret")

	s.Run("cotalctl principal activate ben -o ben.creds" + ttl)
	swapped := s.LineAgent("--creds ben.creds")
	s.Run("cotalctl principal activate eva -o ben.creds")
	s.Run("cotalctl endpoint add com.acme.idle next -o idle.creds" + ttl)
	idle := s.ServeCounter("idle.creds")
	s.Run("cotalctl principal activate joe -o joe.creds" + ttl)
	unchanged := s.LineAgent("--creds joe.creds")

	s.Ends(swapped.ShellJob, 3, "ben.creds now belongs to another principal")
	s.Ends(idle, 3, "idle.creds")
	s.Ends(unchanged.ShellJob, 3, "joe.creds") // the last file to expire
	ann.Connected()
	s.Say("team", "afterwards")
	s.Say("@ann", "direct")
	ann.Hears("afterwards")
	ann.Hears("direct")
	ann.WantHeard(map[string]int{"history": 1, "afterwards": 1, "direct": 1})
	if after := s.Count("caller.secret"); after <= before || served.Output() != "com.acme.counter serves next" {
		t.Errorf("the program has counted %d and then %d, want the same process and no further output:\n%s", before, after, served.Output())
	}
	if warnings := ann.Lines("warning"); len(warnings) > 0 {
		t.Errorf("a renewed file needs no warning:\n%s", ann.Output())
	}
}

// TestWorkOutlivesAFetchedFile keeps an action running and a task unacknowledged until the credentials that began them have expired.
func TestWorkOutlivesAFetchedFile(t *testing.T) {
	s := rig.NewPlaneShell(t)
	up := s.Up("--ttl 6s")
	for name, text := range map[string]string{
		"ship.yaml": "endpoint: com.acme.ship\ncommands: [{name: deploy, action: true}]\n",
		"deploy.sh": "echo start >>runs; read -r result <release; echo $result\n",
		"runs":      "",
	} {
		s.OK(os.WriteFile(filepath.Join(s.Work, name), []byte(text), 0o600))
	}
	s.Run("mkfifo release")
	s.Run("cotalctl endpoint add -f ship.yaml --invite ship.invite")
	s.Run("cotalctl principal activate ann --role reviewer --invite ann.invite")
	s.Run("cotalctl principal activate dana --call com.acme.ship --invite dana.invite")
	served := s.Start("cotalctl serve --creds ship.invite -- sh deploy.sh")
	s.Await("serves", served.Output)
	ann := s.LineAgent("--creds ann.invite --manual-ack")
	call := s.Start("cotalctl call --creds dana.invite com.acme.ship deploy")
	s.Await("start", func() string { return s.Read("runs") })
	s.Say("%reviewer", "held")
	held := ann.Hears("held")

	// A connection fetches its next file in the last quarter of a file's time. So after two more, the present one has expired.
	before := len(up.Output())
	natstest.Await(s, func() string {
		fetches := map[string]int{}
		renewed := 0
		for _, m := range fetchedFor.FindAllStringSubmatch(up.Output()[before:], -1) {
			if fetches[m[1]]++; fetches[m[1]] == 2 {
				renewed++
			}
		}
		if renewed < 3 {
			return fmt.Sprint("two more files each for serve, agent and call, after ", fetches)
		}
		return ""
	})

	s.Start("echo 42 >release")
	s.Ends(call, 0, "\n42")
	ann.Do(fmt.Sprint(`"ack": `, held))
	s.Say("%reviewer", "next")
	ann.Hears("next")
	ann.WantHeard(map[string]int{"held": 1, "next": 1})
	if runs := s.Read("runs"); runs != "start" {
		t.Errorf("want one start of the action, got %q", runs)
	}
	if len(ann.Lines("warning")) > 0 || served.Output() != "com.acme.ship serves deploy" {
		t.Errorf("a renewal needs no warning:\n%s\n%s", ann.Output(), served.Output())
	}
}

// TestHeldMessageIsPrintedOnce has the broker repeat a held message on the same connection, as a failed read does.
func TestHeldMessageIsPrintedOnce(t *testing.T) {
	s := rig.NewPlaneShell(t)
	s.Up()
	s.Run("cotalctl principal activate ann -o ann.creds")
	ann := s.LineAgent("--creds ann.creds --manual-ack")
	s.Say("@ann", "held")
	held := ann.Hears("held")

	twin := natstest.Must(cotal.Connect(s.Broker, cotal.CredentialsFile(filepath.Join(s.Work, "ann.creds"))))(t)
	defer twin.Close()
	direct := store.Durable{Stream: "DM_main", Name: "dm_" + twin.Self().Dash()}
	nc := s.Online("ann.creds")
	s.OK(nc.Publish(direct.AckSubject(1, 1), []byte(store.Nak)))
	s.OK(nc.Flush())
	s.Say("@ann", "next")
	ann.Hears("next")
	ann.WantHeard(map[string]int{"held": 1, "next": 1})

	ann.Do(fmt.Sprint(`"nak": `, held))
	cotaltest.Await(t, "the message that was given back", func() bool { return ann.Hears("held") != held })
	ann.WantHeard(map[string]int{"held": 2, "next": 1})
}

// fetchedFor matches the plane's log of a credential file that a secret has fetched.
var fetchedFor = regexp.MustCompile(`answered .*route=/v1/credentials .*principal=(\S+)`)

// TestSecretOutlivesKeys refuses the fetched files of an agent and an endpoint in two ways. Both go on where they were, as does the plane.
func TestSecretOutlivesKeys(t *testing.T) {
	s := rig.NewPlaneShell(t)
	s.Up()
	s.Run("cotalctl endpoint add com.acme.counter next --secret-out counter.secret")
	s.Run("cotalctl principal activate ann --channel stays,left --read 'joined.>' --call com.acme.counter --secret-out ann.secret")
	s.Run("cotalctl principal activate ben --secret-out ben.secret")
	s.Say("stays", "history")
	s.ServeCounter("counter.secret")
	ann := s.LineAgent("--creds ann.secret --manual-ack --channel stays,left")
	ben := s.LineAgent("--creds ben.secret")
	s.Run("cotalctl principal activate coder --secret-out coder.secret")
	coder := startMCP(t, s.Work, "--creds", "coder.secret", "--plane", s.Exchange).connected()
	defer coder.close()
	ann.Do(`"join": "joined.later"`)
	ann.Do(`"leave": "left"`)
	ann.Do(`"status": "working", "activity": "reading"`)
	ann.Do(fmt.Sprint(`"ack": `, ann.Hears("history")))
	heard, counted := map[string]int{"history": 1}, s.Count("ann.secret")

	for round, commands := range [][]string{{"rotate signing-key", "rotate signing-key --remove-old"}, {"revoke '*'"}} {
		text := func(word string) string { return fmt.Sprint(word, round) }
		s.Say("@ann", text("acknowledged"))
		ann.Do(fmt.Sprint(`"ack": `, ann.Hears(text("acknowledged"))))
		s.Say("@ann", text("held"))
		held := ann.Hears(text("held"))
		for _, command := range commands {
			s.Run("cotalctl " + command)
		}
		if n := s.Count("ann.secret"); n <= counted {
			t.Errorf("%s: the program has counted %d and then %d, want the same process", commands, counted, n)
		}
		ann.Connected()
		ben.Connected()
		s.Say("@coder", text("direct"))
		coder.hearsAfterOutage("@coder sender: " + text("direct"))
		s.Say("left", text("left"))
		for _, to := range []string{"@ann", "stays", "joined.later"} {
			s.Say(to, text(to))
			ann.Do(fmt.Sprint(`"ack": `, ann.Hears(text(to))))
			heard[text(to)] = 1
		}
		ann.Do(fmt.Sprint(`"ack": `, held))
		heard[text("acknowledged")], heard[text("held")] = 1, 1
		ann.WantHeard(heard)
		var roster string // a presence that has expired during the reconnect returns with the next heartbeat
		natstest.Until(t, "ann to be present", func() bool {
			roster = rig.AsJSON(t, ben.Do(`"roster": true`).Roster)
			return strings.Contains(roster, `"name":"ann"`)
		})
		if !strings.Contains(roster, `"status":"working","activity":"reading"`) {
			t.Errorf("%s: ann has lost her status: %s", commands, roster)
		}
	}
}
