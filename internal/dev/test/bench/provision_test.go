//go:build bench && unix

package bench

import (
	"bytes"
	"context"
	"regexp"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

func BenchmarkProvision(b *testing.B) {
	server := natstest.Start(b)
	server.SetControlLine(b, int32(measured().Broker.MaxControlLine))
	requests, n := newSpace(b, server).record(b, server)
	onNewSpaces := func(do func(*testing.B, emptySpace)) func(*testing.B) {
		return func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				s := newSpace(b, server)
				b.StartTimer()
				do(b, s)
			}
			b.ReportMetric(float64(n), "changes")
		}
	}
	timing.Turns(b, 30, timing.Ways{
		"apply": onNewSpaces(func(b *testing.B, s emptySpace) { s.provision(b) }),
		"replay": onNewSpaces(func(b *testing.B, s emptySpace) {
			for account, list := range requests {
				for _, m := range list {
					answer := natstest.Must(s.conns[account].NATS().RequestMsg(m, time.Minute))(b)
					if bytes.Contains(answer.Data, []byte(`"error":`)) {
						b.Fatalf("%s: %s", m.Subject, answer.Data)
					}
				}
			}
		}),
	})
}

// emptySpace is a set of new accounts, each with a connection of the provisioning profile.
type emptySpace struct {
	accounts map[string]*natstest.Account
	conns    map[string]*provision.Conn
}

func newSpace(b *testing.B, server *natstest.Server) emptySpace {
	s := emptySpace{map[string]*natstest.Account{}, map[string]*provision.Conn{}}
	profile := measured().Profiles[measured().Roles[contract.RoleProvision]]
	for _, name := range topology().Accounts {
		var key string
		s.accounts[name] = server.NewAccount(b, name)
		user := s.accounts[name].User(b, jwt.Permissions{}, func(c *jwt.UserClaims) {
			key = c.Subject
			c.Permissions = must.Get(compile.Compile(scopeOf(profile, map[string]any{compile.SpaceParam: "main"}, key), name)).JWT()
		})
		conn := natstest.Must(provision.Dial(context.Background(), server.URL(), user.Option(), nats.CustomInboxPrefix("_INBOX_"+key)))(b)
		b.Cleanup(func() { conn.Close() })
		s.conns[name] = conn
	}
	return s
}

// provision plans the space and applies the plan, as the command does.
func (s emptySpace) provision(b *testing.B) *provision.Plan {
	ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
	defer cancel()
	space := provision.Space{Contract: measured(), Topology: topology(), Name: "main", Replicas: 1,
		Settings: measured().Settings["deployment"].Values["local"],
		Connect: func(_ context.Context, account, _ string, _ compile.Input) (*provision.Conn, error) {
			return s.conns[account], nil
		}}
	plan := natstest.Must(space.Open().Plan(ctx, topology().Accounts))(b)
	natstest.OK(b, plan.Apply(ctx, nil))
	return plan
}

// record provisions the space. It returns the requests that change something, by account, and their number.
func (s emptySpace) record(b *testing.B, server *natstest.Server) (requests map[string][]*nats.Msg, n int) {
	changes := regexp.MustCompile(`^\$(KV|JS\.API\.(STREAM|CONSUMER|CONSUMER\.DURABLE)\.CREATE)\.`)
	taps, heard := map[string]*nats.Conn{}, map[string]chan *nats.Msg{}
	for name, account := range s.accounts {
		taps[name], heard[name] = server.Connect(b, account.User(b, jwt.Permissions{})), make(chan *nats.Msg, 10_000)
		defer taps[name].Close()
		natstest.Must(taps[name].ChanSubscribe(">", heard[name]))(b)
		natstest.OK(b, taps[name].Flush())
	}
	plan, requests := s.provision(b), map[string][]*nats.Msg{}
	for name, tap := range taps {
		natstest.OK(b, tap.Flush()) // all earlier requests have then arrived
		for range len(heard[name]) {
			if m := <-heard[name]; changes.MatchString(m.Subject) {
				requests[name], n = append(requests[name], &nats.Msg{Subject: m.Subject, Header: m.Header, Data: m.Data}), n+1
			}
		}
	}
	if n == 0 || n != plan.Pending() {
		b.Fatalf("got %d requests, want one for each of the plan's %d steps", n, plan.Pending())
	}
	return requests, n
}
