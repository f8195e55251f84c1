package secrets

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestCopyOfARenamedUserStaysWhileItWorks(t *testing.T) {
	state, out := t.TempDir(), t.TempDir()
	account, first, second := must.Get(nkeys.CreateAccount()), must.Get(nkeys.CreateUser()), must.Get(nkeys.CreateUser())
	for _, step := range []struct {
		user string
		key  nkeys.KeyPair
		want []string
	}{
		{"old.a", first, []string{"old.a.creds"}},
		{"new.a", first, []string{"new.a.creds", "old.a.creds"}},
		{"new.a", first, []string{"new.a.creds", "old.a.creds"}},
		{"new.a", second, []string{"new.a.creds"}},
	} {
		claims := jwt.NewUserClaims(must.Get(step.key.PublicKey()))
		claims.Name = step.user
		file := filepath.Join(state, step.user+".creds")
		must.OK(os.WriteFile(file, must.Get(jwt.FormatUserConfig(must.Get(claims.Encode(account)), must.Get(step.key.Seed()))), 0o600))
		from := Target{Holders: map[string]apply.Credential{step.user: {File: file}}}
		must.OK(from.WriteCopies(t.Context(), "shop", out))
		got := slice.Map(must.Get(filepath.Glob(filepath.Join(out, "*.creds"))), filepath.Base)
		if diff := cmp.Diff(step.want, got); diff != "" {
			t.Errorf("after %s (-want +got):\n%s", step.user, diff)
		}
	}
}
