//go:build integration

package fitness

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestDoctorComparesMappings(t *testing.T) {
	t.Parallel()
	policy := webPolicy("", `publish: ["orders.>", "carts.{user}"], subscribe: [news, "feed.>"], deny: orders.secret`)
	withSettings(t, policy, func(t *testing.T, p appliedPolicy, set func(accountSetting)) {
		const refused = "Permissions Violation"
		order := callPublish("orders.new", 1)
		for _, tt := range []struct {
			from, to      string
			call          profileCall
			failure, says string
		}{
			{"orders.new", "legacy", order, refused, "FAIL D073 .*it maps orders.new to legacy, where the publish is refused"},
			{"orders.*", "legacy.{{wildcard(1)}}", order, refused, `FAIL D073 .*it maps orders.\* to legacy.\*`},
			{"orders.*", "orders.v2.{{wildcard(1)}}", order, "", ""},
			{"orders.new", "orders.secret", order, refused, "FAIL D073 .*to orders.secret"},
			{"orders.secret", "legacy", order, "", ""},
			{"carts.two", "legacy", callPublish("carts.one", 1), "", "note D073 .*it maps carts.two to legacy"},
			{"carts.*", "legacy", callPublish("carts.one", 1), refused, "FAIL D073 .*it maps carts.{user} to legacy"},
			{"carts.*", "carts.all", callPublish("carts.one", 1), refused, "FAIL D073 .*to carts.all"},
			{"news", "legacy", callHear("news", p.js.Conn(), "news"), getsNothing, "FAIL D073 .*so a subscriber or consumer gets nothing"},
			{"news", "feed.news", callHear("feed.>", p.js.Conn(), "news"), "", ""},
			{"feed.old", "legacy", callHear("feed.>", p.js.Conn(), "feed.new"), "", ""},
		} {
			t.Logf("%s is mapped to %s", tt.from, tt.to)
			set(mappingOf(tt.from, tt.to))
			wantCall(t, p.web(t), tt.call, tt.failure)
			p.says(tt.says)
		}
		set(accountSetting{`mappings {orders.new: [{destination: legacy, weight: 100%, cluster: west}]}`, func(c *jwt.AccountClaims) {
			c.Mappings = jwt.Mapping{"orders.new": {{Subject: "legacy", Cluster: "west"}}}
		}})
		wantCall(t, p.web(t), order, "")
		p.says("")
	})
}

func TestDoctorComparesTheLimitsOfAnAccount(t *testing.T) {
	t.Parallel()
	const stream = "streams: {JOBS: {subjects: jobs}}"
	both := callAll(callSubscribe("a"), callSubscribe("b"))
	for _, tt := range []struct {
		name, policy  string
		harm, enough  accountSetting
		call          profileCall
		failure, says string
	}{
		{"subscriptions", webPolicy("", "subscribe: [a, b]"), subscriptionsOf(1), subscriptionsOf(2),
			both, "maximum subscriptions", "FAIL D073 .*account .*1 of the 2 subscriptions"},
		{"subscriptions with an inbox", webPolicy(stream, "subscribe: [a, b], publish: jobs"), subscriptionsOf(2), subscriptionsOf(3),
			callAll(both, callStore("jobs", 1)), "maximum subscriptions", "FAIL D073 .*2 of the 3 subscriptions"},
		{"subscriptions with a pull", webPolicy(stream, "subscribe: a, publish: jobs, consume: JOBS"), subscriptionsOf(2), subscriptionsOf(3),
			callAll(callSubscribe("a"), callStore("jobs", 1), callConsume("JOBS", "web", "")), "maximum subscriptions", "FAIL D073 .*2 of the 3 subscriptions"},
		{"payload of an answer", webPolicy("", "serve: {subject: a, askers: _INBOX}"), payloadOf(2047), payloadOf(1 << 20),
			callPublish("_INBOX.asker", 2048), "aximum", "note D073 .*more than 2047 bytes"},
		{"payload", webPolicy("", "publish: a"), payloadOf(2047), payloadOf(1 << 20),
			callPublish("a", 2048), "aximum", "note D073 .*more than 2047 bytes"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			withSettings(t, tt.policy, func(t *testing.T, p appliedPolicy, set func(accountSetting)) {
				set(tt.harm)
				wantCall(t, p.web(t), tt.call, tt.failure)
				p.says(tt.says)
				set(tt.enough)
				wantCall(t, p.web(t), tt.call, "")
				p.says("")
			})
		})
	}
}

