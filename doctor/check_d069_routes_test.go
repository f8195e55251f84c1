package doctor_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// cut removes the route between two servers from what both report.
func cut(s *doctor.Snapshot, one, other string) {
	ends := map[string]string{one: other, other: one}
	for _, a := range s.Routez.Answers {
		a.Data.Routes = slices.DeleteFunc(a.Data.Routes, func(r doctor.Peer) bool { return r.Name == ends[a.Server.Name] })
	}
}

func TestRoutes(t *testing.T) {
	whole := []string{"pass n1: to all", "pass n2: to all", "pass n3: to all"}
	for _, tt := range []struct {
		name   string
		edit   func(s *doctor.Snapshot)
		want   []string
		meshed bool
	}{
		{"a full mesh", func(*doctor.Snapshot) {}, whole, true},
		{"one has the default pings", func(s *doctor.Snapshot) {
			for _, a := range s.Varz.Answers {
				a.Data.PingInterval = keydir.ClusterPingInterval
				a.Data.PingMax = keydir.ClusterPingMax
				if a.Server.Name == "n3" {
					a.Data.PingInterval = server.DEFAULT_PING_INTERVAL
					a.Data.PingMax = server.DEFAULT_PING_MAX_OUT
				}
			}
		}, []string{whole[0], whole[1], "advice n3: to all, but it keeps a silent client or route for up to 8m0s"}, true},
		{"two others are apart", func(s *doctor.Snapshot) { cut(s, "n2", "n3") },
			[]string{"pass n1: to all", "fail n2: no route to n3", "fail n3: no route to n2"}, false},
		{"the doctor's server cannot hear one that runs", func(s *doctor.Snapshot) {
			cut(s, "n1", "n3")
			lose(s, "n3")
		}, []string{"fail n1: no route to n3", "pass n2: to all"}, false},
		{"a stopped server is left to D001", func(s *doctor.Snapshot) {
			forget(s, "n3")
			lose(s, "n3")
		}, whole[:2], true},
		{"only another server has noticed the stop", func(s *doctor.Snapshot) {
			cut(s, "n2", "n3")
			lose(s, "n3")
		}, whole[:2], true},
		{"a route has the id from before a restart", func(s *doctor.Snapshot) {
			routes := s.Routez.Answers[1].Data.Routes
			for i := range routes {
				if routes[i].Name == "n3" {
					routes[i].ID = "NFORMER"
				}
			}
		}, whole, true},
		{"another cluster needs no route", func(s *doctor.Snapshot) { join(s, foreign("w1", "west")) }, whole, true},
		{"the routes are unknown", func(s *doctor.Snapshot) {
			s.Routez = doctor.Round[doctor.Routez]{Subject: s.Routez.Subject, Refused: "no grant"}
		}, nil, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := recorded(t)
			tt.edit(s)
			if diff := cmp.Diff(tt.want, linesOf(doctor.Judge(s, floors, doctor.Expect{Servers: 3}), "D069")); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if s.Meshed() != tt.meshed {
				t.Errorf("Meshed: got %t, want %t", s.Meshed(), tt.meshed)
			}
		})
	}
}
