//go:build integration

package changes

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/revoke"
	"github.com/cotalctl/cotalctl/internal/core/rotate"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func overtakenBy(t *testing.T, other func()) *space.Env {
	return &space.Env{Context: rig.Overtaken{Context: t.Context(), Other: sync.OnceFunc(other)}, Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
}

// A command that waits for the lock while apply narrows the policy must not bring the old permissions back.
func TestWaitingCommandKeepsTheNewPolicy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		purpose space.Purpose
		plan    func(*space.Space) (*space.Change, error)
	}{
		"provision": {space.ToProvision, space.Provision},
		"revoke":    {space.ToRotate, func(s *space.Space) (*space.Change, error) { return revoke.User(s, "web.bob", "") }},
		"rotate":    {space.ToRotate, func(s *space.Space) (*space.Change, error) { return rotate.AddKey(s, "") }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := rig.NewPolicyDir(t)
			const users = "users: {web: [alice, bob]}\n"
			p.Apply(0, "profiles: {web: {publish: [kept, dropped]}}\n"+users, "--yes")
			rig.Visit(t, p.Dir, func(_ *keydir.Dir, url string) {
				narrow := "profiles: {web: {publish: kept}, added: {publish: new}}\n" + users
				batch := space.NewBatch(overtakenBy(t, func() { p.Apply(0, narrow, "--yes") }))
				defer batch.Rest()
				_, _, err := batch.Load(record.Choice{}, must.Get(record.Read(p.Dir, "shop"))) // as an earlier line of a batch does
				p.Check(err)
				p.Check(batch.Edit(func(env *space.Env) (*space.Space, error) {
					return space.Open(env, space.Request{Dir: p.Dir, Name: "shop", Timeout: rig.Patience}, c.purpose)
				}, func(s *space.Space) error { return must.Get(c.plan(s)).Apply() }))
				p.Publishes(rig.ConnectWith(t, url, p.HandOut("web.alice.creds")), "kept", "dropped")
				p.Publishes(rig.ConnectWith(t, url, p.Mint("added")), "new", "kept")
			})
		})
	}
}

func TestWaitingCommandKeepsTheNewRecord(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "D")
	resize := func(size string) {
		rig.Command(t, 0, "provision", "space", "main", "--dir", dir, "--contract", "aep-0.1", "--max-bytes", size, "--timeout", rig.Patience.String())
	}
	resize("32MiB")
	s := must.Get(space.Open(overtakenBy(t, func() { resize("64MiB") }), space.Request{Dir: dir, Name: "main", Timeout: rig.Patience}, space.ToProvision))
	defer s.Close()
	must.OK(must.Get(space.Provision(s)).Apply())
	if diff := cmp.Diff(keydir.Limits{MaxBytes: 64 << 20}, must.Get(record.Read(dir, "main")).Limits); diff != "" {
		t.Error(diff)
	}
}

// pause is a piece of input during which another command runs.
type pause func()

func (p pause) Read([]byte) (int, error) {
	p()
	return 0, io.EOF
}

// No template can express this queue, so the credentials carry their permissions.
const fullCredentials = `profiles: {q: {publish: [kept, dropped], subscribe: {subject: "j.{u}", queue: w}}}`

// Their temporary files must survive each other's turns at the lock, also inside the directory.
func TestMintsSideBySide(t *testing.T) {
	t.Parallel()
	p := rig.NewPolicyDir(t)
	p.Apply(0, fullCredentials, "--yes")
	var mints sync.WaitGroup
	for i := range 8 {
		mints.Go(func() {
			var said strings.Builder
			out := filepath.Join(p.Dir, "creds", fmt.Sprint(i, ".creds"))
			line := fmt.Sprintf(`{"command": "mint", "space": "shop", "profile": "q", "set": {"u": "a"}, "out": %q}`, out)
			code := root.Run([]string{"batch", "-", "--dir", p.Dir}, strings.NewReader(line), &said, io.Discard)
			if _, absent := os.Stat(out); code != 0 || absent != nil {
				t.Errorf("exit %d, file: %v\n%s", code, absent, &said)
			}
		})
	}
	mints.Wait()
}

// mint reads the policy and the revocations before its parameters.
func TestOvertakenMint(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		other func(p rig.PolicyDir, held string)
		code  int
		says  string
	}{
		"same policy": {func(p rig.PolicyDir, _ string) { p.Apply(0, fullCredentials, "--yes") }, 0, ""},
		"narrowed": {func(p rig.PolicyDir, _ string) {
			p.Apply(0, strings.Replace(fullCredentials, ", dropped", "", 1), "--yes")
		}, 3, "was applied while"},
		"revoked": {func(p rig.PolicyDir, held string) {
			rig.Command(p, 0, "revoke", held, "--dir", p.Dir, "--timeout", rig.Patience.String())
		}, 3, "is revoked"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := rig.NewPolicyDir(t)
			p.Apply(0, fullCredentials, "--yes")
			held := p.Mint("q", "--set", "u=a")
			out := filepath.Join(t.TempDir(), "new.creds")
			args := []string{"mint", "q", "--dir", p.Dir, "-f", "-", "-o", out}
			if name != "narrowed" {
				args = append(args, "--key", held)
			}
			var said strings.Builder
			code := root.Run(args, io.MultiReader(pause(func() { c.other(p, held) }), strings.NewReader("u: a")), io.Discard, &said)
			if _, absent := os.Stat(out); code != c.code || (absent == nil) != (code == 0) || !strings.Contains(said.String(), c.says) {
				t.Errorf("exit %d, file: %v; want exit %d and %q in:\n%s", code, absent, c.code, c.says, &said)
			}
		})
	}
}

func TestBatchSeesAChangedContract(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"shop.yaml", "shop"} {
		path := filepath.Join(t.TempDir(), name)
		batch := space.NewBatch(&space.Env{})
		rig.Command(t, 0, "init", path)
		load := func() any {
			c, _, err := batch.Load(record.Choice{Contract: path}, record.Record{})
			must.OK(err)
			return c
		}
		if first := load(); first != load() {
			t.Errorf("%s is not cached", name)
		}
		must.OK(filepath.WalkDir(path, func(file string, _ os.DirEntry, err error) error {
			before := load()
			if filepath.Ext(file) == ".yaml" {
				must.OK(os.WriteFile(file, append(must.Get(os.ReadFile(file)), '\n'), 0o600))
				if load() == before {
					t.Errorf("a change of %s is not noticed", file)
				}
			}
			return err
		}))
	}
}
