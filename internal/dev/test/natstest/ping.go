package natstest

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// Answer is one server's answer to a ping: the server's identity, and either data or an error.
type Answer struct {
	Server server.ServerInfo `json:"server"`
	Data   json.RawMessage   `json:"data"`
	Error  *server.ApiError  `json:"error"`

	Raw []byte `json:"-"`
}

// Ping sends $SYS.REQ.SERVER.PING.<kind> and returns up to n answers that arrive within wait, in order of arrival. IDZ is the only kind
// that is answered without the envelope.
func Ping(t testing.TB, nc *nats.Conn, kind, body string, n int, wait time.Duration) []Answer {
	t.Helper()
	sub := Must(nc.SubscribeSync(nc.NewInbox()))(t)
	defer func() { _ = sub.Unsubscribe() }()
	if err := nc.PublishRequest("$SYS.REQ.SERVER.PING."+kind, sub.Subject, []byte(body)); err != nil {
		t.Fatal(err)
	}
	var out []Answer
	for deadline := time.Now().Add(wait); len(out) < n; {
		msg, err := sub.NextMsg(time.Until(deadline))
		if err != nil {
			break
		}
		var a Answer
		if err := json.Unmarshal(msg.Data, &a); err != nil {
			t.Fatalf("%s: %v in %s", kind, err, msg.Data)
		}
		a.Raw = msg.Data
		out = append(out, a)
	}
	return out
}

// Answering maps the name of each server that answers a ping to its cluster. It waits for want answers, or until the timeout.
func Answering(t testing.TB, nc *nats.Conn, want int) map[string]string {
	t.Helper()
	out := map[string]string{}
	for began := time.Now(); len(out) < want && time.Since(began) < Patience; { // a ping may come before a new server's subscription
		for _, a := range Ping(t, nc, "VARZ", "", want, 2*time.Second) {
			out[a.Server.Name] = a.Server.Cluster
		}
	}
	return out
}
