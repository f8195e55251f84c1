//go:build integration

package plane_test

import (
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	. "github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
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
