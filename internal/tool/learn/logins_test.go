package learn

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

func TestNewAccountKeepsLimits(t *testing.T) {
	for _, accounts := range []string{"accounts: {a: {streams: 7}}\n", "accounts:\n  a:\n    streams: 7\n"} {
		text := []byte("policy: shop\n" + accounts + "profiles: {web: {publish: a}}\n")
		before := &Policy{Contract: must.Get(matrix.ParsePolicy("p.yaml", text))}
		text = must.Get(yamledit.Apply(text, before.withAccount("b", yamledit.Change{Value: "[a, b]", Replace: true})))
		after := must.Get(matrix.ParsePolicy("p.yaml", text)).Topologies[0]
		if diff := cmp.Diff([]any{[]string{"a", "b"}, int64(7)}, []any{after.Accounts, after.Limits["a"]["streams"].Value}); diff != "" {
			t.Errorf("%s\n%s", text, diff)
		}
	}
}
