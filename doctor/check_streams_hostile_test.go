//go:build integration

package doctor_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// An unrestricted user answers the inspector faster than the broker does, hiding a consumer and faking a deleted stream. The servers'
// answers must win.
func TestForgedInspection(t *testing.T) {
	s := newSite(t, "split", 1)
	evil := s.Servers[0].Connect(t, s.Account(t, "space").User(t, jwt.Permissions{}))
	record := func(subject string) []byte {
		m, err := evil.Request(subject, nil, natstest.Patience)
		if err != nil {
			t.Fatal(err)
		}
		return m.Data
	}
	const list, info = "$JS.API.CONSUMER.LIST.CHAT_main", "$JS.API.STREAM.INFO.TASK_main"
	forged := map[string][]byte{list: record(list), info: record(info)}
	do := func(subject, body string) {
		m, err := evil.Request(subject, []byte(body), natstest.Patience)
		if err != nil || strings.Contains(string(m.Data), `"error"`) {
			t.Fatalf("%s: %s, %v", subject, m.Data, err)
		}
	}
	do("$JS.API.CONSUMER.DURABLE.CREATE.CHAT_main.stray",
		`{"stream_name":"CHAT_main","config":{"durable_name":"stray","ack_policy":"none","deliver_subject":"elsewhere"}}`)
	do("$JS.API.CONSUMER.DELETE.CHAT_main.fanout", "")
	do("$JS.API.STREAM.DELETE.TASK_main", "")
	for subject, body := range forged {
		natstest.Forge(t, evil, subject, func(*nats.Msg) [][]byte { return [][]byte{body} })
	}
	for range 10 { // the order of the answers is random
		rows := spaceRows(s.judge(s.inspectors()))
		for _, id := range []string{"fail D030 ", "fail D034 ", "fail D036 "} {
			if !slices.ContainsFunc(rows, func(row string) bool { return strings.HasPrefix(row, id) }) {
				t.Errorf("got %v, want %s", rows, id)
			}
		}
	}
}
