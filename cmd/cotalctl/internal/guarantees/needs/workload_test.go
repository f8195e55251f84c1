//go:build integration

package needs

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/services/manager"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/programs"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const endpoint = "com.acme.ci"

var (
	served = ep.Definition{Endpoint: endpoint, Commands: []ep.CommandDefinition{
		{Declaration: ep.Declaration{Name: "build", Action: true}},
		{Declaration: ep.Declaration{Name: "note", Class: wire.ClassJournal}},
		{Declaration: ep.Declaration{Name: "job", Pool: "jobs"}},
	}}

	// virtual gets no work, so the manager only watches its pool.
	virtual = ep.Definition{Endpoint: "com.acme.idle", Policy: ep.Policy{Mode: ep.OnDemand, Capacity: 8},
		Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "job", Pool: "jobs"}}}}
)

// member returns the parameters of an agent with every kind of durable.
func member() params {
	return params{"reads": "mediated", "role": "coder", "allowSubscribe": []any{"team"}, "allowPublish": []any{"team"},
		"capabilities": []any{cotaltest.Grant(served)},
		"readers": []any{
			params{"dec": params{"endpoint": endpoint}},
			params{"goal": params{"endpoint": endpoint}},
			params{"events": params{"endpoint": endpoint, "gid": "g", "n": "0", "topic": "c.>"}},
			params{"progress": params{"endpoint": endpoint, "gid": "g", "n": "1"}},
			params{"record": params{"gid": "g", "n": "0", "subtree": "contracts.>"}}, // the evaluator traces only this subtree to its row
		}}
}

// work gives each process every kind of work.
func (s *site) work() {
	s.provisionHolders()
	instance := s.register(served)
	s.register(virtual)
	ann := s.agent("ann", member())
	stop := s.startServices() // without programs, whose takeovers would change the accounts while the doctor compares them
	s.command(needs.Doctor, "doctor", "--active")
	must(ann.Join(s.ctx, "team"))(s.t) // the next services write it to the feed at once
	stop()
	s.startServices(
		programs.Program{Program: manager.Program{Name: "idle", Endpoint: virtual.Endpoint, Instance: "first", Idle: time.Hour}},
		programs.Program{Program: manager.Program{Name: "echo", Max: 1}, Command: []string{"cat"}, Run: "self"})

	s.chat(ann)
	s.submit(ann, instance)
	s.read(ann)
	s.registerHandle(ann)
	s.callManager()
	s.dropUnreadMessages()
	s.flood(s.agent("boss", nil), "TASK", wire.CotalMessage{ToService: "nobody"})
	s.leaveWork(ann.Self())
	s.logIn(ann)
	s.retire(ann.Self())
	must(api.RemoveEndpoint.Call(s.ctx, s.operator, api.InstanceName{Endpoint: endpoint}))(s.t)
}

// runOutOfRoom gives the plane the work of a space that is full.
func (s *site) runOutOfRoom() {
	s.command(needs.Provisioner, "provision", "space", "second") // the server has not got this account yet
	s.floodPosts()
	s.spendReserve()
}

func (s *site) provisionHolders() {
	p := member()
	p["role"] = "tester"
	p["owner"] = "local"
	p["actor"] = "byhand"
	p["uid"] = strings.Repeat("a", 26)
	file := rig.KeptFile(s.t, "agent.json", rig.AsJSON(s.t, p))
	for _, verb := range []string{"provision", "deprovision"} {
		s.command(needs.Provisioner, verb, "principal", "-f", file)
		s.command(needs.Provisioner, verb, "endpoint", "-f", rig.ServeFile)
	}
	s.command(needs.Provisioner, "provision", "space", "main", "--max-age", "30d", "--force")
}

func (s *site) register(def ep.Definition) api.Outcome {
	return must(api.AddEndpoint.Call(s.ctx, s.operator, api.Registration{Definition: def, Instance: "first", Creds: true}))(s.t).Outcome
}

// floodPosts needs a space without services and without a stated bound. Otherwise they or the broker would trim INBOX.
func (s *site) floodPosts() {
	poster := s.agent("poster", params{"allowPublish": []any{"noise"}})
	post := wire.CotalMessage{Channel: "noise"}
	s.flood(poster, "CHAT", post)
	reader := &store.Durable{Conn: s.dial("inspector", "space", nil), Stream: name.Stream("INBOX"), Name: "reader"}
	natstest.Until(s.t, "the plane to trim INBOX", func() bool {
		s.push(poster, "CHAT", post, 1) // earlier posts may have been dropped before INBOX copied them
		return must(reader.Info(s.ctx))(s.t).Delivered.Consumer > 0
	})
}

