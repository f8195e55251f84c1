package live_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/live"
	"github.com/cotalctl/cotalctl/internal/login/loader"
)

func TestWatchFollowsIncludedFiles(t *testing.T) {
	dir := t.TempDir()
	put := func(name, text string) {
		if path := filepath.Join(dir, name); text == "" {
			must.OK(os.Remove(path))
		} else {
			must.OK(os.WriteFile(path, []byte(text), 0o600))
		}
	}
	must.OK(os.Mkdir(filepath.Join(dir, "teams"), 0o700))
	put("shop.yaml", "policy: shop\ninclude: teams/*.yaml\nenvironments: [staging, prod]")
	put("teams/a.yaml", "profiles: {web: {publish: a}}")
	put("logins.yaml", "logins: shop\ncontract: shop.yaml\nrules: [{id: WEB, issuer: site, profile: web}]\n"+
		"issuers: {site: {bearers: [{name: ann, sha256: "+strings.Repeat("ab", 32)+"}]}}")
	type outcome struct {
		Reloads  []bool // whether each has succeeded
		Profiles string
	}
	var got outcome
	rules := must.Get(live.New(live.Config{
		Load: func() (*login.Rules, error) {
			return loader.Load(filepath.Join(dir, "logins.yaml"), loader.Options{Environment: "prod"})
		},
		Check:    func(_, _ *login.Rules) error { return nil },
		Reloaded: func(err error) { got.Reloads = append(got.Reloads, err == nil) },
		Log:      slog.New(slog.DiscardHandler),
	}))
	defer rules.Close()
	for _, step := range []struct {
		name, file, text string
		want             outcome
	}{
		{"backup", "teams/a.yaml~", "old", outcome{nil, "web"}},
		{"edit", "teams/a.yaml", "profiles: {web: {publish: a}, a: {publish: a}}", outcome{[]bool{true}, "a web"}},
		{"new file", "teams/b.yaml", "environments: {prod: {profiles: {b: {publish: b}}}}", outcome{[]bool{true}, "a b web"}},
		{"name twice", "teams/c.yaml", "profiles: {web: {admin: true}}", outcome{[]bool{false}, "a b web"}},
		{"mended", "teams/c.yaml", "profiles: {c: {publish: c}}", outcome{[]bool{true}, "a b c web"}},
		{"deleted file", "teams/b.yaml", "", outcome{[]bool{true}, "a c web"}},
	} {
		got = outcome{}
		put(step.file, step.text)
		watchTwoTicks(t.Context(), rules)
		var names []string
		for _, p := range apply.Profiles(rules.Current().Contract) {
			names = append(names, p.Name)
		}
		slices.Sort(names)
		got.Profiles = strings.Join(names, " ")
		if diff := cmp.Diff(step.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", step.name, diff)
		}
	}
}

func watchTwoTicks(ctx context.Context, rules *live.Rules) {
	ctx, cancel := context.WithCancel(ctx)
	ticks := make(chan time.Time)
	go func() {
		defer cancel()
		ticks <- time.Time{}
		ticks <- time.Time{}
	}()
	rules.Watch(ctx, nil, ticks)
}
