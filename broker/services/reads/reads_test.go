//go:build integration

package reads_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/reads"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

var ok = cotaltest.OK

type params = map[string]any

func definition(endpoint string) ep.Definition {
	return ep.Definition{Endpoint: endpoint, Commands: []ep.CommandDefinition{
		{Declaration: ep.Declaration{Name: "build", Class: "journal", Action: true}}, {Declaration: ep.Declaration{Name: "status"}}}}
}

// world has the endpoints com.a and com.b, an instance of each, and alice, who may call com.a.
type world struct {
	*cotaltest.Space
	files     map[string][]byte
	conns     map[string]*cotal.Conn
	expand    *strings.Replacer
	authority map[string]*nats.Conn
}

func newWorld(t *testing.T, topology string) *world {
	w := &world{Space: cotaltest.New(t, cotaltest.Options{Topology: topology}), conns: map[string]*cotal.Conn{}, authority: map[string]*nats.Conn{}}
	w.Services(reads.Start)
	reader := func(kind string, fields params) any { return params{kind: fields} }
	w.files = map[string][]byte{"a": w.Endpoint(definition("com.a")), "b": w.Endpoint(definition("com.b")), "bob": w.Activate("bob", nil),
		"alice": w.Activate("alice", params{"reads": "mediated", "allowSubscribe": []any{"team.a"},
			"capabilities": []any{cotaltest.Grant(definition("com.a"), "build")},
			"readers": []any{reader("dec", params{"endpoint": "com.a"}), reader("dec", params{"endpoint": "com.b"}), reader("goal", params{"endpoint": "com.a"}),
				reader("events", params{"endpoint": "com.a", "gid": "g", "n": "0", "topic": "c.>"}),
				reader("progress", params{"endpoint": "com.a", "gid": "g", "n": "1"}),
				reader("record", params{"gid": "g", "n": "0", "subtree": "cp.com_b.>"})}})}
	var names []string
	for name, file := range w.files {
		w.conns[name] = w.Connect(file)
		names = append(names, "{"+name+"}", w.conns[name].Self().Tokens(), "{"+name+".id}", w.conns[name].Self().ID)
	}
	w.expand = strings.NewReplacer(names...)
	return w
}

// put stores a record, or a fact whose name begins with its endpoint, using the login that normally writes it.
func (w *world) put(t *testing.T, name, data string) {
	t.Helper()
	tokens, profile := strings.Split(w.expand.Replace(name), "."), "commit"
	subject, endpoint := "$KV.cotal_records_main."+ep.Join(tokens...), tokens[1]
	if strings.HasPrefix(name, "com_") {
		if subject, endpoint = "cotal.main.epf."+ep.Join(tokens...), tokens[0]; tokens[1] == "dec" {
			profile = "canonicalizer"
		}
	}
	if w.authority[profile+endpoint] == nil {
		w.authority[profile+endpoint] = w.Dial(profile, "authority", params{"endpoint": ep.Name(endpoint)})
	}
	ctx, cancel := context.WithTimeout(t.Context(), natstest.Patience)
	defer cancel()
	ok(t, store.Request(ctx, w.authority[profile+endpoint], &nats.Msg{Subject: subject, Data: []byte(data)}, nil))
}

// read returns the data of the items, or the code of the refusal.
func (w *world) read(t *testing.T, who string, q ep.Query) (string, ep.Page) {
	q.Name = w.expand.Replace(q.Name)
	page, err := w.conns[who].Read(t.Context(), q)
	if err != nil {
		return string(ep.CodeOf(err)), page
	}
	var items []string
	for _, item := range page.Items {
		items = append(items, string(item.Data))
	}
	return strings.Join(items, " "), page
}

func TestReads(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "split")
	for i, name := range []string{"com_a.dec.{alice}.r", "com_a.dec.{bob}.r", "com_b.dec.{alice}.r", "com_a.goal.{alice}.g.result",
		"com_a.eff.{alice}.r", "com_a.wrk.p.{alice}.r", "com_a.receipt.{alice}.r.1", "com_a.cp.t", "goal.com_a.{alice}.g.spec", "cp.com_b.t.status"} {
		w.put(t, name, fmt.Sprint(i))
	}
	w.put(t, "cp.com_a.t.spec", string(cotaltest.Must(ep.Marshal(params{"caller": w.conns["alice"].Self()}))(t)))
	t.Run("who may read what", func(t *testing.T) { testAccess(t, w) })
	t.Run("durables", func(t *testing.T) { testDurables(t, w) })
	t.Run("pages and waits", func(t *testing.T) { testPages(t, w) })
	t.Run("the answer goes to the caller", func(t *testing.T) { testReply(t, w) })
	t.Run("the row decides", func(t *testing.T) { testRow(t, w) })
}

