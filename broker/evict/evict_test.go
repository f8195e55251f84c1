package evict

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/dev/test/calloutserver"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestWhoseConnection(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	second, foreign := s.NewAccount(t, "SECOND"), s.NewAccount(t, "FOREIGN")
	dial := func(a *natstest.Account, claimed string, tags ...string) *nats.Conn {
		return s.Connect(t, tagged(t, a, tags...), nats.NoReconnect(), nats.Name(claimed), nats.UserInfo(claimed, ""))
	}
	clients := map[string]struct {
		conn  *nats.Conn
		round int // the round in which the client disconnects; 3 means never
	}{
		"one credential":           {dial(s.Account, "", aliceTag, "uid:old", "credential:a"), 0},
		"another listed one":       {dial(s.Account, "", aliceTag, "uid:old", "credential:B"), 0},
		"without narrowing tags":   {dial(s.Account, "", aliceTag), 0},
		"claims another name":      {dial(s.Account, "local.bob", aliceTag, "uid:old", "credential:b"), 1},
		"in the second account":    {dial(second, "", aliceTag, "uid:old", "credential:c"), 1},
		"successor with the alias": {dial(s.Account, alice, aliceTag, "uid:new", "credential:a"), 2},
		"claims her name":          {dial(s.Account, alice, "principal:local.bob"), 3},
		"claims it without tags":   {dial(s.Account, alice), 3},
		"differs in case":          {dial(s.Account, "", "principal:local.alice"), 3},
		"has a longer name":        {dial(s.Account, "", aliceTag+"2"), 3},
		"in another space":         {dial(foreign, alice, aliceTag), 3},
	}
	e := evictorAt(t, s, s.System, s.Account, second, second)
	if named := must.Get(e.Sweep(t.Context(), func(c Conn) bool { return c.User == alice })); len(named) != 3 {
		t.Fatalf("got %d connections with the claimed name, want 3", len(named))
	}
	for round, only := range [][]string{{"uid:old", "credential:a", "credential:B"}, {"uid:old"}, nil} {
		wantEvicted(t, e, 3-round, only...)
		for name, c := range clients {
			if got := alive(c.conn); got != (c.round > round) {
				t.Errorf("round %d, %s: got connected %t", round, name, got)
			}
		}
	}
}

// The default page of CONNZ ends after 1,024 connections.
func TestManyConnections(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, func(o *natsserver.Options) { o.AuthTimeout = patience.Seconds() })
	hers, his := tagged(t, s.Account, aliceTag), tagged(t, s.Account, "principal:local.bob")
	conns := make([]*nats.Conn, 1100)
	each := func(do func(i int)) {
		var group errgroup.Group
		group.SetLimit(32)
		for i := range conns {
			group.Go(func() error { do(i); return nil })
		}
		_ = group.Wait()
	}
	each(func(i int) {
		creds := his
		if i%20 == 19 {
			creds = hers
		}
		conns[i] = must.Get(nats.Connect(s.URL(), creds.Option(), nats.NoReconnect(), nats.Timeout(patience)))
	})
	wantEvicted(t, evictorAt(t, s, s.System, s.Account), 55)
	each(func(i int) {
		defer conns[i].Close()
		if got := alive(conns[i]); got == (i%20 == 19) {
			t.Errorf("connection %d: got connected %t", i, got)
		}
	})
}

