package conf

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
)

func TestAdoptedLoginShrinksWhileConnected(t *testing.T) {
	t.Parallel()
	f := running(t, "PW: pw\nALL: {publish: '>'}\nauthorization {users: [{user: admin}, {user: app, password: $PW, permissions: $ALL}]}")
	const policy = web + "users: {web: [app]}"
	nc := f.connect(siteUser("app"))
	f.equal(f.can(nc, "other"), "pub other, sub other")
	f.equal(len(f.apply(policy, adopting("app")).Written), 0)
	f.equal(f.can(nc, "web.app", "other"), "pub web.app")
	f.equal(f.admits(siteUser("app"), nats.UserInfo("app", "")), []bool{true, false})
	f.edit(`password: \$PW, `, "")
	f.refused("has lost its password", policy)
	f.edit(`user: app, `, "user: app, password: $$PW, ")
	f.apply(alice) // the file must still load, although no user refers to the variables any more
	f.equal(f.admits(siteUser("app"), f.key("web.alice")), []bool{false, true})
}

func TestHandEdits(t *testing.T) {
	t.Parallel()
	f := running(t, twoUsers)
	f.apply(aliceBob)
	bob := f.key("web.bob")
	f.edit(`"web.alice"`, `">"`)
	f.edit(`# cotalctl end`, "{user: guest, password: pw}\n# cotalctl end")
	f.check(f.servers[0].Reload())
	nc := f.connect(f.key("web.alice"))
	f.equal(f.can(nc, "other"), "pub other")
	f.equal(f.plan(aliceBob).With(apply.Repair), []string{"shop", "guest", "web.alice"})
	f.refused("applied on 0 of 1", aliceBob, noReload) // the file is repaired, but the server still has the edit
	f.apply(aliceBob)
	f.equal(f.can(nc, "web.alice", "other"), "pub web.alice")
	f.equal(f.admits(siteUser("guest"), bob), []bool{false, true})

	f.edit(`.*web\.bob.*\n`, "")
	f.apply(alice)
	f.check(os.RemoveAll(f.path("cotalctl")))
	f.says(f.apply(aliceBob), "web.bob: was removed by hand and is not restored")
	f.equal(f.admits(f.key("web.alice"), bob), []bool{true, false})
	f.says(f.apply(aliceBob, renewing("web")), "web.bob: was removed by hand and is not restored")
	f.apply(aliceBob, renewing("web.bob"))
	f.equal(f.admits(f.key("web.bob"), bob), []bool{true, false})
}

func TestOverwrittenFileGetsTheSameLogins(t *testing.T) {
	t.Parallel()
	f := running(t, twoUsers)
	f.apply(aliceBob, adopting("app=web.bob"))
	key := f.key("web.alice")
	f.check(os.RemoveAll(f.path("creds")))
	f.equal(f.apply(aliceBob).Pending(), false)
	f.write("nats.conf", listen+twoUsers)
	f.says(f.apply(aliceBob), "interrupted or overwritten")
	f.equal(f.can(f.connect(key), "web.alice"), "pub web.alice")
	f.equal(f.can(f.connect(siteUser("app")), "web.bob", "other"), "pub web.bob")
}

func TestRenewalOverlaps(t *testing.T) {
	t.Parallel()
	f := running(t, twoUsers)
	f.apply(alice)
	first, file := f.key("web.alice"), f.read("creds/web.alice.nk")
	f.now = f.now.AddDate(0, 0, 19)
	f.equal(f.apply(alice).Pending(), false)
	f.now = time.Date(2030, 6, 1, 0, 0, 0, 0, time.UTC) // long after the expiry
	f.says(f.apply(alice, func(_ *Target, r *target.Request) { r.Offline = true }), "waits for a run that reaches the servers")
	f.refused("applied on 0 of 1", alice, noReload)
	f.equal(f.read("creds/web.alice.nk"), file)
	f.equal(len(f.apply(alice).Written), 1)
	f.now = f.now.AddDate(0, 0, 9)
	f.says(f.apply(alice), "the first run after 2030-06-11T00:00:00Z removes the old key")
	f.equal(f.admits(first, f.key("web.alice")), []bool{true, true})
	f.now = f.now.AddDate(0, 0, 2)
	f.apply(alice)
	f.equal(f.admits(first, f.key("web.alice")), []bool{false, true})
	f.now = f.now.AddDate(1, 0, 0)
	f.equal(len(f.apply(alice, func(t *Target, _ *target.Request) { t.Without = []string{"expires"} }).Written), 0)
}

func TestPassword(t *testing.T) {
	t.Parallel()
	f := running(t, twoUsers)
	password := f.apply(devices).Written[0].Password
	f.equal(f.read("creds/dev.d1.password"), password+"\n")
	f.equal(strings.Contains(f.read("nats.conf")+f.read("cotalctl/shop/logins.json"), password), false)
	f.now = f.now.AddDate(1, 0, 0)
	f.says(f.apply(devices), "works until you pass the name to --renew")
	f.equal(f.admits(nats.UserInfo("dev.d1", password)), []bool{true})
	next := f.apply(devices, renewing("dev.d1")).Written[0].Password
	f.equal(f.admits(nats.UserInfo("dev.d1", password), nats.UserInfo("dev.d1", next)), []bool{false, true})
}

func TestOwnKey(t *testing.T) {
	t.Parallel()
	f, key := running(t, twoUsers), keyFrom([seedBytes]byte{1})
	policy := web + "users: {web: {alice: {key: " + key.public + "}}}"
	f.equal(len(f.apply(policy).Written), 0)
	f.apply(strings.Replace(web, "web.", "new.", 1)) // a policy without "users" revokes no user
	f.equal(f.can(f.connect(nats.Nkey(key.public, key.Sign)), "web.alice", "new.alice"), "pub new.alice")
	f.edit(`.*web\.alice.*\n`, "")
	f.refused("its key was removed by hand as web.alice", strings.Replace(policy, "alice", "eve", 1))
}
