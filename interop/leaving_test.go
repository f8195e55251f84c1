package interop

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const leavingPolicy = `policy: shop
accounts: [main, partner]
streams:
  ORDERS: {subjects: [orders.>]}
profiles:
  web: {publish: "orders.{user}", subscribe: "news.{user}"}
  billing: {consume: ORDERS}
  support: {subscribe: tickets}
  courier: {account: partner, publish: parcels}
users:
  web: [alice, bob]
  billing: [main]
  support: [main]
  courier: [main]
`

// testLeaving follows "Stop using cotalctl" in docs/adopt.md while clients are connected.
func testLeaving(t *testing.T, built programs) {
	t.Run("stock server", func(t *testing.T) {
		s := newLeavingSpace(t, built)
		url, stop := serveUntil(t, built.server, s.configuration(t))
		s.url = url
		s.leave(t, stop)
	})
	t.Run("broker run and an offline root", func(t *testing.T) {
		s := newLeavingSpace(t, built)
		s.must(t, "rotate", "operator", "--take-root", filepath.Join(t.TempDir(), "root.nk"))
		url, stop := s.broker(t)
		s.url = url
		s.leave(t, func() { stop() })
	})
}

// leavingSpace is a space directory with leavingPolicy, and the minted user web.dave.
type leavingSpace struct {
	*product
	shell       *terminal
	server, url string
}

func newLeavingSpace(t *testing.T, built programs) *leavingSpace {
	t.Helper()
	p := newProduct(t, built)
	p.dir = filepath.Join(p.home, ".cotal")
	shell := &terminal{home: p.home, path: built.path()}
	shell.enter(t, "export XDG_CONFIG_HOME=$HOME/config XDG_DATA_HOME=$HOME/data NKEYS_PATH=$HOME/nkeys", "")
	check(t, shell.write("policy.yaml", leavingPolicy))
	p.must(t, "apply", "policy.yaml", "--yes")
	p.must(t, "mint", "web", "--set", "user=dave", "-o", "creds/web.dave.creds")
	return &leavingSpace{product: p, shell: shell, server: built.server}
}

// The folders with the credentials that cotalctl and nsc write.
const appliedCreds, nscCreds = "creds", "nkeys/creds/operator/shop"

// dial connects a user. The client never reconnects, so any later answer proves that it has stayed connected.
func (s *leavingSpace) dial(t *testing.T, folder, user string) (*nats.Conn, error) {
	nc, err := nats.Connect(s.url, nats.UserCredentials(filepath.Join(s.home, folder, user+".creds")), nats.NoReconnect(),
		nats.CustomInboxPrefix("_INBOX_"+strings.TrimSuffix(user, ".main")), nats.Timeout(patience))
	if err == nil {
		t.Cleanup(nc.Close)
	}
	return nc, err
}

