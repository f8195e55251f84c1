//go:build integration

package accounts_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
)

// Every named server must answer, and the error names a silent one.
func TestPush(t *testing.T) {
	d, s := pushBroker(t)
	old := pushAccount(t, d, "late", nil)
	next := pushAccount(t, d, "late", func(c *jwt.AccountClaims) { c.Limits.Conn = 7 })
	id := pushConn(t, d, s, "may").ConnectedServerId()
	for _, c := range []struct {
		name, user, token, want string
		servers                 []string
		timeout                 time.Duration
	}{
		{"whichever answers", "may", old.JWT, "", nil, time.Minute},
		{"the server", "may", next.JWT, "", []string{id}, time.Minute},
		{"again", "may", next.JWT, "", []string{id}, time.Minute},
		{"an older one", "may", old.JWT, "", []string{id}, time.Minute},
		{"a server that is not there", "may", next.JWT, "server NGONE did not answer", []string{id, "NGONE"}, time.Second},
		{"no permission", "not", next.JWT, "not permitted to publish $SYS.REQ.CLAIMS.UPDATE", []string{id}, time.Second},
		{"not a JWT", "may", "x.y.z", "account JWT: ", []string{id}, time.Minute},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			nc := pushConn(t, d, s, c.user)
			link := linkTo(nc, c.servers...)
			err := link.Push(ctx, c.token)
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Fatalf("got %v, want %q", err, c.want)
			}
			if err != nil {
				return
			}
			if held, err := s.LookupAccount(t.Context(), old.Public); err != nil || held != c.token {
				t.Errorf("the broker holds another JWT (%v)", err)
			}
		})
	}
}