func testAccess(t *testing.T, w *world) {
	const denied, bad, some = "permission-denied", "bad-request", "{"
	for _, c := range []struct{ who, of, name, want string }{
		{"alice", "decisions", "com_a.dec.{alice}.r", "0"}, {"alice", "decisions", "*.dec.{alice}.>", "0 2"},
		{"alice", "decisions", "com_a.dec.{alice}.none", ""}, {"alice", "decisions", "com_a.dec.{bob}.r", denied},
		{"alice", "decisions", "com_a.dec.{alice.id}.*.r", denied}, {"alice", "decisions", "com_a.>", denied},
		{"alice", "results", "com_a.goal.{alice}.g.result", "3"}, {"alice", "results", "com_a.eff.{alice}.r", "4"},
		{"alice", "results", "com_a.wrk.p.{alice}.r", "5"}, {"alice", "results", "com_a.receipt.{alice}.r.*", "6"},
		{"alice", "results", "com_a.cp.t", "7"}, {"bob", "results", "com_a.cp.t", denied}, {"alice", "results", "com_a.cp.*", denied},
		{"alice", "record", "goal.com_a.{alice}.g.spec", "8"}, {"bob", "record", "goal.com_a.{alice}.g.spec", denied},
		{"alice", "record", "cp.com_a.t.spec", some}, {"bob", "record", "cp.com_a.t.spec", denied},
		{"alice", "record", "cp.com_b.t.status", "9"}, {"bob", "record", "svc.com_a.*.spec", some}, {"bob", "record", "signer.*.spec", some},
		{"bob", "record", "handle.k.h.status", ""}, {"bob", "record", "handle.k.h.spec", denied},

		{"a", "decisions", "com_a.dec.>", "0 1"}, {"b", "decisions", "com_a.dec.>", denied}, {"b", "decisions", "*.dec.>", denied},
		{"b", "results", "com_a.cp.t", denied}, {"a", "record", "goal.com_a.>", "8"}, {"b", "record", "goal.com_a.>", denied},
		{"b", "record", "goal.*.>", denied}, {"b", "record", "cp.com_a.t.spec", denied}, {"a", "record", "svc.com_a.*.spec", some},
		{"b", "record", "svc.com_a.*.spec", denied}, {"b", "record", "svc.>", denied}, {"a", "record", "govern.com_a", denied},
		{"a", "record", "policy.com_a.>", denied}, {"a", "record", "oblig.com_a.>", denied}, {"a", "record", "uid.*", denied},
		{"a", "record", "frontier.*", denied}, {"a", "record", "lifecycle.{a.id}", denied}, {"a", "record", "*.com_a", denied},

		{"bob", "mapping", "{bob.id}", some}, {"bob", "mapping", "{alice.id}", denied}, {"a", "mapping", "{alice.id}", some},
		{"a", "mapping", "*.*", bad}, {"bob", "artifact", ep.Digest(nil), ""}, {"bob", "artifact", ">", bad},
		{"a", "grants", "{alice}", `{"commands":["build"`}, {"b", "grants", "{alice}", `{"commands":[]}`}, {"bob", "grants", "{alice}", denied},
		{"a", "grants", "x", bad}, {"alice", "grants", "", `{"allowSubscribe":["team.a"]`},

		{"alice", "channel", "team.a", ""}, {"alice", "channel", "team.a.b", denied}, {"alice", "channel", "team.>", denied},
		{"bob", "channels", "", `{"deliveryClass":"durable"}`}, {"bob", "channels", "any", `{"replay":true,"deliveryClass":"durable","frontier":0}`},
		{"bob", "tasks", "", denied}, {"bob", "events", "", denied}, {"bob", "direct", "x", bad}, {"bob", "auth", "", bad},
		{"bob", "record", ">", bad}, {"bob", "record", "svc.>.x", bad}, {"bob", "record", "svc.a b", bad},
	} {
		got, _ := w.read(t, c.who, ep.Query{Of: c.of, Name: c.name})
		if got != c.want && !(strings.HasPrefix(c.want, some) && strings.HasPrefix(got, c.want)) {
			t.Errorf("%s reads %s %s: got %.200q, want %q", c.who, c.of, c.name, got, c.want)
		}
	}
}