// leave runs the section, and then replaces the server, which stop ends, by a stock one.
func (s *leavingSpace) leave(t *testing.T, stop func()) {
	blocks := pageConsole.FindAllString(pageSection(t, "adopt.md", "Stop using cotalctl"), -1)
	if len(blocks) != 2 {
		t.Fatalf("console blocks, got %d, want the takeover and the later changes", len(blocks))
	}
	s.shell.replace = strings.NewReplacer("nats://127.0.0.1:4222", s.url)
	clients, before := map[string]*nats.Conn{}, map[string]string{}
	for _, user := range []string{"web.alice", "web.bob", "web.dave", "billing.main", "support.main", "courier.main"} {
		clients[user] = must(s.dial(t, appliedCreds, user))(t)
		before[user] = enforcedPermissions(t, clients[user])
	}
	undisturbed := func() {
		t.Helper()
		for user, nc := range clients {
			equal(t, "permissions of the connected "+user, enforcedPermissions(t, nc), before[user])
		}
	}
	must(clients["web.alice"].Request("orders.alice", []byte("before"), patience))(t)

	// At its start, a server prefers a preloaded JWT to a pushed one of the same second.
	time.Sleep(time.Until(time.Unix(time.Now().Unix()+1, 0)))
	s.shell.follow(t, blocks[0])
	config := s.configuration(t)
	s.shell.enter(t, "rm -r .cotal/keys .cotal/creds .cotal/rescue.creds", "")
	s.shell.enter(t, "nsc push --all", "")
	undisturbed()

	closed := clients["web.bob"].StatusChanged(nats.CLOSED)
	s.shell.follow(t, blocks[1])
	select {
	case <-closed:
	case <-time.After(patience):
		t.Fatal("the revoked web.bob is still connected")
	}
	delete(clients, "web.bob")
	delete(clients, "support.main") // its signing key was edited
	s.shell.enter(t, "nsc edit user web.dave -a shop --expiry 90d", "")
	undisturbed()
	s.checkUsers(t, before)
	must(must(s.dial(t, nscCreds, "web.carol"))(t).Request("orders.carol", []byte("after"), patience))(t)

	// The configuration still preloads the accounts as cotalctl wrote them.
	stop()
	s.url = serve(t, s.server, config)
	s.checkUsers(t, before)
	s.shell.enter(t, "nsc edit operator --account-jwt-server-url "+s.url+" && nsc pull --all && nsc push -a shop", "")
	js := must(jetstream.New(must(s.dial(t, appliedCreds, "billing.main"))(t)))(t)
	orders := must(js.CreateConsumer(t.Context(), "ORDERS", jetstream.ConsumerConfig{Durable: "billing"}))(t)
	for _, want := range []string{"before", "after"} {
		equal(t, "stored order", string(must(orders.Next())(t).Data()), want)
	}
}

// checkUsers checks the changes of nsc with new connections. before has the permissions of each user under cotalctl.
func (s *leavingSpace) checkUsers(t *testing.T, before map[string]string) {
	t.Helper()
	permissions := func(folder, user string) string { return enforcedPermissions(t, must(s.dial(t, folder, user))(t)) }
	for _, user := range []string{"web.alice", "web.dave"} {
		equal(t, "permissions of the old "+user, permissions(appliedCreds, user), before[user])
		equal(t, "permissions of the renewed "+user, permissions(nscCreds, user), before[user])
		file := must(os.ReadFile(filepath.Join(s.home, nscCreds, user+".creds")))(t)
		claims := must(jwt.DecodeUserClaims(must(jwt.ParseDecoratedJWT(file))(t)))(t)
		equal(t, user+" is valid for over 80 days", claims.Expires > time.Now().AddDate(0, 0, 80).Unix(), true)
	}
	equal(t, "permissions of the new user", permissions(nscCreds, "web.carol"), strings.ReplaceAll(before["web.alice"], "alice", "carol"))
	equal(t, "permissions of the edited key", permissions(appliedCreds, "support.main"),
		strings.Replace(before["support.main"], `"tickets"`, `"offers","tickets"`, 1))
	if _, err := s.dial(t, appliedCreds, "web.bob"); !errors.Is(err, nats.ErrAuthorization) {
		t.Errorf("login of the revoked web.bob, got %v, want %v", err, nats.ErrAuthorization)
	}
}

// enforcedPermissions asks the server for the permissions of a connection, and returns them as sorted JSON.
func enforcedPermissions(t *testing.T, nc *nats.Conn) string {
	t.Helper()
	var info struct {
		Data struct {
			Permissions struct {
				Publish, Subscribe jwt.Permission
				Responses          any
			}
		}
	}
	check(t, json.Unmarshal(must(nc.Request("$SYS.REQ.USER.INFO", nil, patience))(t).Data, &info))
	p := info.Data.Permissions
	if len(p.Publish.Allow) == 0 || len(p.Subscribe.Allow) == 0 {
		t.Fatalf("permissions, got %+v, want two allow lists", p)
	}
	for _, subjects := range [][]string{p.Publish.Allow, p.Publish.Deny, p.Subscribe.Allow, p.Subscribe.Deny} {
		slices.Sort(subjects)
	}
	return string(must(json.Marshal(p))(t))
}
