//go:build integration && clients && linux

package signers_test

import (
	"maps"
	"strings"
	"sync"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/sshagent"
)

// watchTemporary puts a proxy before the site's agent, which reads TMPDIR at each signature, because a command cleans it up when it ends.
// It returns a function that gives the files that were seen, by their text.
func (s *site) watchTemporary() func() map[string]string {
	var mu sync.Mutex
	seen, texts := map[string]string{}, map[string]bool{}
	s.socket = newProxy(s.t, s.socket, func(int) bool {
		mu.Lock()
		defer mu.Unlock()
		for path, text := range filesBelow(s.path("../tmp")) {
			if !texts[text] {
				texts[text] = true
				seen[path] += text
			}
		}
		return true
	}).socket()
	return func() map[string]string {
		mu.Lock()
		defer mu.Unlock()
		return maps.Clone(seen)
	}
}

// rotateOperator replaces the operator's key, and restarts the server.
func (s *site) rotateOperator(flags string) {
	s.t.Helper()
	s.stop()
	s.run(0, "rotate operator --offline"+flags)
	s.start()
}

func TestLifeOfSpacesInTheAgent(t *testing.T) {
	onEachKind(t, func(t *testing.T, s *site) {
		const made, rotated = first + cotalKeys, 3 + 1 // the signing keys of Cotal's accounts, and the operator
		keys := sshagent.NewKeys(made + rotated + 1)
		agent := sshagent.Start(t, keys)
		s.socket = agent.Socket
		temporary := s.watchTemporary()

		s.begin(s.offer(keys[:made+rotated]) + allKinds)
		s.run(0, "provision space main")
		s.trusts(keys[:made], 0)
		s.run(0, mintAgent+"old.creds")
		s.run(0, mintAgent+"gone.creds")
		s.run(0, "mint web --space shop --set user=erin -o erin.creds")
		s.enforces(shopWorks(), verdicts{"old.creds " + agentSubject: allowed, "old.creds other": forbidden, "gone.creds " + agentSubject: allowed,
			"erin.creds chat.erin": allowed, "erin.creds chat.bob": forbidden, "creds/web.bob.creds chat.bob": allowed})

		s.write("bob.creds", s.read("creds/web.bob.creds"))
		s.write("shop.yaml", shop("alice"))
		s.commit()
		s.run(0, applyShop)
		s.run(0, "revoke gone.creds --space main")
		revoked := verdicts{"bob.creds chat.bob": refused, "gone.creds " + agentSubject: refused}
		s.enforces(shopWorks(), revoked, verdicts{"old.creds " + agentSubject: allowed})

		s.run(0, "rotate signing-key --space main")
		s.run(0, mintAgent+"new.creds")
		s.enforces(verdicts{"old.creds " + agentSubject: allowed, "new.creds " + agentSubject: allowed})
		s.run(0, "rotate signing-key --space main --remove-old")
		rotation := verdicts{"old.creds " + agentSubject: refused, "new.creds " + agentSubject: allowed, "new.creds other": forbidden}
		s.enforces(rotation)

		s.rotateOperator("")
		s.trusts(keys[made:made+rotated], made-rotated)
		s.run(0, "revoke erin.creds --space shop")
		revoked["erin.creds chat.erin"] = refused
		s.enforces(shopWorks(), revoked, rotation)

		s.backUp("shop", "ssh-agent")
		s.backUp("main", "ssh-agent")
		restored := newSite(t, agent.Socket)
		restored.shared = s.shared
		restored.restore(s, restored.offer(keys[made+rotated:])+allKinds, "shop", "main")
		for _, file := range []string{"creds/web.alice.creds", "bob.creds", "erin.creds", "gone.creds", "old.creds", "new.creds"} {
			restored.write(file, s.read(file))
		}
		restored.run(0, "mint web --space shop --set user=fred -o fred.creds")
		restored.enforces(shopWorks(), revoked, rotation, verdicts{"fred.creds chat.fred": allowed, "fred.creds chat.bob": forbidden})
		restored.trusts(keys[made+rotated:], made-1)

		places := s.places("shop", "main")
		places["TMPDIR"], places["restored directory"], places["restored files"] = temporary(), restored.directory(), filesBelow(restored.root)
		for kind, files := range places {
			if len(files) == 0 && (kind != "TMPDIR" || s.shared) {
				t.Errorf("%s: there is nothing to search", kind)
			}
			if found := withSeeds(files, keys); found != nil {
				t.Errorf("%s: %q have seeds", kind, found)
			}
		}
	})
}

// restore brings the backups of another site into a new directory or state, with a running server.
func (s *site) restore(from *site, flags string, spaces ...string) {
	s.t.Helper()
	if s.shared {
		s.initState(flags)
		s.start()
		flags = ""
	}
	for _, space := range spaces {
		s.run(0, "space restore "+space+" --yes --from "+from.path("backups")+" --identity "+from.path(space+".key")+flags)
	}
	if !s.shared {
		s.start()
	}
}

// The steps of "An existing space" in docs/signers.md.
func TestFilesMoveToTheAgentByRotation(t *testing.T) {
	onEachKind(t, func(t *testing.T, s *site) {
		keys := sshagent.NewKeys(3)
		s.socket = sshagent.Start(t, keys).Socket
		s.begin("")
		s.write("old.creds", s.read("creds/web.alice.creds"))

		s.rotateOperator(s.offer(keys))
		s.run(0, "rotate signing-key"+s.offer(keys))
		s.run(0, "rotate signing-key --remove-old")
		s.enforces(shopWorks(), verdicts{"old.creds chat.alice": allowed})
		s.run(0, "deprovision scoped web")
		s.run(0, applyShop)
		s.run(0, "revoke web.bob")
		s.enforces(shopWorks(), verdicts{"old.creds chat.alice": refused, "creds/web.bob.creds chat.bob": refused})

		s.trusts(keys, 1)
		if found := withSeeds(s.directory(), keys); len(found) != 1 || !strings.HasPrefix(found[0], "keys/keys/A/") {
			t.Errorf("%q have seeds, want only the file of the account's own key", found)
		}
	})
}

func TestLostKeysAreReplacedByRotation(t *testing.T) {
	onEachKind(t, func(t *testing.T, s *site) {
		lost, next := sshagent.NewKeys(first), sshagent.NewKeys(3)
		s.socket = sshagent.Start(t, lost).Socket
		s.begin(s.offer(lost) + allKinds)
		s.write("old.creds", s.read("creds/web.alice.creds"))
		s.socket = sshagent.Start(t, next).Socket
		s.run(1, "mint web --set user=erin -o erin.creds", "the ssh-agent has other keys")

		s.rotateOperator(s.offer(next))
		s.run(0, "rotate signing-key")
		s.run(0, "rotate signing-key --remove-old")
		s.enforces(shopWorks())
		s.run(0, "deprovision scoped web")
		s.run(0, applyShop)
		s.run(0, "revoke web.bob")
		s.enforces(shopWorks(), verdicts{"old.creds chat.alice": refused, "creds/web.bob.creds chat.bob": refused})
		s.trusts(next, 1) // and the account's own key, which signs nothing
	})
}
