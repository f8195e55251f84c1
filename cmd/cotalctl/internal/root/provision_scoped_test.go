package root_test

import (
	"path/filepath"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestScopedCredentialWorks connects with a scoped credential: it does what its tags say and nothing else, and is disconnected once its
// key is removed.
func TestScopedCredentialWorks(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "D")
	creds := filepath.Join(t.TempDir(), "alice.creds")
	rig.Command(t, 0, "provision", "space", "main", "--dir", dir)
	rig.Visit(t, dir, func(_ *keydir.Dir, url string) {
		rig.Command(t, 0, "provision", "scoped", "agent", "--dir", dir, "--set", "reads=mediated")
		rig.Command(t, 0, "mint", "agent", "--scoped", "agent", "--dir", dir, "--set", "owner=local", "--set", "actor=alice", "--set",
			"uid=aaaaaaaaaaaaaaaaaaaaaaaaaa",
			"--set", "allowSubscribe=team.>", "--set", "allowPublish=team.backend,team.ops", "-o", creds)
		nc, closed := rig.Watched(t, url, creds)
		sub := rig.Subscribe(t, nc, "cotal.main.chat.*.*.team.>")
		for _, channel := range []string{"team.backend", "team.ops"} {
			natstest.OK(t, nc.Publish("cotal.main.chat.local.alice."+channel, []byte("hello")))
			if m, err := sub.NextMsg(rig.Patience); err != nil || m.Subject != "cotal.main.chat.local.alice."+channel {
				t.Fatalf("got %v and %v, want the message on %s", m, err, channel)
			}
		}
		for _, subject := range []string{"cotal.main.chat.local.bob.team.backend", "cotal.main.chat.local.alice.team.other"} {
			natstest.OK(t, nc.Publish(subject, nil))
			if !rig.RefusedBy(t, nc, subject) {
				t.Errorf("%s: got %v, want a refusal", subject, nc.LastError())
			}
		}

		rig.Command(t, 0, "deprovision", "scoped", "agent", "--dir", dir)
		rig.WantClosed(t, url, creds, closed)
	})
}
