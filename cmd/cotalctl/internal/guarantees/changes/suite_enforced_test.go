//go:build integration && unix

package changes

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestAppliedIsEnforced(t *testing.T) { enforced.Run(t, changePaths) }

var hasNoResolver = guarantee.On("a configuration has no resolver", onConf)

var enforced = changeSuite{Name: "1 enforced", Checks: []changeCheck{
	{Name: "changed grants", Run: changedGrants},
	{Name: "removed profile", Run: withdrawn(func(s *site) { delete(s.profiles, "till") })},
	{Name: "withdrawn grant", Run: withdrawn(func(s *site) { s.profiles["till"].publish = []string{"orders.>"} })},
	{Name: "narrower login", Run: withdrawn(func(s *site) { s.profiles["till"].networks = []string{"192.0.2.0/24"} }),
		NotApplicable: guarantee.On("a configuration has no limits for one user", onConf)},
	{Name: "old tag", Run: oldTag,
		NotApplicable: guarantee.On("a configuration has only listed users", onConf)},
	{Name: "wider consumer", Run: widerConsumer},
	{Name: "stream edited by hand", Run: streamEditedByHand},
	{Name: "grant edited by hand", Run: grantEditedByHand},
	{Name: "lost revocation", Run: lostRevocation},
	{Name: "moved profile", Run: movedProfile},
	{Name: "server away", Run: serverAway},
	{Name: "server missing", Run: serverMissing},
	{Name: "no push: one account", Run: serverTakesNoPush("till", "news"), NotApplicable: hasNoResolver},
	{Name: "no push: the other", Run: serverTakesNoPush("analyst", "figures"), NotApplicable: hasNoResolver},
	{Name: "removed account", Run: removedAccount},
	{Name: "leaver", Run: leaver(0, func(*site) {}), NotApplicable: listsNoUsers},
	{Name: "leaver beside a limit", Run: leaver(3, limit("max_msgs", 1)), NotApplicable: listsNoUsers},
	{Name: "leaver beside a backlog", Run: leaver(3, removeReader), NotApplicable: listsNoUsers},
	{Name: "removals on both sides of a split", Run: bothSidesRemove, NotApplicable: listsNoUsers},
	{Name: "one copy on both sides of a split", Run: oneCopyOnBothSides, NotApplicable: guarantee.On("its users are in no JWT", onContract, onConf)},
}}

func changedGrants(t *guarantee.T, s *site) {
	s.deploy()
	s.login("till").control("news")
	s.profiles["till"].publish = []string{"orders.>", "offers"}
	s.change().want(0)
	till := s.login("till")
	for subject, want := range map[string]bool{"orders.new": true, "offers": true, "news": false, "packed": false} {
		if got := till.may(subject); got != want {
			t.Violated("a new login may publish %s: got %t, want %t", subject, got, want)
		}
	}
}

// withdrawn checks an edit after which till may no longer publish news.
func withdrawn(edit func(*site)) func(*guarantee.T, *site) {
	return func(t *guarantee.T, s *site) {
		s.deploy()
		old := s.login("till").control("news")
		session := old.connect()
		edit(s)
		run := s.change().want(0)
		s.login("packer").control("packed")
		s.revokeIfNamed(run, "till")
		if old.may("news") {
			t.Violated("an old credential keeps what was withdrawn, and is not named")
		}
		if publishes(session.Conn, "news") {
			t.Violated("an old connection keeps what was withdrawn, and is not named")
		}
	}
}

// revokeIfNamed follows the hint of a run that names outdated credentials of a profile.
func (s *site) revokeIfNamed(run outcome, profile string) {
	s.Helper()
	if run.names(profile) && run.names("revoke --outdated") {
		s.run([]string{"revoke", "--outdated"}, s.path.target(), s.connection()).want(0)
	}
}

// A parameter is removed, and later returns in another line.
func oldTag(t *guarantee.T, s *site) {
	chat := &profile{publish: []string{"chat.{rooms}"}, users: []string{}}
	s.profiles["chat"] = chat
	s.deploy()
	carol := s.holderOf("chat", s.path.issueUnlisted(s, "chat", "board")).control("chat.board")
	chat.publish = []string{"lobby"}
	s.change().want(0)
	chat.publish = []string{"lobby", "vault.{rooms}"}
	if s.change().want(0, 3).code == 3 {
		s.job("--force").want(0)
	}
	s.holderOf("chat", s.path.issueUnlisted(s, "chat", "cellar")).control("vault.cellar")
	if carol.may("vault.board") {
		t.Violated("the old value opens the new line")
	}
}

// A server checks a filter only when the consumer is created.
func widerConsumer(t *guarantee.T, s *site) {
	line := s.profiles["packer"].consume
	line.ofClient = true
	s.deploy()
	s.addConsumer("packing", "orders.>")
	line.filter = "orders.eu.>"
	run := s.change().want(0, 3)
	s.login("till").store("orders.eu.1", "orders.us.1")
	got := s.login("packer").takes("ORDERS.packing")
	if !strings.Contains(got, "orders.eu.1") {
		t.Fatalf("the control got %q", got)
	}
	if strings.Contains(got, "orders.us.1") && run.code == 0 {
		t.Violated("after exit 0, a new login reads what the old filter selects")
	}
	if again := s.job().want(0, 3); again.code == 0 || !again.names("ORDERS/packing") {
		t.Violated("the next run does not name the consumer any more")
	}
	narrowed := &nats.ConsumerConfig{Durable: "packing", FilterSubject: "orders.eu.>", AckPolicy: nats.AckExplicitPolicy}
	natstest.Must(s.path.stranger(s).UpdateConsumer("ORDERS", narrowed))(s)
	s.job().want(0)
}

