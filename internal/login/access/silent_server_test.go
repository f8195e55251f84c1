//go:build integration

package access

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
)

func TestLongSilentServer(t *testing.T) {
	rules, ctx := load(t, "red", "u.{name}"), t.Context()
	sp := spacetest.New(t, rules.Contract, rules.Topology.Name, 3)
	file := func(profile string) string { return sp.Credential(t, profile, nil).File(t) }
	must.Get(sp.Admin(t, "logins").Publish("$KV.logins.u.alice", []byte(`{"state":"active"}`)))
	sp.Servers[1].Connect(t, sp.Account(t, "main").Rewrite(t, sp.Credential(t, "web", map[string]any{"team": "red", "user": "bob"}),
		func(claims map[string]any) { claims["tags"] = []string{"profile:web", "team:red", "user:bob"} }))
	s := must.Get(Open(ctx, Config{Rules: rules, Dir: filepath.Join(t.TempDir(), "none"), Server: sp.URL(0), Now: time.Now,
		Env:      &space.Env{Notes: t.Output()},
		Keys:     &calloutkeys.Keys{Space: rules.Space, Accounts: map[string]calloutkeys.Signer{"main": {Account: sp.Account(t, "main").PublicKey()}}},
		Observer: file("operator"), Reader: file("reader"), Writer: file("writer"), Timeout: 2 * time.Second, AuthTimeout: time.Millisecond}))
	defer s.Close()
	var allow []string
	for _, h := range s.List(ctx, "", false).Connections {
		allow = append(allow, h.Name)
	}
	for _, want := range []int{0, 1} {
		list, audit, revocation := s.List(ctx, "bob", false), must.Get(s.Audit(ctx, allow)), must.Get(s.Revoke(ctx, "web.red.alice", nil))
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
