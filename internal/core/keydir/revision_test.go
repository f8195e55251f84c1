package keydir_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// limitOn changes the account's connection limit, which raises its revision.
func limitOn(t *testing.T, d *keydir.Dir, day int, held ...string) *keydir.Account {
	t.Helper()
	s := spec("main", "")
	s.Now, s.Held, s.Claims = onDay(day), held, func(c *jwt.AccountClaims) { c.Limits.Conn = int64(day + 1) }
	a, _, err := d.EnsureAccount(s)
	natstest.OK(t, err)
	return a
}

// Another program's edit is merged, whether it keeps the revision, has an old one or has none. Only an unknown revision is refused.
func TestOnlyAnotherCopyMakesStale(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		tags  func(old, current jwt.TagList) jwt.TagList
		stale bool
	}{
		"kept":        {func(_, current jwt.TagList) jwt.TagList { return current }, false},
		"old":         {func(old, _ jwt.TagList) jwt.TagList { return old }, false},
		"none":        {func(_, _ jwt.TagList) jwt.TagList { return nil }, false},
		"higher":      {func(_, _ jwt.TagList) jwt.TagList { return jwt.TagList{"cotalctl-rev:9-00000000"} }, true},
		"same number": {func(_, current jwt.TagList) jwt.TagList { return jwt.TagList{current[0] + "0"} }, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := ensure(t, fresh(t))
			lock(t, d)
			limitOn(t, d, 0)
			old, current := limitOn(t, d, 1), limitOn(t, d, 2)
			edited := natstest.Must(jwt.DecodeAccountClaims(current.JWT))(t)
			edited.Tags = append(slices.Clone(c.tags(old.Claims.Tags, current.Claims.Tags)), "team:payments")
			edited.Mappings = jwt.Mapping{"orders.new": {{Subject: "orders.created"}}}
			held := natstest.Must(keydir.SignAccount(edited, operatorKey(t, d), onDay(3)))(t)
			if err := d.CheckCurrent(current, []string{held}); errors.Is(err, keydir.ErrSuperseded) != c.stale {
				t.Fatalf("got %v, want stale: %v", err, c.stale)
			}
			if c.stale {
				return
			}
			next := limitOn(t, d, 4, held)
			if got := next.Claims; len(got.Mappings) != 1 || len(got.Tags) != 2 || !got.Tags.Contains("team:payments") {
				t.Errorf("got the mappings %v and the tags %q, want the other program's and one revision", got.Mappings, got.Tags)
			}
			if err := d.CheckCurrent(current, []string{next.JWT}); !errors.Is(err, keydir.ErrSuperseded) {
				t.Errorf("a copy from before the last change: got %v, want %v", err, keydir.ErrSuperseded)
			}
		})
	}
}

// The recorded credential of a revoked user has expired, but the user may have got another during the gap.
func TestGapKeepsRevocations(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		gap  keydir.Gap
		kept bool
	}{
		"no gap":  {keydir.Gap{}, false},
		"open":    {keydir.Gap{Until: onDay(30).Unix()}, true},
		"expired": {keydir.Gap{Until: onDay(5).Unix()}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, user := ensure(t, fresh(t)), userKey(t)
			lock(t, d)
			limitOn(t, d, 0)
			natstest.OK(t, d.RecordRevoked("main", []string{user}, []keydir.Issued{{User: user, Expires: start().Add(time.Hour).Unix()}}, start()))
			s := spec("main", "")
			s.Claims = func(c *jwt.AccountClaims) { c.RevokeAt(user, start()) }
			_, _, err := d.EnsureAccount(s)
			natstest.OK(t, err)
			natstest.OK(t, d.EditGap("main", func(g *keydir.Gap) { *g = c.gap }))
			if _, kept := limitOn(t, d, 10).Claims.Revocations[user]; kept != c.kept {
				t.Errorf("on day 10: kept is %v, want %v", kept, c.kept)
			}
		})
	}
}
