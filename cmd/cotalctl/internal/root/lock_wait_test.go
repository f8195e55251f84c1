//go:build integration

package root

import (
	"context"
	"crypto/rand"
	"io"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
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
	trust := func(env *space.Env, req space.Request) (*space.Space, error) { return space.OpenTrust(env, req, 0) }
	for name, c := range map[string]struct {
		open func(*space.Env, space.Request) (*space.Space, error)
		plan func(*space.Space) (*space.Change, error)
	}{
		"provision": {space.Prepare, (*space.Space).Provision},
		"revoke":    {trust, func(s *space.Space) (*space.Change, error) { return s.Revoke("web.bob", "") }},
		"rotate":    {trust, func(s *space.Space) (*space.Change, error) { return s.AddKey("") }},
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
					return c.open(env, space.Request{Dir: p.dir, Name: "shop", Timeout: patience})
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
	s := must.Get(space.Prepare(overtakenBy(t, func() { resize("64MiB") }), space.Request{Dir: dir, Name: "main", Timeout: patience}))
	defer s.Close()
	must.OK(must.Get(s.Provision()).Apply())
	if diff := cmp.Diff(keydir.Limits{MaxBytes: 64 << 20}, must.Get(space.Recorded(dir, "main")).Limits); diff != "" {
		t.Error(diff)
	}
}
