//go:build integration

package brokers

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// A search waits in vain for a third server. Wherever its deadline falls, it must not call the second one silent for being far away.
func TestDeadlineLeavesTimeToAnswer(t *testing.T) {
	t.Parallel()
	hub := natstest.Start(t, natstest.LeafListener)
	far := hub.StartLeaf(t, hub.System, func(o *server.Options) {
		remote := o.LeafNode.Remotes[0].URLs[0]
		remote.Host = distant(t, remote.Host)
	})
	user := hub.System.User(t, jwt.Permissions{})
	config := Config{Timeout: natstest.Patience, Now: time.Now,
		Roll: census.Roll{Stated: census.Stated{Servers: 3}, Forgets: strings.TrimSpace, Exempts: strings.TrimSpace}}
	for _, spare := range []time.Duration{latency / 8, latency / 2, 2 * latency} {
		nc := hub.Connect(t, user)
		home := &accounts.Link{URL: hub.ClientURL(), Doctor: nc, Pusher: nc}
		set := natstest.Must(Open(t.Context(), config, home))(t)
		answered := func() bool { return slices.Contains(sorted.Values(set.Names()), far.Name()) }
		natstest.Until(t, "the far server to answer", func() bool {
			set.count(t.Context(), firstWait)
			return answered()
		})
		began := time.Now()
		natstest.OK(t, set.Complete(t.Context(), Search{Until: began.Add(firstWait + spare)}))
		if took := time.Since(began); !answered() && took < firstWait {
			t.Errorf("with %v to spare, the far server counts as silent after only %v", spare, took)
		}
	}
}

// A server that joins during a count hears only some of its questions. The search must ask again, and not spend its time on the others.
func TestSearchOutlastsAMissedQuestion(t *testing.T) {
	t.Parallel()
	first := natstest.StartCluster(t, 2)[0]
	user := first.System.User(t, jwt.Permissions{})
	ctx, askedAgain := context.WithCancel(t.Context())
	defer askedAgain()
	const joinsAt = 4
	counts := 0
	joining := first.Connect(t, user)
	natstest.Must(joining.Subscribe("$SYS.REQ.SERVER.PING.VARZ", func(m *nats.Msg) {
		counts++
		switch counts {
		case joinsAt:
			_ = m.Respond([]byte(`{"server": {"id": "n3", "name": "n3"}, "data": {}}`))
		case joinsAt + 1:
			askedAgain()
		}
	}))(t)
	natstest.OK(t, joining.Flush())
	nc := first.Connect(t, user)
	config := Config{Timeout: natstest.Patience, Now: time.Now,
		Roll: census.Roll{Stated: census.Stated{Servers: 3}, Forgets: strings.TrimSpace, Exempts: strings.TrimSpace}}
	set := natstest.Must(Open(ctx, config, &accounts.Link{URL: first.ClientURL(), Doctor: nc, Pusher: nc}))(t)
	err := set.Complete(ctx, Search{Until: time.Now().Add(time.Second), Forming: time.Now().Add(20 * time.Second)})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("the search has ended with %v, and has not asked again", err)
	}
}

const latency = 60 * time.Millisecond

// distant returns an address that takes one connection, and passes it on with a latency.
func distant(t *testing.T, address string) string {
	listener := natstest.Must(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	go func() {
		in, err := listener.Accept()
		if err != nil {
			return
		}
		defer in.Close()
		out, err := net.Dial("tcp", address)
		if err != nil {
			return
		}
		defer out.Close()
		go io.Copy(in, out)
		_, _ = io.Copy(lateWriter{out}, in)
	}()
	return listener.Addr().String()
}

type lateWriter struct{ to io.Writer }

func (w lateWriter) Write(p []byte) (int, error) {
	time.Sleep(latency)
	return w.to.Write(p)
}
