//go:build integration

package doctor_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestForeignAnswers(t *testing.T) {
	forged := func(id, name string, control int) []byte {
		body, err := json.Marshal(map[string]any{
			"server": map[string]any{"id": id, "name": name, "ver": "2.15.3"},
			"data":   map[string]any{"server_id": id, "version": "2.15.3", "now": time.Now(), "max_control_line": control, "max_payload": 1 << 20},
		})
		if err != nil {
			t.Fatal(err)
		}
		return body
	}
	cases := []struct {
		name string
		body func(s *natstest.Server) []byte
		want []string
		got  string
	}{
		{"a second, differing answer", func(s *natstest.Server) []byte { return forged(s.ID(), "test", 1<<20) },
			append([]string{"fail D001 -"}, unread("test", "D007", "D020")...), "gave two different answers"},
		{"a server too many", func(*natstest.Server) []byte { return forged("NFORGED", "other", 1<<20) },
			append([]string{"fail D001 -"}, unread("other", "D007")...),
			"other answered, but no route, gateway or leaf node connection leads to it"},
		{"not JSON", func(*natstest.Server) []byte { return []byte("\x00hello") },
			[]string{"fail D001 -"}, "a reply of 6 bytes is malformed: not a JSON answer"},
	}
	for _, tt := range cases {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := natstest.Start(t)
			system(t, s, func(_ *nats.Conn, m *nats.Msg) {
				if err := m.Respond(tt.body(s)); err != nil {
					t.Error(err)
				}
			})
			// Two servers are awaited, so that the forged answer cannot come too late to be seen.
			snap := gather(t, doctorUser(t, s), doctor.Options{Timeout: 2 * time.Second, Servers: 2})
			r := doctor.Judge(snap, floors, doctor.Expect{Servers: 1})
			if diff := cmp.Diff(tt.want, brief(r)); diff != "" {
				t.Error(diff)
			}
			if got := find(t, r, "D001").Got; !strings.Contains(got, tt.got) {
				t.Errorf("got %q, want it to say %q", got, tt.got)
			}
		})
	}
}

// A conflicting answer counts even if it arrives after all expected ones, as the real answer does when a forger is faster than the server.
func TestLateContradiction(t *testing.T) {
	s := natstest.Start(t)
	system(t, s, func(nc *nats.Conn, m *nats.Msg) {
		time.AfterFunc(50*time.Millisecond, func() {
			_ = nc.Publish(m.Reply, fmt.Appendf(nil, `{"server":{"id":%q,"name":"test","ver":"2.15.3"},"error":{"code":500,"description":"x"}}`, s.ID()))
		})
	})
	// The clock of this gathering says that the answers of the server took a second.
	begun, calls := time.Now(), 0
	now := func() time.Time {
		calls++
		return begun.Add(time.Duration(min(1, calls-1)) * time.Second)
	}
	snap := gather(t, doctorUser(t, s), doctor.Options{Timeout: 5 * time.Second, Servers: 1, Now: now})
	if got := find(t, doctor.Judge(snap, floors, doctor.Expect{Servers: 1}), "D001"); !strings.Contains(got.Got, "gave two different answers") {
		t.Errorf("got %s %q, want two different answers", got.Status, got.Got)
	}
}

// overdueContext is past its deadline, and has not noticed yet, as after a pause of the process.
type overdueContext struct{ context.Context }

func (overdueContext) Deadline() (time.Time, bool) { return time.Unix(1, 0), true }

// A missing server is no error, whichever timer fires first.
func TestSilenceBeforeTheDeadlineIsNoticed(t *testing.T) {
	s := natstest.Start(t)
	snap, err := doctor.Gather(overdueContext{t.Context()}, doctorUser(t, s), doctor.Options{Timeout: time.Second, Servers: 2})
	natstest.OK(t, err)
	if got := find(t, doctor.Judge(snap, floors, doctor.Expect{Servers: 2}), "D001"); got.Status != doctor.Fail {
		t.Errorf("got %s %q, want a missing server", got.Status, got.Got)
	}
}

// TestManyServers: a hundred servers answer every request at once, and nothing is lost.
func TestManyServers(t *testing.T) {
	const n = 100
	s := natstest.Start(t)
	nc := s.Connect(t, s.System.User(t, jwt.Permissions{}))
	for _, kind := range []string{"VARZ", "ROUTEZ", "GATEWAYZ", "LEAFZ"} {
		var bodies [][]byte
		for i := range n {
			bodies = append(bodies, fmt.Appendf(nil, `{"server":{"id":"N%d","name":"n%d","ver":"2.15.3","cluster":"c"},"data":{"server_id":"N%d",
				"version":"2.15.3","now":"2026-01-01T00:00:00Z","max_control_line":1,"max_payload":1}}`, i, i, i))
		}
		natstest.Forge(t, nc, "$SYS.REQ.SERVER.PING."+kind, func(*nats.Msg) [][]byte { return bodies })
	}
	o := doctor.Options{Timeout: 2 * time.Second, Servers: 2, Progress: func(int, int, string) {}}
	snap := gather(t, doctorUser(t, s), o)
	got := []int{len(snap.Varz.Answers), len(snap.Routez.Answers), len(snap.Gatewayz.Answers), len(snap.Leafz.Answers)}
	if diff := cmp.Diff([]int{n + 1, n + 1, n + 1, n + 1}, got); diff != "" || snap.Varz.Endless != "" {
		t.Errorf("%s: %s", snap.Varz.Endless, diff)
	}
}
