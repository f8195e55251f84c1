package keydir_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const patience = natstest.Patience

// serve runs the broker of a directory.
func serve(t *testing.T, d *keydir.Dir) *embedded.Server {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	s, err := embedded.Start(ctx, embedded.Options{Dir: d, Config: keydir.ServerOptions{Port: -1}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Shutdown(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// user creates an unrestricted user of an account, and returns its connect option and public key.
func user(t *testing.T, account string, signer nkeys.KeyPair) (nats.Option, string) {
	t.Helper()
	key, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	public, err := key.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	seed, err := key.Seed()
	if err != nil {
		t.Fatal(err)
	}
	c := jwt.NewUserClaims(public)
	c.IssuerAccount = account
	c.Pub.Allow, c.Sub.Allow = jwt.StringList{">"}, jwt.StringList{">"}
	token, err := c.Encode(signer)
	if err != nil {
		t.Fatal(err)
	}
	return nats.UserJWTAndSeed(token, string(seed)), public
}

func connect(t *testing.T, s *embedded.Server, o nats.Option) *nats.Conn {
	t.Helper()
	nc, err := nats.Connect(s.ClientURL(), o, nats.NoReconnect(), nats.Timeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	return nc
}

// A stream can have more than the 1,000 consumers that the server allows by default.
func TestConsumersOverThousand(t *testing.T) {
	t.Parallel()
	d := ensure(t, fresh(t))
	lock(t, d)
	numbered := spec("main", "")
	unnumbered := spec("other", "")
	unnumbered.Rand = seeded(3)
	unnumbered.Claims = func(c *jwt.AccountClaims) { c.Limits.Consumer = jwt.NoLimit }
	for _, s := range []keydir.AccountSpec{numbered, unnumbered} {
		if _, _, err := d.EnsureAccount(s); err != nil {
			t.Fatal(err)
		}
	}
	server := serve(t, d)
	const want = 1001
	for space, refused := range map[string]int{"main": 0, "other": 10026} {
		key, a, err := d.SigningKey(space, "")
		if err != nil {
			t.Fatal(err)
		}
		o, _ := user(t, a.Public, key)
		if made, code := durables(t, connect(t, server, o), want); code != refused || refused == 0 && made != want {
			t.Errorf("%s: made %d durables, error code %d; want code %d", space, made, code, refused)
		}
	}
}

// durables tries to create n durables on a new stream. It returns how many succeeded and the error code of the rest.
func durables(t *testing.T, nc *nats.Conn, n int) (made, code int) {
	t.Helper()
	read := func(msg *nats.Msg, err error) int {
		t.Helper()
		var answer struct {
			Error struct {
				Code int `json:"err_code"`
			}
		}
		if err == nil {
			err = json.Unmarshal(msg.Data, &answer)
		}
		if err != nil {
			t.Fatal(err)
		}
		return answer.Error.Code
	}
	if code := read(nc.Request("$JS.API.STREAM.CREATE.S", []byte(`{"name":"S","subjects":["s"],"storage":"memory","retention":"limits"}`), patience)); code != 0 {
		t.Fatalf("stream: error code %d", code)
	}
	answers, err := nc.SubscribeSync("answers")
	if err != nil {
		t.Fatal(err)
	}
	for i := range n {
		body := fmt.Sprintf(`{"stream_name":"S","config":{"durable_name":"c%d","name":"c%d","ack_policy":"none","mem_storage":true}}`, i, i)
		if err := nc.PublishRequest(fmt.Sprintf("$JS.API.CONSUMER.CREATE.S.c%d", i), "answers", []byte(body)); err != nil {
			t.Fatal(err)
		}
	}
	for range n {
		if c := read(answers.NextMsg(patience)); c == 0 {
			made++
		} else {
			code = c
		}
	}
	return made, code
}

// A revocation takes effect, and so do the auth callout, mapping and signing key that another program added.
func TestOthersInForce(t *testing.T) {
	t.Parallel()
	d, a := account(t)
	server := serve(t, d)
	signer, err := nkeys.CreateAccount()
	if err != nil {
		t.Fatal(err)
	}
	signerKey, err := signer.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	own, _, err := d.SigningKey("main", "")
	if err != nil {
		t.Fatal(err)
	}
	service, serviceKey := user(t, a.Public, signer)
	alice, aliceKey := user(t, a.Public, own)
	bob, _ := user(t, a.Public, own)
	push := func(token string) {
		t.Helper()
		if err := server.PushAccount(t.Context(), token); err != nil {
			t.Fatal(err)
		}
	}
	push(rewritten(t, d, a, time.Second, func(c *jwt.AccountClaims) {
		c.SigningKeys.Add(signerKey)
		c.Authorization.AuthUsers = jwt.StringList{serviceKey, aliceKey}
		c.Mappings = jwt.Mapping{"orders": {{Subject: "shop.orders"}}}
	}))
	connect(t, server, alice).Close()

	held, err := server.LookupAccount(t.Context(), a.Public)
	if err != nil {
		t.Fatal(err)
	}
	s := declared()
	s.Held = []string{held}
	s.Claims = func(c *jwt.AccountClaims) {
		declared().Claims(c)
		c.RevokeAt(aliceKey, time.Now())
	}
	next, _, err := d.EnsureAccount(s)
	if err != nil {
		t.Fatal(err)
	}
	push(next.JWT)

	nc := connect(t, server, service)
	asked, err := nc.SubscribeSync("$SYS.REQ.USER.AUTH")
	if err != nil {
		t.Fatal(err)
	}
	mapped, err := nc.SubscribeSync("shop.orders")
	if err != nil {
		t.Fatal(err)
	}
	if err := nc.Publish("orders", nil); err != nil {
		t.Fatal(err)
	}
	if _, err := mapped.NextMsg(patience); err != nil {
		t.Errorf("mapping: %v", err)
	}
	refused := make(chan error, 1)
	go func() {
		_, err := nats.Connect(server.ClientURL(), bob, nats.Timeout(patience))
		refused <- err
	}()
	msg, err := asked.NextMsg(patience)
	if err != nil {
		t.Fatalf("auth callout: %v", err)
	}
	refuse(t, msg, signer, a.Public)
	if err := <-refused; !errors.Is(err, nats.ErrAuthorization) {
		t.Errorf("whom the auth callout refuses: got %v, want %v", err, nats.ErrAuthorization)
	}
	if _, err := nats.Connect(server.ClientURL(), alice, nats.Timeout(patience)); !errors.Is(err, nats.ErrAuthorization) {
		t.Errorf("revoked user: got %v, want %v", err, nats.ErrAuthorization)
	}
}

// refuse answers the request of an auth callout.
func refuse(t *testing.T, msg *nats.Msg, key nkeys.KeyPair, account string) {
	t.Helper()
	request, err := jwt.DecodeAuthorizationRequestClaims(string(msg.Data))
	if err != nil {
		t.Fatal(err)
	}
	answer := jwt.NewAuthorizationResponseClaims(request.UserNkey)
	answer.Audience, answer.Error, answer.IssuerAccount = request.Server.ID, "refused", account
	token, err := answer.Encode(key)
	if err != nil {
		t.Fatal(err)
	}
	if err := msg.Respond([]byte(token)); err != nil {
		t.Fatal(err)
	}
}
