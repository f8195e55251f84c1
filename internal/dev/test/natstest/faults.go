package natstest

import (
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

// Sign returns the account's JWT, changed by edit and issued at the given time. It does not store the JWT in any resolver.
func (a *Account) Sign(t testing.TB, at time.Time, edit func(*jwt.AccountClaims)) string {
	t.Helper()
	claims := Must(jwt.DecodeAccountClaims(a.JWT(t)))(t)
	edit(claims)
	token := Must(claims.Encode(a.operator.key))(t)
	// Use a fresh id: jwt/v2 gives an account's JWTs of the same second the same id, and a resolver would ignore the second one.
	id := Must(Must(nkeys.CreateUser())(t).PublicKey())(t)
	return resign(t, token, a.operator.key, func(c map[string]any) { c["iat"], c["jti"] = at.Unix(), id })
}

// SetJWT stores an account's JWT on this server only, even if it is older than the current one. It needs FullResolver.
func (s *Server) SetJWT(t testing.TB, a *Account, token string) {
	t.Helper()
	dir, ok := s.AccountResolver().(interface{ SaveAcc(key, token string) error }) // a directory or cache resolver
	if !ok {
		t.Fatalf("server %s shares its accounts; hint: start it with FullResolver", s.Name())
	}
	if err := dir.SaveAcc(a.PublicKey(), token); err != nil {
		t.Fatal(err)
	}
}

// Push sends an account's JWT to the full resolvers over a connection to the system account, and returns when n servers have
// taken it.
func Push(t testing.TB, nc *nats.Conn, token string, n int) {
	t.Helper()
	sub := Must(nc.SubscribeSync(nc.NewInbox()))(t)
	defer func() { _ = sub.Unsubscribe() }()
	if err := nc.PublishRequest("$SYS.REQ.CLAIMS.UPDATE", sub.Subject, []byte(token)); err != nil {
		t.Fatal(err)
	}
	for i := range n {
		msg, err := sub.NextMsg(Patience)
		if err != nil {
			t.Fatalf("push: got %d answers, want %d: %v", i, n, err)
		}
		var reply struct {
			Data struct {
				Code int `json:"code"`
			} `json:"data"`
		}
		if err := json.Unmarshal(msg.Data, &reply); err != nil || reply.Data.Code != 200 {
			t.Fatalf("push: %s (%v)", msg.Data, err)
		}
	}
}

// Forge answers each request on subject with the messages that reply returns. A request sent through another server may arrive before the
// subscription has spread there.
func Forge(t testing.TB, nc *nats.Conn, subject string, reply func(request *nats.Msg) [][]byte) {
	t.Helper()
	sub := Must(nc.Subscribe(subject, func(m *nats.Msg) {
		for _, data := range reply(m) {
			_ = nc.Publish(m.Reply, data) // the connection may be closed by the end of the test
		}
	}))(t)
	t.Cleanup(func() { _ = sub.Unsubscribe() })
	if err := nc.FlushTimeout(Patience); err != nil {
		t.Fatal(err)
	}
}

// Edit changes the configuration file, for the next Reload or Restart.
func (p *Process) Edit(edit func(config string) string) {
	p.t.Helper()
	text := string(Must(os.ReadFile(p.config))(p.t))
	if err := os.WriteFile(p.config, []byte(edit(text)), 0o600); err != nil {
		p.t.Fatal(err)
	}
}
