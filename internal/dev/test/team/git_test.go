//go:build integration && clients && linux

package team_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// beginWithoutServer makes a state with a policy, and pushes the pointer.
func (m *team) beginWithoutServer() *clone {
	recipient, c := m.newKey(), m.clone()
	c.sh(0, "cotalctl state init "+m.location+" --recipient "+recipient)
	c.commit(policy("alice", "bob"))
	c.sh(0, applyPolicy+" --offline")
	return c
}

// copyOf copies the repository with all its branches, and returns the copy's path and a clone of it.
func (m *team) copyOf(flag string) (string, *clone) {
	path, c := must.Get(os.MkdirTemp(m.root, "copy")), m.at(must.Get(os.MkdirTemp(m.root, "clone")))
	c.sh(0, fmt.Sprintf("git clone -q %s %s %s; git clone -q %[3]s .", flag, m.origin, path))
	return path, c
}

const otherRepository = `error: the state is in \S+/origin, but no remote of this clone is that repository$`

func TestRemoteWithAPushMirrorGetsNoState(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	mirror, _ := m.copyOf("--bare")
	c, begin := m.clone(), "cotalctl state init "+m.location+" --recipient "+m.newKey()
	c.sh(0, "git remote set-url --add --push origin "+m.origin+"; git remote set-url --add --push origin "+mirror)
	c.sh(3, begin, "remote origin stands for several repositories")
	c.sh(0, "git remote set-url --delete --push origin "+mirror+"; "+begin)
}

func TestForkIsRefused(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	c, h := m.beginWithPendingChange()
	fork, ofFork := m.copyOf("--bare")
	_, ofMirror := m.copyOf("--mirror")
	before := string(m.gitOutput(fork, "for-each-ref"))

	for _, other := range []*clone{ofFork, ofMirror} {
		other.refusesEffects(3, otherRepository, `hint: in a fork, add it with git remote add; if \S+/copy\d+ is that repository under another name`)
	}
	pushesToFork := m.clone()
	pushesToFork.sh(0, "git remote set-url --push origin "+fork)
	pushesToFork.refusesEffects(3, otherRepository)
	pushesToFork.sh(0, "git remote set-url --add --push origin "+m.origin)
	pushesToFork.refuses(3, applyWithOut, otherRepository)
	ofMirror.sh(0, "git remote add upstream "+m.origin+"; git config url."+fork+".pushInsteadOf "+m.origin)
	ofMirror.refuses(3, applyWithOut, otherRepository)

	// The command refuses this remote by its name, without a connection.
	ofMirror.sh(0, "git remote remove upstream; git remote set-url origin https://ann:hunter2@127.0.0.1:1/Ann/Shop.git")
	if out := ofMirror.refuses(3, applyWithOut, otherRepository, `if 127\.0\.0\.1/ann/shop is`); strings.Contains(out, "hunter2") {
		t.Errorf("the message has the token:\n%s", out)
	}

	ofFork.sh(0, "git remote add upstream "+m.origin)
	h.requireEffects(ofFork)
	c.sh(0, applyWithOut, "nothing to do")
	if diff := cmp.Diff(before, string(m.gitOutput(fork, "for-each-ref"))); diff != "" {
		t.Errorf("the fork has changed (-before +after):\n%s", diff)
	}
}

// saveNote is a command that saves the state twice: once to take the lease, and once with the note.
func saveNote(text any) string {
	return fmt.Sprintf("cotalctl state run -- sh -c 'echo %v > dir/note'", text)
}

// listKeys reads the state, and saves nothing.
const listKeys = "cotalctl state keys"

func TestRepositoryInThePointer(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	c, moved := m.beginWithoutServer(), filepath.Join(m.root, "moved.git")
	c.sh(0, "cat .cotal", `^repository: \[`+regexp.QuoteMeta(strings.TrimSuffix(m.origin, ".git"))+`\]$`)
	c.sh(0, "git remote rename origin company; "+saveNote("renamed")+"; git remote rename company origin")

	c.sh(0, "mv "+m.origin+" "+moved+"; git remote set-url origin ../moved.git")
	c.sh(3, listKeys, otherRepository, `if \S+/moved is that repository under another name, add this name to repository: in \.cotal$`)
	c.sh(0, `sed -i 's|^repository: \[|&`+strings.TrimSuffix(moved, ".git")+`, |' .cotal; `+saveNote("moved"))

	// An earlier release wrote no repository.
	c.sh(0, "sed -i /^repository:/d .cotal; "+saveNote("earlier")+"; cotalctl state run -- cat dir/note", "^earlier$")
}

// checkout_test.go of the package state has more histories.
func TestSquashedChangeIsAccepted(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	c, h := m.beginWithCredentials("alice", "bob")
	c.sh(0, "git switch -qc topic")
	c.commit(policy("alice", "bob", "carol"))
	c.sh(0, applyWithOut)
	h.collect(c)

	merger := m.clone()
	merger.refuses(3, applyWithOut, outOfDate)
	merger.sh(0, "git merge -q --squash origin/topic; git commit -qm squashed; git push -q origin HEAD :topic")
	merger.commit(policy("bob", "carol"))
	m.clone("--depth 1").refuses(3, applyWithOut, "is in a shallow clone")
	m.clone().sh(0, applyWithOut) // it has never had the applied commit, and no job has run for the squash
	h.revoked("alice")
	h.verify("after the squash", "bob", "carol")
	c.refuses(3, applyWithOut, outOfDate)
}

