package checks_test

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// A063: as a leaf node, a limited user can publish below _R_, but its other permissions still apply. A user of the leafnodes block can
// publish anything.
func TestLeafNodes(t *testing.T) {
	t.Parallel()
	limited := func(types string) string { return fmt.Sprintf(confBoth, types) }
	plain := limited("allowed_connection_types: [STANDARD, WEBSOCKET],")
	for _, tt := range []struct {
		text  string
		login string
		fires string
		in    bool
		reply bool // publishes below _R_
		other bool // can publish to a subject that is not granted
	}{
		{"authorization { " + limited("") + " }\nleafnodes { listen: \"127.0.0.1:-1\" }\n", "u", audit.Warning, true, true, false},
		{"authorization { " + plain + " }\nleafnodes { listen: \"127.0.0.1:-1\" }\n", "u", "", false, false, false},
		{"accounts { A { " + plain + " } }\nleafnodes { listen: \"127.0.0.1:-1\", authorization { user: l, password: p, account: A } }\n", "l", audit.Error, true, true, true},
	} {
		if got := confSeverity(t, "A063", tt.text); got != tt.fires {
			t.Errorf("%s: A063 is %q, want %q", tt.text, got, tt.fires)
		}
		hub := confServer(t, tt.text)
		addr := fmt.Sprintf("127.0.0.1:%d", hub.opts.LeafNode.Port)
		if answer := leafLogin(t, addr, tt.login); strings.HasPrefix(answer, "PONG") != tt.in {
			t.Errorf("%s: login of %s: got %q, want in %v", tt.text, tt.login, answer, tt.in)
		}
		open := confDial(t, hub, confAs("open"))
		got := make(chan *nats.Msg, 16)
		if _, err := open.ChanSubscribe(">", got); err != nil {
			t.Fatal(err)
		}
		for subj, want := range map[string]bool{"a.x": tt.in, "_R_.any": tt.reply, "other": tt.other} {
			if err := open.Flush(); err != nil {
				t.Fatal(err)
			}
			leafLogin(t, addr, tt.login, "LMSG "+subj+" 1\r\nx\r\n")
			if err := open.Flush(); err != nil {
				t.Fatal(err)
			}
			if heard := len(got) > 0; heard != want {
				t.Errorf("%s: a leaf node of %s publishes %s: got %v, want %v", tt.text, tt.login, subj, heard, want)
			}
			for len(got) > 0 {
				<-got
			}
			if subj != "a.x" && confMay(t, hub, confAs("u"), func(nc *nats.Conn) error { return nc.Publish(subj, nil) }) {
				t.Errorf("directly, the user may publish %s", subj)
			}
			for len(got) > 0 {
				<-got
			}
		}
	}
}

// confSeverity is the severity of a code's first finding, or "".
func confSeverity(t *testing.T, code, text string) string {
	t.Helper()
	r, err := audit.Bytes(audit.Config{}, "server.conf", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range r.Findings {
		if f.Code == code {
			return f.Severity
		}
	}
	return ""
}

// confAwait polls until done returns true.
func confAwait(t *testing.T, done func() bool) {
	t.Helper()
	natstest.Until(t, "the server's state", done)
}

// leafLogin logs in to a hub as a leaf node, sends the lines, and returns the hub's answer.
func leafLogin(t *testing.T, addr, user string, sends ...string) string {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(natstest.Patience))
	r := bufio.NewReader(conn)
	if _, err := r.ReadString('\n'); err != nil { // INFO
		t.Fatal(err)
	}
	fmt.Fprintf(conn, "CONNECT {\"user\":%q,\"pass\":\"p\",\"name\":\"leaf\",\"server_id\":\"x\",\"version\":\"2.15.3\"}\r\n%sPING\r\n", user, strings.Join(sends, ""))
	for {
		line, err := r.ReadString('\n')
		if err != nil || strings.HasPrefix(line, "-ERR") || strings.HasPrefix(line, "PONG") {
			return line
		}
	}
}

// A063: the server creates streams for an MQTT session, even if the user has no JetStream grant.
func TestMQTTStoresForTheUser(t *testing.T) {
	t.Parallel()
	text := "server_name: m\njetstream {}\nauthorization { " + fmt.Sprintf(confBoth, "") + " }\nmqtt { listen: \"127.0.0.1:-1\" }\n"
	if !confFires(t, "A063", text) {
		t.Error("A063 does not fire")
	}
	s := confServer(t, text)
	js, err := natstest.LegacyJetStream(confDial(t, s, confAs("open")))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := js.StreamInfo("$MQTT_sess"); err == nil {
		t.Error("there is a stream of sessions before any")
	}
	if confMay(t, s, confAs("u"), func(nc *nats.Conn) error { return nc.Publish("$JS.API.STREAM.CREATE.x", nil) }) {
		t.Error("the user may create streams itself")
	}
	conn, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", s.opts.MQTT.Port))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(natstest.Patience))
	// CONNECT of MQTT 3.1.1: user name and password, a clean session, client id "c".
	body := "\x00\x04MQTT\x04\xc2\x00\x3c" + "\x00\x01c" + "\x00\x01u" + "\x00\x01p"
	fmt.Fprintf(conn, "\x10%c%s", len(body), body)
	ack := make([]byte, 4)
	if _, err := conn.Read(ack); err != nil || ack[0] != 0x20 || ack[3] != 0 {
		t.Fatalf("CONNACK %x: %v", ack, err)
	}
	if _, err := js.StreamInfo("$MQTT_sess"); err != nil {
		t.Errorf("no stream of sessions: %v", err)
	}
}

// A064: a server without any secret can join a cluster, unless the cluster requires one.
func TestAnybodyJoinsTheCluster(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		auth  string
		fires bool
	}{{"", true}, {"authorization { user: r, password: p }", false}} {
		text := "server_name: a\nauthorization { " + fmt.Sprintf(confBoth, "") + " }\ncluster { name: c, listen: \"127.0.0.1:-1\"\n" + tt.auth + " }\n"
		if got := confFires(t, "A064", text); got != tt.fires {
			t.Errorf("A064 fires %v, want %v", got, tt.fires)
		}
		s := confServer(t, text)
		addr := s.ClusterAddr().String()
		join := func(login string) *confRun {
			return confServer(t, "server_name: b\ncluster { name: c, listen: \"127.0.0.1:-1\", routes: [\"nats-route://"+login+addr+"\"] }\n")
		}
		if tt.fires {
			b := join("")
			confAwait(t, func() bool { return b.NumRoutes() > 0 && s.NumRoutes() > 0 })
			continue
		}
		if answer := routeLogin(t, addr, ""); !strings.Contains(answer, "-ERR") {
			t.Errorf("a route without a login: got %q", answer)
		}
		b := join("r:p@")
		confAwait(t, func() bool { return b.NumRoutes() > 0 && s.NumRoutes() > 0 })
	}
}

func routeLogin(t *testing.T, addr, user string) string {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(natstest.Patience))
	fmt.Fprintf(conn, "CONNECT {\"user\":%q,\"pass\":\"\",\"name\":\"x\",\"cluster\":\"c\",\"verbose\":false,\"pedantic\":false}\r\nPING\r\n", user)
	r := bufio.NewReader(conn)
	for {
		line, err := r.ReadString('\n')
		if err != nil || strings.HasPrefix(line, "-ERR") || strings.HasPrefix(line, "PONG") {
			return line
		}
	}
}
