//go:build integration

package jsmodel_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
)

const clusterConfig = `
server_name: %s
listen: %s
jetstream: {store_dir: %q}
system_account: SYS
accounts {
  SYS {users: [{user: sys, password: p}]}
  APP {jetstream: enabled, users: [{user: app, password: p}]}
}
`

// cluster is three servers. Its clients are connected to the one that leads JetStream when a trial begins.
type cluster struct {
	client
	sys     client
	servers *natstest.Servers
}

// The trials share the cluster. The last two take it apart.
var clusterTrials = []struct {
	api string
	try func(c cluster, to string) jsmodel.Effect
}{
	{"STREAM.LEADER.STEPDOWN", func(c cluster, to string) jsmodel.Effect { return c.stepDown(to, ofStream) }},
	{"CONSUMER.LEADER.STEPDOWN", func(c cluster, to string) jsmodel.Effect { return c.stepDown(to, ofConsumer) }},
	{"STREAM.PEER.REMOVE", cluster.moveStream},
	{"STREAM.PEER.EVACUATE", cluster.moveStream},
	{"CONSUMER.PEER.REMOVE", cluster.moveConsumer},
	{"CONSUMER.PEER.EVACUATE", cluster.moveConsumer},
	{"ACCOUNT.STREAM.MOVE", cluster.moveStream},
	{"SERVER.EVACUATE", cluster.moveStream},
	{"STREAM.CANCEL_MOVE", cluster.cancelMove},
	{"ACCOUNT.STREAM.CANCEL_MOVE", cluster.cancelMove},
	{"ACCOUNT.PURGE", cluster.purge},
	{"META.LEADER.STEPDOWN", cluster.changeLeader},
	{"SERVER.REMOVE", cluster.removeServer},
	{"META.RESCUE", cluster.rescue},
}

// TestEffectsInCluster tries the rows that TestEffects leaves out.
func TestEffectsInCluster(t *testing.T) {
	servers := natstest.StartServers(t, natstest.Plan{
		Size:  3,
		Users: func() []natstest.Creds { return nil },
		Config: func(at natstest.Place, store string) string {
			return fmt.Sprintf(clusterConfig, at.Name, at.Address(), store)
		},
	})
	var tried []string
	for _, trial := range clusterTrials {
		r := jsmodel.Forms(trial.api)[0]
		tried = append(tried, r.Form)
		t.Run(r.API, func(t *testing.T) {
			to := strings.NewReplacer("*.*", "APP.S", "*", "APP").Replace(string(r.On("S", "C")))
			agree(t, "effects", names(trial.try(join(t, servers), to)), names(r.Effects))
		})
	}
	rows := slice.Map(slice.Filter(jsmodel.Requests, needsCluster), func(r *jsmodel.Request) string { return r.Form })
	agree(t, "rows with a trial", sorted.Set(tried), sorted.Set(rows))
	count(t, "rows", len(tried))
}

func join(t *testing.T, servers *natstest.Servers) cluster {
	var leader *natstest.Server
	natstest.Until(t, "a leader", func() bool {
		leader = slice.Find(servers.Embedded, (*natstest.Server).JetStreamIsLeader)
		return leader != nil
	})
	return cluster{login(t, leader, "app"), login(t, leader, "sys"), servers}
}

func login(t *testing.T, s *natstest.Server, user string) client {
	nc := natstest.Must(natstest.Dial(s.URL(), nats.UserInfo(user, "p")))(t)
	t.Cleanup(nc.Close)
	return client{nc, t}
}

// sender is the system account, unless the request is about the sender's own stream.
func (c cluster) sender(to string) client {
	if strings.HasPrefix(to, "$JS.API.STREAM.") || strings.HasPrefix(to, "$JS.API.CONSUMER.") {
		return c.client
	}
	return c.sys
}

func (c cluster) send(to, body string) jsmodel.Effect {
	return shown(c.sender(to).do(to, body).msg.Data)
}

func (c cluster) index(name string) int {
	return slices.IndexFunc(c.servers.Embedded, func(s *natstest.Server) bool { return s.Name() == name })
}

func ofStream(s scene) string { return s.stream.Cluster.Leader }

func ofConsumer(s scene) string { return s.consumer.Cluster.Leader }

// await returns the scene once it is at rest and meets a condition. Nobody answers during an election, so it asks again.
func (c cluster) await(done func(scene) bool) (now scene) {
	c.t.Helper()
	rests := func(to string, a *answer) bool {
		msg, err := c.Request(to, nil, 250*time.Millisecond)
		if err != nil {
			return false
		}
		must.OK(json.Unmarshal(msg.Data, a))
		lags := slices.ContainsFunc(a.Cluster.Replicas, func(p *server.PeerInfo) bool { return !p.Current })
		return a.Cluster.Leader != "" && a.Cluster.Desired == nil && !lags
	}
	natstest.Until(c.t, "the stream and its consumer settle", func() bool {
		now = scene{}
		return rests("$JS.API.STREAM.INFO.S", &now.stream) && rests("$JS.API.CONSUMER.INFO.S.C", &now.consumer) && done(now)
	})
	return now
}

