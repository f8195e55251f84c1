//go:build integration

package root

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
)

// overtaken lets another command run just before the directory is locked. The wait for the lock is the first to ask for the deadline.
type overtaken struct {
	context.Context
	other func()
}

func (c overtaken) Deadline() (time.Time, bool) {
	c.other()
	return c.Context.Deadline()
}

func overtakenBy(t *testing.T, other func()) *space.Env {
	return &space.Env{Context: overtaken{t.Context(), sync.OnceFunc(other)}, Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
}

// A command that waits for the lock while apply narrows the policy must not bring the old permissions back.
func TestWaitingCommandKeepsTheNewPolicy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		purpose space.Purpose
		plan    func(*space.Space) (*space.Change, error)
	}{
		"provision": {space.ToProvision, (*space.Space).Provision},
		"revoke":    {space.ToRotate, func(s *space.Space) (*space.Change, error) { return s.Revoke("web.bob", "") }},
		"rotate":    {space.ToRotate, func(s *space.Space) (*space.Change, error) { return s.AddKey("") }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPolicyDir(t)
			const users = "users: {web: [alice, bob]}\n"
			p.apply(0, "profiles: {web: {publish: [kept, dropped]}}\n"+users, "--yes")
			visit(t, p.dir, func(_ *keydir.Dir, url string) {
				narrow := "profiles: {web: {publish: kept}, added: {publish: new}}\n" + users
				batch := space.NewBatch(overtakenBy(t, func() { p.apply(0, narrow, "--yes") }))
				defer batch.Rest()
				_, _, err := batch.Load(space.Choice{}, must.Get(space.Recorded(p.dir, "shop"))) // as an earlier line of a batch does
				p.check(err)
				p.check(batch.Edit(func(env *space.Env) (*space.Space, error) {
					return space.Open(env, space.Request{Dir: p.dir, Name: "shop", Timeout: patience}, c.purpose)
				}, func(s *space.Space) error { return must.Get(c.plan(s)).Apply() }))
				p.publishes(connectWith(t, url, p.handOut("web.alice.creds")), "kept", "dropped")
				p.publishes(connectWith(t, url, p.mint("added")), "new", "kept")
			})
		})
	}
}

func TestWaitingCommandKeepsTheNewRecord(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "D")
	resize := func(size string) {
		command(t, 0, "provision", "space", "main", "--dir", dir, "--contract", "aep-0.1", "--max-bytes", size, "--timeout", patience.String())
	}
	resize("32MiB")
	s := must.Get(space.Open(overtakenBy(t, func() { resize("64MiB") }), space.Request{Dir: dir, Name: "main", Timeout: patience}, space.ToProvision))
	defer s.Close()
	must.OK(must.Get(s.Provision()).Apply())
	if diff := cmp.Diff(keydir.Limits{MaxBytes: 64 << 20}, must.Get(space.Recorded(dir, "main")).Limits); diff != "" {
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
	p := newPolicyDir(t)
	p.apply(0, fullCredentials, "--yes")
	var mints sync.WaitGroup
	for i := range 8 {
		mints.Go(func() {
			var said strings.Builder
			out := filepath.Join(p.dir, "creds", fmt.Sprint(i, ".creds"))
			line := fmt.Sprintf(`{"command": "mint", "space": "shop", "profile": "q", "set": {"u": "a"}, "out": %q}`, out)
			code := Run([]string{"batch", "-", "--dir", p.dir}, strings.NewReader(line), &said, io.Discard)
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
		other func(p policyDir, held string)
		code  int
		says  string
	}{
		"same policy": {func(p policyDir, _ string) { p.apply(0, fullCredentials, "--yes") }, 0, ""},
		"narrowed":    {func(p policyDir, _ string) { p.apply(0, strings.Replace(fullCredentials, ", dropped", "", 1), "--yes") }, 3, "was applied while"},
		"revoked": {func(p policyDir, held string) {
			command(p, 0, "revoke", held, "--dir", p.dir, "--timeout", patience.String())
		}, 3, "is revoked"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPolicyDir(t)
			p.apply(0, fullCredentials, "--yes")
			held, out := p.mint("q", "--set", "u=a"), filepath.Join(t.TempDir(), "new.creds")
			args := []string{"mint", "q", "--dir", p.dir, "-f", "-", "-o", out}
			if name != "narrowed" {
				args = append(args, "--key", held)
			}
			var said strings.Builder
			code := Run(args, io.MultiReader(pause(func() { c.other(p, held) }), strings.NewReader("u: a")), io.Discard, &said)
			if _, absent := os.Stat(out); code != c.code || (absent == nil) != (code == 0) || !strings.Contains(said.String(), c.says) {
				t.Errorf("exit %d, file: %v; want exit %d and %q in:\n%s", code, absent, c.code, c.says, &said)
			}
		})
	}
}

func TestBatchSeesAChangedContract(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"shop.yaml", "shop"} {
		path, batch := filepath.Join(t.TempDir(), name), space.NewBatch(&space.Env{})
		command(t, 0, "init", path)
		load := func() any {
			c, _, err := batch.Load(space.Choice{Contract: path}, space.Record{})
			must.OK(err)
			return c
		}
		if first := load(); first != load() {
			t.Errorf("%s is not cached", name)
		}
		must.OK(filepath.WalkDir(path, func(file string, _ os.DirEntry, err error) error {
			if before := load(); filepath.Ext(file) == ".yaml" {
				must.OK(os.WriteFile(file, append(must.Get(os.ReadFile(file)), '\n'), 0o600))
				if load() == before {
					t.Errorf("a change of %s is not noticed", file)
				}
			}
			return err
		}))
	}
}

// The nightly apply --stored must not undo the apply of a merge.
func TestOvertakenApplyStored(t *testing.T) {
	t.Parallel()
	p := newPolicyDir(t)
	const narrow = "profiles: {web: {publish: kept}}\n"
	p.apply(0, "profiles: {web: {publish: [kept, dropped]}}\n", "--yes")
	a := app.New(nil, strings.NewReader(""), io.Discard, io.Discard)
	defer a.Close()
	a.Ctx = overtaken{a.Ctx, sync.OnceFunc(func() { p.apply(0, narrow, "--yes") })}
	stored := []string{"apply", "--stored", "--yes", "--dir", p.dir, "--out", p.out(), "--timeout", patience.String()}
	if err := must.Get(kong.Must(&cli{}).Parse(stored)).Run(a); err == nil || jobs.CodeOf(err) != 3 {
		t.Errorf("got %v, want exit code 3", err)
	}
	command(t, 0, stored...)
	p.apply(0, narrow, "--plan", "nothing to do")

	p.check(os.WriteFile(p.dir+".yaml", []byte("\ufeffpolicy: shop\r\nprofiles: {web: {publish: other}}\r\n"), 0o600)) // as Windows saves it
	command(t, 0, append([]string{"apply", p.dir + ".yaml"}, stored[2:]...)...)
	command(t, 0, stored...)
}
