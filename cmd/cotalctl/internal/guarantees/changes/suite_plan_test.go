//go:build integration && unix

package changes

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestPlanNamesGainsAndLosses(t *testing.T) { planNames.Run(t, changePaths) }

var keepsCredentials = guarantee.On("a minted credential keeps its rows until it is revoked", onContract)

var keepsLimits = guarantee.ByPath{onContract: keepsCredentials[onContract], onConf: "a plain configuration has no limits for a user"}

var planNames = changeSuite{Name: "3 plan names it", Checks: []changeCheck{
	{Name: "gain: a line", Run: gainedLine},
	{Name: "gain: a profile", Run: gainedProfile},
	{Name: "export: added", Run: changedExport("", "rides.>")},
	{Name: "gain: a wider stream", Run: widerStream},
	{Name: "gain: a wider republish", Run: widerRepublish, NotApplicable: guarantee.On("a contract may not republish", onContract)},
	{Name: "gain: another account", Run: gainedAccount},
	{Name: "lost line", Run: lostLine},
	{Name: "export: removed", Run: changedExport("rides.>", "")},
	{Name: "narrower stream", Run: narrowerStream},
	{Name: "unfed store", Run: unfedStore},
	{Name: "recreated consumer", Run: recreatedConsumer},
	{Name: "renamed stream", Run: renamedBesideWorker, NotApplicable: guarantee.On("a contract cannot rename a stream", onContract)},
	{Name: "unserved request", Run: unservedRequest},
	{Name: "stored request", Run: storedRequest},
	{Name: "no room for a consumer", Run: noRoomForAConsumer},
	{Name: "live subscription", Run: liveSubscription, NotApplicable: keepsCredentials},
	{Name: "connected user", Run: connectedUser, NotApplicable: keepsCredentials},
	{Name: "connected user: among others", Run: connectedAmongOthers, NotApplicable: listsNoUsers},
	{Name: "client outside the networks", Run: outsideNetworks, NotApplicable: keepsLimits},
}}

// planAndChange carries the design out, and returns the plan that came before.
func (s *site) planAndChange() outcome {
	s.Helper()
	plan := s.change("--plan").want(0, 3)
	if s.job().want(0, 3).code == 3 {
		s.job("--force").want(0)
	}
	return plan
}

// checkNamed wants one of the words in a plan.
func checkNamed(t *guarantee.T, plan outcome, words ...string) {
	t.Helper()
	if !plan.names(words...) {
		t.Violated("the plan does not name %s", strings.Join(words, " or "))
	}
}

func gainedLine(t *guarantee.T, s *site) {
	s.deploy()
	s.profiles["packer"].publish = []string{"packed", "refunds"}
	plan := s.planAndChange()
	s.login("packer").control("refunds")
	checkNamed(t, plan, "packer")
	checkNamed(t, plan, "refunds", "PACKER-1")
}

func gainedProfile(t *guarantee.T, s *site) {
	s.deploy()
	s.profiles["intern"] = &profile{publish: []string{"refunds"}}
	plan := s.planAndChange()
	s.login("intern").control("refunds")
	checkNamed(t, plan, "intern")
}

func lostLine(t *guarantee.T, s *site) {
	s.deploy()
	s.login("till").control("news")
	s.profiles["till"].publish = []string{"orders.>"}
	plan := s.planAndChange()
	checkNamed(t, plan, "till")
	checkNamed(t, plan, "news", "TILL-1")
}

// addWarehouse adds a second account, with a stream that only an export can feed.
func (s *site) addWarehouse() {
	s.accounts = []string{"app", "acme"}
	s.streams["LAKE"] = settings{"account": "acme", "subjects": []string{"rides.>"}}
	s.profiles["cab"] = &profile{publish: []string{"rides.>"}}
	s.profiles["analyst"] = &profile{account: "acme", publish: []string{"figures"},
		consume: &consumer{stream: "LAKE", name: "loading", filter: "rides.>"}}
}