func (c cluster) replicated(streams, consumers int) scene {
	c.setScene(fmt.Sprintf(`"storage": "file", "num_replicas": %d`, streams), fmt.Sprintf(`"num_replicas": %d`, consumers), "")
	return c.await(func(s scene) bool { return s.consumer.Delivered.Consumer == 1 })
}

// move sends a request, and waits for another leader.
func (c cluster) move(before scene, to, body string, leader func(scene) string) jsmodel.Effect {
	seen := c.send(to, body)
	after := c.await(func(s scene) bool { return leader(s) != leader(before) })
	return seen | jsmodel.Moves | changes(before, after)
}

func (c cluster) stepDown(to string, leader func(scene) string) jsmodel.Effect {
	return c.move(c.replicated(3, 3), to, "", leader)
}

// moveStream moves the only replica, because that is where messages could be lost.
func (c cluster) moveStream(to string) jsmodel.Effect {
	before := c.replicated(1, 1)
	body := encode(object{"peer": ofStream(before)})
	if strings.Contains(to, ".ACCOUNT.") {
		body = encode(object{"server": ofStream(before)})
	}
	return c.move(before, to, body, ofStream)
}

func (c cluster) moveConsumer(to string) jsmodel.Effect {
	before := c.replicated(3, 1)
	return c.move(before, to, encode(object{"peer": ofConsumer(before)}), ofConsumer)
}

// onFollower sets a scene on one server, which does not lead JetStream.
func (c cluster) onFollower() scene {
	now := c.replicated(1, 1)
	if ofStream(now) == c.ConnectedServerName() {
		c.send("$JS.API.ACCOUNT.STREAM.MOVE.APP.S", "{}")
	}
	return c.await(func(s scene) bool { return ofStream(s) != c.ConnectedServerName() })
}

// cancelMove cancels a move at once, after which the stream must stay. If the server says that none was under way, it begins another.
func (c cluster) cancelMove(to string) (seen jsmodel.Effect) {
	sender := c.sender(to) // an account may also move its own stream
	natstest.Until(c.t, "a move is caught under way", func() bool {
		before := c.replicated(1, 1)
		must.OK(sender.PublishRequest("$JS.API.ACCOUNT.STREAM.MOVE.APP.S", nats.NewInbox(), []byte("{}")))
		a := sender.ask(to, "")
		after := c.await(func(s scene) bool { return a.Error == nil || ofStream(s) != ofStream(before) })
		seen = when(ofStream(after) == ofStream(before), jsmodel.Moves) | shown(a.msg.Data) | changes(before, after)
		return a.Error == nil
	})
	return seen
}

func (c cluster) purge(to string) jsmodel.Effect {
	before := c.replicated(1, 1)
	seen := c.send(to, "")
	natstest.Until(c.t, "no server has the stream", func() bool {
		return !slices.ContainsFunc(c.servers.Embedded, func(s *natstest.Server) bool { return must.Get(s.Jsz(nil)).Streams > 0 })
	})
	return seen | changes(before, scene{})
}

func (c cluster) changeLeader(to string) jsmodel.Effect {
	before := c.replicated(1, 1)
	seen := c.send(to, "")
	natstest.Until(c.t, "another leader", func() bool {
		leader := slice.Find(c.servers.Embedded, (*natstest.Server).JetStreamIsLeader)
		return leader != nil && leader.Name() != c.ConnectedServerName()
	})
	c.servers.AwaitReady()
	return seen | jsmodel.Moves | changes(before, c.look())
}

func (c cluster) removeServer(to string) jsmodel.Effect {
	before := c.onFollower()
	defer c.servers.Stop(c.index(ofStream(before)))
	return c.move(before, to, encode(object{"peer": ofStream(before)}), ofStream)
}

// rescue leaves one follower, which can only become the leader with a lower quorum.
func (c cluster) rescue(to string) jsmodel.Effect {
	last := slice.Find(c.servers.Embedded, func(s *natstest.Server) bool { return s.Running() && !s.JetStreamIsLeader() })
	for i, s := range c.servers.Embedded {
		if s != last {
			c.servers.Stop(i)
		}
	}
	sys := login(c.t, last, "sys")
	natstest.Until(c.t, "the server misses its leader", func() bool { return sys.ask(to, `{"quorum_needed": 1}`).Error == nil })
	natstest.Until(c.t, "the last server leads", last.JetStreamIsLeader)
	return jsmodel.Moves
}
