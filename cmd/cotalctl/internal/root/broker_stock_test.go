//go:build integration

package root_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestStockServer runs a stock nats-server on the printed configuration, and provisions a new space on it.
func TestStockServer(t *testing.T) {
	t.Parallel()
	tmp := t.TempDir()
	dir, config := filepath.Join(tmp, "D"), filepath.Join(tmp, "nats.conf")
	rig.Command(t, 0, "provision", "space", "first", "--dir", dir)
	text, _ := rig.Command(t, 0, "broker", "config", "--dir", dir, "--listen", "127.0.0.1:-1")
	natstest.OK(t, os.WriteFile(config, []byte(text), 0o600))
	url := natstest.StartStock(t, config).URL()
	on := func(want int, args ...string) string {
		t.Helper()
		out, _ := rig.Command(t, want, append(args, "--dir", dir, "--server", url, "-o", "json")...)
		return out
	}
	rig.WantOnlyNone(t, on(0, "provision", "space", "first"))
	for _, a := range rig.ReadPlan(t, on(0, "provision", "space", "main")).Actions {
		if a.Action != "create" {
			t.Errorf("new space: %s %s is %s, want create", a.Kind, a.Name, a.Action)
		}
	}
	rig.WantOnlyNone(t, on(0, "provision", "space", "main"))
	if text, _ := rig.Command(t, 0, "broker", "config", "--dir", dir); strings.Count(text, "# main\n") != 1 {
		t.Error("the next configuration does not preload the new account")
	}
	principal := func(verb string) string { return on(0, rig.PrincipalArgs(verb, dir)...) }
	rig.ReadPlan(t, principal("provision"))
	rig.WantOnlyNone(t, principal("provision"))

	file := filepath.Join(tmp, "alice.creds")
	rig.Command(t, 0, "mint", "agent", "--dir", dir, "--space", "main", "--set", "owner=local", "--set", "actor=alice", "--set",
		"uid="+strings.Repeat("a", 26), "--set", "allowSubscribe=team.>", "--set", "allowPublish=team.backend", "-o", file)
	nc := rig.ConnectWith(t, url, file)
	sub := rig.Subscribe(t, nc, "cotal.main.chat.*.*.team.>")
	js, err := natstest.LegacyJetStream(nc)
	natstest.OK(t, err)
	if ack, err := js.Publish("cotal.main.chat.local.alice.team.backend", []byte("hello")); err != nil || ack.Stream != "CHAT_main" {
		t.Errorf("publish: got %v, %v, want an acknowledgement of CHAT_main", ack, err)
	}
	if msg, err := sub.NextMsg(rig.Patience); err != nil || string(msg.Data) != "hello" {
		t.Errorf("subscription: got %v, %v", msg, err)
	}
	forged := "cotal.main.chat.local.bob.team.backend"
	natstest.OK(t, nc.Publish(forged, nil))
	if !rig.RefusedBy(t, nc, forged) {
		t.Errorf("publish as another: got %v, want a refusal", nc.LastError())
	}
	bound, err := js.PullSubscribe("cotal.main.inst.local.alice.>", "", nats.Bind("DM_main", "dm_local-alice-"+strings.Repeat("a", 26)))
	if err != nil {
		t.Fatalf("own durable: %v", err)
	}
	if _, err := js.Publish("cotal.main.inst.local.alice.local.alice", []byte("note to self")); err != nil {
		t.Fatal(err)
	}
	if msgs, err := bound.Fetch(1, nats.MaxWait(rig.Patience)); err != nil || len(msgs) != 1 {
		t.Errorf("own durable: got %d messages, %v, want 1", len(msgs), err)
	}
	rig.ReadPlan(t, principal("deprovision"))
	rig.WantOnlyNone(t, principal("deprovision"))
}
