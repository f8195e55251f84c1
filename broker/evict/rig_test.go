package evict

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	patience = natstest.Patience
	alice    = "local.Alice"
	aliceTag = "principal:" + alice
)

type dialer interface {
	Connect(testing.TB, natstest.Creds, ...nats.Option) *nats.Conn
}

// evictorAt connects with the permissions of the contract's two profiles.
func evictorAt(t *testing.T, at dialer, system *natstest.Account, accounts ...*natstest.Account) *Evictor {
	c := must.Get(matrix.Embedded("cotal-v0.5"))
	dial := func(profile string) *nats.Conn {
		return at.Connect(t, system.User(t, jwt.Permissions{}, func(u *jwt.UserClaims) {
			in := compile.Input{UserKey: u.Subject, Values: map[string]any{"space": "main"}}
			u.Permissions = must.Get(compile.Compile(must.Get(compile.NewScope(c, c.Topologies[0], c.Profiles[profile], in)), "system")).JWT()
		}), connect.AllowedInbox)
	}
	config := Config{Observer: dial("membership-observer"), Kicker: dial("connection-evictor"), Wait: time.Millisecond, Timeout: patience}
	for _, a := range accounts {
		config.Accounts = append(config.Accounts, a.PublicKey())
	}
	return must.Get(New(config))
}

func tagged(t *testing.T, a *natstest.Account, tags ...string) natstest.Creds {
	return a.User(t, jwt.Permissions{}, func(u *jwt.UserClaims) { u.Tags = tags })
}

func alive(nc *nats.Conn) bool { return nc.FlushTimeout(patience) == nil }

func wantEvicted(t *testing.T, e *Evictor, want int, only ...string) {
	t.Helper()
	if got, err := e.Evict(t.Context(), alice, only...); got != want || err != nil {
		t.Fatalf("got %d, %v, want %d evicted", got, err, want)
	}
}

func wantRefused(t *testing.T, e *Evictor, want error, text string) {
	t.Helper()
	if _, err := e.Evict(t.Context(), alice); !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want %v with %q", err, want, text)
	}
}

// silence is the timeout of an eviction in which one request gets no answer. The other answers must arrive within it.
const silence = 2 * time.Second
