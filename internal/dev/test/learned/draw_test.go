//go:build integration

package learned_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

const nuid = "Zx81Kq0PLm3VbT7YcW2RaD"

type drawer struct{ *rand.Rand }

func (d drawer) pick(from ...string) string { return from[d.IntN(len(from))] }
func (d drawer) percent(n int) bool         { return d.IntN(100) < n }

// operations are what a client does, by kind. Steps are separated by ";": pub SUBJECT, req SUBJECT [BODY], sub SUBJECT [QUEUE], and
// serve PATTERN [QUEUE]. The names in angle brackets are drawn once for each operation.
var operations = [][]string{
	{"pub <subject>", "pub <subject>", "req <subject>", "sub <pattern>", "sub <pattern> q", "serve <pattern>", "serve <pattern> q",
		"sub $SRV.INFO; sub $SRV.INFO.svc; sub $SRV.PING; serve <pattern> q", "req $SRV.PING", "sub >", "sub *.a", "sub _INBOX.>"},
	{"req <api>.INFO", "req <api>.STREAM.NAMES", "req <api>.STREAM.LIST", "req <api>.STREAM.INFO.<any>", "req <api>.STREAM.PURGE.<any>",
		"req <api>.STREAM.DELETE.<any>", "req <api>.STREAM.MSG.GET.<any>", "req <api>.STREAM.MSG.DELETE.<any>", "req <api>.STREAM.SNAPSHOT.<any>",
		"req <api>.STREAM.RESTORE.<any>", "req <api>.STREAM.LEADER.STEPDOWN.<any>", "req <api>.STREAM.PEER.REMOVE.<any>",
		`req <api>.STREAM.CREATE.<stream> {"name":"<stream>","subjects":["<pattern>"]<setting>}`,
		`req <api>.STREAM.UPDATE.<stream> {"name":"<stream>","subjects":["<root>.>"]<setting>}`,
		`req <api>.STREAM.CREATE.M {"name":"M","mirror":{"name":"<stream>"}}`,
		"req <api>.DIRECT.GET.<any>", "req <api>.DIRECT.GET.<stream>.<own>", "req <api>.DIRECT.GET.<stream>.<filter>",
		"sub $JS.EVENT.ADVISORY.>", "sub $JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.<stream>.<consumer>"},
	{`req <api>.CONSUMER.CREATE.<stream> {"config":{"deliver_subject":"<inbox>.d"}}; sub <inbox>.d`,
		`req <api>.CONSUMER.CREATE.<stream> {"config":{"filter_subject":"<filter>"}}`,
		`req <api>.CONSUMER.CREATE.<stream>.<random> {"config":{"name":"<random>"}}; req <api>.CONSUMER.MSG.NEXT.<stream>.<random>`,
		`req <api>.CONSUMER.CREATE.<stream>.<random>.<filter> {"config":{"name":"<random>"}}; req <api>.CONSUMER.DELETE.<stream>.<random>`,
		`req <api>.CONSUMER.CREATE.<stream>.<random> {"config":{"name":"<random>"}}; pub $JS.ACK.<stream>.<random>.1.1.1.1.0`,
		`req <api>.CONSUMER.CREATE.<stream>.<consumer> {"config":{"durable_name":"<consumer>"}}`,
		`req <api>.CONSUMER.CREATE.<stream>.<consumer>.<filter> {"config":{"durable_name":"<consumer>","filter_subject":"<filter>"}}`,
		`req <api>.CONSUMER.DURABLE.CREATE.<stream>.<consumer> {"config":{"durable_name":"<consumer>"}}`,
		`req <api>.CONSUMER.DURABLE.CREATE.<stream>.<consumer> {"config":{"durable_name":"<consumer>","deliver_subject":"push"}}; sub push q`,
		"req <api>.CONSUMER.MSG.NEXT.<stream>.<consumer>; pub $JS.ACK.<stream>.<consumer>.1.1.1.1.0",
		"pub $JS.ACK.<stream>.<consumer>.1.1.1.1.0", "pub $JS.ACK._.HASH.<stream>.<consumer>.1.1.1.1.0.x", "pub $JS.FC.<stream>.<consumer>.abcd",
		"req <api>.CONSUMER.INFO.<stream>.<consumer>", "req <api>.CONSUMER.DELETE.<stream>.<consumer>", "req <api>.CONSUMER.NAMES.<any>",
		"req <api>.CONSUMER.LIST.<any>", "req <api>.CONSUMER.PAUSE.<stream>.<consumer>", "req <api>.CONSUMER.UNPIN.<stream>.<consumer>",
		"req <api>.CONSUMER.RESET.<stream>.<consumer>", "req <api>.CONSUMER.LEADER.STEPDOWN.<stream>.<consumer>"},
	{"req $KV.<bucket>.<key>", "req <api>.DIRECT.GET.KV_<bucket>.$KV.<bucket>.<key>", "req <api>.STREAM.MSG.GET.KV_<bucket>",
		`req <api>.CONSUMER.CREATE.KV_<bucket>.<random>.$KV.<bucket>.<keys> {"config":{"name":"<random>"}}`,
		`req <api>.CONSUMER.CREATE.KV_<bucket> {"config":{}}`, "req <api>.CONSUMER.DURABLE.CREATE.KV_<bucket>.<consumer>",
		`req <api>.STREAM.CREATE.KV_<bucket> {"name":"KV_<bucket>","max_msgs_per_subject":5,"discard":"new"}`, "sub $KV.<bucket>.>",
		"req $O.o.C.<random>; req $O.o.M.bw==", "req <api>.DIRECT.GET.OBJ_o.$O.o.M.bw==", `req <api>.CONSUMER.CREATE.OBJ_o {"config":{}}`,
		`req <api>.CONSUMER.CREATE.OBJ_o.<random>.$O.o.C.<random> {"config":{"name":"<random>"}}`, `req <api>.STREAM.CREATE.OBJ_o {"name":"OBJ_o"}`},
	{"req $SYS.REQ.USER.INFO", "req $SYS.REQ.SERVER.PING", "req $SYS.REQ.SERVER.PING.CONNZ", "req $SYS.REQ.ACCOUNT.PING.STATZ",
		"req $SYS.REQ.ACCOUNT.APP.JSZ", "req $SYS.REQ.CLAIMS.UPDATE", "req $SYS.REQ.SERVER.N1.KICK", "sub $SYS.ACCOUNT.*.CONNECT", "sub $SYS.>"},
}

