package brokerfacts_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestCalloutFirstResponseDecides(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, patientAuth)
	equal(t, "junk first", violation, loginError(t, s, callout{before: "junk"}.serve(t, s)))
	equal(t, "junk second", "", loginError(t, s, callout{after: "junk"}.serve(t, s)))
}

func TestCalloutReasonsAreInTheServerLog(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, patientAuth)
	log := natstest.Warnings(s.Server)
	_, otherUser := newKey(t, nkeys.CreateUser)
	_, otherServer := newKey(t, nkeys.CreateServer)
	equal(t, "a good response", "", loginError(t, s, callout{}.serve(t, s)))
	for want, service := range map[string]callout{
		"returned an error: a reason": {refusal: "a reason"},
		"is not for server":           {serverID: otherServer},
		"Expected authorized user":    {user: func(c *jwt.UserClaims) { c.Subject = otherUser }},
		"claim is expired":            {user: func(c *jwt.UserClaims) { c.Expires = 1 }},
	} {
		equal(t, want, violation, loginError(t, s, service.serve(t, s)))
		log.Await(t, want)
	}
}

// usersOf returns the names and tags that CONNZ shows for the account APP.
func usersOf(t *testing.T, s *natstest.Server) (users []string) {
	t.Helper()
	for _, c := range natstest.Must(s.Connz(&server.ConnzOptions{Username: true, Account: s.Account.PublicKey()}))(t).Conns {
		users = append(users, fmt.Sprint(c.AuthorizedUser, c.Tags))
	}
	return users
}

func intoApp(s *natstest.Server) callout {
	return callout{userSigner: s.Account.Key, allowedAccounts: []string{s.Account.PublicKey()}}
}

func TestCalloutNamesInConnz(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, patientAuth)
	named := intoApp(s)
	named.user = func(c *jwt.UserClaims) { c.Name, c.Tags = "minted", jwt.TagList{"a:b"} }
	for _, creds := range []natstest.Creds{intoApp(s).serve(t, s), named.serve(t, s), s.User(t, jwt.Permissions{})} {
		s.Connect(t, creds, nats.UserInfo("claimed", ""))
	}
	equal(t, "without a name, with one, and static", []string{"claimed[]", "minted[a:b]", "claimed[]"}, usersOf(t, s))
}

func TestCalloutInFlightIsNotListed(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, patientAuth)
	service, during := intoApp(s), make(chan int, 1)
	service.asked = func(*jwt.AuthorizationRequestClaims) { during <- len(usersOf(t, s)) }
	s.Connect(t, service.serve(t, s))
	equal(t, "connections while the service decides", 0, <-during)
	equal(t, "connections afterwards", 1, len(usersOf(t, s)))
}

func TestCalloutCertificates(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	equal(t, "certificate", nil, natstest.WriteCertificate(dir, "127.0.0.1"))
	own := []tls.Certificate{natstest.Must(tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")))(t)}
	roots := x509.NewCertPool()
	roots.AddCert(own[0].Leaf)
	for auth, want := range map[tls.ClientAuthType][2]int{tls.RequireAndVerifyClientCert: {1, 0}, tls.RequireAnyClientCert: {0, 1}} {
		s := natstest.Start(t, patientAuth, func(o *server.Options) {
			o.TLSConfig, o.TLSTimeout = &tls.Config{Certificates: own, ClientCAs: roots, ClientAuth: auth}, patience.Seconds()
		})
		got := make(chan [2]int, 1)
		service := callout{options: []nats.Option{nats.Secure(&tls.Config{Certificates: own, RootCAs: roots})},
			asked: func(r *jwt.AuthorizationRequestClaims) { got <- [2]int{len(r.TLS.VerifiedChains), len(r.TLS.Certs)} }}
		s.Connect(t, service.serve(t, s), service.options...)
		equal(t, auth.String()+": verified_chains and certs", want, <-got)
	}
}

func TestCalloutScopedInbox(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, patientAuth)
	service, scope, key := intoApp(s), jwt.NewUserScope(), make(chan string, 1)
	service.userSigner, scope.Key = newKey(t, nkeys.CreateAccount)
	scope.Template.Sub.Allow.Add("_INBOX.{{subject()}}.>")
	s.UpdateAccount(t, s.Account, func(c *jwt.AccountClaims) { c.SigningKeys.AddScopedSigner(scope) })
	service.user = func(c *jwt.UserClaims) {
		c.IssuerAccount, c.UserPermissionLimits = s.Account.PublicKey(), jwt.UserPermissionLimits{}
		key <- c.Subject
	}
	sentinel := service.serve(t, s)
	client, known := s.Raw(t, sentinel), natstest.Must(jwt.DecodeUserClaims(sentinel.JWT))(t).Subject
	equal(t, "inbox of the client's key", false, admitted(client, natstest.SubOp("_INBOX."+known+".x", "", "1")))
	equal(t, "inbox of the server's key", true, admitted(client, natstest.SubOp("_INBOX."+<-key+".x", "", "2")))
}

func TestCalloutAudienceInConfigurationMode(t *testing.T) {
	t.Parallel()
	key, issuer := newKey(t, nkeys.CreateAccount)
	file := filepath.Join(t.TempDir(), "server.conf")
	equal(t, "write", nil, os.WriteFile(file, fmt.Appendf(nil, `listen: "127.0.0.1:-1"
		accounts {AUTH {users: [{user: auth, password: p}]}, APP {}}
		authorization {timeout: 30, auth_callout {issuer: %s, account: AUTH, auth_users: [auth]}}`, issuer), 0o600))
	for audience, want := range map[string]bool{"APP": true, "": false} {
		s := natstest.StartConfigured(t, file)
		nc := natstest.Must(natstest.Dial(s.ClientURL(), nats.UserInfo("auth", "p")))(t)
		t.Cleanup(nc.Close)
		callout{userSigner: key, responseSigner: key, user: func(c *jwt.UserClaims) { c.Audience = audience }}.listen(t, nc)
		client, err := natstest.Dial(s.ClientURL())
		client.Close()
		equal(t, "admitted with aud "+audience, want, err == nil)
	}
}
