//go:build integration

package brokerfacts_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
)

func TestCalloutLateResponseAdmitsNobody(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, func(o *server.Options) { o.AuthTimeout = time.Second.Seconds() })
	service, release := intoApp(s), make(chan struct{})
	service.asked = func(*jwt.AuthorizationRequestClaims) { <-release }
	sentinel := service.serve(t, s)
	equal(t, "the login that waited", violation, loginError(t, s, sentinel))
	close(release)
	s.Connect(t, sentinel, nats.UserInfo("next", "")) // answered after the late one
	equal(t, "connections", []string{"next[]"}, usersOf(t, s))
}

func TestCalloutWithoutAnswer(t *testing.T) {
	t.Parallel()
	equal(t, "default timeout in seconds", 2, natstest.Must(natstest.Start(t).Varz(nil))(t).AuthTimeout)
	const timeout = time.Second
	s := natstest.Start(t, func(o *server.Options) { o.AuthTimeout = timeout.Seconds() })
	user := s.User(t, jwt.Permissions{})
	equal(t, "without a callout", "", loginError(t, s, user))
	_, absent := newKey(t, nkeys.CreateUser)
	s.UpdateAccount(t, s.Account, func(c *jwt.AccountClaims) { c.Authorization.AuthUsers.Add(absent) })
	began := time.Now()
	equal(t, "with a callout", violation, loginError(t, s, user))
	equal(t, "waited for the timeout", true, time.Since(began) >= timeout)
}

func TestSlowLoginEndsAtTheFirstPing(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, func(o *server.Options) { o.AuthTimeout = patience.Seconds() })
	service, release := intoApp(s), make(chan struct{})
	service.asked = func(*jwt.AuthorizationRequestClaims) { <-release }
	sentinel := service.serve(t, s)
	began := time.Now()
	_, err := nats.Connect(s.URL(), sentinel.Option(), nats.Timeout(patience))
	equal(t, "the login that waited", "nats: expected 'PONG', got 'PING'", fmt.Sprint(err))
	equal(t, "waited for two seconds", true, time.Since(began) >= 2*time.Second)
	equal(t, "recognized", true, natserr.SlowLogin(err))
	close(release)
	s.Connect(t, sentinel) // answered at once
}

func TestAccountExpiryDisconnects(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	r := s.Raw(t, s.User(t, jwt.Permissions{}))
	// Expiry has whole seconds, and the server sets its timer only for a second that has not begun.
	s.UpdateAccount(t, s.Account, func(c *jwt.AccountClaims) { c.Expires = time.Now().Unix() + 2 })
	equal(t, "error before the close", []string{"Account Authentication Expired"}, r.Await().Errs)
}
