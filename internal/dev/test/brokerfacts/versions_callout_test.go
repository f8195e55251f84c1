//go:build integration

package brokerfacts_test

import (
	"cmp"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// serveCallout pushes a new account with a callout, runs its service, and returns a sentinel. The service admits clients to that account.
func (s *stock) serveCallout(c callout, edit ...func(*jwt.AccountClaims)) natstest.Creds {
	s.t.Helper()
	account := newAccount(s.t)
	service := account.User(s.t, jwt.Permissions{})
	account.Claims.Authorization.AuthUsers.Add(natstest.Must(jwt.DecodeUserClaims(service.JWT))(s.t).Subject)
	if c.curve != nil {
		account.Claims.Authorization.XKey = natstest.Must(c.curve.PublicKey())(s.t)
	}
	for _, f := range edit {
		f(account.Claims)
	}
	equal(s.t, "push of the callout's account", "", s.push(s.signed(account.Claims)))
	c.userSigner = account.Key
	c.responseSigner = cmp.Or(c.responseSigner, account.Key)
	c.listen(s.t, s.Connect(s.t, service))
	return account.User(s.t, jwt.Permissions{})
}

// calloutLogin logs in through a callout, and returns the server's error.
func (s *stock) calloutLogin(c callout, edit ...func(*jwt.AccountClaims)) string {
	s.t.Helper()
	return s.loginError(s.serveCallout(c, edit...))
}

func trustsAnyCalloutSigner(s *stock) bool {
	s.start()
	curve, _ := newKey(s.t, nkeys.CreateCurveKeys)
	stranger, _ := newKey(s.t, nkeys.CreateAccount)
	equal(s.t, "the account's response", "", s.calloutLogin(callout{curve: curve}))
	return !s.refused(violation, s.calloutLogin(callout{curve: curve, responseSigner: stranger}))
}

func acceptsScopedResponder(s *stock) bool {
	s.start()
	key, public := newKey(s.t, nkeys.CreateAccount)
	scope := jwt.NewUserScope()
	scope.Key = public
	service := callout{responseSigner: key}
	equal(s.t, "a plain signing key", "", s.calloutLogin(service, func(c *jwt.AccountClaims) { c.SigningKeys.Add(public) }))
	return !s.refused(violation, s.calloutLogin(service, func(c *jwt.AccountClaims) { c.SigningKeys.AddScopedSigner(scope) }))
}

func delaysBadSentinel(s *stock) bool {
	const timeout = time.Second
	s.start()
	sentinel := s.serveCallout(callout{})
	equal(s.t, "the right signature", "", s.loginError(sentinel))
	equal(s.t, "reload", "", s.reload(fmt.Sprintf("authorization: { timeout: %q }", timeout)))
	sentinel.Seed = s.user().Seed
	for range 3 { // a busy machine can make a refusal late, but none makes it early
		began := time.Now()
		nc, err := natstest.Dial(s.URL(), sentinel.Option())
		nc.Close()
		equal(s.t, "a wrong signature is refused", true, err != nil)
		if time.Since(began) < timeout {
			return false
		}
	}
	return true
}

func appliesCalloutLimits(s *stock) bool {
	s.start()
	r := s.raw(s.serveCallout(callout{user: limited}))
	equal(s.t, "the first subscription", true, admitted(r, natstest.SubOp("a", "", "1")))
	equal(s.t, "a small payload", true, admitted(r, natstest.PubOp("x", "", "1234")))
	holds := s.refused("maximum subscriptions exceeded", strings.Join(r.Do(natstest.SubOp("b", "", "2"))[0].Errs, "; "))
	equal(s.t, "the payload is limited", holds, !admitted(r, natstest.PubOp("x", "", "12345")))
	elsewhere := callout{user: func(c *jwt.UserClaims) { c.Src.Add("192.0.2.0/24") }}
	equal(s.t, "the address is limited", holds, s.refused(violation, s.calloutLogin(elsewhere)))
	return holds
}

func showsCalloutTags(s *stock) bool {
	s.start()
	s.raw(s.user(func(c *jwt.UserClaims) { c.Tags.Add("static") }))
	s.raw(s.serveCallout(callout{user: func(c *jwt.UserClaims) { c.Tags.Add("callout") }}))
	var connz server.Connz
	s.ping("CONNZ", `{"auth":true}`, &connz)
	var tags jwt.TagList
	for _, c := range connz.Conns {
		tags.Add(c.Tags...)
	}
	equal(s.t, "the tag of a static JWT", true, tags.Contains("static"))
	return tags.Contains("callout")
}

func readsSecondResponse(s *stock) bool {
	s.start()
	equal(s.t, "one response", "", s.calloutLogin(callout{}))
	nc, err := natstest.Dial(s.URL(), s.serveCallout(callout{after: "junk"}).Option(), nats.NoReconnect())
	if err != nil {
		return true
	}
	defer nc.Close()
	return s.happens(serverfacts.ReadsSecondResponse, nc.IsClosed)
}

func keepsCalloutLogins(s *stock) bool {
	s.Process = natstest.Must(natstest.StartRelease(s.t, s.release, fmt.Sprintf(`
		listen: "127.0.0.1:-1"
		accounts: { APP: { users: [{user: service, password: p}] }, SYS: { users: [{user: admin, password: p}] } }
		system_account: SYS
		authorization: { timeout: %q, auth_callout: { issuer: %s, account: APP, auth_users: [service, admin] } }`,
		patience, s.app.PublicKey())))(s.t)
	login := func(name string) *nats.Conn {
		nc := natstest.Must(natstest.Dial(s.URL(), nats.UserInfo(name, "p"), nats.NoReconnect()))(s.t)
		s.t.Cleanup(nc.Close)
		return nc
	}
	var requests atomic.Int32
	callout{
		userSigner:     s.app.Key,
		responseSigner: s.app.Key,
		user:           func(c *jwt.UserClaims) { c.Audience = "APP" },
		asked:          func(*jwt.AuthorizationRequestClaims) { requests.Add(1) },
	}.listen(s.t, login("service"))
	client := login("client")
	s.admin = login("admin")
	equal(s.t, "requests before", 1, requests.Load())
	equal(s.t, "reload", "", s.request("$SYS.REQ.SERVER."+s.admin.ConnectedServerId()+".RELOAD", "", nil))
	kept := client.FlushTimeout(patience) == nil
	equal(s.t, "requests after", 1, requests.Load())
	return kept
}