func (s *site) chat(ann agent) {
	t := s.t
	bob := s.agent("bob", params{"allowSubscribe": []any{"team"}, "allowPublish": []any{"team"}})
	natstest.OK(t, ann.SetStatus(s.ctx, cotal.Working, "testing"))
	must(bob.Join(s.ctx, "team"))(t)
	natstest.OK(t, bob.Send(s.ctx, cotal.Channel("team"), "post", cotal.Mention("ann")))
	s.receive(ann, "post")
	natstest.OK(t, bob.Send(s.ctx, cotal.Peer(ann.Self().ID), "direct"))
	s.receive(ann, "direct")
	natstest.OK(t, bob.Send(s.ctx, cotal.Role("coder"), "task"))
	natstest.OK(t, bob.Leave(s.ctx, "team"))
}

// submit runs an effect, a job and an action whose checkpoint expires. Then it submits a job that no instance takes.
func (s *site) submit(ann agent, instance api.Outcome) {
	t := s.t
	service := must(s.connect(instance).Serve(s.ctx, &served))(t)
	done := func(context.Context, *cotal.Request) (any, error) { return nil, nil }
	service.Handle("note", done)
	service.Handle("job", done)
	service.Handle("build", func(ctx context.Context, r *cotal.Request) (any, error) {
		c, err := r.Checkpoint(ctx, "approval", time.Hour)
		if err != nil {
			return nil, err
		}
		if err := c.Extend(ctx, 200*time.Millisecond); err != nil {
			return nil, err
		}
		return c.Wait(ctx)
	})
	stop := cotaltest.Run(t, service)
	e := must(ann.Endpoint(s.ctx, endpoint))(t)
	var ends []ep.State
	for _, command := range []string{"note", "job", "build"} {
		submission := must(e.Submit(s.ctx, command, nil))(t)
		ends = append(ends, must(submission.Wait(s.ctx))(t).State)
	}
	equal(t, "how the work has ended", []ep.State{"succeeded", "succeeded", "expired"}, ends)
	must(service.Migrate(s.ctx, "first", []string{"a"}))(t)
	natstest.OK(t, stop())
	for range 2 { // the repetition makes the canonicalizer look into the pool
		must(e.Submit(s.ctx, "job", nil, cotal.ID("left")))(t)
	}
}

func (s *site) read(ann agent) {
	for _, of := range []string{ep.OfTasks, ep.OfDecisions, ep.OfResults, ep.OfEvents, ep.OfRecord, ep.OfRoster, ep.OfChannels, ep.OfPeers, ep.OfWaiting} {
		must(ann.Read(s.ctx, ep.Query{Of: of}))(s.t)
	}
	must(ann.Read(s.ctx, ep.Query{Of: ep.OfChannels, Name: "team"}))(s.t)
	must(ann.Read(s.ctx, ep.Query{Of: ep.OfChannel, Name: "team"}))(s.t)
}

func (s *site) registerHandle(ann agent) {
	t := s.t
	key := must(nkeys.CreateUser())(t)
	anchor := rig.AsJSON(t, params{"keyId": "acme", "publicKey": must(key.PublicKey())(t), "owner": ann.Self().ID, "roles": []any{"handles"},
		"scope":     params{"handles": []any{params{"endpoint": endpoint, "commands": []any{params{"name": "note"}}}}},
		"validFrom": time.Now().Add(-time.Hour).UnixMilli(), "validTo": time.Now().Add(time.Hour).UnixMilli()})
	must(api.AddSigner.Call(s.ctx, s.operator, json.RawMessage(anchor)))(t)
	issuer := cotal.Issuer{Space: string(name), KeyID: "acme", Key: key}
	grant := wire.HandleGrant{Endpoint: endpoint, Commands: []wire.HandleCommand{{Name: "note"}}}
	chain := must(issuer.Issue(cotal.Terms{Holder: ann.Self(), Grants: []wire.HandleGrant{grant}, For: 10 * time.Minute}))(t)
	natstest.OK(t, ann.RegisterHandle(s.ctx, chain))
}

// callManager starts a program and talks to it.
func (s *site) callManager() {
	t := s.t
	lead := s.agent("lead", params{"capabilities": []any{cotaltest.Grant(ep.ManagerDefinition())}})
	e := must(lead.Endpoint(s.ctx, ep.Manager))(t)
	must(e.Submit(s.ctx, ep.StartCommand, ep.Spawn{Program: "echo", Actor: "echo"}))(t)
	var terminal *session.Session
	natstest.Until(t, "a session with the program", func() bool {
		var list ep.Processes
		natstest.OK(t, e.Call(s.ctx, ep.ListCommand, nil, &list))
		for _, p := range list.Processes {
			if p.Target.Actor == "echo" {
				terminal, _ = e.Session(s.ctx, ep.AttachCommand, nil, cotal.Target(ep.Owner, p.Target)) // it is listed before it runs
			}
		}
		return terminal != nil
	})
	natstest.OK(t, terminal.Send(session.Frame{Kind: session.Ready}))
	natstest.OK(t, terminal.Send(session.Frame{Kind: session.Data, Data: []byte("hello\n")}))
	must(terminal.Receive(s.ctx))(t)
}

