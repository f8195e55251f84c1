package checks_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var systemFixtures = []Fixture{
	{Name: "connections", Code: "A022", Edit: PubAllow("$SYS.REQ.ACCOUNT.PING.CONNZ"), Also: Excess(),
		Entry: "$SYS.REQ.ACCOUNT.PING.CONNZ", Witness: "$SYS.REQ.ACCOUNT.PING.CONNZ"},
	{Name: "events", Code: "A022", Edit: SubAllow("$SYS.ACCOUNT.*.CONNECT"), Also: Excess(), Entry: "$SYS.ACCOUNT.*.CONNECT",
		Witness: "$SYS.ACCOUNT.any.CONNECT"},
	passes("A022", "user info", PubAllow("$SYS.REQ.USER.INFO")),
	asSystemUser(Fixture{Name: "of the system account", Code: "A022", Passes: true, Edit: Unchanged}),

	asSystemUser(Fixture{Name: "no permissions", Code: "A023", Edit: func(uc *jwt.UserClaims) { uc.Permissions = jwt.Permissions{} },
		Also: []string{"A001", "A002", "A004", "T101", "T102", "T103", "T104", "T106", "T111", "T112", "T113", "T117", "T118", "T119",
			"T120"}, Entry: ">", Witness: "$SYS.rest"}),
	asSystemUser(Fixture{Name: "hears requests", Code: "A023", Edit: SubAllow("$SYS.REQ.SERVER.PING.CONNZ"), Also: Excess(),
		Entry: "$SYS.REQ.SERVER.PING.CONNZ", Witness: "$SYS.REQ.SERVER.PING.CONNZ"}),
	asSystemUser(Fixture{Name: "hears events", Code: "A023", Passes: true, Edit: SubAllow("$SYS.ACCOUNT.*.CONNECT"), Also: Excess()}),
	{Name: "hears all requests", Code: "A023", Profile: "watcher", Edit: SubAllow("$SYS.REQ.>"), Also: Excess("A004"),
		Entry: "$SYS.REQ.>", Witness: "$SYS.REQ.rest"},

	granted("A030", "published", "$MQTT.msgs.>", "$MQTT.msgs.rest", PubAllow),
	granted("A030", "heard", "$MQTT.>", "$MQTT.rest", SubAllow),
	passes("A030", "a topic", PubAllow("sensors.x")),

	granted("A034", "answers of services heard", "_R_.>", "_R_.rest", SubAllow),
	granted("A034", "answers of services forged", "_R_.abcdef.*", "_R_.abcdef.any", PubAllow),
	granted("A034", "raft groups heard", "$NRG.>", "$NRG.rest", SubAllow),
	granted("A034", "mirrors heard", "$JS.M.>", "$JS.M.rest", SubAllow),
	granted("A034", "sources heard", "$JS.S.>", "$JS.S.rest", SubAllow),
	granted("A034", "restores heard", "$JS.SNAPSHOT.>", "$JS.SNAPSHOT.RESTORE.rest", SubAllow),
	granted("A034", "flow control heard", "$JS.FC.S.>", "$JS.FC.S.rest", SubAllow),
	{Name: "raft groups joined", Code: "A034", Profile: "watcher", Edit: PubAllow("$NRG.>"), Also: Excess(), Entry: "$NRG.>",
		Witness: "$NRG.rest"},
	{Name: "answers of servers", Code: "A034", Profile: "watcher", Edit: SubAllow("$SYS._INBOX.>"), Also: Excess(),
		Entry: "$SYS._INBOX.>", Witness: "$SYS._INBOX.rest"},
	{Name: "first token open", Code: "A034", Edit: SubAllow("*.FC.>"), Also: Excess("A002", "A022"), Entry: "*.FC.>",
		Witness: "$JS.FC.rest"},
	passes("A034", "flow control answered", PubAllow("$JS.FC.S.c.>")),
	passes("A034", "a restore", PubAllow("$JS.SNAPSHOT.RESTORE.S.>")),
	passes("A034", "a subject of the application", SubAllow("*.orders.new"), "A002", "A022"),
	passes("A034", "a publish that the broker refuses", PubAllow("$NRG.>")),
}

// Only the operator decides which account is the system account. Names and tags do not.
func TestSystemIsStated(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name             string
		operator, system bool // whether the operator is in the input, and whether it names this account
		tags             jwt.TagList
		want             bool // the user is treated as an ordinary one: A022 and the invariant on the log apply
	}{
		{"named SYS, no operator", false, false, nil, true},
		{"named SYS, an operator that names another", true, false, nil, true},
		{"a profile of the system account, an operator that names another", true, false, jwt.TagList{"profile:watcher", "space:main"}, true},
		{"the system account", true, true, nil, false},
	} {
		h, dir := NewHierarchy(t), t.TempDir()
		h.Account.Name = "SYS"
		h.Operator.SystemAccount = PublicKey(t, NewKey(t, nkeys.CreateAccount))
		if tt.system {
			h.Operator.SystemAccount = h.Account.Subject
		}
		h.User.Tags = tt.tags
		h.User.Pub, h.User.Sub = jwt.Permission{Allow: jwt.StringList{"$SYS.REQ.SERVER.PING", "app.main.log.x"}},
			jwt.Permission{Allow: jwt.StringList{"_INBOX_u.>"}}
		for name, text := range h.Files(t) {
			if tt.operator || name != "operator" {
				WriteFile(t, dir+"/"+name+".jwt", text)
			}
		}
		r, err := audit.Paths(audit.Config{Contract: AppContract(t), Now: Now()}, []string{dir})
		Must(t, err)
		for _, code := range []string{"A022", "T102"} {
			if got := len(severities(r, code)) > 0; got != tt.want {
				t.Errorf("%s: %s found: %t, want %t", tt.name, code, got, tt.want)
			}
		}
	}
}

