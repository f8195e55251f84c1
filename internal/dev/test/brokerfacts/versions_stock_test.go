//go:build integration

package brokerfacts_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// stock is a stock server of one release, with an operator and a full resolver. A measurement edits the claims, and then starts it.
type stock struct {
	*natstest.Process
	t           *testing.T
	release     string
	dir         string
	operatorKey nkeys.KeyPair
	operatorJWT string
	system, app *natstest.Account
	admin       *nats.Conn // nil until it is needed
}

func newStock(t *testing.T, release string) *stock {
	t.Helper()
	key, _ := newKey(t, nkeys.CreateOperator)
	s := &stock{t: t, release: release, dir: t.TempDir(), operatorKey: key}
	s.system = newAccount(t)
	s.signOperator(0, 0)
	s.app = newAccount(t)
	s.app.Claims.Limits.JetStreamLimits = jwt.JetStreamLimits{
		MemoryStorage: jwt.NoLimit, DiskStorage: jwt.NoLimit, Streams: jwt.NoLimit, Consumer: jwt.NoLimit,
	}
	return s
}

func newAccount(t *testing.T) *natstest.Account {
	t.Helper()
	key, public := newKey(t, nkeys.CreateAccount)
	return &natstest.Account{Key: key, Claims: jwt.NewAccountClaims(public)}
}

// signed returns the claims as a JWT of the operator.
func (s *stock) signed(claims jwt.Claims) string {
	s.t.Helper()
	return natstest.Must(claims.Encode(s.operatorKey))(s.t)
}

// signOperator issues the operator JWT for the next start or reload. A time of 0 is no bound.
func (s *stock) signOperator(notBefore, expires int64) {
	s.t.Helper()
	claims := jwt.NewOperatorClaims(natstest.Must(s.operatorKey.PublicKey())(s.t))
	claims.SystemAccount = s.system.PublicKey()
	claims.NotBefore = notBefore
	claims.Expires = expires
	s.operatorJWT = s.signed(claims)
}

// config returns the configuration for the present claims. A line that sets a key again takes precedence.
func (s *stock) config(lines ...string) string {
	s.t.Helper()
	return strings.Join(append([]string{
		`listen: "127.0.0.1:-1"`,
		fmt.Sprintf("jetstream: { store_dir: %q }", s.dir),
		fmt.Sprintf("authorization: { timeout: %q }", patience),
		"operator: " + s.operatorJWT,
		fmt.Sprintf("resolver: { type: full, dir: %q }", s.dir+"/accounts"),
		"resolver_preload: {",
		s.system.PublicKey() + ": " + s.signed(s.system.Claims),
		s.app.PublicKey() + ": " + s.signed(s.app.Claims),
		"}",
	}, lines...), "\n")
}

// tryStart starts the server, after it has ended the one that runs.
func (s *stock) tryStart(lines ...string) (err error) {
	s.t.Helper()
	if s.Process != nil {
		s.Kill()
		s.admin = nil
	}
	s.Process, err = natstest.StartRelease(s.t, s.release, s.config(lines...))
	return err
}

func (s *stock) start(lines ...string) {
	s.t.Helper()
	natstest.OK(s.t, s.tryStart(lines...))
}

// user signs an unrestricted user of the account app.
func (s *stock) user(edit ...func(*jwt.UserClaims)) natstest.Creds {
	s.t.Helper()
	return s.app.User(s.t, jwt.Permissions{}, edit...)
}

// loginError returns what the server says to a login: "" if it succeeds.
func (s *stock) loginError(c natstest.Creds) string {
	s.t.Helper()
	_, errs := natstest.DialProcess(s.t, s.Process, c)
	return strings.Join(errs, "; ")
}

func (s *stock) raw(c natstest.Creds) *natstest.Raw {
	s.t.Helper()
	r, errs := natstest.DialProcess(s.t, s.Process, c)
	if len(errs) > 0 {
		s.t.Fatalf("login: got %v, want none", errs)
	}
	return r
}

func (s *stock) jetStream() jetstream.JetStream {
	s.t.Helper()
	return natstest.Must(natstest.JetStream(s.Connect(s.t, s.user())))(s.t)
}

func (s *stock) administrator() *nats.Conn {
	s.t.Helper()
	if s.admin == nil {
		s.admin = s.Connect(s.t, s.system.User(s.t, jwt.Permissions{}), nats.NoReconnect())
	}
	return s.admin
}

// request sends a request in the system account. It decodes the reply's data, if there is a place for it, and returns the reply's error.
func (s *stock) request(subject, body string, data any) string {
	s.t.Helper()
	reply := struct {
		Data  any
		Error struct{ Description string }
	}{Data: data}
	m := natstest.Must(s.administrator().Request(subject, []byte(body), patience))(s.t)
	natstest.OK(s.t, json.Unmarshal(m.Data, &reply))
	return reply.Error.Description
}

// ping asks the server for a page such as VARZ.
func (s *stock) ping(name, options string, data any) {
	s.t.Helper()
	equal(s.t, "error of "+name, "", s.request("$SYS.REQ.SERVER.PING."+name, options, data))
}

// push sends an account JWT to the resolver, and returns why it is refused.
func (s *stock) push(token string) string {
	s.t.Helper()
	return s.request("$SYS.REQ.CLAIMS.UPDATE", token, nil)
}

// reload makes the server read the configuration for the present claims, and returns why it is refused.
func (s *stock) reload(lines ...string) string {
	s.t.Helper()
	s.Reconfigure(s.config(lines...))
	return s.request("$SYS.REQ.SERVER."+s.administrator().ConnectedServerId()+".RELOAD", "", nil)
}

// refused reports whether there is an error, which must then be the expected refusal.
func (s *stock) refused(refusal, got string) bool {
	s.t.Helper()
	if got != "" {
		contains(s.t, "the refusal", refusal, got)
	}
	return got != ""
}

// happens waits for what a server does without a word, and which no event rules out. It gives up after a second where the table says
// that the fact does not hold.
func (s *stock) happens(fact *serverfacts.Fact, done func() bool) bool {
	wait := time.Second
	if fact.HoldsOn(s.release) {
		wait = patience / 2
	}
	end := time.Now().Add(wait)
	natstest.Until(s.t, fact.Text, func() bool { return done() || time.Now().After(end) })
	return done()
}

// errorText is "" for no error.
func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