func testDurables(t *testing.T, w *world) {
	instance := cotaltest.Must(creds.Parse(w.files["a"]))(t).Users[1].Tag("instance")
	events := store.Stream(w.Dial("endpoint-serve", "space", params{"endpoint": "com.a", "instance": instance, "epoch": "1",
		"commands": []any{params{"name": "status", "class": "ephemeral"}}}), "EPE_main")
	for topic, data := range map[string]string{"ev.c.e": "1", "ev.other.e": "0", "goal.{alice}.g.progress": "2", "goal.{bob}.g.progress": "0"} {
		cotaltest.Must(events.Append(t.Context(), "cotal.main.epe.com_a."+instance+".1."+w.expand.Replace(topic), []byte(data), nil))(t)
	}
	for of, want := range map[string][]string{"decisions": {"0", "2"}, "results": {"3"}, "events": {"1", "2"}, "record": {"9"}} {
		take := func() (receipts []string) {
			var got []string
			for range want {
				data, page := w.read(t, "alice", ep.Query{Of: of, Max: 1, WaitMs: 10_000})
				if got = append(got, data); len(page.Items) == 1 {
					receipts = append(receipts, page.Items[0].Receipt)
				}
			}
			if diff := cmp.Diff(want, slices.Sorted(slices.Values(got))); diff != "" {
				t.Errorf("%s: %s", of, diff)
			}
			return receipts
		}
		take()
		w.read(t, "alice", ep.Query{Of: of, Release: true})
		receipts := take()
		if got, _ := w.read(t, "alice", ep.Query{Of: "direct", Ack: receipts}); got != "bad-request" {
			t.Errorf("the receipts of another read: got %q", got)
		}
		if got, _ := w.read(t, "alice", ep.Query{Of: of, Ack: receipts, Release: true, Max: 9}); got != "" {
			t.Errorf("%s after the acknowledgement: got %q", of, got)
		}
	}
}

func testPages(t *testing.T, w *world) {
	large := `"` + strings.Repeat("x", int(w.authority["commitcom_a"].MaxPayload())-2) + `"`
	for i, data := range []string{"1", "junk", large, "2", "3", "4"} {
		w.put(t, fmt.Sprint("goal.com_a.{bob}.g", i, ".spec"), data)
	}
	var pages []string
	for q := (ep.Query{Of: "record", Name: "goal.com_a.{bob}.>", Max: 2}); len(pages) == 0 || q.After != 0; {
		data, page := w.read(t, "bob", q)
		pages, q.After = append(pages, strings.Replace(data, large, "large", 1)), page.Next
	}
	if diff := cmp.Diff([]string{"1", "large", "2 3", "4"}, pages); diff != "" {
		t.Errorf("%.500s", diff)
	}
	waited := make(chan string)
	go func() {
		got, _ := w.read(t, "bob", ep.Query{Of: "results", Name: "com_a.eff.{bob}.late", WaitMs: 14_000})
		waited <- got
	}()
	if got, _ := w.read(t, "bob", ep.Query{Of: "results", Name: "com_a.eff.{bob}.late", WaitMs: 600}); got != "" {
		t.Errorf("before it exists: got %q", got)
	}
	if w.put(t, "com_a.eff.{bob}.late", "5"); <-waited != "5" {
		t.Error("the wait has missed the fact")
	}
}

func testReply(t *testing.T, w *world) {
	bob, heard := w.Caller(w.conns["bob"].Self()), make(chan *nats.Msg, 2)
	a, _, body, err := bob.Prepare(rail.Call{Op: ep.DeliveryContract().Commands[ep.ReadCommand].Op(ep.Delivery), Mode: ep.Self,
		Args: ep.Query{Of: ep.OfGrants}}, time.Minute)
	ok(t, err)
	elsewhere := bob.Conn.NewInbox()
	for _, subject := range []string{a.Replies(), elsewhere} {
		cotaltest.Must(bob.Conn.ChanSubscribe(subject, heard))(t)
	}
	ok(t, bob.Conn.PublishRequest(a.Subject(), elsewhere, body))
	first := <-heard
	ok(t, bob.Ask(t.Context(), ep.ReadCommand, ep.Query{Of: ep.OfGrants}, nil)) // this answer arrives after any earlier one
	if _, own := a.Responder(first.Subject); !own || len(heard) > 0 {
		t.Errorf("got an answer on %s, and %d more", first.Subject, len(heard))
	}
}

