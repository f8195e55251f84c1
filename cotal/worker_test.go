//go:build integration

package cotal_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestWorkerRefusesExpiredWork has a pool's owner of another library lease an item whose time is over (§13.9).
func TestWorkerRefusesExpiredWork(t *testing.T) {
	t.Parallel()
	s, ctx := cotaltest.New(t, cotaltest.Options{}), t.Context()
	s.Services()
	def := ep.Definition{Endpoint: "com.acme.ci", Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "job", Pool: "main"}}}}
	file := s.Endpoint(def)
	owner := cotaltest.Must(s.Connect(file).Serve(ctx, &def))(t)
	users := cotaltest.Must(creds.Parse(file))(t).Users
	u := users[slices.IndexFunc(users, func(u creds.User) bool { return strings.Contains(strings.Join(u.Publish, " "), ".ep.reply.") })]
	nc := cotaltest.Must(nats.Connect(s.URL, nats.UserJWTAndSeed(u.JWT, u.Seed), nats.Timeout(time.Minute)))(t)
	defer nc.Close()
	answers := make(chan any, 1)
	for _, command := range []string{ep.Describe, ep.LeaseWork} {
		cotaltest.Must(nc.QueueSubscribe("cotal.main.ep.one.com_acme_ci."+command+".>", "com_acme_ci", func(msg *nats.Msg) {
			var req ep.Request
			a, _ := ep.ParseAddress(msg.Subject)
			_ = ep.Unmarshal(msg.Data, &req)
			reply, _ := ep.Marshal(object{"v": 1, "id": req.ID, "ok": true, "data": <-answers})
			_ = nc.Publish(a.Reply(owner.Self), reply)
		}))(t)
	}
	cotaltest.OK(t, nc.Flush())
	worker := s.Agent("worker", granting(cotaltest.Grant(def, ep.LeaseWork, ep.CommitWork)))
	answers <- object{"endpoint": def.Endpoint, "clusterDigests": owner.Contract.Digests, "protocol": object{"v": 2}}
	e := cotaltest.Must(worker.Endpoint(ctx, def.Endpoint))(t)
	for left, want := range map[time.Duration]string{time.Hour: "ok", 0: "expired executed", -time.Hour: "expired executed"} {
		answers <- ep.Leased{Lease: ep.LeaseTuple{Pool: "main", Caller: worker.Self(), ID: "a", Attempt: 1, FencingToken: 1},
			LeaseDeadline: time.Now().Add(time.Minute).UnixMilli(),
			Item:          &ep.Item{V: 1, ID: "a", SourceSeq: 1, Caller: worker.Self(), Request: &ep.Request{}, WorkExpiry: time.Now().Add(left).UnixMilli()}}
		_, err := e.Lease(ctx, "main", 0)
		ends(t, "an item that expires in "+left.String(), err, want)
	}
}