// TestDoctorComparesTheLimitsOfAProfile uses nsc, because the users of a configuration have no limits of their own.
func TestDoctorComparesTheLimitsOfAProfile(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	p := appliedToNsc(s, webPolicy("", "publish: a, subscribe: [a, b, c], max_payload: 2KiB, max_subscriptions: 2"))
	call := callAll(callSubscribe("a"), callSubscribe("b"), callPublish("a", 2048))
	s.Change(payloadOf(2047).claims)
	wantCall(t, p.web(t), call, "aximum")
	p.says("FAIL D073 .*more than 2047 bytes")
	s.Change(payloadOf(2048).claims)
	s.Change(subscriptionsOf(2).claims)
	wantCall(t, p.web(t), call, "")
	p.says("")
}

func TestDoctorReadsTheLimitsOfAConfiguration(t *testing.T) {
	t.Parallel()
	s := rig.StartForeign(t, sharedServer, "SETTINGS", "limits {max_connections: 9}")
	p := appliedToConf(s.WithPolicy(webPolicy("", "publish: a, subscribe: [a, b]")))
	s.ReloadWith("max_connections: 9", "max_connections: 1") // the account's owner has that one
	rig.FailureOf(t, rig.TryLogin(p.url, p.login()))
	p.says("FAIL D046 .*reached its connection limit.*\n.*hint: raise the account's connection limit")
	s.ReloadWith("max_connections: 1", "max_connections: 2")
	p.says("")
	natstest.Until(t, "the client gets the connection that the doctor has left", func() bool { return rig.TryLogin(p.url, p.login()) == nil })

	s.ReloadWith("max_connections: 2", "max_subs: 1") // the server's other name for max_subscriptions
	wantCall(t, p.web(t), callAll(callSubscribe("a"), callSubscribe("b")), "maximum subscriptions")
	p.says("FAIL D073 .*1 of the 2 subscriptions")

	s.ReloadWith("max_subs: 1", "max_connections: 0")
	rig.FailureOf(t, rig.TryLogin(p.url, p.login()))
	p.says("FAIL D046 .*reached its connection limit")
}

func TestDoctorComparesTheLimitsOfAServer(t *testing.T) {
	t.Parallel()
	subjects := []string{"a", "b", "c", "d", longSubject}
	var calls []profileCall
	for _, subject := range subjects {
		calls = append(calls, callSubscribe(subject))
	}
	for _, tt := range []struct{ setting, failure, says string }{
		{"max_subscriptions: 4", "maximum subscriptions", "FAIL D073 .*s1.*4 of the 5 subscriptions"},
		{"max_sub_tokens: 7", "too many tokens", "FAIL D073 .*s1.*it refuses a subscription of 8 tokens"},
		{"max_subscriptions: 5, max_sub_tokens: 8", "", ""},
	} {
		t.Run(tt.setting, func(t *testing.T) {
			t.Parallel()
			policy := webPolicy("", "subscribe: ["+strings.Join(subjects, ", ")+"]")
			p := appliedToConf(rig.StartForeign(t, sharedServer+tt.setting, "SETTINGS", "").WithPolicy(policy))
			wantCall(t, p.web(t), callAll(calls...), tt.failure)
			p.says(tt.says)
		})
	}
}

// TestDoctorLoadsAnIdleAccount restarts the server, which then loads an account without JetStream only for its first client.
func TestDoctorLoadsAnIdleAccount(t *testing.T) {
	t.Parallel()
	policy := webPolicy("", "publish: [orders, returns]")
	for _, tt := range []struct{ to, failure, says string }{
		{"legacy", "Permissions Violation", "FAIL D073 .*it maps orders to legacy"},
		{"returns", "", ""},
	} {
		t.Run(tt.to, func(t *testing.T) {
			t.Parallel()
			s := rig.NewNscSite(t)
			s.Change(func(c *jwt.AccountClaims) { c.Limits.JetStreamLimits = jwt.JetStreamLimits{} })
			p := appliedToNsc(s, policy)
			s.Change(mappingOf("orders", tt.to).claims)
			options := s.Options()
			options.StoreDir = t.TempDir()
			s.Stop()
			natstest.FullResolver(t)(options)
			s.Check(options.AccountResolver.Store(s.System.PublicKey(), s.System.JWT(t)))
			s.Check(options.AccountResolver.Store(s.Claims().Subject, s.Read(s.File("APP.jwt"))))
			s.Server.Server = natstest.Run(t, options).Server
			p.url = s.URL()
			loaded := natstest.Must(s.Accountz(&server.AccountzOptions{}))(t).Accounts
			rig.WantMatch(t, fmt.Sprint(loaded), s.Claims().Subject, false)

			p.says(tt.says)
			wantCall(t, p.web(t), callPublish("orders", 1), tt.failure)
		})
	}
}

