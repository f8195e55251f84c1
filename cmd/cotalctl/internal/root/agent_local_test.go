//go:build integration && unix

package root_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestMintedLocalAgentsTalk uses agents as docs/rotation.md mints them, without a plane.
func TestMintedLocalAgentsTalk(t *testing.T) {
	t.Parallel()
	s := &rig.PlaneShell{LoginSite: rig.NewLoginSite(t)}
	s.Run("cotalctl provision space main")
	s.Service("cotalctl broker run")
	const alice, bob = " --set owner=local --set actor=alice --set uid=" + rig.EvictorUID, " --set owner=local --set actor=bob --set uid=b" + rig.EvictorUID
	const reader = bob + " --set role=reviewer --set allowSubscribe=team"
	s.Run("cotalctl provision principal" + reader)
	s.Run("cotalctl mint agent" + reader + " -o bob.creds")
	s.Run("cotalctl mint agent" + alice + " --set allowPublish=team -o alice.creds")
	agent := s.Start("cotalctl agent --creds bob.creds --channel team --count 5 --server " + s.Broker)
	s.Await("bob hears team", agent.Output)

	nc := rig.ConnectWith(t, s.Broker, filepath.Join(s.Work, "alice.creds"))
	for _, junk := range [][2]string{{"{", "malformed-json"}, {`{"id":"1","from":{"id":"local.eva"}}`, "sender-mismatch"},
		{`{"from":{"id":"local.alice"},"parts":[]}`, "no id"}} {
		natstest.Must(nc.Request("cotal.main.inst.local.bob.local.alice", []byte(junk[0]), rig.Patience))(t)
		s.Await("^cotalctl: warning: a message was discarded: .*"+junk[1], agent.Output)
	}
	for range 2 {
		const emptyID = `{"id":"","from":{"id":"local.alice"},"parts":[{"kind":"text","text":"twice"}]}`
		natstest.Must(nc.Request("cotal.main.inst.local.bob.local.alice", []byte(emptyID), rig.Patience))(t)
	}
	for _, c := range [][2]string{{"team", "for-all"}, {"%reviewer", "for-any"}, {"@local.bob", "for-bob"}} {
		s.Run("cotalctl say --creds alice.creds --server " + s.Broker + " " + c[0] + " " + c[1])
		s.Await(`local\.alice.*`+c[1], agent.Output)
	}
	if out := s.Ends(agent, 0, ""); strings.Count(out, "discarded") != 3 || strings.Count(out, "twice") != 2 {
		t.Errorf("want three discarded messages, and both with an empty id:\n%s", out)
	}
}
