//go:build integration && clients && linux

package team_test

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// marks has, for each thing that a command could change, a text that changes with it.
type marks map[string]string

// addFiles adds the files below root. It leaves out git's objects, into which the state's branch is fetched.
func (k marks) addFiles(t *testing.T, root string) marks {
	for path, data := range filesBelow(t, root) {
		if !strings.Contains(path, "/.git/objects/") {
			k[path] = fmt.Sprintf("%x %v", sha256.Sum256(data), must.Get(os.Stat(path)).ModTime())
		}
	}
	return k
}

// changedIn returns what differs, is new or is gone.
func (k marks) changedIn(later marks) (names []string) {
	both := maps.Clone(k)
	maps.Copy(both, later)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		if k[name] != later[name] {
			names = append(names, name)
		}
	}
	return names
}

// remoteMarks covers the store and the server's accounts.
func (m *team) remoteMarks() marks {
	data, version := m.storedObject()
	return marks{"the store": fmt.Sprintf("%s %x", version, sha256.Sum256(data))}.addFiles(m.t, filepath.Join(m.root, "server", "resolver"))
}

// allMarks also covers the clone and its TMPDIR.
func (c *clone) allMarks() marks { return c.remoteMarks().addFiles(c.t, c.dir).addFiles(c.t, c.tmp) }

func (m *team) requireMarks(what string, before, after marks) {
	m.t.Helper()
	if changed := before.changedIn(after); changed != nil {
		m.t.Errorf("%s has changed %q", what, changed)
	}
}

func TestUnchangedPolicyChangesNoByte(t *testing.T) {
	onEachStore(t, func(t *testing.T, m *team) {
		first, namespace := m.begin("alice", "bob", "carol"), m.useKubernetes()
		first.sh(0, applyWithOut+" --secrets "+namespace)
		c := m.clone()
		look := func() marks {
			k := c.allMarks()
			k["the Secrets"] = kubernetes(t).kubectl(t, "get", "secrets", "-n", namespace, "-l", "cotalctl/policy", "-o",
				"jsonpath={.items[*].metadata.resourceVersion}")
			return k
		}
		before := look()
		if versions := strings.Fields(before["the Secrets"]); len(versions) != 3 {
			t.Fatalf("got the Secrets %q, want three", versions)
		}
		for _, step := range []struct{ command, prints string }{
			{"apply policy.yaml --yes", "nothing to do"},
			{"apply policy.yaml --yes -o json", `"written": \[\]`},
			{"apply --stored --yes", "nothing to do"},
			{"apply policy.yaml --plan", "nothing to do"},
			{"apply policy.yaml --plan --renew web.alice", "web.alice: gets a new credential"},
			{"revoke web.alice --plan", "revocations"},
			{"users", "^3 users"},
			{"audit", "Policy shop has no errors"},
			{"doctor --timeout 30s", "^FIT"},
		} {
			c.sh(0, "cotalctl "+step.command, step.prints)
			after := look()
			m.requireMarks(step.command, before, after)
			before = after
		}

		// The fresh clone gets the first one's credentials, and writes them only once.
		remote := m.remoteMarks()
		c.sh(0, applyWithOut+"; diff -r creds "+first.path("creds"), "nothing to do")
		m.requireMarks("--out", remote, m.remoteMarks())
		before = look()
		c.sh(0, applyWithOut, "nothing to do")
		m.requireMarks("a second --out", before, look())

		// The control: a renewal shows in each place.
		c.sh(0, applyWithOut+" --renew web.alice")
		changed := strings.Join(before.changedIn(look()), "\n")
		for _, place := range []string{"the store", "the Secrets", "/server/resolver/", c.path("creds/web.alice.creds")} {
			if !strings.Contains(changed, place) {
				t.Errorf("a renewal does not show in %s, only in:\n%s", place, changed)
			}
		}
	})
}
