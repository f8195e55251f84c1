//go:build integration && long && linux

package life_test

import (
	"maps"
	"os"
	"strings"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

var teamKinds = []kind{
	{"nightly", 6, allServers, nil, (*world).nightly},
	{"old-checkout", 1, allServers, nil, (*world).oldCheckout},
	{"lose-stores", 2, noServer, oneOf("apply", "nightly"), (*world).loseStores},
}

// beginTeam goes in the order of the manual. So the servers' first configuration has only the system account, as Helm values do.
func (w *world) beginTeam() error {
	w.team = &team{clone: clones[0]}
	writeFile(w.path("home", ".gitconfig"), gitConfig)
	w.git(".", "init", "--bare", "origin.git")
	r := w.cotalctl("space", "key", "../team.key")
	if r.code != 0 {
		return r.expect(no)
	}
	writeFile(w.path("team.pub"), r.stdout)
	if err := w.newState(); err != nil {
		return err
	}
	if err := w.installServers(); err != nil {
		return err
	}
	return w.apply("")
}

// nightly applies the state's own policy. After a restore, that may be older than the one in git.
func (w *world) nightly(string) error {
	inGit := w.policy.users
	defer func() { w.policy.users = inGit }()
	w.policy.users = maps.Clone(w.directory.applied)
	r := w.online("apply", "--stored", "--yes", "--out", "creds")
	if err := r.expect(no); err != nil {
		return err
	}
	return w.noteApplied(r, "")
}

// oldCheckout applies an edit, and then the commit before it, which must be refused.
func (w *world) oldCheckout(string) error {
	if err := w.edit(""); err != nil {
		return err
	}
	w.note("go back one commit")
	w.git("work", "reset", "--hard", "HEAD~")
	r := w.online("apply", "policy.yaml", "--yes", "--force")
	if r.code != exitIncomplete || !strings.Contains(r.stderr, "this checkout is out of date") {
		return fault{"apply does not refuse an old checkout", r.stdout + r.stderr}
	}
	return nil
}

// loseStores starts the servers with empty stores on the configuration that they had. The step apply or nightly must repair them.
func (w *world) loseStores(repair string) error {
	w.note("the servers' stores are lost, but not their configurations")
	for _, s := range w.servers {
		s.kill()
		must.OK(os.RemoveAll(w.path("servers", s.Name)))
	}
	w.forgetStores()
	start := w.startServers
	if w.systemReplaced {
		start = w.installServers
	}
	if err := start(); err != nil {
		return err
	}
	if repair == "nightly" {
		return w.nightly("")
	}
	return w.apply("")
}
