package checks_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestConfLeafRemotes(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		remote string
		open   bool
	}{{"account: A", true}, {`account: A, deny_exports: ">"`, true}, {"account: B", false}} {
		hub := confServer(t, confText("leafnodes { PORT }"))
		text := confText(fmt.Sprintf(`accounts { A { users: [{user: u, password: p, LIMITS}, {user: open, password: p}] }
			B { users: [{user: b, password: p}] } }
			leafnodes { remotes: [{url: "nats://127.0.0.1:%d", %s}] }`, hub.opts.LeafNode.Port, tt.remote))
		if got := confFires(t, "A092", text); got != tt.open {
			t.Errorf("%s: A092 fires: %v", tt.remote, got)
		}
		edge, stranger := confServer(t, text), confDial(t, hub)
		sub, err := confDial(t, edge, confAs(map[bool]string{true: "open", false: "b"}[tt.open])).SubscribeSync("other")
		if err != nil {
			t.Fatal(err)
		}
		natstest.Await(t, func() string {
			if n, _, _ := sub.Pending(); n > 0 {
				return ""
			}
			return fmt.Sprint("a message from the hub: ", stranger.Publish("other", nil))
		})
	}
}

// A063 spares a user that is meant for a listener, and A098 reports one that no listener admits.
func TestConfConnectionTypes(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ types, listeners, port, want string }{
		{"LEAFNODE", "leafnodes { PORT }", "leaf", ""},
		{"LEAFNODE, STANDARD", "leafnodes { PORT }", "leaf", "A063"},
		{"WEBSOCKET", "websocket { PORT, no_tls: true }", "ws", ""},
		{"WEBSOCKET", "", "nats", "A098"},
		{"MQTT", "", "nats", "A098"},
		{"LEAFNODE_WS", "leafnodes { PORT }", "leaf", "A098"},
		{"LEAFNODE", "leafnodes { PORT, authorization { user: l, password: p } }", "leaf", "A098"},
	} {
		text := confText("accounts { A { users: [{user: u, password: p, LIMITS, clients: [" + tt.types + "]}] } }\n" + tt.listeners)
		got := slices.DeleteFunc(confCodes(confAudit(t, text)), func(code string) bool { return code != "A063" && code != "A098" })
		if in := confServer(t, text).admits(t, tt.port, "u", "p"); strings.Join(got, " ") != tt.want || in == (tt.want == "A098") {
			t.Errorf("%s: got %v, admitted: %v; want %q", text, got, in, tt.want)
		}
	}
}

// An account is marked as without JetStream only if neither the flag -js nor another server can give it one.
func TestConfWithoutJetStream(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		text            string
		marked, answers bool
	}{
		{"SOMEBODY", false, true},
		{"SOMEBODY, accounts { $SYS {} }", false, true},
		{"SOMEBODY, accounts { A {} }", true, false},
		{"accounts { A { users: [{user: z, password: p}] } }", true, false},
		{"accounts { A { jetstream: Disable, users: [{user: z, password: p}] } }", true, false},
		{"accounts { A { jetstream {}, users: [{user: z, password: p}] } }", false, true},
		{"accounts { A { users: [{user: z, password: p}] } }, leafnodes { PORT }", false, false},
	} {
		text := confText(tt.text)
		m, err := confDial(t, confServer(t, text+"jetstream {}"), confAs("z")).Request("$JS.API.STREAM.NAMES", nil, natstest.Patience)
		answers := err == nil && !strings.Contains(string(m.Data), `"code":503`)
		if got := confRead(t, text)[0].Account.NoJetStream; got != tt.marked || answers != tt.answers {
			t.Errorf("%s: marked: %v, the server answers %v", tt.text, got, answers)
		}
	}
}

// An unset variable in place of users or permissions causes one error and no other finding.
func TestConfUnknownValues(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"authorization: $UNSET_A":                                                             audit.Error,
		"accounts { A { users: $UNSET_A } }":                                                  audit.Error,
		"authorization { users: [{nkey: $UNSET_A, permissions: $UNSET_B}] }":                  audit.Error,
		"authorization { users: [{nkey: $UNSET_A, permissions: {pub: {deny: $UNSET_B}}}] }":   audit.Error,
		"authorization { users: [{user: $UNSET_A, pass: $UNSET_B, LIMITS}] }, port: $UNSET_C": audit.Note,
	} {
		got := confAudit(t, confText(text)).Findings
		if len(got) != 1 || got[0].Code != "A096" || got[0].Severity != want || strings.Count(got[0].Message, "$") < strings.Count(text, "$") {
			t.Errorf("%s: got %+v, want one %s that names every variable", text, got, want)
		}
	}
}
