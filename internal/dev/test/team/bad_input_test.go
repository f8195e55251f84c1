//go:build integration && clients && linux

package team_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// jobsWithEffects would each change something after beginWithPendingChange.
var jobsWithEffects = []string{applyWithOut, "cotalctl revoke web.bob", "cotalctl mint web --set user=erin -o erin.creds"}

// beginWithPendingChange returns a clone whose last commit is not applied yet.
func (m *team) beginWithPendingChange() (*clone, *handedOut) {
	c, h := m.beginWithCredentials("alice", "bob", "carol")
	c.commit(policy("alice", "bob", "dave"))
	return c, h
}

// requireEffects is the control of a refusal: without the fault, the same jobs work.
func (h *handedOut) requireEffects(c *clone) {
	h.t.Helper()
	h.verify("after the refusals")
	for _, job := range jobsWithEffects {
		c.resume(job)
	}
	h.collect(c)
	h.revoked("bob", "carol")
	h.verify("without the fault", "alice", "dave", "erin")
}

// refuses runs a command that must fail, and change nothing in the store, on the server, in the clone or in TMPDIR.
func (c *clone) refuses(code int, command string, patterns ...string) string {
	c.t.Helper()
	before := c.allMarks()
	out := c.sh(code, command, patterns...)
	c.requireMarks(command, before, c.allMarks())
	return out
}

func (c *clone) refusesEffects(code int, patterns ...string) (output string) {
	c.t.Helper()
	for _, job := range jobsWithEffects {
		output += c.refuses(code, job, patterns...)
	}
	return output
}

func TestBadIdentityIsRefused(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	c, h := m.beginWithPendingChange()
	c.sh(0, "cotalctl space key ~/other.key")
	keyIn := func(name string) string {
		return string(anyAgeKey.Find(must.Get(os.ReadFile(filepath.Join(m.root, "home", name)))))
	}
	good, other, damagedFile := keyIn("ci.key"), keyIn("other.key"), filepath.Join(m.root, "damaged.key")
	write(t, damagedFile, good[:len(good)-1])
	const (
		wrong   = "error: the key in COTALCTL_IDENTITY does not open the state at git:origin$"
		damaged = "error: COTALCTL_IDENTITY (has no age or SSH private key|is no private key, and names no file that can be read)$"
	)
	for _, bad := range []struct{ value, message string }{
		{"", `error: \.cotal stands for an encrypted state, but COTALCTL_IDENTITY is not set$`},
		{other, wrong},
		{filepath.Join(m.root, "home", "other.key"), wrong},
		{good[:len(good)-1], damaged},
		{good[1:], damaged}, // it looks like the name of a file
		{damagedFile, damaged},
		{filepath.Join(m.root, "absent.key"), damaged},
		{filepath.Join(m.root, "ci.pub"), damaged},
	} {
		out := strings.ToUpper(c.with("COTALCTL_IDENTITY="+bad.value).refusesEffects(1, bad.message, "hint: "))
		if strings.Contains(out, good[20:32]) || strings.Contains(out, other[20:32]) {
			t.Errorf("a message quotes the key:\n%s", out)
		}
	}
	h.requireEffects(c.with("COTALCTL_IDENTITY=" + good))
}

func TestBadObjectIsRefused(t *testing.T) {
	onEachStore(t, func(t *testing.T, m *team) {
		c, h := m.beginWithPendingChange()
		good, _ := m.storedObject()
		flipped := func(at int) []byte {
			data := slices.Clone(good)
			data[at] ^= 1
			return data
		}
		recipient, at := " --recipient "+filepath.Join(m.root, "ci.pub"), regexp.QuoteMeta(m.location)
		m.clone().sh(0, "cotalctl state init git:origin#other --dir other"+recipient)
		damaged := []string{"error: the state at " + at + " is damaged$", "hint: put back an earlier version"}
		for _, bad := range []struct {
			object   []byte
			code     int
			patterns []string
		}{
			{flipped(len(good) / 2), 1, damaged},
			{good[:len(good)-1], 1, damaged},
			{good[:40], 1, damaged},
			{[]byte{}, 1, damaged},
			{m.gitOutput(m.origin, "cat-file blob other:state.age"), 3,
				[]string{"error: the state at " + at + ` is not the one that \.cotal names$`, "somebody has replaced the state"}},
			{nil, 1, []string{"error: there is no state at " + at + "$"}},
		} {
			m.storeObject(bad.object)
			c.refusesEffects(bad.code, bad.patterns...)
		}
		m.storeObject(good)
		c.refuses(3, "cotalctl state init "+m.location+" --dir second"+recipient, "error: "+at+" is in use$")
		c.refuses(3, "cotalctl state init "+m.location+recipient, `error: \.cotal exists$`)
		h.requireEffects(c)
	})
}

