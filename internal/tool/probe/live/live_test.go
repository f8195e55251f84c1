package live

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
	"github.com/cotalctl/cotalctl/internal/tool/probe/sandbox"
)

func dial(t *testing.T, s *natstest.Server, may jwt.Permissions) *Conn {
	c := must.Get(Dialer{Options: []nats.Option{s.User(t, may).Option()}, Wait: time.Minute, Rand: rand.Reader}.Dial(t.Context(), s.URL()))
	t.Cleanup(c.Close)
	return c
}

func allow(entries ...string) jwt.Permission { return jwt.Permission{Allow: entries} }

// dangerous returns operations that would change the streams of TestChangesNothing if the server executed them.
func dangerous() []probe.Op {
	return probe.Around(probe.Model(jwt.Permissions{Sub: allow("jobs workers", "push.idle", "push.busy group"),
		Pub: allow("data.>", "jobs", "$JS.API.CONSUMER.INFO.S.pull", "$JS.API.CONSUMER.INFO.S.idle", "$JS.API.CONSUMER.INFO.S.busy")}))
}

// TestSameVerdicts checks that live probing gives the same verdicts as executing the operations. The users have no extra grant for the
// probe.
func TestSameVerdicts(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	own := must.Get(sandbox.Start(sandbox.Options{Accounts: []string{"a"}, Wait: time.Minute, Rand: rand.Reader}))
	defer own.Close()
	for name, may := range map[string]jwt.Permissions{
		"everything": {},
		"literals":   {Pub: allow("jobs"), Sub: allow("push.idle")},
		"queues":     {Pub: allow("$JS.>"), Sub: allow("jobs workers", "push.* group")},
		"denies":     {Pub: jwt.Permission{Deny: []string{"data.*"}}, Sub: jwt.Permission{Deny: []string{"push.>"}}},
		"no anchor":  {Pub: allow("jobs"), Sub: allow("jobs workers")},
	} {
		ops, doing := dangerous(), must.Get(own.Connect("a", may))
		want := must.Get(sandbox.Try(doing, ops))
		doing.Close()
		for i, op := range ops {
			if name == "no anchor" && op.Dir == subject.Sub {
				want[i] = probe.NotAsked
			}
		}
		if d := cmp.Diff(want, must.Get(dial(t, s, may).Try(ops))); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}

func TestReloadEndsTheAsking(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "nats.conf")
	write := func(sub string) {
		must.OK(os.WriteFile(file, fmt.Appendf(nil, "listen: \"127.0.0.1:-1\"\n"+
			"authorization {users: [{user: u, password: p, permissions: {subscribe: %q}}]}", sub), 0o600))
	}
	write("a.*")
	s := natstest.StartConfigured(t, file)
	c := must.Get(Dialer{Wait: time.Minute, Rand: rand.Reader}.Dial(t.Context(), "u:p@"+s.Addr().String()))
	defer c.Close()
	ops := []probe.Op{probe.Sub("a.*", "")}
	must.Get(c.Try(ops))
	write("b")
	must.OK(s.Reload())
	if _, err := c.Try(ops); err == nil || !strings.Contains(err.Error(), "a reload") {
		t.Errorf("got %v, want an error about the reload", err)
	}
}