// alarming matches the operations for which learn usually asks for a decision. They are drawn less often, since such a case shows nothing.
var alarming = regexp.MustCompile(`SYS\.[^R]|CLAIMS|KICK|JSZ|PAUSE|UNPIN|RESET|STEPDOWN|PEER|RESTORE|SNAPSHOT|CONSUMER.(NAMES|LIST)|` +
	`^sub (>|\*|_INBOX|\$KV|\$JS.EVENT.ADVISORY.>)|SERVER.PING|STATZ|ACK.<stream>.<random>`)

func (d drawer) template() string {
	for {
		kind := operations[[]int{0, 0, 0, 1, 1, 2, 2, 2, 3, 3, 4}[d.IntN(11)]]
		if t := d.pick(kind...); !alarming.MatchString(t) || d.percent(15) {
			return t
		}
	}
}

func (d drawer) operation(inbox string) string {
	stream, bucket := d.pick("S", "S", "T"), d.pick("b", "b", "c")
	root := strings.ToLower(stream)
	tail := func() string { return d.pick("a", "b", "a.b", "17", nuid) }
	wide := func() string { return d.pick("a", "b", "*", ">", "a.>", "*.b") }
	api := "$JS.API"
	if d.percent(4) {
		api = "$JS.hub.API"
	}
	return strings.NewReplacer("<api>", api, "<stream>", stream, "<root>", root, "<bucket>", bucket, "<inbox>", inbox, "<random>", nuid,
		"<any>", d.pick(stream, stream, "KV_"+bucket, "OBJ_o"), "<consumer>", d.pick("app", "w", "worker"),
		"<subject>", d.pick("s", "t", "x")+"."+tail(), "<pattern>", d.pick(root, "x")+"."+wide(), "<own>", root+"."+tail(),
		"<filter>", root+"."+wide(), "<key>", tail(), "<keys>", wide(),
		"<setting>", d.pick("", "", `,"retention":"workqueue"`, `,"storage":"memory"`, `,"num_replicas":3`, `,"allow_rollup_hdrs":true`),
	).Replace(d.template())
}

