package verify_test

import (
	"fmt"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login/verify"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// These tests show, with the real service, the behaviour of the server that the checks rely on. See docs/broker-facts.md#auth-callout.

const violation = "nats: Authorization Violation"

func TestRefusalReachesOnlyTheLogs(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{operator, configured} {
		r := newRig(t, mode).start()
		service, log := r.serve(), natstest.Warnings(r.server)
		equal(t, "a valid token", "", r.login(token))
		equal(t, "an invalid token", violation, r.login("wrong"))
		service.refused("unknown_bearer")
		log.Await(t, "unknown_bearer")

		must.OK(service.Drain())
		r.Keys.Curve = newKey(nkeys.CreateCurveKeys).seed
		service = r.serve()
		equal(t, "another xkey", violation, r.login(token))
		service.refused(callout.ReasonWrongKey)
	}
}

func TestInstancesShareLogins(t *testing.T) {
	t.Parallel()
	const n = 60
	r := newRig(t, configured)
	r.clustered()
	a, b, remote := r.start().serve(), r.serve(), r.serveOn(r.join())
	nc, second := r.listen(requests, "second")
	r.await("all subscriptions", func() bool { return must.Get(r.server.LookupAccount("AUTH")).Interest(requests) == 4 })
	logins(n, 0, "")(r)
	r.await("each login once", func() bool { return a.admitted()+b.admitted()+remote.admitted() == n })
	t.Logf("local %d and %d, remote %d", a.admitted(), b.admitted(), remote.admitted())
	equal(t, "each instance took some", true, min(a.admitted(), b.admitted(), remote.admitted()) > 0)
	must.OK(nc.Flush())
	copies, _, _ := second.Pending()
	equal(t, "requests to a second group", n, copies)
}

func TestDefaultSentinelMustBeBearer(t *testing.T) {
	t.Parallel()
	r := newRig(t, operator)
	r.defaultSentinel(0)
	r.start().serve()
	r.Client = nil
	equal(t, "a login with the token alone", "", r.login(token))
	options := must.Get(server.ProcessConfigFile(r.file([]byte(r.conf))))
	options.DefaultSentinel = r.Sentinel
	_, err := server.NewServer(options)
	equal(t, fmt.Sprint(err), true, strings.Contains(fmt.Sprint(err), "must be a bearer token"))
}

func TestReloadAndLogins(t *testing.T) {
	t.Parallel()
	for mode, dropped := range map[string]bool{operator: true, configured: false} {
		r := newRig(t, mode).start()
		r.serve()
		nc := r.connect(r.client(token, nats.NoReconnect())...)
		must.OK(r.server.Reload())
		equal(t, mode+": an unchanged file drops the login", dropped, nc.Flush() != nil)
		equal(t, mode+": a new login", "", r.login(token))
	}
}

func TestRevokedLoginReturns(t *testing.T) {
	t.Parallel()
	r := newRig(t, operator).start()
	service := r.serve()
	_, sub := r.listen(requests, "second")
	nextKey := func() string {
		m := must.Get(sub.NextMsg(patience))
		plain := must.Get(must.Get(nkeys.FromCurveSeed([]byte(r.Keys.Curve))).Open(m.Data, m.Header.Get(server.AuthRequestXKeyHeader)))
		return must.Get(jwt.DecodeAuthorizationRequestClaims(string(plain))).UserNkey
	}
	nc := r.connect(r.client(token)...)
	first := nextKey()
	r.app.RevokeAt(first, time.Unix(year2100, 0))
	r.server.UpdateAccountClaims(must.Get(r.server.LookupAccount(r.app.Subject)), must.Get(jwt.DecodeAccountClaims(must.Get(r.app.Encode(r.root)))))
	equal(t, "it returns with another key", true, nextKey() != first)
	r.await("a second login", func() bool { return service.admitted() == 2 && nc.IsConnected() })
}

func TestLoginShowsPrincipalAndTags(t *testing.T) {
	t.Parallel()
	r := newRig(t, configured).start()
	r.serve()
	r.connect(r.client(token)...)
	c := must.Get(r.server.Connz(&server.ConnzOptions{Username: true, Account: "APP"})).Conns[0]
	equal(t, c.AuthorizedUser+" names alice", true, strings.Contains(c.AuthorizedUser, "alice"))
	equal(t, "tags", true, c.Tags.Contains("profile:web") && c.Tags.Contains("space:shop"))
}

func TestRoomForAToken(t *testing.T) {
	t.Parallel()
	room := 4096
	if serverfacts.LimitsConnectSeparately.HoldsOn(server.VERSION) {
		room = 64 << 10
	}
	for _, mode := range []string{operator, configured} {
		r := newRig(t, mode).start()
		r.serve()
		longest := sort.Search(room, func(n int) bool { return r.login(strings.Repeat("x", n+1)) != violation })
		t.Logf("%s: %d bytes beside a sentinel of %d", mode, longest, len(r.Sentinel))
		for bytes, code := range map[int]int{longest + 1: 3, longest - 256: 0} {
			r.TokenBytes = bytes
			equal(t, fmt.Sprint(mode, ": exit code for ", bytes), code, must.Get(verify.Run(t.Context(), r.connect(r.system), r.Request)).ExitCode())
		}
	}
}

func TestSystemAccountIsDelegatedByDefault(t *testing.T) {
	t.Parallel()
	r := newRig(t, configured).start()
	r.connect(r.system)
	r = newRig(t, configured)
	r.edit(", allowed_accounts: [AUTH]", "")
	service := r.start().serve()
	_, err := r.dial(r.server.ClientURL(), r.system)
	equal(t, "without allowed_accounts", violation, fmt.Sprint(err))
	service.refused("unknown_bearer")
}