// fetches returns the bytes of the packs that reading the state fetches.
func (c *clone) fetches() int64 {
	c.t.Helper()
	trace := filepath.Join(must.Get(os.MkdirTemp(c.root, "trace")), "packs")
	c.with("GIT_TRACE_PACKFILE="+trace).sh(0, listKeys)
	return must.Get(os.Stat(trace)).Size()
}

func TestFetchDoesNotGrowWithTheSaves(t *testing.T) {
	t.Parallel()
	saves := 12
	if tier.Long {
		saves = 200
	}
	m := newTeam(t, "git")
	c, earlier, idle := m.beginWithoutServer(), m.clone("--single-branch"), m.clone("--single-branch")
	earlier.fetches()
	idle.fetches()
	c.sh(0, saveNote(0))
	first := map[string]int64{"a fresh clone": m.clone("--single-branch").fetches(), "a clone that has fetched before": earlier.fetches()}
	for i := 1; i < saves/2; i++ {
		c.sh(0, saveNote(i))
	}
	for name, last := range map[string]int64{"a fresh clone": m.clone("--single-branch").fetches(), "a clone that has fetched before": idle.fetches()} {
		t.Logf("%s fetches %d bytes after 2 saves, and %d after %d", name, first[name], last, saves)
		if last > 2*first[name] {
			t.Errorf("%s fetches more than twice as much", name)
		}
	}
}

func TestRevertGivesTheStateBeforeTheLastRun(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	c := m.begin("alice", "bob")
	before, _ := m.storedObject()
	c.commit(policy("alice", "bob", "carol"))
	c.sh(0, applyPolicy+"; cotalctl users", `web\.carol`)

	m.clone("--branch cotalctl-state").sh(0, "git rev-list --count HEAD; git revert --no-edit HEAD; git push -q", `\A2$`)
	after, _ := m.storedObject()
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("the object (-before the run +after the revert):\n%s", diff)
	}
	c.sh(0, "cotalctl users", "^2 users")
	c.sh(3, applyPolicy, "another copy of it has changed account shop") // the server has seen the reverted run
}

func TestRemoteThatRefusesForcedPushes(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	m.gitOutput(m.origin, "config receive.denyNonFastForwards true")
	c, h := m.beginWithPendingChange()
	first := strings.TrimSpace(string(m.gitOutput(m.origin, "rev-parse "+stateBranch)))
	h.requireEffects(c)
	c.sh(0, "git merge-base --is-ancestor "+first+" $(git -C "+m.origin+" rev-parse "+stateBranch+")")
	h.mintAtOnce([2]*clone{c, m.clone()}, firstLeads)

	m.gitOutput(m.origin, "config receive.denyNonFastForwards false")
	c.sh(0, saveNote("forced")+"; git -C "+m.origin+" rev-list --count "+stateBranch, "^2$")
}

// mintAtOnce lets two runs race, and checks that the state has the credentials of both.
func (h *handedOut) mintAtOnce(clones [2]*clone, order raceOrder) {
	h.t.Helper()
	users := []string{fmt.Sprint("first", order), fmt.Sprint("second", order)}
	mint := func(user string) string {
		return fmt.Sprintf("cotalctl mint web --set user=%s -o %[1]s.creds --no-context", user)
	}
	results := runRace(clones, order, [2]string{mint(users[0]), mint(users[1])})
	if results[0].code != 0 || results[1].code != 0 || !strings.Contains(results[0].output+results[1].output, startsAgainNote) {
		h.t.Fatalf("want that both succeed, and that one starts again: %+v", results)
	}
	h.collect(clones[0])
	h.collect(clones[1])
	h.verify("after the race", users...)
	for _, user := range users {
		clones[0].sh(0, "cotalctl revoke web."+user)
	}
	h.revoked(users...)
	h.verify("after revoking both by name")
}

// A save drops the commit that a reader has just been told of.
func TestReadThatRacesWithSaves(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	writer, reader := m.beginWithoutServer(), m.clone("--single-branch")

	// The reader's first connection asks for the tip, and its second one fetches. Another run saves before each of those in SAVE_BEFORE.
	write(t, filepath.Join(m.root, "upload"), fmt.Sprintf(`echo >> "$COUNT"; n=$(wc -l < "$COUNT")
case " $SAVE_BEFORE " in *" $n "*)
	(unset $(git rev-parse --local-env-vars); cd %s; COTALCTL_IDENTITY=~/ci.key %s) < /dev/null >&2 || exit;;
esac
exec git upload-pack "$@"`, writer.dir, saveNote("raced")))
	reader.sh(0, "git config remote.origin.uploadpack 'sh "+filepath.Join(m.root, "upload")+"'")
	for i, before := range []string{"2", "2 3", "2 3 4"} {
		writer.sh(0, saveNote(i))
		_, version := m.storedObject()
		reader.with("SAVE_BEFORE="+before, fmt.Sprint("COUNT=", m.root, "/count", i)).sh(0, listKeys, "^age1")
		if _, now := m.storedObject(); now == version {
			t.Errorf("no run has saved before the connections %s", before)
		}
	}

	runs := 4
	if tier.Long {
		runs = 100
	}
	reader = m.clone("--single-branch")
	var saves sync.WaitGroup
	defer saves.Wait()
	done := make(chan struct{})
	saves.Go(func() {
		defer close(done)
		if code, out := writer.try(t.Context(), strings.Repeat(saveNote("$$")+"\n", runs)); code != 0 {
			t.Errorf("the saves exit with %d:\n%s", code, out)
		}
	})
	for {
		reader.sh(0, listKeys, "^age1")
		select {
		case <-done:
			return
		default:
		}
	}
}
