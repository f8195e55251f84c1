package refmesh_test

import (
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/refmesh"
)

const patience = natstest.Patience

// TestAgentFindings shows on a server that the audit's five findings for the agent are true.
func TestAgentFindings(t *testing.T) {
	m := refmesh.Write(t, t.TempDir(), refmesh.Options{})
	// The reference opens no port for leaf nodes. A003 is about a server that has one.
	conf := string(natstest.Must(os.ReadFile(m.Conf))(t)) + "leafnodes { listen: \"127.0.0.1:-1\" }\n"
	natstest.OK(t, os.WriteFile(m.Conf, []byte(conf), 0o600))
	s := natstest.StartConfigured(t, m.Conf)
	connect := func(t *testing.T, u refmesh.User) *nats.Conn {
		nc := natstest.Must(natstest.Dial(s.ClientURL(), nats.UserCredentials(u.Path), nats.CustomInboxPrefix("_INBOX_"+u.Key),
			nats.Timeout(patience), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})))(t)
		t.Cleanup(nc.Close)
		return nc
	}
	wantRefused := func(t *testing.T, nc *nats.Conn, subject string) {
		t.Helper()
		natstest.OK(t, nc.Publish(subject, []byte("refused")))
		natstest.OK(t, nc.FlushTimeout(patience))
		if err := nc.LastError(); err == nil || !strings.Contains(err.Error(), `Publish to "`+subject+`"`) {
			t.Fatalf("publish to %s: got %v, want a refusal", subject, err)
		}
	}
	principal, unrestricted := refmesh.Owner+"."+m.Agent.Key, connect(t, m.Decoy)
	js := natstest.Must(natstest.LegacyJetStream(unrestricted))(t)

	t.Run("A003", func(t *testing.T) {
		port := natstest.Must(s.Varz(nil))(t).LeafNode.Port
		hub := url.URL{Scheme: "nats-leaf", Host: "127.0.0.1:" + strconv.Itoa(port)}
		leaf := filepath.Join(t.TempDir(), "leaf.conf")
		natstest.OK(t, os.WriteFile(leaf, []byte("listen: \"127.0.0.1:-1\"\nleafnodes { remotes: [{url: "+strconv.Quote(hub.String())+
			", credentials: "+strconv.Quote(m.Agent.Path)+"}] }\n"), 0o600))
		natstest.StartConfigured(t, leaf)
		natstest.Await(t, func() string {
			if s.NumLeafNodes() == 0 {
				return "a leaf node with the agent's credentials"
			}
			return ""
		})
	})

	t.Run("A005", func(t *testing.T) {
		nc, own := connect(t, m.Agent), "cotal.demo.ep.reply.a.b.c."+principal+"."+m.Agent.UID
		sub := natstest.Must(nc.SubscribeSync(own + ".>"))(t)
		natstest.OK(t, nc.FlushTimeout(patience))
		natstest.OK(t, unrestricted.Publish(own+".one.deeper", nil))
		natstest.Must(sub.NextMsg(patience))(t)
	})

	t.Run("A008", func(t *testing.T) { // no test can wait for ever, so this reads the claim of a JWT that the server accepts
		connect(t, m.Agent)
		if c := natstest.Must(jwt.DecodeUserClaims(m.Agent.JWT))(t); c.Expires != 0 {
			t.Errorf("got the expiry %d, want none", c.Expires)
		}
	})

	t.Run("A011", func(t *testing.T) {
		nc := connect(t, m.Agent)
		natstest.Must(js.AddStream(&nats.StreamConfig{Name: "TASK_demo", Storage: nats.MemoryStorage}))(t)
		natstest.Must(natstest.Must(natstest.LegacyJetStream(nc))(t).StreamInfo("TASK_demo"))(t)
		wantRefused(t, nc, "$JS.API.STREAM.INFO.DM_demo")
	})

	t.Run("A070", func(t *testing.T) {
		const other, text = "cotal.demo.chat.local.bob.general", "bytes of the agent"
		natstest.Must(js.CreateKeyValue(&nats.KeyValueConfig{Bucket: "cotal_presence_demo", Storage: nats.MemoryStorage}))(t)
		nc, watcher := connect(t, m.Agent), connect(t, m.Observer)
		sub := natstest.Must(watcher.SubscribeSync(other))(t)
		natstest.OK(t, watcher.FlushTimeout(patience))
		wantRefused(t, nc, other)

		key := "$KV.cotal_presence_demo." + principal
		natstest.Must(nc.Request(key, []byte(text), patience))(t)
		natstest.OK(t, nc.PublishRequest("$JS.API.DIRECT.GET.KV_cotal_presence_demo", other, []byte(`{"last_by_subj":"`+key+`","no_hdr":true}`)))
		got := natstest.Must(sub.NextMsg(patience))(t)
		if string(got.Data) != text || got.Header != nil || got.Subject != other || got.Reply != "" {
			t.Errorf("got %q on %s, headers %v, reply subject %q; want a plain message", got.Data, got.Subject, got.Header, got.Reply)
		}
	})
}
