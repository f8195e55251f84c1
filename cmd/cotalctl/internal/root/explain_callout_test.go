//go:build integration

package root_test

import (
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// startCallout starts a server with an auth callout, whose user is auth. The service admits everybody to account APP.
func startCallout(t *testing.T, timeout, account, permissions string, serves bool) *rig.ForeignServer {
	const config = `accounts {APP {users: [{user: backend, password: pw}]}, AUTH {users: [{user: auth, password: pw, permissions {RULES}}]}}
		authorization {timeout: WAIT, auth_callout {issuer: ISSUER, account: WHERE, auth_users: [auth]}}`
	issuer := must.Get(nkeys.CreateAccount())
	s := rig.StartForeign(t, config, "ISSUER", must.Get(issuer.PublicKey()), "WAIT", timeout, "WHERE", account, "RULES", permissions)
	if !serves {
		return s
	}
	var service *nats.Conn
	natstest.Until(t, "the service's login", func() bool { // a short timeout applies to that too
		service, _ = natstest.Dial(s.As("auth"), connect.Quiet())
		return service != nil
	})
	t.Cleanup(service.Close)
	natstest.Must(service.Subscribe(calloutsetup.Requests, func(m *nats.Msg) {
		request := must.Get(jwt.DecodeAuthorizationRequestClaims(string(m.Data)))
		user := jwt.NewUserClaims(request.UserNkey)
		user.Audience = "APP"
		response := jwt.NewAuthorizationResponseClaims(request.UserNkey)
		response.Audience = request.Server.ID
		response.Jwt = must.Get(user.Encode(issuer))
		_ = m.Respond([]byte(must.Get(response.Encode(issuer))))
	}))(t)
	natstest.OK(t, service.Flush())
	return s
}

// TestExplainCalloutThatCannotAnswer has a running service in each row. The rows that work have the advised settings.
func TestExplainCalloutThatCannotAnswer(t *testing.T) {
	t.Parallel()
	const (
		elsewhere = "sends its callout requests in account APP, and no user of auth_users"
		withheld  = "permissions of the callout's user at .* do not let it"
		listens   = `subscribe: "$SYS.REQ.USER.AUTH"`
	)
	fine := []string{"!" + elsewhere, "!" + withheld}
	for _, tt := range []struct {
		name, account, permissions string
		works                      bool
		want                       []string
	}{
		{"another account", "APP", "", false, []string{"^why .*" + elsewhere, "^do +Set account: AUTH in the auth_callout block"}},
		{"the user's account", "AUTH", "", true, fine},
		{"may not listen", "AUTH", "subscribe: news", false, []string{"^why .*" + withheld, `^do +Let it subscribe to \$SYS.REQ.USER.AUTH`}},
		{"may not answer", "AUTH", listens + ", publish: log", false, []string{"^why .*" + withheld, "allow_responses: true"}},
		{"allow_responses", "AUTH", listens + ", publish: log, allow_responses: true", true, fine},
		{"a grant for the replies", "AUTH", listens + `, publish: "$SYS._INBOX.>"`, true, fine},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			timeout := map[bool]string{true: "30", false: "0.1"}[tt.works]
			s := startCallout(t, timeout, tt.account, tt.permissions, true)
			if err := rig.TryLogin(s.As("visitor")); (err == nil) != tt.works {
				t.Fatalf("control: the login gives %v", err)
			}
			rig.WantText(t, 0, []string{"explain", "nats: Authorization Violation", "--in", s.Conf}, tt.want...)
		})
	}
}

func TestExplainSilentCallout(t *testing.T) {
	t.Parallel()
	const says = "no answer came in time"
	explain := func(s *rig.ForeignServer) []string {
		return []string{"explain", "nats: Authorization Violation", "--in", s.Conf, "--server", s.As("visitor"), "--timeout", rig.Patience.String()}
	}
	rig.WantText(t, 0, explain(startCallout(t, "1", "AUTH", "", false)), "^why .*"+says, "^do +Check that the service runs")
	rig.WantText(t, 0, explain(startCallout(t, "30", "AUTH", "", true)), "accepts the login", "!"+says)
}