// leaveWork stores what services leave behind that are killed amid work for a target. Its retirement has to finish each piece.
func (s *site) leaveWork(target ep.Caller) {
	nc := s.dial("admission-mediator", "authority", params{"endpoint": endpoint})
	records := store.Bucket(nc, name.Bucket("records"))
	put := func(in store.Store, key string, value any) {
		must(in.Create(s.ctx, key, must(ep.Marshal(value))(s.t)))(s.t)
	}
	work := ep.Work{Space: name, Endpoint: endpoint, Caller: target, ID: "commit"}
	put(records, work.ObligationKey(target.UID), ep.Obligation{State: ep.Accepted, OpID: "x", MappingRevision: 1, PolicyRevision: 1,
		Decision: ep.BySelf, CommitKey: "cp.com_acme_ci.left.status", CommitBaseRevision: new(uint64),
		CommitValue: ep.CommitValue{Enc: "b64u", Bytes: "e30"}, CommitDigest: ep.Digest([]byte("{}"))})

	for _, work.ID = range []string{"undecided", "effect", "job"} {
		d := ep.Decision{V: 1, ID: work.ID, Decision: ep.Accepted, Fingerprint: ep.Digest([]byte(work.ID)), Caller: target, SourceSeq: 1,
			Request: &ep.Request{ID: work.ID}, Target: new(target.Target()), Route: ep.Effects}
		row := ep.Obligation{State: ep.Provisional, OpID: "x", MappingRevision: 1, Decision: ep.ByFact, Fingerprint: d.Fingerprint, SourceSeq: 1}
		if work.ID == "job" {
			d.Route = "pool.jobs"
			d.WorkExpiry = time.Now().Add(time.Hour).UnixMilli()
			row.PolicyRevision = 1
		}
		row.Route = d.Route
		put(records, work.ObligationKey(target.UID), row)
		if work.ID != "undecided" {
			put(store.Stream(nc, name.Stream("EPF")), work.Fact("dec"), d)
		}
	}
}

// logIn connects through the callout. Only the evictor can close such a connection.
func (s *site) logIn(a agent) {
	client := must(api.Holder(s.plane.URL(), a.secret, nil))(s.t)
	_, options := must(api.Exchange.Call(s.ctx, client, api.Login{}))(s.t).Login()
	natstest.Until(s.t, "a login", func() bool { // on a busy machine, the server's auth timeout can end a valid one
		nc, err := nats.Connect(s.url, append(options, nats.NoReconnect())...)
		s.t.Cleanup(nc.Close)
		return err == nil
	})
}

// retire asks on the rail, as a manager does, and then purges what the principal has left.
func (s *site) retire(who ep.Caller) {
	t := s.t
	by := must(api.JoinServices.Call(s.ctx, s.operator, api.Done{}))(t)
	p := who.Principal()
	nc := s.dial("retirement-requester", "", params{"owner": "local", "actor": "manager", "uid": by.Instance,
		"tOwner": p.Owner, "tActor": p.Actor, "tUid": who.UID})
	caller := ep.Join("local.manager", by.Instance, strings.Repeat("n", 26))
	replies := must(nc.SubscribeSync(name.Subject("ep.reply.auth.*.*", caller)))(t)
	request := rig.AsJSON(t, params{"id": "r", "op": "retire-lifecycle",
		"args": params{"opId": "despawn", "serveEndpoint": ep.Manager, "serveInstanceId": by.Instance, "serveEpoch": by.Epoch}})
	natstest.OK(t, nc.Publish(name.Subject("ep.one.auth.retire-lifecycle.handle", who.ID, who.UID, caller), []byte(request)))
	equal(t, "the reply", `{"id":"r","ok":true,"data":{"retired":true}}`, string(must(replies.NextMsgWithContext(s.ctx))(t).Data))
	purged := must(api.Purge.Call(s.ctx, s.operator, api.Operation{Who: api.Who{Name: who.ID}}))(t)
	equal(t, "cancelled submissions", 1, purged.Submissions)
}

// spendReserve fills the server's store, and retires a principal all the same.
func (s *site) spendReserve() {
	journal := store.Stream(s.dial("run-driver", "authority", params{"runId": "large", "takeoverId": strings.Repeat("t", 26)}), name.Stream("WFJ"))
	for size := 256 << 10; size > 0; {
		_, err := journal.Append(s.ctx, name.Subject("wfj.large"), make([]byte, size), nil)
		if store.IsFull(err) {
			size /= 8
		} else {
			natstest.OK(s.t, err)
		}
	}
	must(api.Retire.Call(s.ctx, s.operator, api.Operation{Who: api.Who{Name: "poster"}}))(s.t)
}
