//go:build integration

package conf

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const (
	accountsWithStores = jetstream + `accounts {
  A: {jetstream: enabled, users: [{user: app, password: pw}]}
  B: {jetstream: enabled, users: [{user: other, password: pw}]}
}
`
	withB    = "accounts: [a, b]\nstreams: {S: {subjects: s.>, account: b}}\n" + alice
	withoutB = "accounts: [a]\n" + alice
	leavesB  = "apply's own login leaves B, where nothing of the policy is left"
)

func deletingS(_ *Target, r *target.Request) { r.Delete = []string{"S"} }

// firstReloadOnly is a user who reloads the servers only when apply first asks.
func firstReloadOnly(t *Target, r *target.Request) {
	t.Wait = 0
	r.Notes = &untilReload{r.Notes}
}

// untilReload passes notes on, up to the first request for a reload.
type untilReload struct{ to io.Writer }

func (u *untilReload) Write(text []byte) (int, error) {
	to := u.to
	if bytes.Contains(text, []byte(reloadCommand)) {
		u.to = io.Discard
	}
	return to.Write(text)
}

// withLeftover returns a server on which account B has left the policy, and still has its stream.
func withLeftover(t *testing.T) *fixture {
	f := running(t, accountsWithStores)
	f.apply(withB)
	f.equal(f.apply(withoutB).Leftovers, []string{"S"})
	f.equal(f.ownLogins(), 2)
	return f
}

// ownLogins counts apply's logins in the configuration.
func (f *fixture) ownLogins() int { return strings.Count(f.read("nats.conf"), inventory.OwnLoginNote) }

// storesOfB is the JetStream API of account B, for a user outside the policy.
func (f *fixture) storesOfB() nats.JetStreamContext {
	return natstest.Must(natstest.LegacyJetStream(f.connect(siteUser("other"))))(f)
}

func (f *fixture) hasS() bool {
	_, err := f.storesOfB().StreamInfo("S")
	return err == nil
}

// hasLeftB wants apply's login only in account A, the other logins to work, and nothing more to do.
func (f *fixture) hasLeftB() {
	f.Helper()
	f.equal(f.ownLogins(), 1)
	f.equal(f.hasS(), false)
	f.equal(f.admits(f.key("web.alice"), siteUser("app"), siteUser("other")), []bool{true, true, true})
	f.equal(f.plan(withoutB).Pending(), false)
}

func TestOwnLoginLeavesWithTheLastLeftover(t *testing.T) {
	t.Parallel()
	f := withLeftover(t)
	before := f.read("nats.conf")
	f.says(natstest.Must(f.try(withoutB, deletingS, planOnly))(t), leavesB)
	f.equal(f.read("nats.conf"), before)
	f.equal(f.hasS(), true)

	f.says(natstest.Must(f.try(withoutB, deletingS))(t), leavesB)
	f.hasLeftB()
}

func TestOwnLoginLeavesWithTheAccount(t *testing.T) {
	t.Parallel()
	f := running(t, accountsWithStores)
	f.apply(withB)
	f.says(natstest.Must(f.try(withoutB, deletingS))(t), leavesB)
	f.hasLeftB()
}

func TestOwnLoginLeavesAfterADeletionByHand(t *testing.T) {
	t.Parallel()
	f := withLeftover(t)
	f.check(f.storesOfB().DeleteStream("S"))
	f.says(f.plan(withoutB), leavesB)
	f.equal(f.ownLogins(), 2)

	f.says(f.apply(withoutB), leavesB)
	f.hasLeftB()
}

func TestOwnLoginWaitsForItsReload(t *testing.T) {
	t.Parallel()
	f := running(t, accountsWithStores)
	f.apply(withB)
	f.refused("^the policy is applied, but apply's own login is still in account B: applied on 0 of 1 server", withoutB, deletingS, firstReloadOnly)
	f.equal(f.hasS(), false)
	f.refused("^applied on 0 of 1 server", withoutB, noReload)

	f.says(f.apply(withoutB), "not applied on")
	f.hasLeftB()
}

func TestStoppedWhileOwnLoginLeaves(t *testing.T) {
	t.Parallel()
	for writes, more := 1, true; more && !t.Failed(); writes++ {
		more = false
		t.Run("write", func(t *testing.T) {
			f := withLeftover(t)
			more = f.stoppedAt(writes, withoutB, deletingS)
			var again []option
			if f.hasS() { // only the command keeps the log by which --delete knows a store that is gone
				again = append(again, deletingS)
			}
			natstest.Must(f.try(withoutB, again...))(t)
			f.hasLeftB()
		})
	}
}

func TestOwnLoginLeavesEveryServer(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "")
	f.write("accounts.conf", strings.TrimPrefix(accountsWithStores, jetstream))
	places := natstest.Places(t, 3)
	for i, file := range []string{"nats.conf", "n2.conf", "n3.conf"} {
		name := places[i].Name
		f.write(file, fmt.Sprintf("%sserver_name: %s\njetstream {store_dir: 'HERE/%[2]s'}\ninclude accounts.conf\n%s", listen, name, places[i].Links()))
		f.start(file)
	}
	natstest.AwaitReady(t, natstest.Nodes(f.servers...))
	f.apply(withB)
	f.apply(withoutB)
	f.check(f.storesOfB().DeleteStream("S"))
	notN2 := func(t *Target, r *target.Request) {
		t.Wait = 0
		r.Notes = natstest.Reloader(f, f.servers[0], f.servers[2])
	}
	f.refused("still in account B: applied on 2 of 3 servers, not on n2$", withoutB, notN2)

	f.equal(f.apply(withoutB).Outcome(""), "applied on 3 of 3 servers: n1, n2, n3")
	f.equal(strings.Count(f.read("accounts.conf"), inventory.OwnLoginNote), 1)
}

// A run that cannot look for the leftovers must keep the login that a later run needs for them.
func TestOwnLoginStaysAfterOfflineRemoval(t *testing.T) {
	t.Parallel()
	f := running(t, accountsWithStores)
	f.apply(withB)
	f.apply(withoutB, func(_ *Target, r *target.Request) {
		r.Offline = true
		r.Force = true
	})
	f.equal(f.ownLogins(), 2)
	f.equal(f.apply(withoutB).Leftovers, []string{"S"})
	natstest.Must(f.try(withoutB, deletingS))(t)
	f.hasLeftB()
}

func TestOwnLoginStaysForAVariable(t *testing.T) {
	t.Parallel()
	f := running(t, strings.Replace(accountsWithStores, "users: [{user: other", "PW: pw, users: [{user: c, password = $PW}, {user: other", 1))
	f.apply("accounts: [a, b]\nprofiles: {web: {publish: x}, guest: {account: b, publish: y}}\nusers: {web: [alice], guest: {c: {login: c}}}\n")
	without := "accounts: [a]\nprofiles: {web: {publish: x}}\nusers: {web: [alice]}\n"
	plan := f.apply(without, func(_ *Target, r *target.Request) { r.Force = true })
	f.equal(strings.Contains(strings.Join(plan.Lines(), "\n"), "own login stays in B, where it keeps a variable in use"), true)
	f.equal(f.apply(without).Pending(), false)

	f.write("nats.conf", strings.Replace(f.read("nats.conf"), "PW: pw, ", "", 1))
	f.apply(without)
	f.equal(f.ownLogins(), 1)
}