func TestStoreThatIsAwayOrReadOnly(t *testing.T) {
	onEachStore(t, func(t *testing.T, m *team) {
		c, h := m.beginWithPendingChange()
		var away, readOnly *clone
		var unreachable, denied string
		switch m.storeKind() {
		case "git":
			away = m.clone()
			away.sh(0, "git config remote.origin.uploadpack false")
			readOnly = c.gated(func(int) bool { return false })
			unreachable, denied = "the state's branch cannot be read", "the state's branch cannot be written.*hook declined"
		case "s3":
			readOnly = c.proxied(func(store http.Handler, w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet || r.Method == http.MethodHead {
					store.ServeHTTP(w, r)
				} else {
					http.Error(w, "<Error><Code>AccessDenied</Code><Message>Access Denied.</Message></Error>", http.StatusForbidden)
				}
			})
			unreachable, denied = `the store at \S+ does not answer`, "refuses the key for "+m.location+": AccessDenied"
		case "k8s":
			api, namespace := kubernetes(t), strings.Split(m.location, "/")[2]
			token := c.sh(0, "k() { kubectl -n "+namespace+` create "$@"; }
				{ k serviceaccount reader; k role reader --verb get,list --resource secrets
				  k rolebinding reader --role reader --serviceaccount `+namespace+`:reader; } > /dev/null; k token reader`)
			config := filepath.Join(m.root, "reader")
			write(t, config, api.config("{token: "+strings.TrimSpace(token)+"}"))
			readOnly = c.with("KUBECONFIG=" + config)
			awaitPart(t, config, func() error { return readOnly.command(t.Context(), "kubectl get secret state -n "+namespace).Run() })
			unreachable, denied = `the Kubernetes cluster at \S+ does not answer`, `403 Forbidden.*cannot update resource "secrets"`
		}
		if away == nil {
			away = c.proxied(func(http.Handler, http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
		}
		for _, job := range []string{jobsWithEffects[0], jobsWithEffects[2]} {
			away.refuses(1, job, "error: .*"+unreachable)
			readOnly.refuses(3, job, "error: .*"+denied+".*; nothing was changed$")
		}
		readOnly.sh(0, "cotalctl apply policy.yaml --plan", `web\.dave`)
		h.verify("before the revocations", "alice", "bob", "carol")
		away.sh(3, "cotalctl revoke web.bob", "applied on", "the revocation is not recorded in the state: .*"+unreachable)
		readOnly.sh(3, "cotalctl revoke web.carol", "applied on", "the revocation is not recorded in the state: .*"+denied)
		h.revoked("bob", "carol")
		h.requireEffects(c)
	})
}

func TestInitRefusesAStoreWithoutConditions(t *testing.T) {
	t.Parallel()
	for _, headers := range [][]string{{"If-Match"}, {"If-None-Match"}, {"If-Match", "If-None-Match"}} {
		t.Run(strings.Join(headers, ","), func(t *testing.T) {
			m, secret := newTeam(t, "s3"), s3(t).secret
			command, c := "cotalctl state init "+m.location+" --recipient "+m.newKey(), m.clone()
			without := func(headers ...string) *clone {
				return c.proxied(func(store http.Handler, w http.ResponseWriter, r *http.Request) {
					for _, name := range append(headers, "Authorization") {
						r.Header.Del(name)
					}
					store.ServeHTTP(w, signer.SignV4(*r, "test", secret, "", "us-east-1"))
				})
			}
			before := marks{}.addFiles(t, c.dir)
			without(headers...).sh(3, command, "error: the store of "+m.location+" ignores the conditions of a write", "hint: .*If-Match and If-None-Match")
			m.requireMarks(command, before, marks{}.addFiles(t, c.dir).addFiles(t, c.tmp))
			if data, _ := m.storedObject(); !strings.HasPrefix(string(data), "cotalctl state init has not finished") {
				t.Errorf("the store has %.40q, want only a test write", data)
			}
			without().sh(0, command+"; cotalctl state keys", "^age1") // the control, and what the refused run left is not in the way
		})
	}
}

const outOfDate = `error: this checkout is out of date: policy\.yaml was last applied from commit [0-9a-f]{12}, which it lacks; nothing was changed$`

func TestOldOrShallowCheckoutIsRefused(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	c, h := m.beginWithCredentials("alice", "bob", "carol")
	old, oldAndShallow := m.clone(), m.clone("--depth 1")

	c.commit(policy("alice", "bob", "carol", "dave"))
	shallow := m.clone("--depth 1")
	const isShallow = `error: policy\.yaml is in a shallow clone, which does not show its last change; nothing was changed$`
	shallow.refuses(3, applyWithOut, isShallow, "hint: run git fetch --unshallow")
	shallow.sh(0, "cotalctl apply policy.yaml --plan", `web\.dave`)
	shallow.sh(0, "git fetch -q --unshallow; "+applyWithOut)
	added := shallow
	h.collect(added)
	m.clone("--depth 1").refuses(3, applyWithOut, isShallow) // even with nothing to do

	old.refuses(3, applyWithOut, outOfDate, "hint: pull")
	old.refuses(3, applyWithOut+" --force", outOfDate)
	old.sh(0, "cotalctl apply policy.yaml --plan", `^ +- user web\.dave`)
	h.verify("after the old checkout", "dave")

	// The policy returns to its first text. The job that added the user must not add it again.
	c.commit(policy("alice", "bob", "carol"))
	c.sh(0, applyWithOut)
	h.revoked("dave")
	added.refuses(3, applyWithOut, outOfDate)

	// The oldest checkout has that text too. Its job must not make the state forget the newer commits.
	before := m.remoteMarks()
	old.sh(0, applyWithOut, "nothing to do")
	m.requireMarks("an old checkout of the same text", before, m.remoteMarks())
	added.refuses(3, applyWithOut, outOfDate)

	oldAndShallow.refuses(3, applyWithOut, isShallow)
	oldAndShallow.sh(0, "cotalctl revoke web.bob")
	h.revoked("bob")
	h.verify("after a revocation from an old and shallow clone", "alice", "carol")

	// --replace lets the old one win, until the next job of the newest commit.
	added.sh(0, applyWithOut+" --replace")
	h.collect(added)
	h.verify("after --replace", "dave")
	c.sh(0, applyWithOut)
	h.revoked("dave")
	h.verify("after the newest commit", "alice", "carol")
}

func TestJobDoesNotUndoReplaceOrPrevious(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "git")
	c, h := m.beginWithCredentials("alice", "bob", "carol")
	departed := []string{`error: policy\.yaml was replaced by --previous, --as-found or --replace, and has not changed since; nothing was changed$`,
		"hint: commit the policy that should be in force"}

	write(t, c.path("policy.yaml"), policy("alice", "bob", "carol", "dave"))
	const uncommitted = `error: policy\.yaml has changes that are not committed, so the next run from git would undo them; nothing was changed$`
	c.refuses(3, applyWithOut, uncommitted, "hint: commit it; --replace applies it as it is")
	c.sh(0, "git add policy.yaml")
	c.refuses(3, applyWithOut, uncommitted)
	c.sh(0, "cotalctl apply policy.yaml --plan", `web\.dave`)
	c.sh(0, applyWithOut+" --replace")
	h.collect(c)
	job := m.clone()
	job.refuses(3, applyWithOut, departed...)
	h.verify("after --replace", "dave")

	c.commit(policy("alice", "bob", "carol", "dave", "erin"))
	job.sh(0, "git pull -q; "+applyWithOut)
	h.collect(job)
	h.verify("after a commit", "dave", "erin")

	c.sh(0, "cotalctl apply --previous --yes")
	h.revoked("erin")
	job.refuses(3, applyWithOut, departed...)
	c.sh(0, "git commit -q --allow-empty -m unrelated; git push -q")
	job.sh(0, "git pull -q")
	job.refuses(3, applyWithOut, departed...)
	job.sh(0, "cotalctl apply --stored --yes", "nothing to do") // renewals go on
	job.refuses(3, applyWithOut, departed...)
	h.verify("after --previous", "dave")

	c.commit(policy("alice", "bob", "carol", "dave", "frank"))
	job.sh(0, "git pull -q; "+applyWithOut)
	h.collect(job)
	h.verify("after the next commit", "dave", "frank")
}

func TestStateTooLargeForASecret(t *testing.T) {
	t.Parallel()
	m := newTeam(t, "k8s")
	c, h := m.beginWithCredentials("alice", "bob", "carol")
	users := []string{"alice", "bob"}
	for i := range 1400 {
		users = append(users, fmt.Sprint("u", i))
	}
	c.commit(policy(users...))
	c.refuses(3, applyWithOut, `error: the state would need \d+ bytes, but `+m.location+` takes only 1048576; nothing was changed$`, "hint: .*use S3")
	c.commit(policy("alice", "bob", "dave"))
	h.requireEffects(c)
}

func TestStateKeysReplacesTheRecipients(t *testing.T) {
	onEachStore(t, func(t *testing.T, m *team) {
		c, h := m.beginWithPendingChange()
		stale, oldKey := m.clone(), strings.TrimSpace(string(must.Get(os.ReadFile(filepath.Join(m.root, "ci.pub")))))
		c.sh(0, "cotalctl space key ~/new.key > ~/new.pub")
		newIdentity := "COTALCTL_IDENTITY=" + filepath.Join(m.root, "home", "new.key")
		wrong := "error: the key in COTALCTL_IDENTITY does not open the state at " + regexp.QuoteMeta(m.location) + "$"
		c.with(newIdentity).refuses(1, "cotalctl state keys --recipient ~/new.pub", wrong)

		c.refuses(3, "cotalctl state keys --recipient ~/new.pub", "error: your own key is not among the recipients; nothing was changed$")
		c.sh(0, "git diff --exit-code; COTALCTL_QUIET_WAIT=1m cotalctl state keys", `\A`+oldKey+`\n\z`)

		c.sh(0, "cotalctl state keys --recipient ~/new.pub --recipient "+oldKey+"; git diff --exit-code")
		c.with(newIdentity).sh(0, "cotalctl state keys --recipient ~/new.pub; git commit -qam keys; git push -q", `commit and push \.cotal now`)
		c.refusesEffects(1, wrong)
		stale.refuses(1, "cotalctl revoke web.bob", wrong)
		stale = stale.with(newIdentity)
		h.requireEffects(stale) // although its .cotal has the earlier id
	})
}