func TestDoctorComparesThePermissionsOfRoutes(t *testing.T) {
	t.Parallel()
	const own = `"$SYS.>", "_INBOX.>", "carts.*", "*"`
	for _, tt := range []struct{ name, permissions, subject, failure, says string }{
		{"import denies a part", `import {deny: "news.eu"}`, "news.eu", getsNothing, "FAIL D073 .*s1.*its routes do not import news.eu"},
		{"export denies all", `export {deny: "news.>"}`, "news.eu", getsNothing, "FAIL D073 .*s1.*its routes do not export news.>"},
		{"the profile denies it too", `import {deny: "news.secret"}`, "news.eu", "", ""},
		{"one user is denied", `import {deny: "carts.two"}`, "carts.one", "", "note D073 .*do not import all of carts.{user}"},
		{"none is allowed", `import {allow: [` + own + `]}`, "news.eu", getsNothing, "FAIL D073 .*do not import news.>"},
		{"a part is allowed", `import {allow: [` + own + `, "news.eu"]}`, "news.>", getsNothing, "FAIL D073 .*do not import news.>"},
		{"a literal is not allowed", `import {allow: ["$SYS.>", "_INBOX.>", "carts.*", "news.>"]}`, `{"cmd":1}`, getsNothing, "FAIL D073 .*cmd"},
		{"all is allowed", `import {allow: [` + own + `, "news.>"]}`, "news.eu", "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			cluster := "cluster {name: c, listen: '127.0.0.1:-1', permissions {" + tt.permissions + "}}"
			first := rig.StartForeign(t, sharedServer, "SETTINGS", "", "jetstream {STORE}", cluster, "jetstream: enabled, ", "")
			p := appliedToConf(first.WithPolicy(webPolicy("", `subscribe: ["news.>", "carts.{user}", {literal: '{"cmd":1}'}], deny: news.secret`)), "--servers", "1")
			_, config, _ := strings.Cut(string(natstest.Must(os.ReadFile(first.Conf))(t)), "server_name: s1")
			second := rig.StartForeign(t, "server_name: s2"+config, "permissions {"+tt.permissions+"}", fmt.Sprintf("routes: ['nats://%s']", first.ClusterAddr()))
			const routes = server.DEFAULT_ROUTE_POOL_SIZE + 1 // the system account has its own
			natstest.Until(t, "all routes are up", func() bool { return first.NumRoutes() == routes && second.NumRoutes() == routes })
			natstest.Answering(t, first.Dial("sys"), 2)
			publisher := second.Dial("shop")
			if strings.HasPrefix(tt.permissions, "export") {
				publisher, p.url = p.js.Conn(), second.ClientURL()
			}
			wantCall(t, p.web(t), callHear(tt.subject, publisher, strings.ReplaceAll(tt.subject, ">", "eu")), tt.failure)
			p.says(tt.says)
		})
	}
}

func TestDoctorAdvisesOnAUserDeletedFromAConfiguration(t *testing.T) {
	t.Parallel()
	s := rig.StartForeign(t, sharedServer, "SETTINGS", "").WithPolicy(webPolicy("", "publish: a"))
	p := appliedToConf(s)
	p.doctor(0, "^FIT", "!D048")
	key := p.web(t).Opts.Nkey
	config := natstest.Must(os.ReadFile(s.Conf))(t)
	s.ReloadWith(string(regexp.MustCompile(`.*`+key+`.*\n`).Find(config)), "")
	rig.FailureOf(t, rig.TryLogin(p.url, p.login()))
	p.doctor(3, "^FAIL D046 .*edited by hand", "^note D048")
	s.Apply(0)
	rig.FailureOf(t, rig.TryLogin(p.url, p.login()))
	p.says(`note D048 .*cannot log in: 1 of 1 listed user \(web.one\)(?s:.*)--renew web.one`)

	s.Apply(0, "--renew", "web.one")
	natstest.OK(t, rig.TryLogin(p.url, p.login()))
	p.doctor(0, "^FIT", "!D048")
}
