//go:build integration && clients && linux

package signers_test

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// change is a command that needs the agent. It is offered exactly the keys that docs/signers.md promises.
type change struct {
	name    string
	fresh   bool // it makes the directory; otherwise shop.yaml is applied first, with the first keys
	shared  bool // in a state in git
	prepare func(s *site, keys sshagent.Keys)
	line    string
	takes   int    // so many of the next keys
	least   int    // signatures
	total   int    // the keys that the JWTs name afterwards
	again   string // the run that must then change nothing; the default is apply
	check   func(s *site)
}

// first is the number of keys of the directory that a change finds.
const first = operatorKeys + shopKeys

// changes returns the commands to test. With the build tag long, it repeats them in a shared state.
func changes() []change {
	all := []change{
		{name: "first apply", fresh: true, line: applyShop + allKinds, takes: first, least: 5, total: 4},
		{name: "provision space", fresh: true, line: "provision space main" + allKinds, takes: operatorKeys + cotalKeys, least: 7,
			total: 7, again: "provision space main",
			check: func(s *site) {
				s.run(0, mintAgent+"a.creds")
				s.enforces(verdicts{"a.creds " + agentSubject: allowed, "a.creds other": forbidden})
			}},
		{name: "later apply", line: applyShop, takes: 2, least: 3, total: 6,
			prepare: func(s *site, _ sshagent.Keys) {
				s.write("bob.creds", s.read("creds/web.bob.creds"))
				s.write("shop.yaml", shop("alice, carol", "job: {publish: jobs}", "ops: {account: system, request: $SYS.REQ.SERVER.PING}"))
				s.commit()
			},
			check: func(s *site) {
				s.run(0, "mint job -o job.creds")
				s.run(0, "mint ops -o ops.creds")
				s.enforces(verdicts{"bob.creds chat.bob": refused, "creds/web.carol.creds chat.carol": allowed, "job.creds jobs": allowed,
					"job.creds chat.bob": forbidden, "ops.creds $SYS.REQ.SERVER.PING": allowed, "ops.creds jobs": forbidden})
			}},
		{name: "mint", line: "mint web --set user=erin -o erin.creds", least: 1, total: 4,
			check: func(s *site) {
				s.enforces(verdicts{"erin.creds chat.erin": allowed, "erin.creds chat.bob": forbidden})
			}},
		{name: "revoke", line: "revoke web.bob", least: 1, total: 4,
			check: func(s *site) { s.enforces(verdicts{"creds/web.bob.creds chat.bob": refused}) }},
		{name: "rotate signing-key", line: "rotate signing-key", takes: 1, least: 1, total: 5, again: "rotate signing-key"},
		{name: "remove-old", line: "rotate signing-key --remove-old", least: 1, total: 4, again: "rotate signing-key --remove-old",
			prepare: func(s *site, keys sshagent.Keys) { s.run(0, "rotate signing-key"+s.offer(keys[first:first+1])) }},
		{name: "rotate operator", line: "rotate operator --offline", takes: 1, least: 4, total: 4,
			prepare: func(s *site, _ sshagent.Keys) { s.stop() }},
	}
	for _, c := range all {
		if tier.Long && !c.fresh {
			c.name, c.shared = c.name+" in git", true
			all = append(all, c)
		}
	}
	return all
}

func (c change) offered(keys sshagent.Keys) sshagent.Keys {
	if c.fresh {
		return keys[:c.takes]
	}
	return keys[first : first+c.takes]
}

// setUp returns a site that is ready for the change, and the whole command.
func (c change) setUp(t *testing.T, socket string, keys sshagent.Keys) (*site, string) {
	s := newSite(t, socket)
	s.shared = c.shared
	if !c.fresh {
		s.begin(s.offer(keys[:first]) + allKinds)
	}
	if c.prepare != nil {
		c.prepare(s, keys)
	}
	if c.takes == 0 {
		return s, c.line
	}
	return s, c.line + s.offer(c.offered(keys))
}