// trace returns what a server logs about one connection.
func (d drawer) trace(id int, user, account string) string {
	var log strings.Builder
	head := fmt.Sprintf("[1] 2026/01/02 03:04:05.000006 [TRC] 127.0.0.1:50000 - %s:%d - ", d.pick("cid", "cid", "cid", "cid", "wid"), id)
	write := func(format string, args ...any) { fmt.Fprintf(&log, head+format+"\n", args...) }
	write(`<<- [CONNECT {"user":%q,"name":%[1]q,"lang":"go"}]`, user)
	head += fmt.Sprintf(`"v1.55.0:go:%s" - "%s/user:%[1]s" - `, user, account)
	inbox := d.pick("_INBOX", "_INBOX_"+user) + "." + nuid
	write("<<- [SUB %s.* 1]", inbox)
	var steps []string
	for range 1 + d.IntN(4) {
		steps = append(steps, strings.Split(d.operation(inbox), "; ")...)
	}
	for i, step := range steps {
		w := append(strings.Fields(step), "")
		switch w[0] {
		case "pub":
			write("<<- [PUB %s 0]", w[1])
			write(`<<- MSG_PAYLOAD: [""]`)
		case "req":
			write("<<- [PUB %s %s.%d %d]", w[1], inbox, i, len(w[2]))
			write("<<- MSG_PAYLOAD: [%q]", w[2])
		default:
			write("<<- [SUB %s %s %d]", w[1], w[2], i+2)
		}
		if w[0] == "serve" {
			reply := d.pick("_INBOX", "_INBOX_web") + "." + nuid + ".r"
			write("->> [MSG %s %d %s 0]", strings.NewReplacer("*", "a", ">", "a").Replace(w[1]), i+2, reply)
			write("<<- [PUB %s 0]", reply)
			write(`<<- MSG_PAYLOAD: [""]`)
		}
	}
	return log.String()
}

// layout says where the configuration has its users.
type layout struct{ app, web, ops string } // their accounts; "" if there is no such user

const global = "$G"

var layouts = []layout{{"APP", "APP", "SYS"}, {"APP", "APP", ""}, {"APP", "WEB", "SYS"}, {global, global, ""}}

// otherProfiles returns a policy with stores, and with profiles that learn must take into account.
func (d drawer) otherProfiles(l layout) string {
	policy := "policy: shop\n"
	if l.app != global {
		policy += "accounts: [" + d.pick(l.app, strings.Join(slices.Compact([]string{l.app, l.web}), ", ")) + "]\n"
	}
	policy += "streams:\n  S: {subjects: s.>" + d.pick("", "", ", retention: workqueue", ", manage: false") + "}\n"
	policy += "buckets:\n  b: {}\nprofiles:\n"
	for _, name := range []string{"worker", "other", "app"}[:1+d.IntN(3)] {
		policy += "  " + name + ":\n    " + d.pick("consume: S", "consume: {stream: S, filter: s.a}", "read: S", "read: {stream: S, filter: s.b}",
			"kv: b", "kv: {bucket: b, keys: a.>, do: write}", "publish: s.>", "request: x.a", "serve: x.>", "subscribe: x.*") + "\n"
		policy += d.pick("", "", "", "    inbox: shared\n", "    deny: t.b\n")
	}
	return policy + d.pick("", "users:\n  worker: [one]\n")
}

// configuration returns a server's configuration. Its users have permissions that as_found must state.
func (d drawer) configuration(l layout) string {
	users := map[string]string{}
	for i, account := range []string{l.app, l.web, l.ops} {
		users[account] += fmt.Sprintf("{user: %s, password: secret%s}\n", []string{"app", "web", "ops"}[i],
			d.pick("", "", `, permissions: {publish: ["s.>", "$JS.API.>"], subscribe: "_INBOX.>"}`,
				`, permissions: {subscribe: {deny: "t.>"}, allow_responses: true}`, `, allowed_connection_types: [STANDARD, WEBSOCKET]`))
	}
	conf := "listen: \"127.0.0.1:-1\"\njetstream {}\n"
	if l.app == global {
		return conf + "authorization {\nusers: [\n" + users[global] + "]\n}\n"
	}
	conf += "accounts {\n"
	for _, account := range slices.Compact([]string{l.app, l.web}) {
		conf += account + " {\njetstream: enabled\nusers: [\n" + users[account] + "]\n}\n"
	}
	if l.ops == "" {
		return conf + "}\n"
	}
	return conf + "SYS {\nusers: [\n" + users[l.ops] + "]\n}\n}\nsystem_account: SYS\n"
}
