package verify_test

// These tests show, with the real service, the behaviour of the server that the checks rely on. See docs/broker-facts.md#auth-callout.

import (
	"context"
	"fmt"
	"sort"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login/verify"
)

const violation = "nats: Authorization Violation"

// slowRig is for a test that waits for a timer of the server.
func slowRig(t *testing.T) *rig {
	if testing.Short() {
		t.Skip("waits for a timeout or an expiry")
	}
	t.Parallel()
	r := newRig(t, operator)
	r.edit("timeout: 30", "timeout: 1")
	return r
}

func TestRefusalReachesOnlyTheLogs(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{operator, configured} {
		r := newRig(t, mode).start()
		service, log := r.serve(), natstest.Warnings(r.server)
		equal(t, "a valid token", "", r.login(token))
		equal(t, "an invalid token", violation, r.login("wrong"))
		service.refused("unknown_bearer")
		log.Await(t, "unknown_bearer")

		check(service.Drain())
		r.Keys.Curve = newKey(nkeys.CreateCurveKeys).seed
		service = r.serve()
		equal(t, "another xkey", violation, r.login(token))
		service.refused(callout.ReasonWrongKey)
	}
}

func TestLostRequestIsNotRepeated(t *testing.T) {
	r := slowRig(t).start()
	dying, sub := r.listen(requests, callout.QueueGroup)
	began, result := time.Now(), make(chan string)
	go func() { result <- r.login(token) }()
	must(sub.NextMsg(patience))
	other := r.serve()
	dying.Close()
	equal(t, "the login", violation, <-result)
	equal(t, "waited for the timeout", true, time.Since(began) >= time.Second)
	equal(t, "logins at the other instance", 0, other.admitted())
	equal(t, "the next login", "", r.login(token))
}

func TestInstancesShareLogins(t *testing.T) {
	t.Parallel()
	const n = 60
	r := newRig(t, configured)
	r.clustered()
	a, b, remote := r.start().serve(), r.serve(), r.serveOn(r.join())
	nc, second := r.listen(requests, "second")
	r.await("all subscriptions", func() bool { return must(r.server.LookupAccount("AUTH")).Interest(requests) == 4 })
	logins(n, 0, "")(r)
	r.await("each login once", func() bool { return a.admitted()+b.admitted()+remote.admitted() == n })
	t.Logf("local %d and %d, remote %d", a.admitted(), b.admitted(), remote.admitted())
	equal(t, "each instance took some", true, min(a.admitted(), b.admitted(), remote.admitted()) > 0)
	check(nc.Flush())
	copies, _, _ := second.Pending()
	equal(t, "requests to a second group", n, copies)
}

func TestSentinelExpiryEndsLogins(t *testing.T) {
	r := slowRig(t)
	r.sentinel.Expires = time.Now().Unix() + 4
	service := r.start().serve()
	r.await("the disconnect", r.connect(r.client(token, nats.NoReconnect())...).IsClosed)
	r.await("the next second", func() bool { return time.Now().Unix() > r.sentinel.Expires })
	equal(t, "a new login", violation, r.login(token))
	equal(t, "logins at the service", 1, service.admitted())
}

func TestBadSentinelCostsTheTimeout(t *testing.T) {
	r := slowRig(t).start()
	service := r.serve()
	good := r.Client
	r.Client = []nats.Option{nats.UserJWTAndSeed(r.Sentinel, staticKey.seed)}
	began := time.Now()
	equal(t, "a wrong signature", violation, r.login(token))
	equal(t, "waited for the timeout", true, time.Since(began) >= time.Second)
	equal(t, "the service's log", "", service.log.String())
	r.Client = good
	equal(t, "the right signature", "", r.login(token))
}

func TestDefaultSentinelMustBeBearer(t *testing.T) {
	t.Parallel()
	r := newRig(t, operator)
	r.defaultSentinel(0)
	r.start().serve()
	r.Client = nil
	equal(t, "a login with the token alone", "", r.login(token))
	options := must(server.ProcessConfigFile(r.file([]byte(r.conf))))
	options.DefaultSentinel = r.Sentinel
	_, err := server.NewServer(options)
	equal(t, fmt.Sprint(err), true, strings.Contains(fmt.Sprint(err), "must be a bearer token"))
}

