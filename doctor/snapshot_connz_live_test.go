//go:build integration

package doctor_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

func TestConnectionsCloseBetweenPages(t *testing.T) {
	t.Parallel()
	for name, closing := range map[string]int{"half a page": census.PageSize / 2, "the whole first page": census.PageSize} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := natstest.Start(t)
			creds := s.User(t, jwt.Permissions{Pub: jwt.Permission{Allow: jwt.StringList{"x"}}})
			var conns []*nats.Conn
			var want []uint64
			for range 2*census.PageSize + 2 {
				nc := s.Connect(t, creds)
				conns = append(conns, nc)
				want = append(want, natstest.Must(nc.GetClientID())(t))
			}
			relay := natstest.Closing(t, s.Server, conns[:closing])
			login := s.System.User(t, accountGrants(), fit).Option()
			nc := natstest.Must(natstest.Dial(relay, login, nats.CustomInboxPrefix(inbox)))(t)
			defer nc.Close()
			snap := gather(t, nc, lookInto(s))
			var got []uint64
			for _, page := range snap.Accounts[0].Connz {
				for _, c := range page.Answers[0].Data.Connections {
					got = append(got, c.ID)
				}
			}
			if diff := cmp.Diff(want, sorted.Set(got)); diff != "" {
				t.Errorf("connections (-want +got):\n%s", diff)
			}
			calm := doctor.Judge(gather(t, nc, lookInto(s)), floors, doctor.Expect{})
			if diff := cmp.Diff(brief(calm), brief(doctor.Judge(snap, floors, doctor.Expect{}))); diff != "" {
				t.Errorf("verdicts (-without closing +with):\n%s", diff)
			}
		})
	}
}
