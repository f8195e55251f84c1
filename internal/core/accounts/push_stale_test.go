package accounts_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Servers acknowledge a JWT before they apply it, so a push must not succeed while one of three returns the old JWT. A real server cannot
// be held in that state. A client in an ordinary account answers in place of the three.
func TestPushWaitsForStaleServer(t *testing.T) {
	s := natstest.Start(t)
	account, servers := s.Account.PublicKey(), []string{"N1", "N2", "N3"}
	old := s.Account.Sign(t, time.Now().Add(-time.Hour), func(*jwt.AccountClaims) {})
	next := s.Account.Sign(t, time.Now(), func(c *jwt.AccountClaims) { c.Revoke(jwt.All) })
	named := func(ctx context.Context, nc *nats.Conn) error { return linkTo(nc, servers...).Push(ctx, next) }
	running := func(ctx context.Context, nc *nats.Conn) error {
		return (&accounts.Link{Pusher: nc, Rescue: true}).Push(ctx, next)
	}
	all := slices.Repeat([]string{next}, len(servers))
	for _, tt := range []struct {
		name    string
		push    func(context.Context, *nats.Conn) error
		lookups [][]string // the answers to each lookup; at nil, the caller gives up
		want    error
	}{
		{"all apply it at once", named, [][]string{all}, nil},
		{"the first is late", named, [][]string{{old, next, next}, all}, nil},
		{"the last is late", named, [][]string{{next, next, old}, all}, nil},
		{"one lacks the account at first", named, [][]string{{next, "", next}, all}, nil},
		{"one keeps the old JWT", named, [][]string{{next, old, next}, {next, old, next}, nil}, context.Canceled},
		{"one of an unknown number is late", running, [][]string{{old, next, next}, all}, nil},
		{"one of an unknown number keeps the old JWT", running, [][]string{{old, next, next}, nil}, context.Canceled},
	} {
		nc := s.Connect(t, s.NewAccount(t, tt.name).User(t, jwt.Permissions{}), nats.Timeout(time.Minute))
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			ctx, giveUp := context.WithCancel(t.Context())
			defer giveUp()
			acknowledgeUpdates(t, nc, account, servers)
			lookups := answerLookups(t, nc, account, tt.lookups, giveUp)
			if err := tt.push(ctx, nc); !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
			if diff := cmp.Diff(len(tt.lookups), int(lookups.Load())); diff != "" {
				t.Errorf("number of lookups (-want +got):\n%s", diff)
			}
		})
	}
}

// acknowledgeUpdates answers each claims update once for each server.
func acknowledgeUpdates(t *testing.T, nc *nats.Conn, account string, servers []string) {
	t.Helper()
	for _, subject := range []string{"$SYS.REQ.CLAIMS.UPDATE", "$SYS.REQ.ACCOUNT." + account + ".CLAIMS.UPDATE"} {
		natstest.Must(nc.Subscribe(subject, func(msg *nats.Msg) {
			for _, id := range servers {
				_ = msg.Respond(fmt.Appendf(nil, `{"server":{"id":%q},"data":{"account":%q,"code":200,"message":"jwt updated"}}`, id, account))
			}
		}))(t)
	}
}

// answerLookups gives each lookup the next list of JWTs, and calls giveUp if there is none. It returns the count of lookups.
func answerLookups(t *testing.T, nc *nats.Conn, account string, answers [][]string, giveUp func()) *atomic.Int64 {
	t.Helper()
	var count atomic.Int64
	natstest.Must(nc.Subscribe("$SYS.REQ.ACCOUNT."+account+".CLAIMS.LOOKUP", func(msg *nats.Msg) {
		i := int(count.Add(1)) - 1
		if i >= len(answers) || answers[i] == nil {
			giveUp()
			return
		}
		for _, token := range answers[i] {
			_ = msg.Respond([]byte(token))
		}
	}))(t)
	return &count
}
