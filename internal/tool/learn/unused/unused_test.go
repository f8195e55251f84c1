package unused_test

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/internal/tool/learn/unused"
)

const patience = natstest.Patience

// estate is a server whose account APP has the users watcher, admin and app.
type estate struct {
	*server.Server
	t    *testing.T
	conf string
}

func newEstate(t *testing.T, app, watcher string) *estate {
	e := &estate{t: t, conf: filepath.Join(t.TempDir(), "server.conf")}
	e.configure(app, watcher)
	e.Server = natstest.StartConfigured(t, e.conf)
	return e
}

func (e *estate) configure(app, watcher string) {
	must.OK(os.WriteFile(e.conf, fmt.Appendf(nil, `listen: "127.0.0.1:-1"
jetstream {store_dir: %q}
accounts {APP {jetstream: enabled, mappings {old: new}, users: [{user: admin, password: p},
  {user: app, password: p, permissions {%s}}, {user: watcher, password: p, permissions {%s}}]}}`,
		filepath.Dir(e.conf), app, cmp.Or(watcher, `publish: "$SYS.REQ.>"`)), 0o600))
}

func (e *estate) login(user string) *nats.Conn {
	nc := must.Get(natstest.Dial(e.ClientURL(), nats.UserInfo(user, "p")))
	e.t.Cleanup(nc.Close)
	return nc
}

func (e *estate) watch() watch {
	return start(e.t, e.conf, unused.Options{}, e.ClientURL(), nats.UserInfo("watcher", "p"))
}

type watch struct {
	*unused.Watcher
	nc *nats.Conn
}

func start(t *testing.T, path string, o unused.Options, url string, login nats.Option) (w watch) {
	o.Now, o.Timeout = time.Now, cmp.Or(o.Timeout, patience)
	o.Dial = func(opts ...nats.Option) (*nats.Conn, error) {
		w.nc = must.Get(natstest.Dial(url, append(opts, login)...))
		return w.nc, nil
	}
	w.Watcher = must.Get(unused.Start(t.Context(), must.Get(input.Open(audit.Config{Now: time.Now()}, path)), o))
	return w
}

func (w watch) stop() *unused.Report {
	end := make(chan time.Time)
	close(end)
	return w.Run(context.Background(), nil, end)
}

// want compares the grants of all users but admin and watcher.
func want(t *testing.T, r *unused.Report, complete bool, grants ...string) {
	t.Helper()
	var got []string
	for _, g := range r.Grants {
		if g.User != "admin" && g.User != "watcher" {
			got = append(got, strings.TrimSpace(fmt.Sprintf("%s: %s %s", g.Words, g.By, g.Why)))
		}
	}
	if diff := gocmp.Diff(grants, got); diff != "" || r.Complete != complete {
		t.Errorf("partial: %q, want complete %v; grants (-want +got):\n%s", r.Partial, complete, diff)
	}
}

func publish(nc *nats.Conn, subjects ...string) {
	for _, s := range subjects {
		must.OK(nc.Publish(s, nil))
	}
	must.OK(nc.Flush())
}

func TestUses(t *testing.T) {
	t.Parallel()
	e := newEstate(t, `subscribe: [long, short, earlier, brief, "jobs q", "_INBOX.>"], publish {deny: "*.secret", allow: [
		used, idle, old, new, "a.*", "b.*", "_INBOX.>", "$MQTT.>", "$SYS.REQ.>", "$KV.sessions.>", "$JS.API.INFO", "$JS.ACK.S.C.>"]}`, "")
	subscribeAndClose := func(subj string, closed int) {
		nc := e.login("app")
		must.Get(nc.SubscribeSync(subj))
		must.OK(nc.Flush())
		nc.Close()
		natstest.Await(t, func() string {
			return strings.Repeat("a closed connection", closed-must.Get(e.Connz(&server.ConnzOptions{State: server.ConnClosed})).Total)
		})
	}
	subscribeAndClose("earlier", 1)
	w, app, admin := e.watch(), e.login("app"), e.login("admin")
	subscribeAndClose("short", 2)
	must.Get(app.SubscribeSync("long"))
	must.Get(app.QueueSubscribeSync("jobs", "q"))
	must.OK(must.Get(app.SubscribeSync("brief")).Unsubscribe())
	must.Get(admin.SubscribeSync("earlier"))
	publish(admin, "a.secret", "b.secret")
	publish(app, "used", "old", "b.open", "$KV.sessions.k", "$JS.API.INFO", "$JS.ACK.S.C.1.1.1.1.0")
	want(t, w.stop(), true,
		"publish idle: nobody", "publish old: nobody", "publish a.*: nobody", "publish $SYS.REQ.>: nobody",
		"publish _INBOX.>: not-known inboxes are not watched", "publish $MQTT.>: not-known the server handles these subjects itself",
		"subscribe earlier: not-known not seen in 2 polls", "subscribe brief: not-known not seen in 2 polls",
		"subscribe _INBOX.>: not-known not seen in 2 polls",
		"publish used: somebody", "publish new: somebody", "publish b.*: somebody", "write bucket sessions: somebody",
		"account info: somebody", "consume S C: somebody",
		"subscribe long: this-user", "subscribe short: this-user", "subscribe jobs in queue q: this-user")
}

func TestSilenceThatProvesNothing(t *testing.T) {
	t.Parallel()
	const app, hidden = `publish {allow: "a.*", deny: a.own}, subscribe {deny: ">"}`, "not-known the watcher may not subscribe to all of it"
	for name, c := range map[string]struct {
		watcher, want string
		during        func(*estate, watch)
	}{
		"control":         {want: "nobody"},
		"the same deny":   {watcher: `subscribe {deny: a.own}`, want: "nobody"},
		"refused":         {watcher: `subscribe: "_INBOX.>"`, want: hidden},
		"filtered":        {watcher: `subscribe {deny: a.b}`, want: hidden},
		"queues filtered": {watcher: `subscribe {deny: "a.b *"}`, want: hidden},
		"filtered later": {want: hidden, during: func(e *estate, _ watch) {
			e.configure(app, `subscribe {deny: a.b}`)
			must.OK(e.Reload())
		}},
		"crowded": {want: "not-known too much other traffic on its subjects", during: func(e *estate, _ watch) {
			publish(e.login("admin"), strings.Fields(strings.Repeat("a.own ", 1000))...)
		}},
		"reconnected": {want: "not-known not seen, but the watcher lost its connection", during: func(_ *estate, w watch) {
			back := w.nc.StatusChanged(nats.CONNECTED)
			must.OK(w.nc.ForceReconnect())
			<-back
		}},
		"server gone": {want: "not-known not seen, but the watcher lost its connection", during: func(e *estate, w watch) {
			gone := w.nc.StatusChanged(nats.RECONNECTING)
			e.Shutdown()
			<-gone
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newEstate(t, app, c.watcher)
			w := e.watch()
			if c.during != nil {
				c.during(e, w)
			}
			want(t, w.stop(), c.want == "nobody", "publish a.*: "+c.want)
		})
	}
}

func TestSecondPageOfConnections(t *testing.T) {
	t.Parallel()
	e := newEstate(t, `publish {deny: ">"}, subscribe: last`, "")
	for range 256 {
		e.login("admin")
	}
	app := e.login("app")
	must.Get(app.SubscribeSync("last"))
	must.OK(app.Flush())
	want(t, e.watch().stop(), true, "subscribe last: this-user")
}