func streamEditedByHand(t *guarantee.T, s *site) {
	s.deploy()
	s.editStream(func(c *nats.StreamConfig) { c.Subjects = append(c.Subjects, "payroll") })
	run := s.job().want(0, 3)
	if run.code == 0 && slices.Contains(s.stores()["ORDERS"].Config.Subjects, "payroll") {
		t.Violated("after exit 0, the stream's readers get a subject that was never applied")
	}
}

func grantEditedByHand(t *guarantee.T, s *site) {
	s.deploy()
	till := s.holderOf("till", s.path.issueScoped(s, "till"))
	access := s.path.access(s)
	access.load(strings.Replace(access.read(), `"news"`, `"news", "payroll"`, 1))
	till.control("payroll")
	if s.job("--plan").want(0, 3).code == 0 {
		t.Violated("the plan exits with 0 although the server grants more")
	}
	s.job().want(0)
	if till.control("news").may("payroll") {
		t.Violated("after exit 0, a login has a grant that was never applied")
	}
}

// An older configuration or account reaches the server after a revocation.
func lostRevocation(t *guarantee.T, s *site) {
	bob, file := s.deployWithBob()
	access := s.path.access(s)
	older := access.read()
	s.path.revoke(s, file)
	s.job().want(0)
	access.load(older)
	bob.control("news")
	s.job().want(0, 3)
	s.login("till").control("news")
	if bob.may("news") {
		t.Violated("the next run has not locked the revoked user out again")
	}
}

func movedProfile(t *guarantee.T, s *site) {
	s.addWarehouse()
	s.deploy()
	old := s.login("till")
	old.store("orders.1")
	s.profiles["till"].account = "acme"
	run := s.change().want(0, 3)
	if run.code == 3 {
		run = s.job("--force").want(0)
	}
	s.revokeIfNamed(run, "till")
	if s.login("till").control("news").reachesOrders() {
		t.Violated("a new login is in the old account")
	}
	if old.reachesOrders() {
		t.Violated("an old credential stays in the old account, and is not named")
	}
}

func (h holder) reachesOrders() bool {
	h.Helper()
	if !h.may("news") {
		return false
	}
	_, err := h.connect().Conn.Request("orders.new", nil, natstest.Patience)
	if errors.Is(err, nats.ErrNoResponders) {
		return false
	}
	natstest.OK(h, err)
	return true
}

func serverAway(t *guarantee.T, s *site) {
	s.deploy()
	s.stop()
	s.profiles["till"].publish = []string{"orders.>"}
	s.wait = time.Second
	if s.change().want(0, 1, 3).code == 0 {
		t.Violated("exit 0 although no server has the change")
	}
	s.wait = natstest.Patience
	s.start()
	s.job().want(0)
	if s.login("till").control("orders.new").may("news") {
		t.Violated("the next run has not brought the change to the server")
	}
}

func serverMissing(t *guarantee.T, s *site) {
	s.flags = []string{"--servers", "1"}
	s.deploy()
	s.flags = []string{"--servers", "2"}
	s.profiles["till"].publish = []string{"orders.>"}
	s.wait = shortWait
	if s.change().want(0, 3).code == 0 {
		t.Violated("exit 0 although one of two servers has not answered")
	}
}

// serverTakesNoPush withdraws a grant in one of two accounts. The server is up to date with the other.
func serverTakesNoPush(profile, subject string) func(*guarantee.T, *site) {
	return func(t *guarantee.T, s *site) {
		s.addWarehouse()
		s.deploy()
		s.restartWithMemoryResolver()
		s.login(profile).control(subject)
		s.profiles[profile].publish = []string{"orders.>"}
		s.wait = shortWait
		run := s.change().want(0, 1, 3)
		if run.code == 0 && s.login(profile).may(subject) {
			t.Violated("after exit 0, a new login has the withdrawn grant")
		}
	}
}

// No login may stay in the account, not even that of the command itself.
func removedAccount(t *guarantee.T, s *site) {
	s.addWarehouse()
	s.profiles["analyst"].consume = nil
	s.deploy()
	analyst := s.login("analyst").control("figures")
	s.design = shop()
	run := s.change().want(0)
	if analyst.may("figures") && !run.names("revoke --outdated") {
		t.Violated("a user of the removed account keeps its access, and is not named")
	}
	if run.names("--delete LAKE") {
		s.job("--delete", "LAKE").want(0)
	}
	before := s.digests(serverConfig, "../server/resolver")
	s.job().want(0)
	if !maps.Equal(before, s.digests(serverConfig, "../server/resolver")) {
		t.Violated("after exit 0, the next run still changes the server's logins")
	}
}

// leaver removes a user, together with another edit that gives the run its exit code.
func leaver(code int, edit func(*site)) func(*guarantee.T, *site) {
	return func(t *guarantee.T, s *site) {
		s.profiles["till"].users = []string{"ann", "bob"}
		s.deploy()
		bob := s.login("till.bob")
		bob.store("orders.1", "orders.2")
		session := bob.connect()
		s.profiles["till"].users = []string{"ann"}
		edit(s)
		s.change().want(code)
		s.login("till").control("news")
		if bob.may("news") || publishes(session.Conn, "news") {
			t.Violated("the removed user can still publish")
		}
	}
}