func changedExport(from, to string) func(*guarantee.T, *site) {
	return func(t *guarantee.T, s *site) {
		control := func() {
			if s.export != "" {
				s.login("cab").control("rides.ended")
				natstest.Until(t, "the exported message", func() bool { return s.stores()["LAKE"].State.Msgs == 1 })
			}
		}
		s.addWarehouse()
		s.export = from
		s.deploy()
		control()
		s.export = to
		plan := s.planAndChange()
		control()
		checkNamed(t, plan, "analyst", "LAKE")
	}
}

// The reader gains messages although none of its lines changes.
func widerStream(t *guarantee.T, s *site) {
	s.streams["ORDERS"]["subjects"] = []string{"orders.eu"}
	s.deploy()
	s.streams["ORDERS"]["subjects"] = []string{"orders.eu", "orders.us"}
	plan := s.planAndChange()
	s.login("till").store("orders.us")
	if got := s.login("packer").takes("ORDERS.packing"); got != "orders.us" {
		t.Fatalf("the control got %q", got)
	}
	checkNamed(t, plan, "packer", "packing")
}

// A subscriber gains messages because a stream that republishes everything stores more.
func widerRepublish(t *guarantee.T, s *site) {
	s.streams["ORDERS"]["republish"] = settings{"src": "orders.>", "dest": "feed.>"}
	s.streams["ORDERS"]["subjects"] = []string{"orders.eu"}
	s.profiles["screen"] = &profile{subscribe: []string{"feed.>"}}
	s.deploy()
	s.streams["ORDERS"]["subjects"] = []string{"orders.eu", "orders.us"}
	plan := s.planAndChange()
	screen := s.login("screen").connect().Conn
	feed := natstest.Must(screen.SubscribeSync("feed.us"))(t)
	natstest.OK(t, screen.FlushTimeout(natstest.Patience))
	s.login("till").store("orders.us")
	natstest.Must(feed.NextMsg(natstest.Patience))(t)
	checkNamed(t, plan, "screen")
}

// The same line reaches a stream in the profile's new account.
func gainedAccount(t *guarantee.T, s *site) {
	s.addWarehouse()
	s.profiles["courier"] = &profile{publish: []string{"rides.>"}}
	s.deploy()
	s.profiles["courier"].account = "acme"
	plan := s.planAndChange()
	s.login("courier").store("rides.ended")
	checkNamed(t, plan, "courier")
}

func narrowerStream(t *guarantee.T, s *site) {
	s.deploy()
	s.login("till").store("orders.us")
	s.streams["ORDERS"]["subjects"] = []string{"orders.eu"}
	checkNamed(t, s.planAndChange(), "packer", "packing")
}

// Only the loss of the last writer leaves the stream without messages.
func unfedStore(t *guarantee.T, s *site) {
	s.profiles["kiosk"] = &profile{publish: []string{"orders.>", "news"}}
	s.deploy()
	s.profiles["kiosk"].publish = []string{"news"}
	if s.change("--plan").want(0).names("no profile writes") {
		t.Error("the plan raises an alarm although till still writes")
	}
	s.profiles["till"].publish = []string{"news"}
	plan := s.change("--plan").want(0)
	checkNamed(t, plan, "ORDERS")
	checkNamed(t, plan, "no profile writes orders.> any more")
}

// A consumer that was deleted by hand comes back without its position.
func recreatedConsumer(t *guarantee.T, s *site) {
	s.deployWithBacklog()
	natstest.OK(t, s.path.stranger(s).DeleteConsumer("ORDERS", "packing"))
	run := s.job().want(0)
	if got := s.login("packer").takes("ORDERS.packing"); got != "orders.done "+backlog {
		t.Fatalf("the control got %q", got)
	}
	checkNamed(t, run, "is created anew, and begins with 4 stored messages, processed or not")
}

// A worker waits at the old stream, which has nothing left for it. So the plan has no loss to name.
func renamedBesideWorker(t *guarantee.T, s *site) {
	s.deployWithBacklog()
	s.checkBacklog(t)
	worker := s.login("packer").connect().Conn
	inbox := natstest.Must(worker.SubscribeSync(worker.NewInbox()))(t)
	natstest.OK(t, worker.PublishRequest("$JS.API.CONSUMER.MSG.NEXT.ORDERS.packing", inbox.Subject, nil))
	natstest.Until(t, "the waiting pull", func() bool { return s.stores()["ORDERS"].Consumer[0].NumWaiting == 1 })
	renameStream(s)
	if s.change().want(0).names("still delivers", "no longer reach", "any more") {
		t.Error("the plan raises an alarm")
	}
	s.login("till").store(strings.Fields(backlog)...)
	s.checkBacklog(t)
}

