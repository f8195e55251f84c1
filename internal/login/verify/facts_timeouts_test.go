//go:build integration

package verify_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login/verify"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// slowRig is for a test that waits for a timer of the server.
func slowRig(t *testing.T) *rig {
	t.Parallel()
	r := newRig(t, operator)
	r.edit("timeout: 30", "timeout: 1")
	return r
}

func TestLostRequestIsNotRepeated(t *testing.T) {
	r := slowRig(t).start()
	dying, sub := r.listen(requests, callout.QueueGroup)
	began, result := time.Now(), make(chan string)
	go func() { result <- r.login(token) }()
	must.Get(sub.NextMsg(patience))
	other := r.serve()
	dying.Close()
	equal(t, "the login", violation, <-result)
	equal(t, "waited for the timeout", true, time.Since(began) >= time.Second)
	equal(t, "logins at the other instance", 0, other.admitted())
	equal(t, "the next login", "", r.login(token))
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
	equal(t, "waited for the timeout", serverfacts.DelaysBadSentinel.HoldsOn(server.VERSION), time.Since(began) >= time.Second)
	equal(t, "the service's log", "", service.log.String())
	r.Client = good
	equal(t, "the right signature", "", r.login(token))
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
	must.OK(service.Drain())
	must.OK(plain.ForceReconnect())
	must.OK(patient.ForceReconnect())
	r.await("the plain client to give up", plain.IsClosed)
	equal(t, "its attempts", 2, plain.Stats().Reconnects)
	r.await("a third attempt of the other", func() bool { return must.Get(r.server.Varz(nil)).TotalConnections >= 8 })
	r.serve()
	r.await("the other to return", patient.IsConnected)
}

// TestHerdAfterAReload limits the service to 4 logins a second, so that 16 reconnecting clients overload it.
func TestHerdAfterAReload(t *testing.T) {
	r := slowRig(t).start()
	service := r.serve()
	for range 16 {
		r.connect(r.client(token)...)
	}
	r.Rate = 4
	fixture{want: "herd"}.compare(t, must.Get(verify.Run(t.Context(), r.connect(r.system), r.Request)))

	config, turn := service.Callout(), time.Tick(time.Second/4)
	decide := config.Handler
	config.Workers, config.Timeout = 1, 750*time.Millisecond
	config.Handler = func(ctx context.Context, request *jwt.AuthorizationRequest) (callout.Grant, error) {
		<-turn
		return decide(ctx, request)
	}
	must.OK(service.Drain())
	defer must.Get(callout.Start(r.connect(r.Keys.Login()), config)).Drain()
	must.OK(r.server.Reload())
	r.await("some to return", func() bool { return service.admitted() > 16 })
	service.log.Await(t, `"reason":"`+callout.ReasonOverloaded+`"`)
}
