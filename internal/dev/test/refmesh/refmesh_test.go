package refmesh_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/refmesh"
)

// TestLayout lists the files of both layouts.
func TestLayout(t *testing.T) {
	for older, want := range map[bool]string{
		false: `auth/account.64656d6f.json auth/broker.json auth/creds/space.64656d6f/alice.creds auth/creds/space.64656d6f/dashboard.creds
			auth/creds/space.64656d6f/watcher.creds auth/server.conf nats/decoy.creds space.64656d6f/delivery.creds
			space.64656d6f/membership-observer.creds`,
		true: `auth/auth.json auth/creds/alice.creds auth/creds/dashboard.creds auth/creds/watcher.creds auth/server.conf delivery.creds
			membership-observer.creds nats/decoy.creds`,
	} {
		m := refmesh.Write(t, t.TempDir(), refmesh.Options{Older: older})
		var got []string
		natstest.OK(t, fs.WalkDir(os.DirFS(m.Dir), ".", func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				got = append(got, path)
			}
			return err
		}))
		if diff := cmp.Diff(strings.Fields(want), got); diff != "" {
			t.Errorf("older %v (-want +got):\n%s", older, diff)
		}
	}
}

// TestServer starts a server on server.conf. Every user logs in, and the agent posts and uses JetStream.
func TestServer(t *testing.T) {
	m := refmesh.Write(t, t.TempDir(), refmesh.Options{Space: "my-team"})
	s := natstest.StartConfigured(t, m.Conf)
	connect := func(u refmesh.User) *nats.Conn {
		nc := natstest.Must(nats.Connect(s.ClientURL(), nats.UserCredentials(u.Path), nats.CustomInboxPrefix("_INBOX_"+u.Key), nats.Timeout(time.Minute)))(t)
		t.Cleanup(nc.Close)
		return nc
	}
	old := t.TempDir()
	for _, u := range []refmesh.User{
		m.Agent, m.Observer, m.Admin, m.Delivery, m.MembershipObserver, m.Decoy,
		refmesh.V03Agent(t, filepath.Join(old, "agent.creds"), m.Issuer),
		refmesh.V03Observer(t, filepath.Join(old, "observer.creds"), m.Issuer),
		refmesh.V03Admin(t, filepath.Join(old, "admin.creds"), m.Issuer),
	} {
		connect(u)
		c := natstest.Must(jwt.DecodeUserClaims(u.JWT))(t)
		t.Logf("%s: %d bytes, pub %d, deny %d, sub %d", c.Name, len(u.JWT), len(c.Pub.Allow), len(c.Pub.Deny), len(c.Sub.Allow))
		for _, list := range []jwt.StringList{c.Pub.Allow, c.Pub.Deny, c.Sub.Allow} {
			seen := map[string]bool{}
			for _, entry := range list {
				if seen[entry] || strings.ContainsAny(entry, "{},") {
					t.Errorf("%s: %s is repeated or was not expanded", u.Path, entry)
				}
				seen[entry] = true
			}
		}
	}

	want := jwt.TagList{"owner:local", "actor:" + m.Agent.Key, "principal:local." + m.Agent.Key}
	if diff := cmp.Diff(want, natstest.Must(jwt.DecodeUserClaims(m.Agent.JWT))(t).Tags); diff != "" {
		t.Errorf("the agent's tags (-want +got):\n%s", diff)
	}
	nc := connect(m.Agent)
	sub := natstest.Must(nc.SubscribeSync("cotal.my-team.chat.*.*.review"))(t)
	natstest.OK(t, nc.Publish("cotal.my-team.chat.local."+m.Agent.Key+".review", []byte("hello")))
	natstest.Must(sub.NextMsg(natstest.Patience))(t)
	natstest.Must(natstest.Must(natstest.LegacyJetStream(nc))(t).AccountInfo())(t)
}
