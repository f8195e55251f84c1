//go:build integration

package plane_test

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	. "github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// connected returns those of the principals for which the evictor finds a connection.
func (s site) connected(principals ...string) (live []string) {
	const uid = "aaaaaaaaaaaaaaaaaaaaaaaaaa"
	oracle := evictor.NewClient(s.Dial("auth", "space", map[string]any{"uid": uid}), string(Name), wire.Principal{Owner: "local", Actor: "auth"}, uid)
	for _, principal := range principals {
		if Must(oracle.PrincipalLiveness(s.t.Context(), principal))(s.t) == evictor.Live {
			live = append(live, principal)
		}
	}
	return live
}

func TestRecordWriterPrincipals(t *testing.T) {
	eachTopology(t, func(t *testing.T, s site) {
		ctx, writers := t.Context(), []string{"local.records_svc", "local.records_goal", "local.records_cp"}
		by := Must(api.JoinServices.Call(ctx, s.Operator(), api.Done{}))(t).Incarnation
		login := func(kind any, account string) (api.Bearer, error) {
			return api.LoginService.Call(ctx, s.Operator(),
				api.ServiceLogin{By: by, Login: duty.Login{Profile: "record-writer", Account: account, Params: duty.Params{"kind": kind}}})
		}
		var conns []*nats.Conn
		for _, kind := range []string{"svc", "goal", "cp"} {
			for _, account := range []string{duty.InSpace, duty.InAuthority} {
				_, options := Must(login(kind, account))(t).Login()
				nc := Must(nats.Connect(s.URL, append(options, nats.NoReconnect(), nats.Timeout(api.CallTime))...))(t)
				t.Cleanup(nc.Close)
				conns = append(conns, nc)
			}
			_, err := api.Activate.Call(ctx, s.Operator(), api.Activation{Operation: api.Operation{Who: api.Who{Name: "local.records_" + kind}}})
			expect(t, "an agent with the name of the writer of "+kind, codeOf(err), api.BadRequest)
		}
		s.Activate("local.records_other", nil)
		for _, kind := range []any{"lease", "", nil, []string{"svc"}} {
			_, err := login(kind, duty.InAuthority)
			expect(t, "a kind without a writer", codeOf(err), api.PermissionDenied)
		}
		expect(t, "the connected principals", s.connected(writers...), writers)

		Must(api.TakeoverServices.Call(ctx, s.Operator(), by))(t)
		expect(t, "connections after a takeover of the services", s.connected(writers...), nil)
		for _, nc := range conns {
			Await(t, "the end of a writer's connection", nc.IsClosed)
		}
	})
}

// TestServicePrincipals runs the services with the plane's logins, and asks the evictor who is connected.
func TestServicePrincipals(t *testing.T) {
	t.Parallel()
	s := site{Space: New(t, Options{}), t: t}
	s.Endpoint(ep.Definition{Endpoint: "com.acme.ci", Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "deploy", Action: true}}}})
	env := s.PlaneEnv()
	env.Log = slog.New(slog.DiscardHandler)
	var mu sync.Mutex
	logins := map[string]duty.Login{}
	connect := env.Connect
	env.Connect = func(ctx context.Context, l duty.Login) (*nats.Conn, error) {
		principal := "local.service_" + strings.ReplaceAll(l.Profile, "-", "_")
		switch l.Profile {
		case "supervisor":
			principal = "local.manager"
		case "record-writer":
			principal = "local.records_" + l.Params["kind"].(string)
		}
		mu.Lock()
		logins[principal] = l
		mu.Unlock()
		return connect(ctx, l)
	}
	stop := s.ServicesIn(env)
	for _, name := range []string{"canonicalizer", "commit", "delivery", "read_mediator", "timer_writer"} {
		Await(t, "the connection of "+name, func() bool { return s.connected("local.service_"+name) != nil })
	}
	stop()
	logins["local.manager"] = duty.Login{Profile: "supervisor", Account: duty.InSpace}
	principals := slices.Sorted(maps.Keys(logins))
	Await(t, "the end of the services", func() bool { return s.connected(principals...) == nil })

	by := Must(api.JoinServices.Call(t.Context(), s.Operator(), api.Done{}))(t).Incarnation
	conns := map[*nats.Conn][]nats.Option{}
	for _, principal := range principals {
		expect(t, "before its login", s.connected(principal), nil)
		_, options := Must(api.LoginService.Call(t.Context(), s.Operator(), api.ServiceLogin{By: by, Login: logins[principal]}))(t).Login()
		options = append(options, nats.NoReconnect(), nats.Timeout(api.CallTime))
		nc := Must(nats.Connect(s.URL, options...))(t)
		t.Cleanup(nc.Close)
		conns[nc] = options
		expect(t, "after its login", s.connected(principal), []string{principal})
	}
	_, err := api.Activate.Call(t.Context(), s.Operator(), api.Activation{Operation: api.Operation{Who: api.Who{Name: "local.service_commit"}}})
	expect(t, "an agent with the name of a service", codeOf(err), api.BadRequest)
	bystander := s.Agent("local.service_other", nil).Self().ID

	Must(api.Takeover.Call(t.Context(), s.Operator(), api.Operation{Who: api.Who{Name: "local.manager"}}))(t)
	expect(t, "after the takeover", s.connected(append(principals, bystander)...), []string{bystander})
	for nc, options := range conns {
		Await(t, "the end of a service's connection", nc.IsClosed)
		_, err := nats.Connect(s.URL, options...)
		expect(t, "the old login is refused", errors.Is(err, nats.ErrAuthorization), true)
	}
}