func TestLoginInFlight(t *testing.T) {
	t.Parallel()
	site := calloutserver.New(true, "shop", "one", "app")
	s := must.Get(site.Start(func(o *natsserver.Options) {
		o.JetStream, o.StoreDir, o.AuthTimeout = true, t.TempDir(), patience.Seconds()
	}))
	t.Cleanup(s.Shutdown)
	dial := func(login nats.Option) *nats.Conn {
		nc := must.Get(nats.Connect(s.ClientURL(), login, nats.Timeout(patience)))
		t.Cleanup(nc.Close)
		return nc
	}
	k, app := site.Keys, site.Keys.Accounts["app"]
	decided, release, client := make(chan bool), make(chan bool), make(chan *nats.Conn)
	must.Get(callout.Start(dial(k.Login()), callout.Config{Account: k.Callout.Account, SignerSeed: []byte(k.Callout.Seed),
		CurveSeed: []byte(k.Curve), Timeout: patience, Handler: func(_ context.Context, r *jwt.AuthorizationRequest) (callout.Grant, error) {
			user := jwt.NewUserClaims(r.UserNkey)
			user.Name, user.IssuerAccount, user.Tags = alice, app.Account, []string{aliceTag}
			close(decided)
			<-release
			return callout.Grant{JWT: must.Get(user.Encode(must.Get(nkeys.FromSeed([]byte(app.Seed)))))}, nil
		}}))
	go func() {
		client <- must.Get(site.Login(s.ClientURL(), "token", nats.NoReconnect(), nats.Timeout(patience)))
	}()
	<-decided
	system := dial(site.System)
	e := must.Get(New(Config{Observer: system, Kicker: system, Accounts: []string{app.Account}, Timeout: patience}))
	var nc *nats.Conn
	e.pause = func(ctx context.Context, d time.Duration) error {
		if found := must.Get(e.Find(ctx, alice)); len(found) != 0 || d != DefaultWait {
			t.Errorf("got %v and a wait of %s, want an invisible login and the default", found, d)
		}
		close(release)
		nc = <-client
		return nil
	}
	if wantEvicted(t, e, 1); alive(nc) {
		t.Error("the login survived")
	}
}

func TestUnrevokedCredentialReturns(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	creds, e := tagged(t, s.Account, aliceTag), evictorAt(t, s, s.System, s.Account)
	s.Connect(t, creds, nats.NoReconnect())
	e.pause = func(context.Context, time.Duration) error { s.Connect(t, creds, nats.NoReconnect()); return nil }
	if n, err := e.Evict(t.Context(), alice); n != 2 || !errors.Is(err, ErrReturns) {
		t.Errorf("got %d, %v, want 2 and ErrReturns", n, err)
	}
}

func TestInterruptedWait(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	e := evictorAt(t, s, s.System, s.Account)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	e.pause = func(ctx context.Context, _ time.Duration) error { cancel(); return retry.Sleep(ctx, time.Hour) }
	if _, err := e.Evict(ctx, alice); !errors.Is(err, ErrIncomplete) || !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want a canceled, incomplete scan", err)
	}
}

func TestWrongSetup(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	s.Connect(t, tagged(t, s.Account, aliceTag), nats.NoReconnect())
	good := evictorAt(t, s, s.System, s.Account).config
	for text, edit := range map[string]func(*Config){
		"does not know account": func(c *Config) { c.Accounts = []string{must.Get(must.Get(nkeys.CreateAccount()).PublicKey())} },
		"Permissions Violation": func(c *Config) { c.Observer = c.Kicker },
		"KICK of connection":    func(c *Config) { c.Kicker, c.Timeout = c.Observer, silence },
	} {
		config := good
		edit(&config)
		wantRefused(t, must.Get(New(config)), ErrIncomplete, text)
	}
	for _, accounts := range [][]string{nil, {""}, {"*"}, {"a.b"}, {"PING"}} {
		if _, err := New(Config{Observer: good.Observer, Accounts: accounts}); err == nil {
			t.Errorf("the accounts %q were accepted", accounts)
		}
	}
	for _, args := range [][]string{{""}, {alice, "uid"}, {alice, "uid:"}} {
		if _, err := must.Get(New(good)).Evict(t.Context(), args[0], args[1:]...); err == nil {
			t.Errorf("%q was accepted", args)
		}
	}
	wantEvicted(t, must.Get(New(good)), 1)
}

// TestFindOnlyObserves also shows that a sweep's inbox cannot be guessed, even if the inbox prefix is known.
func TestFindOnlyObserves(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	s.Connect(t, tagged(t, s.Account, aliceTag))
	e, witness := evictorAt(t, s, s.System, s.Account), s.Connect(t, tagged(t, s.System))
	requests := must.Get(witness.SubscribeSync("$SYS.REQ.ACCOUNT.*.CONNZ"))
	must.Get(0, witness.Flush())
	e.config.Kicker.Close()
	nonces := map[string]bool{}
	for range 2 {
		if found := must.Get(e.Find(t.Context(), alice)); len(found) != 1 {
			t.Fatalf("got %d connections, want 1", len(found))
		}
		inbox := must.Get(requests.NextMsg(patience)).Reply
		nonces[inbox[len(inbox)-26:][:8]] = true // the library's own inboxes differ only at their ends
	}
	if len(nonces) != 2 {
		t.Errorf("two sweeps have the nonces %v", nonces)
	}
}
