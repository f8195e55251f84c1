package access

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
)

const policy = `policy: shop
buckets: {logins: {}}
profiles:
  web: {subscribe: "news.{team}.{user}"}
  reader: {kv: logins}
  writer: {kv: {bucket: logins, do: write}}
  operator:
    account: system
    request: [$SYS.REQ.SERVER.PING.JSZ, $SYS.REQ.SERVER.PING.STATSZ, $SYS.REQ.ACCOUNT.*.CONNZ, $SYS.REQ.SERVER.*.KICK]
`

func load(t *testing.T, team, key string) *login.Rules {
	dir := t.TempDir()
	must.Get(0, os.WriteFile(filepath.Join(dir, "shop.yaml"), []byte(policy), 0o600))
	must.Get(0, os.WriteFile(filepath.Join(dir, "logins.yaml"), []byte(`{logins: shop, contract: shop.yaml, reader: reader,
 issuers: {sso: {oidc: "https://sso.example.com", audience: nats}},
 rules: [{id: WEB, issuer: sso, when: {role: web}, profile: web, params: {team: "`+team+`", user: "{name}"},
  must: [{resource: logins, key: "`+key+`", where: {state: active}}]}]}`), 0o600))
	return must.Get(loader.Load(filepath.Join(dir, "logins.yaml"), loader.Options{Dir: filepath.Join(dir, "none")}))
}

func TestRowsOfAName(t *testing.T) {
	t.Parallel()
	const shared, unknown = "shared, or that does not follow", "no rule produces"
	for _, c := range []struct{ team, key, name, want string }{
		{"{team}", "u.{team}.{name}", "web.red.alice", "u.red.alice of logins"},
		{"red", "u.{name}", "web.red.alice", "u.alice of logins"},
		{"red", "u.{name}", "web.blue.alice", unknown},
		{"t-{team}", "u.{team}.{name}", "web.red.alice", unknown},
		{"red", "u.{name}", "alice", unknown},
		{"{team}", "t.{team}", "web.red.alice", shared},
		{"{team}", "u.{name}", "web.red.alice", shared},
		{"red", "u.{sub}", "web.red.alice", shared},
		{"red", "u.{name}.{sid}", "web.red.alice", shared},
		{"red", "open", "web.red.alice", shared},
		{"red", "u.{name}", "web.red.*", shared},
	} {
		s := Session{Config: Config{Rules: load(t, c.team, c.key)}}
		if refs, err := s.rowsOf(&Revocation{Name: c.name}, nil); !strings.Contains(fmt.Sprint(refs, err), c.want) {
			t.Errorf("%+v: got %v, %v", c, refs, err)
		}
	}
}
