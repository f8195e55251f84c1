package accounts_test

import (
	"context"
	"crypto/rand"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
)

// pushUser is a user of an account that may publish the given subjects.
func pushUser(account string, key nkeys.KeyPair, allow ...string) ([]byte, error) {
	user, err := nkeys.CreateUser()
	if err != nil {
		return nil, err
	}
	public, err := user.PublicKey()
	if err != nil {
		return nil, err
	}
	seed, err := user.Seed()
	if err != nil {
		return nil, err
	}
	c := jwt.NewUserClaims(public)
	c.IssuerAccount, c.Pub.Allow, c.Sub.Allow = account, allow, jwt.StringList{"_INBOX.>"}
	token, err := c.Encode(key)
	if err != nil {
		return nil, err
	}
	return jwt.FormatUserConfig(token, seed)
}

// pushBroker is a broker with one space, main, and system credentials that may push and that may do nothing.
func pushBroker(t *testing.T) (*keydir.Dir, *embedded.Server) {
	t.Helper()
	d, _, err := keydir.Ensure(t.Context(), filepath.Join(t.TempDir(), "space"), keydir.Options{
		Now: time.Now(), Rand: rand.Reader,
		MintSystem: func(s keydir.SystemIssuer) (map[string][]byte, error) {
			may, err := pushUser(s.Account, s.Key, "$SYS.REQ.CLAIMS.UPDATE", "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP")
			if err != nil {
				return nil, err
			}
			not, err := pushUser(s.Account, s.Key, "nothing")
			return map[string][]byte{"may": may, "not": not}, err
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	pushAccount(t, d, "main", nil)
	s, err := embedded.Start(t.Context(), embedded.Options{Dir: d, Config: keydir.ServerOptions{Port: -1}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Shutdown(); err != nil {
			t.Error(err)
		}
	})
	return d, s
}

func pushAccount(t *testing.T, d *keydir.Dir, space string, claims func(*jwt.AccountClaims)) *keydir.Account {
	t.Helper()
	unlock, err := d.Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	a, _, err := d.EnsureAccount(keydir.AccountSpec{Space: space, Now: time.Now(), Rand: rand.Reader, Claims: claims})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func pushConn(t *testing.T, d *keydir.Dir, s *embedded.Server, name string) *nats.Conn {
	t.Helper()
	path, err := d.Creds("", name)
	if err != nil {
		t.Fatal(err)
	}
	nc, err := nats.Connect(s.ClientURL(), nats.UserCredentials(path), nats.Timeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	return nc
}

func TestPushAccount(t *testing.T) {
	d, s := pushBroker(t)
	old := pushAccount(t, d, "late", nil)
	updated := pushAccount(t, d, "late", func(c *jwt.AccountClaims) { c.Limits.Conn = 7 })
	may := pushConn(t, d, s, "may")
	for i, token := range []string{old.JWT, updated.JWT, updated.JWT} {
		if err := linkTo(may).Push(t.Context(), token); err != nil {
			t.Fatalf("push %d: %v", i, err)
		}
	}
	key, a, err := d.SigningKey("late", "")
	if err != nil {
		t.Fatal(err)
	}
	file, err := pushUser(a.Public, key, "x")
	if err != nil {
		t.Fatal(err)
	}
	nc, err := nats.Connect(s.ClientURL(), nats.UserCredentialBytes(file), nats.Timeout(time.Minute))
	if err != nil {
		t.Fatalf("user of the pushed account: %v", err)
	}
	nc.Close()
}

func TestPushAccountRefused(t *testing.T) {
	d, s := pushBroker(t)
	ours := pushAccount(t, d, "late", nil)
	other, _ := pushBroker(t)
	foreign := pushAccount(t, other, "late", nil)
	for _, c := range []struct {
		name, user, token, want string
		timeout                 time.Duration
	}{
		{"control", "may", ours.JWT, "", time.Minute},
		{"no permission", "not", ours.JWT, "not permitted to publish $SYS.REQ.CLAIMS.UPDATE", 200 * time.Millisecond},
		{"not a JWT", "may", "x.y.z", "account JWT: ", time.Minute},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			err := linkTo(pushConn(t, d, s, c.user)).Push(ctx, c.token)
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Fatalf("got %v, want %q", err, c.want)
			}
			if err != nil && strings.Contains(err.Error(), c.token) && len(c.token) > 10 {
				t.Error("message holds the JWT")
			}
		})
	}
	// The resolver stores an account of another operator too (measured). The operator is checked only at login.
	if err := linkTo(pushConn(t, d, s, "may")).Push(t.Context(), foreign.JWT); err != nil {
		t.Errorf("foreign account: got %v, want it stored: what guards is the check at login", err)
	}
	key, a, err := other.SigningKey("late", "")
	if err != nil {
		t.Fatal(err)
	}
	file, err := pushUser(a.Public, key, "x")
	if err != nil {
		t.Fatal(err)
	}
	if nc, err := nats.Connect(s.ClientURL(), nats.UserCredentialBytes(file), nats.Timeout(time.Minute)); err == nil {
		nc.Close()
		t.Error("a user of another operator's account was let in")
	} else if !errors.Is(err, nats.ErrAuthorization) {
		t.Errorf("foreign user: got %v, want %v", err, nats.ErrAuthorization)
	}
}

// linkTo returns a link to servers whose names are their ids.
func linkTo(pusher *nats.Conn, ids ...string) *accounts.Link {
	l := &accounts.Link{Pusher: pusher, Servers: map[string]string{}}
	for _, id := range ids {
		l.Servers[id] = id
	}
	return l
}
