//go:build integration

package census

import (
	"errors"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
)

func wantWhole(t *testing.T, c *Census, servers []*natstest.Server) {
	t.Helper()
	want := map[string]string{}
	for _, s := range servers {
		want[s.ID()] = s.Name()
	}
	wantEqual(t, "servers", want, Names(c.Servers))
	wantEqual(t, "coverage", Coverage{}, called(Roll{Brokers: []*Census{c}}))
	wantEqual(t, "timed out", false, c.TimedOut)
}

func TestTakeAfterARestart(t *testing.T) {
	t.Parallel()
	fleet := natstest.StartProcesses(t, 3)
	nc := fleet.Server(t, "n1").Connect(t, fleet.System.User(t, jwt.Permissions{}))
	before := natstest.Must(Take(t.Context(), nc, natstest.Patience, time.Now))(t)
	fleet.Server(t, "n3").Kill() // so that it cannot announce its end
	fleet.Server(t, "n3").Restart()
	fleet.AwaitReady(t)
	after := natstest.Must(Take(t.Context(), nc, natstest.Patience, time.Now))(t)
	wantEqual(t, "servers", []string{"n1", "n2", "n3"}, slice.Map(after.Servers, func(s *Server) string { return s.Name }))
	wantEqual(t, "has the old id", false, after.Has(before.Servers[2].ID))
	wantEqual(t, "timed out", false, after.TimedOut)
	wantEqual(t, "coverage", Coverage{}, called(Roll{Brokers: []*Census{after}, Memory: Roll{Brokers: []*Census{before}}.Remembered()}))
}

func TestTakeWithOnlyStatsz(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3)
	take := func(kind string) (*Census, error) {
		user := servers[0].System.User(t, jwt.Permissions{Pub: jwt.Permission{Allow: jwt.StringList{sysapi.Ping + kind}}})
		return Take(t.Context(), servers[0].Connect(t, user), natstest.Patience, time.Now)
	}
	wantWhole(t, natstest.Must(take(statsz))(t), servers)
	if _, err := take("IDZ"); !errors.Is(err, whoami.ErrRefused) {
		t.Errorf("without STATSZ: got %v, want %v", err, whoami.ErrRefused)
	}
	servers[2].Stop()
	natstest.Until(t, "the routes to close", func() bool { return servers[0].NumRemotes() == 1 && servers[1].NumRemotes() == 1 })
	wantEqual(t, "gaps without n3", 1, len(called(Roll{Brokers: []*Census{natstest.Must(take(statsz))(t)}}).Gaps))
}

func TestConnectionsInPages(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3)
	account := servers[0].NewAccount(t, "BUSY")
	user := account.User(t, jwt.Permissions{})
	want := map[string][]uint64{}
	for i, clients := range []int{1, PageSize, 2 * PageSize} {
		s := servers[i]
		for range clients {
			want[s.ID()] = append(want[s.ID()], must.Get(s.Connect(t, user).GetClientID()))
		}
	}
	nc := servers[0].Connect(t, servers[0].System.User(t, jwt.Permissions{}))
	all := natstest.Must(Take(t.Context(), nc, natstest.Patience, time.Now))(t).Audience(nc)
	got := map[string][]uint64{}
	for _, c := range natstest.Must(all.Connections(t.Context(), AllConnections, map[string]any{"acc": account.PublicKey()}))(t) {
		got[c.Server] = append(got[c.Server], c.CID)
	}
	wantEqual(t, "connections by server", want, got)
}

func TestConnectionsCloseBetweenPages(t *testing.T) {
	t.Parallel()
	const closing = PageSize / 2
	s := natstest.Start(t)
	user := s.User(t, jwt.Permissions{})
	var conns []*nats.Conn
	for range 2 * PageSize {
		conns = append(conns, s.Connect(t, user))
	}
	want := slice.Map(conns, func(nc *nats.Conn) uint64 { return must.Get(nc.GetClientID()) })
	relay := natstest.Closing(t, s.Server, conns[:closing])
	nc := natstest.Must(natstest.Dial(relay, s.System.User(t, jwt.Permissions{}).Option()))(t)
	defer nc.Close()
	all := natstest.Must(Take(t.Context(), nc, natstest.Patience, time.Now))(t).Audience(nc)
	got := natstest.Must(all.Connections(t.Context(), AllConnections, map[string]any{"acc": s.Account.PublicKey()}))(t)
	wantEqual(t, "connections", want, slice.Map(got, func(c Connection) uint64 { return c.CID }))
}
