package conf

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
)

func TestPreviousAfterKillKeepsLogins(t *testing.T) {
	t.Parallel()
	const all = web + "users: {web: [alice, bob, app]}"
	f, killed := running(t, twoUsers), errors.New("killed")
	f.apply(aliceBob)
	f.apply(all, adopting("app"))
	bob := f.key("web.bob")
	_, err := f.try(alice, atSteps(func(step string) error {
		if strings.HasSuffix(step, recordFile) {
			return killed
		}
		return nil
	}))
	f.equal(errors.Is(err, killed), true)
	path, err := target.State{Home: f.path("cotalctl"), Policy: "shop"}.Previous()
	f.check(err)
	text, err := os.ReadFile(path)
	f.check(err)
	f.equal(string(text), "policy: shop\n"+all)
	f.apply(all, func(_ *Target, r *target.Request) { r.Returning = true })
	f.equal(f.admits(bob, f.key("web.bob"), siteUser("app")), []bool{true, true, true})
}

func TestOldCopyWithEndedLogins(t *testing.T) {
	t.Parallel()
	const all = web + "users: {web: [alice, bob, app]}"
	f := running(t, twoUsers)
	f.apply(all, adopting("app"))
	old, bob := f.read("nats.conf"), f.key("web.bob")
	f.apply(alice)
	f.write("nats.conf", old)
	f.says(f.plan(all), "it is removed again; .* --adopt-login app=web.app keeps it")
	f.says(f.apply(all, adopting("app=web.app")), "web.bob: .* it is removed again")
	f.equal(f.admits(bob, f.key("web.bob"), siteUser("app")), []bool{false, true, true})
}

func TestLinesOutsideTheMarks(t *testing.T) {
	t.Parallel()
	f := running(t, twoUsers)
	f.apply(aliceBob, adopting("app=web.bob"))
	f.edit(`(.*web\.bob.*\n)(.*cotalctl end.*\n)`, "$2$1")
	f.says(f.apply(alice), "web.bob: "+staysOutside)
	f.equal(f.admits(siteUser("app")), []bool{true})
	f.edit(`.*# cotalctl (begin|end).*\n`, "")
	f.refused("already listed outside the marks", alice)
}

func TestExpectedServerIsNotReached(t *testing.T) {
	t.Parallel()
	newFixture(t, twoUsers+"cluster {name: c, "+listen+"}").refused(noAnswer, alice)
	f := newFixture(t, twoUsers)
	f.apply(aliceBob)
	f.start("nats.conf")
	f.apply(aliceBob)
	f.servers = nil
	f.refused(noAnswer, alice)
	f.apply(alice, func(_ *Target, r *target.Request) { r.Offline = true })
}

func TestRenewWaitsForTheReload(t *testing.T) {
	t.Parallel()
	f := running(t, twoUsers)
	f.apply(alice)
	first := f.key("web.alice")
	f.refused("applied on 0 of 1", alice, renewing("web.alice"), noReload)
	f.equal(f.admits(f.key("web.alice")), []bool{true})
	f.apply(alice)
	f.equal(f.admits(first, f.key("web.alice")), []bool{false, true})
}

func TestAdoptedServiceNamesAskers(t *testing.T) {
	t.Parallel()
	for serve, want := range map[string]bool{"ask": true, "{subject: ask, askers: _INBOX}": false} {
		f := newFixture(t, twoUsers)
		plan := f.apply("profiles: {s: {serve: "+serve+"}, c: {request: ask}}\nusers: {s: [app]}", adopting("app"))
		f.equal(strings.Contains(strings.Join(plan.Lines(), "\n"), "unless serve has askers: _INBOX"), want)
	}
}

func TestLateLinesEscapeOnlyControls(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	(&rollout{Request: target.Request{Notes: &out}}).printLine("\x1b \"a\"")
	(&fixture{T: t}).equal(out.String(), `\x1b "a"`+"\n")
}