func TestConnectionsAreSeen(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	if _, err := b.nc.SubscribeSync("secret.nonce"); err != nil {
		t.Fatal(err)
	}
	Must(t, b.nc.Flush())
	h := b.publisher("$SYS.REQ.ACCOUNT.PING.CONNZ")
	h.fires("A022", true)
	if m := h.ask("$SYS.REQ.ACCOUNT.PING.CONNZ", `{"subscriptions":true}`); !strings.Contains(m.Data, "secret.nonce") {
		t.Errorf("CONNZ: got %.200s, want the subscription of another", m.Data)
	}
	own := b.publisher("$SYS.REQ.USER.INFO")
	own.fires("A022", false)
	own.refused("$SYS.REQ.ACCOUNT.PING.CONNZ")
	if m := own.ask("$SYS.REQ.USER.INFO", ""); !strings.Contains(m.Data, "_INBOX_h") {
		t.Errorf("USER.INFO: got %s, want its own permissions", m.Data)
	}
}

// A system user that may subscribe to a request subject can answer in place of a server.
func TestSystemUserHearsRequests(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	asker := s.Raw(t, s.System.User(t, jwt.Permissions{}))
	asker.Do(natstest.SubOp("_INBOX_a.>", "", "1"))
	hearer := s.Raw(t, s.System.User(t, jwt.Permissions{Sub: jwt.Permission{Allow: jwt.StringList{"$SYS.REQ.SERVER.PING.VARZ"}}}))
	hearer.Do(natstest.SubOp("$SYS.REQ.SERVER.PING.VARZ", "", "1"))
	asker.Do(natstest.PubOp("$SYS.REQ.SERVER.PING.VARZ", "_INBOX_a.r", ""))
	if m := hearer.Await().Msgs[0]; m.ReplyTo != "_INBOX_a.r" {
		t.Errorf("got %+v, want the request with its reply subject", m)
	}
	quiet := s.Raw(t, s.System.User(t, jwt.Permissions{Sub: jwt.Permission{Allow: jwt.StringList{"_INBOX_q.>"}}}))
	if errs := quiet.Do(natstest.SubOp("$SYS.REQ.SERVER.PING.VARZ", "", "1"))[0].Errs; len(errs) == 0 {
		t.Error("a system user with an inbox alone hears requests")
	}
}

// A grant below $MQTT.msgs reaches MQTT clients on topics that are not granted.
func TestMQTTSubjectsPassTopics(t *testing.T) {
	t.Parallel()
	var opts *natsserver.Options
	b := newPowerBench(t, func(o *natsserver.Options) {
		o.ServerName, o.MQTT = "mqtt", natsserver.MQTTOpts{Host: "127.0.0.1", Port: -1}
		opts = o
	})
	client := b.s.User(t, jwt.Permissions{}, func(uc *jwt.UserClaims) { uc.BearerToken = true })
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", opts.MQTT.Port))
	Must(t, err)
	defer conn.Close()
	Must(t, conn.SetDeadline(time.Now().Add(natstest.Patience)))
	in := bufio.NewReader(conn)
	text := func(s string) string { return string([]byte{byte(len(s) >> 8), byte(len(s))}) + s }
	send := func(kind byte, body string) {
		head := []byte{kind}
		for n := len(body); ; {
			digit := byte(n % 128)
			if n /= 128; n > 0 {
				head = append(head, digit|128)
				continue
			}
			head = append(head, digit)
			break
		}
		if _, err := conn.Write(append(head, body...)); err != nil {
			t.Fatal(err)
		}
	}
	read := func() (kind byte, body string) {
		head := make([]byte, 2)
		if _, err := io.ReadFull(in, head); err != nil {
			t.Fatal(err)
		}
		data := make([]byte, head[1])
		if _, err := io.ReadFull(in, data); err != nil {
			t.Fatal(err)
		}
		return head[0] >> 4, string(data)
	}
	send(0x10, text("MQTT")+"\x04\xc2\x00\x3c"+text("c1")+text("u")+text(client.JWT))
	if kind, body := read(); kind != 2 || body != "\x00\x00" {
		t.Fatalf("got %d %q, want CONNACK", kind, body)
	}
	send(0x82, "\x00\x01"+text("secret")+"\x01")
	if kind, _ := read(); kind != 9 {
		t.Fatalf("got %d, want SUBACK", kind)
	}
	h := b.publisher("$MQTT.msgs.>")
	h.fires("A030", true)
	h.refused("secret")
	h.raw.Do(strings.Replace(h.headerOp("$MQTT.msgs.secret", "Nmqtt-Pub", "1"), h.inbox, "", 1))
	if kind, body := read(); kind != 3 || !strings.Contains(body, "secret") {
		t.Errorf("got %d %q, want the message on the topic", kind, body)
	}
	own := b.publisher("sensors.x")
	own.fires("A030", false)
	own.refused("$MQTT.msgs.secret")
}

func asSystemUser(f Fixture) Fixture { f.Profile = "watcher"; return f }
