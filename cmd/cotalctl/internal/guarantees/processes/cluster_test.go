//go:build integration && unix

package processes

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// cluster is the stock servers of a space directory, with a shell in the folder above it.
type cluster struct {
	*rig.PlaneShell
	servers   []*natstest.Process
	processes map[string]*process   // by path
	bystander string                // the URL of a server that is never lost
	accounts  map[string]*nats.Conn // a stock client with all permissions for each account, by its key
	system    *nats.Conn            // may move the leader of JetStream
	pids      []int                 // of the servers, and of cotalctl

	needsEveryServer bool // for a takeover
}

func shellIn(t *testing.T, folder string) *rig.PlaneShell {
	return &rig.PlaneShell{LoginSite: &rig.LoginSite{T: t, Work: folder}}
}

func newCluster(t *testing.T, dir string, servers []*natstest.Process) *cluster {
	c := &cluster{PlaneShell: shellIn(t, filepath.Dir(dir)), servers: servers, processes: map[string]*process{}}
	c.bystander = servers[min(1, len(servers)-1)].URL()
	for _, s := range servers {
		c.pids = append(c.pids, s.PID())
	}
	c.accounts = map[string]*nats.Conn{}
	for _, user := range spaceservers.Users(t, natstest.Must(keydir.Open(dir))(t)) {
		claims := natstest.Must(jwt.DecodeUserClaims(user.JWT))(t)
		c.accounts[claims.IssuerAccount] = c.dial(user.Option())
	}
	return c
}

func (c *cluster) dial(login nats.Option) *nats.Conn {
	nc := natstest.Must(natstest.Dial(c.bystander, login))(c.T)
	c.Cleanup(nc.Close)
	return nc
}

// spawn starts cotalctl with the arguments, and shows its output if the test fails.
func (c *cluster) spawn(args string) rig.ShellJob {
	started := c.Start("cotalctl " + args)
	c.LogOnFailure(args, started)
	c.pids = append(c.pids, started.Process.Pid)
	return started
}

// add returns a new process with its balancer, and starts nothing.
func (c *cluster) add(path string) *process {
	c.processes[path] = &process{path: path, balancer: startBalancer(c.T, c.servers[0]), probes: map[string]string{}}
	return c.processes[path]
}

// launch starts the first copy of a process, and waits until its output matches ready.
func (c *cluster) launch(p *process, args, ready string) {
	command := strings.Trim(strings.Fields(args)[0], "'")
	p.another = func() rig.ShellJob {
		p.probes[command] = freeAddress(c.T)
		return c.spawn(args + " --metrics " + p.probes[command] + " --server " + p.balancer.url)
	}
	p.working = p.another()
	c.Await(ready, p.working.Output)
}

// eventually repeats a step of the setup, or a question to the servers. A request gets no answer while a leader changes.
func (c *cluster) eventually(try func(context.Context) error) {
	c.Helper()
	pace := time.Tick(pollEvery)
	natstest.Await(c, func() string {
		ctx, cancel := context.WithTimeout(c.Context(), requestWait)
		defer cancel()
		if err := try(ctx); err != nil {
			<-pace
			return err.Error()
		}
		return ""
	})
}

// placement returns the streams and consumers that the first server has, and who leads them.
func (c *cluster) placement() *server.JSInfo {
	return natstest.Must(c.servers[0].Jsz())(c.T)
}

// gatherLeaders makes the first server the leader of JetStream, and of every replicated stream and consumer.
func (c *cluster) gatherLeaders() {
	if c.system == nil {
		c.Run("cotalctl mint --repair servers -o repair.creds --timeout 1m --server " + c.bystander)
		c.system = c.dial(nats.UserCredentials(filepath.Join(c.Work, "repair.creds")))
	}
	first := c.servers[0].Name()
	request := fmt.Appendf(nil, `{"placement":{"preferred":%q}}`, first)
	pace := time.Tick(pollEvery)
	natstest.Await(c, func() (missing string) {
		move := func(nc *nats.Conn, leader, subject string) {
			if leader != first {
				missing = "the effect of " + subject
				c.OK(nc.PublishRequest("$JS.API."+subject, nc.NewInbox(), request))
			}
		}
		<-pace
		placed := c.placement()
		move(c.system, placed.Meta.Leader, "META.LEADER.STEPDOWN")
		for _, account := range placed.AccountDetails {
			for _, stream := range account.Streams {
				nc := c.accounts[account.Id]
				move(nc, stream.Cluster.Leader, "STREAM.LEADER.STEPDOWN."+stream.Name)
				for _, consumer := range stream.Consumer {
					move(nc, consumer.Cluster.Leader, "CONSUMER.LEADER.STEPDOWN."+stream.Name+"."+consumer.Name)
				}
			}
		}
		return missing
	})
}

// removePeer does what nats server cluster peer-remove does.
func (c *cluster) removePeer(name string) {
	c.eventually(func(ctx context.Context) error {
		reply, err := c.system.RequestWithContext(ctx, "$JS.API.SERVER.REMOVE", fmt.Appendf(nil, `{"peer":%q}`, name))
		if err != nil {
			return err
		}
		return jsapi.Refusal(reply.Data)
	})
}

// messagesOf returns a function that lists the subject and data of each message in a stream. It asks the leader for one after another,
// because a new consumer might be placed on the silent server.
func (c *cluster) messagesOf(stream string) func() []string {
	nc := c.accountOf(stream)
	return func() (messages []string) {
		next := uint64(1)
		c.eventually(func(ctx context.Context) error {
			for {
				query := fmt.Appendf(nil, `{"seq":%d,"next_by_subj":">"}`, next)
				reply, err := nc.RequestWithContext(ctx, "$JS.API.STREAM.MSG.GET."+stream, query)
				if err != nil {
					return err
				}
				var answer server.JSApiMsgGetResponse
				c.OK(json.Unmarshal(reply.Data, &answer))
				if server.IsNatsErr(answer.ToError(), server.JSNoMessageFoundErr) {
					return nil
				} else if answer.Error != nil {
					return answer.Error
				}
				messages = append(messages, answer.Message.Subject+" "+string(answer.Message.Data))
				next = answer.Message.Sequence + 1
			}
		})
		return messages
	}
}

func (c *cluster) accountOf(stream string) *nats.Conn {
	for _, account := range c.placement().AccountDetails {
		if slices.ContainsFunc(account.Streams, func(s server.StreamDetail) bool { return s.Name == stream }) {
			return c.accounts[account.Id]
		}
	}
	c.Fatalf("the first server has no replica of %s", stream)
	return nil
}
