//go:build integration

package conf

import (
	"errors"
	"os"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const (
	foundUsers = "users: {admin: {admin: {login: admin}}, app: {app: {login: app}}}\n"
	appAsFound = foundUsers + "profiles: {admin: {as_found: {}}, app: {as_found: {publish: {deny: [c]}}}}\n"
	appTight   = foundUsers + "profiles: {admin: {as_found: {}}, app: {at_most: {publish: {deny: [c]}}, publish: a}}\n"
)

// stoppedAt aborts a run after some writes, as a kill would. It reports whether the run had that many.
func (f *fixture) stoppedAt(writes int, policy string, options ...option) bool {
	f.Helper()
	killed := errors.New("killed")
	_, err := f.try(policy, append(options, atSteps(func(string) error {
		writes--
		if writes <= 0 {
			return killed
		}
		return nil
	}))...)
	if !errors.Is(err, killed) {
		f.check(err)
	}
	return err != nil
}

// previous returns the policy that --previous would apply after a finished run.
func (f *fixture) previous() string {
	f.Helper()
	state := target.State{Home: f.path("cotalctl"), Policy: "shop"}
	f.check(state.Settle()) // the command does this, not the target
	path := natstest.Must(state.Previous())(f)
	return string(natstest.Must(os.ReadFile(path))(f))
}

func TestStoppedTighteningAndReturn(t *testing.T) {
	t.Parallel()
	const all = "pub a, sub a, pub b, sub b, sub c"
	for name, tc := range map[string]struct{ first, stopped, then, want string }{
		"tightening is finished": {"", appTight, appTight, "pub a"},
		"tightening is undone":   {"", appTight, appAsFound, all},
		"going back is finished": {appTight, appAsFound, appAsFound, all},
		"going back is undone":   {appTight, appAsFound, appTight, "pub a"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for writes, more := 1, true; more; writes++ {
				t.Log("stopped at write", writes)
				f := newFixture(t, twoUsers)
				f.edit("user: app,", "user: app, permissions: {publish: {deny: c}},")
				f.start("nats.conf")
				app := f.connect(siteUser("app"))
				if tc.first != "" {
					f.apply(tc.first)
				}
				more = f.stoppedAt(writes, tc.stopped)
				f.apply(tc.then)
				f.equal(f.can(app, "a", "b", "c"), tc.want)
				if tc.stopped == appTight && tc.then == appTight {
					f.apply(f.previous())
					f.equal(f.can(app, "a", "b", "c"), all)
				}
				f.equal(f.admits(siteUser("app"), siteUser("admin")), []bool{true, true})
				f.servers[0].Shutdown()
			}
		})
	}
}
