package unused_test

import (
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/learn/unused"
)

const pageSize = 256

func (e *estate) crowd(n int) (conns []*nats.Conn) {
	for range n {
		conns = append(conns, e.login("admin"))
	}
	return conns
}

func (e *estate) subscriber(subject string) *nats.Conn {
	nc := e.login("app")
	must.Get(nc.SubscribeSync(subject))
	must.OK(nc.Flush())
	return nc
}

// The first connection of the second page moves to the first, after that was read. It unsubscribes before the next poll.
func TestConnectionsCloseBetweenPages(t *testing.T) {
	t.Parallel()
	e := newEstate(t, `publish {deny: ">"}, subscribe: moved`, "")
	crowd := e.crowd(pageSize)
	app := e.login("app")
	sub := must.Get(app.SubscribeSync("moved"))
	must.OK(app.Flush())
	relay := natstest.Closing(t, e.Server, crowd[:pageSize/2])
	w := start(t, e.conf, unused.Options{}, relay, nats.UserInfo("watcher", "p"))
	must.OK(sub.Unsubscribe())
	must.OK(app.Flush())
	want(t, w.stop(), true, "subscribe moved: this-user")
}

func TestManyConnectionsCloseBetweenPolls(t *testing.T) {
	t.Parallel()
	e := newEstate(t, `publish {deny: ">"}, subscribe: [earlier, first, middle, last]`, "")
	natstest.CloseAll(t, e.Server, []*nats.Conn{e.subscriber("earlier")})
	w := e.watch()
	for _, subject := range []string{"first", "middle"} {
		natstest.CloseAll(t, e.Server, []*nats.Conn{e.subscriber(subject)})
		natstest.CloseAll(t, e.Server, e.crowd(pageSize))
	}
	natstest.CloseAll(t, e.Server, []*nats.Conn{e.subscriber("last")})
	want(t, w.stop(), true, "subscribe earlier: not-known not seen in 2 polls",
		"subscribe first: this-user", "subscribe middle: this-user", "subscribe last: this-user")
}
