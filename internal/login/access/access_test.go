package access

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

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
	must(0, os.WriteFile(filepath.Join(dir, "shop.yaml"), []byte(policy), 0o600))
	must(0, os.WriteFile(filepath.Join(dir, "logins.yaml"), []byte(`{logins: shop, contract: shop.yaml, reader: reader,
 issuers: {sso: {oidc: "https://sso.example.com", audience: nats}},
 rules: [{id: WEB, issuer: sso, when: {role: web}, profile: web, params: {team: "`+team+`", user: "{name}"},
  must: [{resource: logins, key: "`+key+`", where: {state: active}}]}]}`), 0o600))
	return must(loader.Load(filepath.Join(dir, "logins.yaml"), loader.Options{Dir: filepath.Join(dir, "none")}))
}

func TestRowsOfAName(t *testing.T) {
	t.Parallel()
	const shared, unknown = "shared, or that does not follow", "no rule gives"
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
		s := Site{Config: Config{Rules: load(t, c.team, c.key)}}
		if refs, err := s.rowsOf(&Revocation{Name: c.name}, nil); !strings.Contains(fmt.Sprint(refs, err), c.want) {
			t.Errorf("%+v: got %v, %v", c, refs, err)
		}
	}
}

func TestLongSilentServer(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for a silent server")
	}
	rules, ctx := load(t, "red", "u.{name}"), t.Context()
	sp := spacetest.New(t, rules.Contract, rules.Topology.Name, 3)
	file := func(profile string) string { return sp.Credential(t, profile, nil).File(t) }
	must(sp.Admin(t, "logins").Publish("$KV.logins.u.alice", []byte(`{"state":"active"}`)))
	sp.Servers[1].Connect(t, sp.Account(t, "main").Rewrite(t, sp.Credential(t, "web", map[string]any{"team": "red", "user": "bob"}),
		func(claims map[string]any) { claims["tags"] = []string{"profile:web", "team:red", "user:bob"} }))
	s := must(Open(ctx, Config{Rules: rules, Dir: filepath.Join(t.TempDir(), "none"), Server: sp.URL(0), Now: time.Now,
		Keys:     &calloutkeys.Keys{Space: rules.Space, Accounts: map[string]calloutkeys.Signer{"main": {Account: sp.Account(t, "main").PublicKey()}}},
		Observer: file("operator"), Reader: file("reader"), Writer: file("writer"), Timeout: 2 * time.Second, AuthTimeout: time.Millisecond}))
	defer s.Close()
	var allow []string
	for _, h := range s.List(ctx, "", false).Connections {
		allow = append(allow, h.Name)
	}
	for _, want := range []int{0, 1} {
		list, audit, revocation := s.List(ctx, "bob", false), must(s.Audit(ctx, allow)), must(s.Revoke(ctx, "web.red.alice", nil))
		got := []any{list.ExitCode(), audit.ExitCode(), revocation.ExitCode(), revocation.Done, len(list.Connections), len(revocation.Rows)}
		if diff := cmp.Diff([]any{want, want, want, want == 0, 1, 1}, got); diff != "" {
			t.Errorf("%s%+v\n%+v\n%+v", diff, list, audit, revocation)
		}
		if named := strings.Contains(fmt.Sprint(list.Unknown), "n3"); named != (want == 1) {
			t.Errorf("got %v", list.Unknown)
		}
		sp.Servers[2].Shutdown()
	}
}
