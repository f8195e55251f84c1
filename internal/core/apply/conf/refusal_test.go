package conf

import (
	"os"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
)

const (
	devices = "profiles: {dev: {publish: up, connection_types: [mqtt, standard]}}\nusers: {dev: [d1]}\n"
	leaves  = "profiles: {gw: {publish: up, connection_types: leafnode}}\nusers: {gw: [oslo]}\n"
	stream  = "streams: {ORDERS: {subjects: orders.>}}\n"
	tenants = `accounts: [a, b]
exports: [{service: ask, from: b, to: [a]}]
profiles: {client: {account: a, request: ask}, service: {account: b, serve: ask}}
users: {client: [c], service: [s]}
`
	someUser = "users: [{user: a, password: pw}]"
)

func TestRefusedSites(t *testing.T) {
	t.Parallel()
	const begin, end = "# cotalctl begin shop revision 1\n", "# cotalctl end shop\n"
	for want, c := range map[string]struct{ config, policy string }{
		":2:1: authorization is written twice": {twoUsers + twoUsers, alice},
		"Users is written twice":               {"authorization {\n" + someUser + "\nUsers: []}", alice},
		"trusts an operator":                   {"operator: op.jwt", alice},
		"a token or a list":                    {"authorization {token: t}", alice},
		"a single user or a list":              {"authorization {user: a, password: pw}", alice},
		"first user locks them out":            {"authorization {users: []}", alice},
		"connect without a login":              {"accounts {$SYS {" + someUser + "}}", alice},
		"users comes from the server's env":    {"authorization {users: $USERS}", alice},
		"accounts comes from the server's env": {"accounts: $ALL", alice},
		"users cannot be extended":             {"authorization {users: {user: a}}", alice},
		"without changing what the server":     {"U: [{user: a}]\nauthorization {users: $U}\nleafnodes {authorization {users: $U}}", alice},
		"several accounts: A, B":               {"accounts {A {" + someUser + "}, B {}}", alice},
		"policy.yaml:2:11: .* no account b":    {"accounts {A {" + someUser + "}}", tenants},
		"overlaps ask":                         {"accounts {A {" + someUser + "}, B {exports: [{service: '*'}]}}", tenants},
		"has no JetStream":                     {"accounts {A {" + someUser + "}}", stream + alice},
		"callout service handles":              {"authorization {" + someUser + ", auth_callout {auth_users: [a]}}", alice},
		"names from certificates":              {twoUsers + "mqtt {tls {verify_and_map: true}}", devices},
		"logins of their own":                  {twoUsers + "leafnodes {authorization {user: l, password: pw}}", leaves},
		"already listed outside":               {"authorization {users: [{user: dev.d1}]}", devices},
		"has no end":                           {"authorization {users: [\n" + begin + "{user: a}]}", alice},
		"out of order":                         {"authorization {users: [\n" + end + "{user: a}]}", alice},
		"a second pair":                        {"authorization {users: [\n" + begin + end + begin + end + "{user: a}]}", alice},
		"do not enclose whole entries":         {"authorization {users: [\n" + begin + "{\n" + end + "user: a}]}", alice},
		"of a list that the server reads":      {begin + twoUsers + end, alice},
	} {
		t.Run(want, func(t *testing.T) {
			f := newFixture(t, c.config)
			f.refused(want, c.policy)
			f.equal(f.read("nats.conf"), listen+c.config)
			f.write("nats.conf", listen+"accounts {a {jetstream: enabled, "+someUser+"}, b {}}")
			f.apply(c.policy, inAccount("a"))
		})
	}
}

func TestRefusedAdoptions(t *testing.T) {
	t.Parallel()
	for want, config := range map[string]string{
		"no login app":       "accounts {A {" + someUser + "}}",
		"is in account B":    "accounts {A {}, B {users: [{user: app}]}}",
		"the no_auth_user":   "accounts {A {users: [{user: app}]}}\nno_auth_user: app",
		"through a variable": "E: {user: app}\naccounts {A {users: [$E]}}",
		"would not keep":     "accounts {A {users: [{P: pw, user: app, password: $P}]}}",
		"another policy":     "accounts {A {users: [\n# cotalctl begin x revision 1\n{user: app}\n# cotalctl end x\n]}}",
	} {
		t.Run(want, func(t *testing.T) {
			f := newFixture(t, config)
			f.refused(want, alice, inAccount("A"), adopting("app=web.alice"))
			f.equal(f.read("nats.conf"), listen+config)
			f.apply(alice, inAccount("A"))
		})
	}
}

func TestNewRefusalOfTheServer(t *testing.T) {
	f := newFixture(t, "websocket {port: -1, no_tls: true, authorization {token: t}}")
	f.refused("the server would refuse this file: websocket", alice, forced)
}

func TestEditedMeanwhile(t *testing.T) {
	t.Parallel()
	f := newFixture(t, twoUsers)
	f.apply(alice)
	edited, rec := f.read("nats.conf")+"debug: true\n", f.read("cotalctl/shop/logins.json")
	f.refused("was edited while apply ran", aliceBob, atSteps(func(string) error { f.write("nats.conf", edited); return nil }))
	f.equal([]string{f.read("nats.conf"), f.read("cotalctl/shop/logins.json")}, []string{edited, rec})
	_, err := target.State{Home: f.path("cotalctl"), Policy: "shop"}.Previous()
	f.equal(err != nil, true)
	f.apply(aliceBob)
}

func TestTwoSitesInOneFolder(t *testing.T) {
	t.Parallel()
	f := newFixture(t, twoUsers)
	f.apply(alice)
	f.write("copy.conf", f.read("nats.conf"))
	other := func(t *Target, _ *target.Request) { t.Path = f.path("copy.conf") }
	f.refused("which this configuration does not include", alice, other)
	f.check(os.Remove(f.path("nats.conf")))
	f.apply(alice, other)
}
