package root_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
)

// TestTinyContract provisions, mints and audits a contract unrelated to Cotal, in two topologies. Only the subjects of its share row cross
// between the accounts.
func TestTinyContract(t *testing.T) {
	t.Parallel()
	tiny := filepath.Join("..", "..", "..", "..", "testdata", "tiny")
	for topology, accounts := range map[string][]string{"joint": {""}, "parted": {"", "store"}} {
		t.Run(topology, func(t *testing.T) {
			t.Parallel()
			tmp := t.TempDir()
			dir := filepath.Join(tmp, "D")
			space := []string{"provision", "space", "main", "--dir", dir, "--contract", tiny, "--topology", topology, "-o", "json"}
			out, _ := rig.Command(t, 0, space...)
			if got := rig.ReadPlan(t, out); len(got.Actions) != 4+2*len(accounts) {
				t.Errorf("got %d actions, want %d", len(got.Actions), 4+2*len(accounts))
			}
			out, _ = rig.Command(t, 0, space...)
			rig.WantOnlyNone(t, out)
			file := func(profile string, more ...string) string {
				name := filepath.Join(tmp, profile+".creds")
				rig.Command(t, 0, append([]string{"mint", profile, "--dir", dir, "-o", name, "--set", "topics=news"}, more...)...)
				return name
			}
			writer, reader := file("writer", "--set", "user=alice"), file("reader", "--set", "user=bob")
			archivist := file("archivist")
			rig.Visit(t, dir, func(d *keydir.Dir, url string) {
				for _, name := range accounts {
					if len(rig.Holdings(t, rig.Admin(t, d, url, "main", name))) == 0 {
						t.Errorf("account %q is empty", name)
					}
				}
				crossing(t, url, writer, reader, archivist)
			})
			rig.Command(t, 0, "audit", writer, reader, archivist, "--dir", dir)
			auditClean(t, tiny, topology)
		})
	}
}

// crossing checks what the writer can publish, and that it arrives in both accounts.
func crossing(t *testing.T, url, writer, reader, archivist string) {
	t.Helper()
	w := rig.ConnectWith(t, url, writer)
	r := rig.ConnectWith(t, url, reader)
	a := rig.ConnectWith(t, url, archivist)
	near := rig.Subscribe(t, r, "tiny.main.log.*.news")
	far := rig.Subscribe(t, a, "tiny.main.log.*.news")
	for _, foreign := range []string{"tiny.main.log.*.sport", "tiny.main.>", "tiny.other.log.*.news", ">"} {
		sub, err := a.SubscribeSync(foreign)
		natstest.OK(t, err)
		if !rig.RefusedBy(t, a, foreign) {
			t.Errorf("archivist subscribes %s: got %v, want a refusal", foreign, a.LastError())
		}
		_ = sub.Unsubscribe()
	}
	for _, forged := range []string{"tiny.main.log.bob.news", "tiny.main.log.alice.sport", "tiny.main.other"} {
		natstest.OK(t, w.Publish(forged, []byte("forged")))
		if !rig.RefusedBy(t, w, forged) {
			t.Errorf("writer publishes %s: got %v, want a refusal", forged, w.LastError())
		}
	}
	natstest.OK(t, a.Publish("tiny.main.log.alice.news", []byte("from abroad")))
	if !rig.RefusedBy(t, a, "tiny.main.log.alice.news") {
		t.Errorf("archivist publishes: got %v, want a refusal", a.LastError())
	}
	natstest.OK(t, w.Publish("tiny.main.log.alice.news", []byte("hello")))
	for side, sub := range map[string]*nats.Subscription{"reader": near, "archivist": far} {
		msg, err := sub.NextMsg(rig.Patience)
		if err != nil || string(msg.Data) != "hello" {
			t.Errorf("%s: got %v, %v, want the writer's message first", side, msg, err)
		}
	}
}

func auditClean(t *testing.T, dir, topology string) {
	t.Helper()
	c, err := matrix.LoadDir(dir)
	natstest.OK(t, err)
	report, err := audit.Contract(audit.Config{Contract: c, Topology: topology, Space: "main", Now: time.Now()})
	natstest.OK(t, err)
	if report.Checked.Profiles == 0 || report.Checked.Entries == 0 {
		t.Errorf("checked %+v, want profiles and entries", report.Checked)
	}
	for _, f := range report.Findings {
		if f.Severity != "note" {
			t.Errorf("%s %s %s: %s", f.Severity, f.Code, f.Subject, f.Message)
		}
	}
}
