//go:build integration && unix

package changes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// Each quick run dates the account a second later. A server that refuses older JWTs must still take the next push of nsc, which is dated now.
func TestNscCanPushAfterQuickRuns(t *testing.T) {
	t.Parallel()
	s := rig.NscSite{PolicyDir: rig.NewPolicyDir(t)}
	config := "listen: \"127.0.0.1:-1\"\n" + rig.WriteNscStore(t, s.Dir, t.TempDir())
	config += fmt.Sprintf("jetstream {store_dir: %q}\n", t.TempDir())
	stock := natstest.Must(natstest.StartRelease(t, serverfacts.Newest(), config))(t)
	operator := natstest.Must(jwt.DecodeOperatorClaims(s.Read(filepath.Join(s.Target().Dir, "test.jwt"))))(t)
	key := s.Key(s.SeedFile(operator.Subject))
	system := connectAsNewUser(t, stock.URL(), s.Key(s.SeedFile(operator.SystemAccount)))
	first := s.Read(s.File("APP.jwt"))

	for _, subjects := range []string{"a", "a, b", "a, b, c", "a, b, c, d"} {
		policy := "profiles: {web: {publish: [" + subjects + "]}}\nusers: {web: [alice]}\n"
		s.Apply(0, policy, "--yes --server "+stock.URL())
	}
	claims := s.Claims()
	claims.Description = "edited with nsc"
	edited := natstest.Must(claims.Encode(key))(t)
	natstest.Push(t, system, edited, 1)

	t.Log("The server does refuse an older JWT.")
	answer := natstest.Must(system.Request("$SYS.REQ.CLAIMS.UPDATE", []byte(first), natstest.Patience))(t)
	if !strings.Contains(string(answer.Data), `"error"`) {
		t.Errorf("got %s, want a refusal", answer.Data)
	}
	lookup := "$SYS.REQ.ACCOUNT." + claims.Subject + ".CLAIMS.LOOKUP"
	if held := natstest.Must(system.Request(lookup, nil, natstest.Patience))(t); string(held.Data) != edited {
		t.Error("the server does not hold the edited JWT")
	}
}

func connectAsNewUser(t *testing.T, url string, account nkeys.KeyPair) *nats.Conn {
	key := natstest.Must(nkeys.CreateUser())(t)
	token := natstest.Must(jwt.NewUserClaims(natstest.Must(key.PublicKey())(t)).Encode(account))(t)
	nc := natstest.Must(natstest.Dial(url, nats.UserJWTAndSeed(token, string(natstest.Must(key.Seed())(t)))))(t)
	t.Cleanup(nc.Close)
	return nc
}

// The store's JWT is older than the edit that it undoes. With every server there, that push has never needed the operator's key.
func TestNscRepairsAServerWithoutTheKey(t *testing.T) {
	t.Parallel()
	s := rig.NewNscSite(t)
	s.Apply(0, nscWeb, "--yes")
	key := s.UserClaims("web.alice").Issuer
	claims := s.Claims()
	claims.SigningKeys[key].(*jwt.UserScope).Template.Pub.Allow.Add("extra")
	var doc keydir.Document
	s.Check(keydir.Payload(natstest.Must(claims.Encode(s.Key(s.OperatorSeed)))(t), &doc))
	s.Push(natstest.Must(accounts.Sign(doc, s.Key(s.OperatorSeed), time.Now(), s.Claims().IssuedAt))(t))
	s.Check(os.Remove(s.OperatorSeed))
	s.Apply(0, nscWeb, "--yes")
	s.Apply(0, nscWeb, "--plan")
}