func testRow(t *testing.T, w *world) {
	acls, bob := store.Bucket(w.Dial("provisioner", "authority", nil), "cotal_acl_main"), w.conns["bob"].Self()
	cotaltest.Must(acls.Append(t.Context(), bob.Dash(), []byte(`{"allowSubscribe":[]}`), nil))(t)
	if _, err := w.conns["bob"].Endpoint(t.Context(), "com.a"); err != nil {
		t.Errorf("with a row from before capabilities: %v", err)
	}
	cotaltest.Must(acls.Append(t.Context(), bob.Dash(), nil, nats.Header{"KV-Operation": {"DEL"}}))(t)
	if got, _ := w.read(t, "bob", ep.Query{Of: "roster"}); got != "permission-denied" {
		t.Errorf("without a row: got %q", got)
	}
	// A lifecycle that has an ACL row but is no longer current.
	stale := ep.Caller{ID: bob.ID, UID: strings.Repeat("a", 26)}
	cotaltest.Must(acls.Append(t.Context(), stale.Dash(), []byte(`{}`), nil))(t)
	if err := w.Caller(stale).Ask(t.Context(), ep.ReadCommand, ep.Query{Of: "roster"}, nil); ep.CodeOf(err) != ep.Expired {
		t.Errorf("a stale lifecycle: got %v", err)
	}
}

// TestNoRawReads sends each JetStream read of facts and records with each user of an endpoint's file.
func TestNoRawReads(t *testing.T) {
	t.Parallel()
	for _, topology := range []string{"split", "single"} {
		s, answered := cotaltest.New(t, cotaltest.Options{Topology: topology}), 0
		s.Endpoint(definition("com.a"))
		requests := []string{"CONSUMER.MSG.NEXT.EPF_main.eff_com_a", "CONSUMER.INFO.EPF_main.eff_com_a"}
		for stream, subject := range map[string]string{"EPF_main": "cotal.main.epf.com_a.>", "KV_cotal_records_main": "$KV.cotal_records_main.goal.com_a.>"} {
			requests = append(requests, "STREAM.MSG.GET."+stream, "DIRECT.GET."+stream, "DIRECT.GET."+stream+"."+subject, "STREAM.SNAPSHOT."+stream,
				"CONSUMER.CREATE."+stream, "CONSUMER.CREATE."+stream+".eff_com_b", "CONSUMER.CREATE."+stream+".eff_com_b."+subject,
				"CONSUMER.DURABLE.CREATE."+stream+".eff_com_b")
		}
		for _, u := range cotaltest.Must(creds.Parse(s.Endpoint(definition("com.b"))))(t).Users {
			nc := cotaltest.Must(natstest.Dial(s.URL, nats.UserJWTAndSeed(u.JWT, u.Seed), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})))(t)
			defer nc.Close()
			refused := func(request string) bool {
				ok(t, errors.Join(nc.Publish("$JS.API."+request, nil), nc.Flush()))
				return strings.HasSuffix(fmt.Sprint(nc.LastError()), `"$JS.API.`+request+`"`)
			}
			if i := slices.IndexFunc(requests, func(request string) bool { return !refused(request) }); i >= 0 {
				t.Errorf("%s: %s may send %s", topology, u.Tag("profile"), requests[i])
			} else if !refused("CONSUMER.INFO.EPF_main.eff_com_b") {
				answered++
			}
		}
		if answered != 1 {
			t.Errorf("%s: %d users may bind the endpoint's own durable, want 1", topology, answered)
		}
	}
}

func TestLogins(t *testing.T) {
	t.Parallel()
	s := cotaltest.New(t, cotaltest.Options{})
	env, opened := s.Env(), atomic.Int64{}
	connect := env.Connect
	env.Connect = func(ctx context.Context, l duty.Login) (*nats.Conn, error) {
		if l.Params["callers"] != nil {
			defer opened.Add(1)
		}
		return connect(ctx, l)
	}
	stop := s.ServicesIn(env, reads.StartWithOneLogin)
	alice, bob := s.Agent("alice", nil), s.Agent("bob", nil)
	for _, c := range []*cotal.Conn{alice, alice, bob} {
		cotaltest.Must(c.Read(t.Context(), ep.Query{Of: ep.OfDirect}))(t)
	}
	if n := opened.Load(); n != 2 {
		t.Errorf("got %d logins, want one for each caller", n)
	}
	waited := make(chan error)
	go func() { _, err := alice.Read(t.Context(), ep.Query{Of: ep.OfDirect, WaitMs: 14_000}); waited <- err }()
	cotaltest.Await(t, "the login of the read that waits", func() bool { return opened.Load() == 3 })
	if _, err := bob.Read(t.Context(), ep.Query{Of: ep.OfDirect}); ep.CodeOf(err) != ep.ResourceExhausted {
		t.Errorf("at the limit: got %v", err)
	}
	if stop(); ep.CodeOf(<-waited) != ep.Unavailable {
		t.Error("a copy that stops has left a read waiting")
	}
}
