package jsapi_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

func TestConfirmMissing(t *testing.T) {
	s := natstest.Start(t)
	user := s.Account.User(t, jwt.Permissions{})
	single := s.Connect(t, user)
	asMember := natstest.Between(t, s.ClientURL(), func(line string) string {
		return strings.Replace(line, "INFO {", `INFO {"cluster":"east",`, 1)
	})
	member := natstest.Must(natstest.Dial(asMember, user.Option()))(t)
	t.Cleanup(member.Close)
	missing := jsapi.Refusal([]byte(`{"error":{"code":404,"err_code":10059,"description":"stream not found"}}`))
	other := errors.New("another failure")
	type result struct {
		Err    error
		Asked  int
		Waited time.Duration
	}
	for _, tt := range []struct {
		name    string
		nc      *nats.Conn
		answers []error // the last one repeats
		limit   time.Duration
		want    result
	}{
		{"it exists", member, []error{nil}, time.Hour, result{nil, 1, 0}},
		{"a member loads it", member, []error{missing, missing, nil}, time.Hour, result{nil, 3, time.Second}},
		{"it stays missing", member, []error{missing}, time.Hour, result{missing, 5, 2 * time.Second}},
		{"a single server is believed", single, []error{missing, nil}, time.Hour, result{missing, 1, 0}},
		{"another error", member, []error{other, nil}, time.Hour, result{other, 1, 0}},
		{"another error later", member, []error{missing, other, nil}, time.Hour, result{other, 2, time.Second / 2}},
		{"an interruption confirms nothing", member, []error{missing}, time.Millisecond, result{context.DeadlineExceeded, 1, time.Millisecond}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), tt.limit)
				defer cancel()
				began := time.Now()
				var got result
				got.Err = jsapi.ConfirmMissing(ctx, tt.nc, func() error {
					got.Asked++
					return tt.answers[min(got.Asked, len(tt.answers))-1]
				})
				got.Waited = time.Since(began)
				diff := cmp.Diff(tt.want, got, cmp.Comparer(func(a, b error) bool { return a == b }))
				if diff != "" {
					t.Errorf("(-want +got):\n%s", diff)
				}
			})
		})
	}
}
