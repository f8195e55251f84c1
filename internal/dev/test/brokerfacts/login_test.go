package brokerfacts_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

const violation = "Authorization Violation"

// loginError returns what the server says to a login: "" if it succeeds.
func loginError(t *testing.T, s *natstest.Server, c natstest.Creds) string {
	t.Helper()
	return strings.Join(s.Login(t, c), "; ")
}

func TestRefusedLoginsLookAlike(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	now := time.Now().Unix()
	for _, tt := range []struct {
		name, want string
		edit       func(*jwt.UserClaims)
	}{
		{"valid", "", func(c *jwt.UserClaims) { c.NotBefore, c.Expires = now-3600, now+3600 }},
		{"expired", violation, func(c *jwt.UserClaims) { c.Expires = now - 3600 }},
		{"not yet valid", violation, func(c *jwt.UserClaims) { c.NotBefore = now + 3600 }},
		{"this type", "", func(c *jwt.UserClaims) { c.AllowedConnectionTypes.Add(jwt.ConnectionTypeStandard) }},
		{"other type", violation, func(c *jwt.UserClaims) { c.AllowedConnectionTypes.Add(jwt.ConnectionTypeLeafnode) }},
		{"this address", "", func(c *jwt.UserClaims) { c.Src.Add("127.0.0.1/32") }},
		{"other address", violation, func(c *jwt.UserClaims) { c.Src.Add("192.0.2.0/24") }},
		{"address without a mask", violation, func(c *jwt.UserClaims) { c.Src.Add("127.0.0.1") }},
	} {
		equal(t, tt.name, tt.want, loginError(t, s, s.User(t, jwt.Permissions{}, tt.edit)))
	}
}

func TestRevocationOfAllUsers(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	user := s.User(t, jwt.Permissions{})
	issued := natstest.Must(jwt.DecodeUserClaims(user.JWT))(t).IssuedAt
	for offset, want := range map[int64]string{-1: "", 0: violation} {
		s.UpdateAccount(t, s.Account, func(c *jwt.AccountClaims) { c.Revocations = jwt.RevocationList{jwt.All: issued + offset} })
		equal(t, fmt.Sprintf("revoked at iat%+d", offset), want, loginError(t, s, user))
	}
}

func TestAccountChangesThatDisconnect(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	key, public := newKey(t, nkeys.CreateAccount)
	scope := func(subject string) func(*jwt.AccountClaims) {
		return func(c *jwt.AccountClaims) {
			scope := jwt.NewUserScope()
			scope.Key, scope.Template.Permissions = public, publishes(subject)
			c.SigningKeys = jwt.SigningKeys{public: scope}
		}
	}
	for _, tt := range []struct {
		name  string
		stays bool
		edit  func(*jwt.AccountClaims)
	}{
		{"same scope", true, scope("a")},
		{"JetStream off", true, func(c *jwt.AccountClaims) { c.Limits.JetStreamLimits = jwt.JetStreamLimits{} }},
		{"scope edited", false, scope("b")},
		{"key removed", false, func(c *jwt.AccountClaims) { c.SigningKeys = jwt.SigningKeys{} }},
		{"user revoked", false, func(c *jwt.AccountClaims) { c.Revoke(jwt.All) }},
	} {
		account := s.NewAccount(t, tt.name, scope("a"))
		signer := natstest.Account{Key: key, Claims: account.Claims}
		nc := s.Connect(t, signer.User(t, jwt.Permissions{}, func(c *jwt.UserClaims) {
			c.SetScoped(true)
			c.IssuerAccount = account.PublicKey()
		}), nats.NoReconnect())
		s.UpdateAccount(t, account, tt.edit)
		equal(t, tt.name+": still connected", tt.stays, nc.FlushTimeout(patience) == nil)
	}
}

func TestDefaultPermissionsApplyAtOnce(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	r := s.Raw(t, s.User(t, jwt.Permissions{}))
	equal(t, "b before", true, admitted(r, natstest.PubOp("b", "", "")))
	s.UpdateAccount(t, s.Account, func(c *jwt.AccountClaims) { c.DefaultPermissions = publishes("a") })
	equal(t, "b after", false, admitted(r, natstest.PubOp("b", "", "")))
	equal(t, "a after", true, admitted(r, natstest.PubOp("a", "", "")))
}

// limited allows one subscription, payloads of 4 bytes and 1 byte of data.
func limited(c *jwt.UserClaims) { c.NatsLimits = jwt.NatsLimits{Subs: 1, Payload: 4, Data: 1} }

// checkLimits checks the connection of a limited user.
func checkLimits(t *testing.T, r *natstest.Raw) {
	t.Helper()
	equal(t, "payload beyond the data limit", true, admitted(r, natstest.PubOp("x", "", "1234")))
	equal(t, "first subscription", true, admitted(r, natstest.SubOp("a", "", "1")))
	equal(t, "second subscription", []string{"maximum subscriptions exceeded"}, r.Do(natstest.SubOp("b", "", "2"))[0].Errs)
	equal(t, "large payload", []string{"Maximum Payload Violation"}, r.Do(natstest.PubOp("x", "", "12345"))[0].Errs)
}

func TestUserLimitsOnTheServer(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	checkLimits(t, s.Raw(t, s.User(t, jwt.Permissions{}, limited)))
}

func defaultControlLine(o *server.Options) { o.MaxControlLine = 0 }

// large makes a user JWT longer than the default control line.
func large(c *jwt.UserClaims) { c.Name = strings.Repeat("n", 4096) }

func TestDefaultControlLineRefusesLargeJWT(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, defaultControlLine)
	equal(t, "default", 4096, natstest.Must(s.Varz(nil))(t).MaxControlLine)
	user := s.User(t, jwt.Permissions{}, large)
	if serverfacts.LimitsConnectSeparately.HoldsOn(server.VERSION) {
		equal(t, "default limit of CONNECT", "", loginError(t, s, user))
		user = s.User(t, jwt.Permissions{}, func(c *jwt.UserClaims) { c.Name = strings.Repeat("n", 64<<10) })
	}
	equal(t, "default limit", "maximum control line exceeded", loginError(t, s, user))
	s.SetControlLine(t, 128<<10)
	equal(t, "raised limit", "", loginError(t, s, user))
}
