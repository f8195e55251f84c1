//go:build integration && clients && linux

package signers_test

import (
	"crypto/ed25519"
	"os"
	"strings"
	"testing"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
)

const (
	nscStore  = " --nsc-store nsc/stores --nsc-keys nsc/keys"
	applyNsc  = applyShop + " --nsc APP" + nscStore
	nscChange = "nsc/stores/test/cotalctl/APP/shop/change.json"
)

// newNscSite returns a site with an nsc store and its server. The operator's key is only in the agent, and operator.pub names it. The agent
// also has the key of stranger.pub, which the operator does not know.
func newNscSite(t *testing.T) (*site, sshagent.Keys) {
	s := newSite(t, "")
	s.server = natstest.Start(t, natstest.FullResolver(t))
	natstest.OK(t, s.server.AccountResolver().Store(s.server.Account.PublicKey(), s.server.Account.JWT(t)))
	file := s.server.WriteNscStore(t, s.path("nsc"))
	_, raw, err := nkeys.DecodeSeed(must.Get(os.ReadFile(file)))
	must.OK(err)
	must.OK(os.Remove(file))
	keys := append(sshagent.Keys{ed25519.NewKeyFromSeed(raw)}, sshagent.NewKeys(1)...)
	s.socket = sshagent.Start(t, keys).Socket
	s.write("operator.pub", keys[:1].List())
	s.write("stranger.pub", keys[1:].List())
	return s, keys[:1]
}

// lacksSeed checks that no file has the seed of a key. The store has other seeds.
func (s *site) lacksSeed(key ed25519.PrivateKey) {
	s.t.Helper()
	for path, text := range filesBelow(s.root) {
		if hasSeed(text, forms(key)) {
			s.t.Errorf("%s has the seed", path)
		}
	}
}

func TestNscStoreWithTheOperatorInTheAgent(t *testing.T) {
	t.Parallel()
	s, keys := newNscSite(t)
	s.run(0, applyNsc)
	s.enforces(shopWorks(), verdicts{"creds/web.bob.creds chat.bob": allowed})

	// Without the agent, the change waits in a file, which sign takes to the agent.
	socket := s.socket
	s.write("bob.creds", s.read("creds/web.bob.creds"))
	s.write("shop.yaml", shop("alice"))
	s.socket = ""
	s.run(3, applyNsc, "cotalctl sign ")
	if code, _, stderr := s.try("sign " + nscChange + " --yes --key operator.pub"); code == 0 || !strings.Contains(stderr, "there is no ssh-agent") {
		t.Errorf("sign without an agent: got exit code %d:\n%s", code, stderr)
	}
	s.socket = socket
	s.run(3, "sign "+nscChange+" --yes --key stranger.pub", "signed by another key")
	s.run(0, "sign "+nscChange+" --yes --key operator.pub")
	s.enforces(verdicts{"bob.creds chat.bob": allowed})
	s.socket = ""
	s.run(0, applyNsc)
	s.enforces(shopWorks(), verdicts{"bob.creds chat.bob": refused})
	s.lacksSeed(keys[0])
}

func TestSpaceOfAnotherOperatorInTheAgent(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]string{"store": "", "key": " --operator-key operator.pub"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, keys := newNscSite(t)
			const provision = "provision space main --operator test" + nscStore
			s.run(3, provision+" --operator-key stranger.pub", "may not sign accounts", `this one is O[A-Z2-7]{55}`)
			s.run(0, provision+flags)
			s.run(0, mintAgent+"a.creds")
			s.enforces(verdicts{"a.creds " + agentSubject: allowed, "a.creds other": forbidden})

			socket := s.socket
			s.socket = ""
			s.run(1, "revoke a.creds", "there is no ssh-agent")
			s.socket = socket
			s.run(0, "revoke a.creds")
			s.enforces(verdicts{"a.creds " + agentSubject: refused})
			s.lacksSeed(keys[0])
		})
	}
}
