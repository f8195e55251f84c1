//go:build integration

package root

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestStockServer runs a stock nats-server on the printed configuration, and provisions a new space on it.
func TestStockServer(t *testing.T) {
	t.Parallel()
	tmp := t.TempDir()
	dir, config := filepath.Join(tmp, "D"), filepath.Join(tmp, "nats.conf")
	command(t, 0, "provision", "space", "first", "--dir", dir)
	text, _ := command(t, 0, "broker", "config", "--dir", dir, "--listen", "127.0.0.1:-1")
	natstest.OK(t, os.WriteFile(config, []byte(text), 0o600))
	url := natstest.StartStock(t, config).URL()
	on := func(want int, args ...string) string {
		t.Helper()
		out, _ := command(t, want, append(args, "--dir", dir, "--server", url, "-o", "json")...)
		return out
	}
	wantOnlyNone(t, on(0, "provision", "space", "first"))
	for _, a := range readPlan(t, on(0, "provision", "space", "main")).Actions {
		if a.Action != "create" {
			t.Errorf("new space: %s %s is %s, want create", a.Kind, a.Name, a.Action)
		}
	}
	wantOnlyNone(t, on(0, "provision", "space", "main"))
	if text, _ := command(t, 0, "broker", "config", "--dir", dir); strings.Count(text, "# main\n") != 1 {
		t.Error("the next configuration does not preload the new account")
	}
	principal := func(verb string) string { return on(0, principalArgs(verb, dir)...) }
	readPlan(t, principal("provision"))
	wantOnlyNone(t, principal("provision"))

	file := filepath.Join(tmp, "alice.creds")
	command(t, 0, "mint", "agent", "--dir", dir, "--space", "main", "--set", "owner=local", "--set", "actor=alice", "--set",
		"uid="+strings.Repeat("a", 26), "--set", "allowSubscribe=team.>", "--set", "allowPublish=team.backend", "-o", file)
	nc := connectWith(t, url, file)
	sub := subscribe(t, nc, "cotal.main.chat.*.*.team.>")
	js, err := natstest.LegacyJetStream(nc)
	natstest.OK(t, err)
	if ack, err := js.Publish("cotal.main.chat.local.alice.team.backend", []byte("hello")); err != nil || ack.Stream != "CHAT_main" {
		t.Errorf("publish: got %v, %v, want an acknowledgement of CHAT_main", ack, err)
	}
	if msg, err := sub.NextMsg(patience); err != nil || string(msg.Data) != "hello" {
		t.Errorf("subscription: got %v, %v", msg, err)
	}
	forged := "cotal.main.chat.local.bob.team.backend"
	natstest.OK(t, nc.Publish(forged, nil))
	if !refusedBy(t, nc, forged) {
		t.Errorf("publish as another: got %v, want a refusal", nc.LastError())
	}
	bound, err := js.PullSubscribe("cotal.main.inst.local.alice.>", "", nats.Bind("DM_main", "dm_local-alice-"+strings.Repeat("a", 26)))
	if err != nil {
		t.Fatalf("own durable: %v", err)
	}
	if _, err := js.Publish("cotal.main.inst.local.alice.local.alice", []byte("note to self")); err != nil {
		t.Fatal(err)
	}
	if msgs, err := bound.Fetch(1, nats.MaxWait(patience)); err != nil || len(msgs) != 1 {
		t.Errorf("own durable: got %d messages, %v, want 1", len(msgs), err)
	}
	readPlan(t, principal("deprovision"))
	wantOnlyNone(t, principal("deprovision"))
}