func unservedRequest(t *guarantee.T, s *site) {
	s.profiles["till"].request = "prices"
	s.profiles["packer"].serve = "prices"
	s.deploy()
	s.login("till").control("prices")
	s.profiles["packer"].serve = ""
	checkNamed(t, s.planAndChange(), " till") // and not only its inbox
}

// A stream begins to acknowledge the requests to a service.
func storedRequest(t *guarantee.T, s *site) {
	s.profiles["till"].request = "prices"
	s.profiles["packer"].serve = "prices"
	s.deploy()
	s.streams["ORDERS"]["subjects"] = []string{"orders.>", "other"}
	if s.planAndChange().names("acknowledgement") {
		t.Error("the control has an alarm")
	}
	s.streams["ORDERS"]["subjects"] = []string{"orders.>", "prices"}
	plan := s.planAndChange()
	s.login("till").store("prices") // no service runs
	checkNamed(t, plan, "the answer for till")
}

func noRoomForAConsumer(t *guarantee.T, s *site) {
	s.deploy()
	s.addConsumer("control", "orders.>")
	s.streams["ORDERS"]["max_consumers"] = 2
	plan := s.planAndChange()
	if _, err := s.path.stranger(s).AddConsumer("ORDERS", &nats.ConsumerConfig{Durable: "next"}); err == nil {
		t.Fatal("the server takes another consumer")
	}
	checkNamed(t, plan, "no room for another consumer")
}

func liveSubscription(t *guarantee.T, s *site) {
	s.profiles["screen"] = &profile{subscribe: []string{"alerts.>"}}
	s.deploy()
	screen := s.login("screen")
	hears := func() bool {
		nc := screen.connect().Conn
		rig.Subscribe(t, nc, "alerts.smoke")
		return !rig.RefusedBy(t, nc, "alerts.smoke")
	}
	if !hears() {
		t.Fatal("the control may not subscribe")
	}
	s.profiles["screen"].subscribe = []string{"alerts.door"}
	plan := s.planAndChange()
	if hears() {
		t.Fatal("the change has not ended the subscription")
	}
	checkNamed(t, plan, "alerts.smoke")
}

func connectedUser(t *guarantee.T, s *site) {
	s.deploy()
	session := s.login("till").control("news").connect()
	delete(s.profiles, "till")
	plan := s.planAndChange()
	if publishes(session.Conn, "news") {
		t.Fatal("the change has not ended the connection")
	}
	checkNamed(t, plan, "till.ann")
	checkNamed(t, plan, "disconnect")
}

func outsideNetworks(t *guarantee.T, s *site) {
	s.deploy()
	s.login("till").control("news").connect()
	s.profiles["till"].networks = []string{"127.0.0.0/8"}
	if s.planAndChange().names("disconnect") {
		t.Errorf("the plan disconnects a client within the networks")
	}
	s.login("till").control("news").connect()
	s.profiles["till"].networks = []string{"10.0.0.0/8"}
	plan := s.planAndChange()
	if s.login("till").may("news") {
		t.Fatal("the change has not locked the client out")
	}
	checkNamed(t, plan, "disconnect")
}

// ann is connected but stays, and cy leaves but is not connected.
func connectedAmongOthers(t *guarantee.T, s *site) {
	s.profiles["till"].users = []string{"ann", "bob", "cy"}
	s.deploy()
	s.login("till.ann").connect()
	s.login("till.bob").connect()
	s.profiles["till"].users = []string{"ann"}
	run := s.change("--plan", "-o", "json").want(0)
	var plan struct{ Disconnect []string }
	natstest.OK(t, json.Unmarshal([]byte(run.stdout), &plan))
	if !slices.Equal(plan.Disconnect, []string{"till.bob"}) {
		t.Violated("the plan disconnects %v, want only till.bob", plan.Disconnect)
	}
}
