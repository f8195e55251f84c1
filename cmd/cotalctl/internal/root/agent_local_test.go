//go:build integration && unix

package root

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestMintedLocalAgentsTalk uses agents as docs/rotation.md mints them, without a plane.
func TestMintedLocalAgentsTalk(t *testing.T) {
	t.Parallel()
	s := &planeShell{loginSite: newLoginSite(t)}
	s.run("cotalctl provision space main")
	s.service("cotalctl broker run")
	const alice, bob = " --set owner=local --set actor=alice --set uid=" + evictorUID, " --set owner=local --set actor=bob --set uid=b" + evictorUID
	const reader = bob + " --set role=reviewer --set allowSubscribe=team"
	s.run("cotalctl provision principal" + reader)
	s.run("cotalctl mint agent" + reader + " -o bob.creds")
	s.run("cotalctl mint agent" + alice + " --set allowPublish=team -o alice.creds")
	agent := s.start("cotalctl agent --creds bob.creds --channel team --count 5 --server " + s.broker)
	s.await("bob hears team", agent.output)

	nc := connectWith(t, s.broker, filepath.Join(s.work, "alice.creds"))
	for _, junk := range [][2]string{{"{", "malformed-json"}, {`{"id":"1","from":{"id":"local.eva"}}`, "sender-mismatch"},
		{`{"from":{"id":"local.alice"},"parts":[]}`, "no id"}} {
		natstest.Must(nc.Request("cotal.main.inst.local.bob.local.alice", []byte(junk[0]), patience))(t)
		s.await("^cotalctl: warning: a message was discarded: .*"+junk[1], agent.output)
	}
	for range 2 {
		const emptyID = `{"id":"","from":{"id":"local.alice"},"parts":[{"kind":"text","text":"twice"}]}`
		natstest.Must(nc.Request("cotal.main.inst.local.bob.local.alice", []byte(emptyID), patience))(t)
	}
	for _, c := range [][2]string{{"team", "for-all"}, {"%reviewer", "for-any"}, {"@local.bob", "for-bob"}} {
		s.run("cotalctl say --creds alice.creds --server " + s.broker + " " + c[0] + " " + c[1])
		s.await(`local\.alice.*`+c[1], agent.output)
	}
	if out := s.ends(agent, 0, ""); strings.Count(out, "discarded") != 3 || strings.Count(out, "twice") != 2 {
		t.Errorf("want three discarded messages, and both with an empty id:\n%s", out)
	}
}