// wantDone checks the result of the change, and that one more run changes nothing.
func (c change) wantDone(s *site, keys sshagent.Keys) {
	s.t.Helper()
	s.trusts(c.offered(keys), c.total-c.takes)
	if found := withSeeds(s.directory(), keys); found != nil {
		s.t.Errorf("%q have seeds", found)
	}
	if s.server == nil {
		s.start()
	}
	if c.check != nil {
		c.check(s)
	}
	if !strings.HasPrefix(c.line, "provision") {
		s.enforces(shopWorks())
	}
	before := s.signed()
	s.run(0, cmp.Or(c.again, applyShop))
	if diff := gocmp.Diff(before, s.signed()); diff != "" {
		s.t.Errorf("one more run has changed the directory (-before +after):\n%s", diff)
	}
}

// wantClear checks that a command has failed, and has named the agent and what to do.
func wantClear(t *testing.T, code int, stderr, cause string) {
	t.Helper()
	if !regexp.MustCompile(`(?m)^cotalctl: error: .*(`+cause+`)`).MatchString(stderr) || !strings.Contains(stderr, "ssh-add") || code != 1 {
		t.Errorf("got exit code %d, want 1, an error with %q, and a hint with ssh-add:\n%s", code, cause, stderr)
	}
}

func TestAgentKilledAtEachSignature(t *testing.T) {
	t.Parallel()
	for _, c := range changes() {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			keys := sshagent.NewKeys(operatorKeys + cotalKeys)
			agent, kills := sshagent.Start(t, keys), 0
			for n := 1; kills == n-1; n++ {
				t.Run(fmt.Sprint(n), func(t *testing.T) {
					s, line := c.setUp(t, agent.Socket, keys)
					p := newProxy(t, agent.Socket, func(asked int) bool { return asked < n })
					s.socket = p.socket()
					unchanged := func() {}
					if c.name == "rotate operator" { // with some of its signatures stored, no revocation would reach the servers
						before := s.signed()
						unchanged = func() {
							if diff := gocmp.Diff(before, s.signed()); diff != "" {
								t.Errorf("the failed run has changed the directory (-before +after):\n%s", diff)
							}
						}
					}
					code, _, stderr := s.try(line)
					s.socket = agent.Socket
					if p.ended() {
						kills++
						unchanged()
						wantClear(t, code, stderr, "the ssh-agent has ended|the ssh-agent of SSH_AUTH_SOCK does not answer")
						if !c.fresh {
							s.run(0, "users")
						}
						if s.server != nil {
							s.enforces(shopWorks())
						}
						s.run(0, line)
					} else if code != 0 {
						t.Fatalf("got exit code %d with a working agent:\n%s", code, stderr)
					}
					c.wantDone(s, keys)
				})
			}
			t.Logf("%d kills", kills)
			if kills < c.least {
				t.Errorf("got %d kills, want at least %d", kills, c.least)
			}
		})
	}
}

func TestAgentThatCannotSign(t *testing.T) {
	t.Parallel()
	keys := sshagent.NewKeys(operatorKeys + cotalKeys)
	agent, locked, other := sshagent.Start(t, keys), sshagent.Start(t, keys), sshagent.Start(t, sshagent.NewKeys(1))
	natstest.OK(t, locked.Lock([]byte("pass")))
	faults := []struct{ socket, cause string }{
		{"", "there is no ssh-agent"},
		{sshagent.NewSocket(t), "the ssh-agent of SSH_AUTH_SOCK does not answer"},
		{locked.Socket, "the ssh-agent is locked"},
		{other.Socket, "the ssh-agent has other keys"},
	}
	for _, c := range changes() {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s, line := c.setUp(t, agent.Socket, keys)
			before := s.signed()
			for _, fault := range faults {
				s.socket = fault.socket
				code, _, stderr := s.try(line)
				wantClear(t, code, stderr, fault.cause)
				if diff := gocmp.Diff(before, s.signed()); diff != "" {
					t.Errorf("%s, but the directory has changed (-before +after):\n%s", fault.cause, diff)
				}
			}
			s.socket = agent.Socket
			s.run(0, line)
			c.wantDone(s, keys)
		})
	}
}
