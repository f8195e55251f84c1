package root_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// A tag or name of an account is access if a template of a signing key uses it.
func TestDiffOfAccountValuesInTemplates(t *testing.T) {
	t.Parallel()
	operator := must.Get(nkeys.CreateOperator())
	account, key := must.Get(must.Get(nkeys.CreateAccount()).PublicKey()), must.Get(must.Get(nkeys.CreateAccount()).PublicKey())
	trusted := must.Get(jwt.NewOperatorClaims(must.Get(operator.PublicKey())).Encode(operator))
	config := func(name string, tags ...string) string {
		c, scope := jwt.NewAccountClaims(account), jwt.NewUserScope()
		scope.Key, scope.Role, c.Name, c.Tags = key, "r", name, tags
		scope.Template.Pub.Allow.Add("{{account-tag(team)}}.>", "of.{{account-name()}}")
		c.SigningKeys.AddScopedSigner(scope)
		file := filepath.Join(t.TempDir(), "nats.conf")
		text := fmt.Sprintf("operator: %s\nresolver: MEMORY\nresolver_preload {%s: %q}\n", trusted, account, must.Get(c.Encode(operator)))
		must.OK(os.WriteFile(file, []byte(text), 0o600))
		return file
	}
	before := config("A", "team:web", "team:shop")
	for _, tt := range []struct {
		after, want string
		code        int
	}{
		{config("A", "team:web", "team:shop", "team:billing"), "+ has billing for {{account-tag(team)}} in publish", 3},
		{config("B", "team:web", "team:shop"), "+ has B for {{account-name()}} in publish", 3},
		{config("A", "team:web"), "- has shop for {{account-tag(team)}} in publish", 0},
		{config("A", "team:web", "team:shop", "floor:3"), "No change in access", 0},
	} {
		var out bytes.Buffer
		code := root.Run([]string{"diff", before, tt.after, "--no-new-access"}, strings.NewReader(""), &out, &out)
		if code != tt.code || !strings.Contains(out.String(), tt.want) {
			t.Errorf("exit %d, want %d and %q in:\n%s", code, tt.code, tt.want, &out)
		}
	}
}