func TestExpiredLoginAsksForAToken(t *testing.T) {
	r := slowRig(t)
	r.logins = strings.Replace(r.logins, "1h", "2s", 1)
	service := r.start().serve()
	var asked atomic.Int32
	nc := r.connect(append(r.client(""), nats.TokenHandler(func() string { asked.Add(1); return token }))...)
	r.await("a second login", func() bool { return service.admitted() >= 2 && asked.Load() >= 2 && nc.IsConnected() })
}

func TestClientsGiveUpWithoutAService(t *testing.T) {
	r := slowRig(t).start()
	service := r.serve()
	plain, patient := r.connect(r.client(token)...), r.connect(r.client(token, nats.IgnoreAuthErrorAbort())...)
	check(service.Drain())
	check(plain.ForceReconnect())
	check(patient.ForceReconnect())
	r.await("the plain client to give up", plain.IsClosed)
	equal(t, "its attempts", 2, plain.Stats().Reconnects)
	r.await("a third attempt of the other", func() bool { return must(r.server.Varz(nil)).TotalConnections >= 8 })
	r.serve()
	r.await("the other to return", patient.IsConnected)
}

func TestReloadAndLogins(t *testing.T) {
	t.Parallel()
	for mode, dropped := range map[string]bool{operator: true, configured: false} {
		r := newRig(t, mode).start()
		r.serve()
		nc := r.connect(r.client(token, nats.NoReconnect())...)
		check(r.server.Reload())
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
		m := must(sub.NextMsg(patience))
		plain := must(must(nkeys.FromCurveSeed([]byte(r.Keys.Curve))).Open(m.Data, m.Header.Get(server.AuthRequestXKeyHeader)))
		return must(jwt.DecodeAuthorizationRequestClaims(string(plain))).UserNkey
	}
	nc := r.connect(r.client(token)...)
	first := nextKey()
	r.app.RevokeAt(first, time.Unix(year2100, 0))
	r.server.UpdateAccountClaims(must(r.server.LookupAccount(r.app.Subject)), must(jwt.DecodeAccountClaims(must(r.app.Encode(r.root)))))
	equal(t, "it returns with another key", true, nextKey() != first)
	r.await("a second login", func() bool { return service.admitted() == 2 && nc.IsConnected() })
}

func TestLoginShowsPrincipalAndTags(t *testing.T) {
	t.Parallel()
	r := newRig(t, configured).start()
	r.serve()
	r.connect(r.client(token)...)
	c := must(r.server.Connz(&server.ConnzOptions{Username: true, Account: "APP"})).Conns[0]
	equal(t, c.AuthorizedUser+" names alice", true, strings.Contains(c.AuthorizedUser, "alice"))
	equal(t, "tags", true, c.Tags.Contains("profile:web") && c.Tags.Contains("space:shop"))
}

func TestRoomForAToken(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{operator, configured} {
		r := newRig(t, mode).start()
		r.serve()
		longest := sort.Search(4096, func(n int) bool { return r.login(strings.Repeat("x", n+1)) != violation })
		t.Logf("%s: %d bytes beside a sentinel of %d", mode, longest, len(r.Sentinel))
		for bytes, code := range map[int]int{longest + 1: 3, longest - 256: 0} {
			r.TokenBytes = bytes
			equal(t, fmt.Sprint(mode, ": exit code for ", bytes), code, must(verify.Run(t.Context(), r.connect(r.system), r.Request)).ExitCode())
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

// TestHerdAfterAReload limits the service to 4 logins a second, so that 16 reconnecting clients overload it.
func TestHerdAfterAReload(t *testing.T) {
	r := slowRig(t).start()
	service := r.serve()
	for range 16 {
		r.connect(r.client(token)...)
	}
	r.Rate = 4
	fixture{want: "herd"}.compare(t, must(verify.Run(t.Context(), r.connect(r.system), r.Request)))

	config, turn := service.Callout(), time.Tick(time.Second/4)
	decide := config.Handler
	config.Workers, config.Timeout = 1, 750*time.Millisecond
	config.Handler = func(ctx context.Context, request *jwt.AuthorizationRequest) (callout.Grant, error) {
		<-turn
		return decide(ctx, request)
	}
	check(service.Drain())
	defer must(callout.Start(r.connect(r.Keys.Login()), config)).Drain()
	check(r.server.Reload())
	r.await("some to return", func() bool { return service.admitted() > 16 })
	service.log.Await(t, `"reason":"`+callout.ReasonOverloaded+`"`)
}
