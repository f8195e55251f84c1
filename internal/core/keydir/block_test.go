package keydir

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// A resolver also returns JWTs that its server does not enforce. Those neither block an account nor hide a block.
func TestOnlyTheOperatorsBlockCounts(t *testing.T) {
	w := newWriters(t)
	stranger := must.Get(nkeys.CreateOperator())
	sign := func(key nkeys.KeyPair, later time.Duration, tags ...string) string {
		c := jwt.NewAccountClaims(w.keys[0])
		c.Type = jwt.AccountClaim
		c.Version = claimsVersion
		c.Tags.Add(tags...)
		return must.Get(encode(c, &c.ClaimsData, key, w.now.Add(later)))
	}
	own := &Account{Space: "main", Public: w.keys[0], JWT: sign(w.operator, 0)}
	w.dir.locked.Store(true)
	must.Get(w.dir.WriteSpace("main", SpaceInfo{Contract: "cotal-v0.5", Topology: "single", Replicas: 1}))
	block := sign(w.operator, time.Second, blockedTag)
	for name, c := range map[string]struct {
		held []string
		want bool
	}{
		"the operator's":                  {[]string{block}, true},
		"a stranger's":                    {[]string{own.JWT, sign(stranger, time.Minute, blockedTag)}, false},
		"beside a stranger's later token": {[]string{block, sign(stranger, time.Minute)}, true},
	} {
		if diff := cmp.Diff(c.want, errors.Is(w.dir.CheckCurrent(own, c.held), ErrBlocked)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
