package checks_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Answers to other accounts travel on _R_.>, where a grant can read or forge them.
func TestServiceAnswersAreHeardAndForged(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	b.s.UpdateAccount(t, b.s.Account, func(c *jwt.AccountClaims) {
		c.Exports.Add(&jwt.Export{Name: "svc", Subject: "svc.>", Type: jwt.Service})
	})
	other := b.s.NewAccount(t, "OTHER", func(c *jwt.AccountClaims) {
		c.Imports.Add(&jwt.Import{Name: "svc", Account: b.s.Account.PublicKey(), Subject: "svc.>", Type: jwt.Service})
	})
	asker := b.s.Connect(t, other.User(t, jwt.Permissions{}))
	answers := func(subject string, do func(reply string)) {
		if _, err := b.nc.Subscribe(subject, func(m *nats.Msg) { do(m.Reply) }); err != nil || b.nc.Flush() != nil {
			t.Fatal(err)
		}
	}
	spy, own := b.subscriber("_R_.>"), b.subscriber("svc.status")
	spy.fires("A034", true)
	own.fires("A034", false)
	own.deaf("_R_.>")
	answers("svc.honest", func(reply string) { _ = b.nc.Publish(reply, []byte("to the asker alone")) })
	if m, err := asker.RequestWithContext(t.Context(), "svc.honest", nil); err != nil || string(m.Data) != "to the asker alone" {
		t.Fatalf("positive control: got %v, %v", m, err)
	}
	spy.hears(func(m natstest.Msg) bool { return m.Data == "to the asker alone" })

	forger, honest := b.publisher("_R_.>"), b.publisher("svc.other")
	forger.fires("A034", true)
	honest.fires("A034", false)
	learned := make(chan string, 1)
	answers("svc.silent", func(reply string) { learned <- reply })
	got := make(chan string, 1)
	go func() {
		m, err := asker.RequestWithContext(t.Context(), "svc.silent", nil)
		if err != nil {
			got <- err.Error()
			return
		}
		got <- string(m.Data)
	}()
	reply := <-learned
	honest.refused(reply)
	forger.raw.Do(natstest.PubOp(reply, "", "forged"))
	if text := <-got; text != "forged" {
		t.Errorf("got %q, want the forged answer", text)
	}
}

// A034 leaves out publishes that the server refuses anyway.
func TestServerSubjectsAreRefused(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	for _, subject := range []string{"_GR_.a.b.c", "$GR.a.b", "$NRG.AE.x"} {
		h := b.publisher(subject)
		h.fires("A034", false)
		h.refused(subject)
	}
	if errs := b.publisher("a.b").raw.Do(natstest.PubOp("a.b", "", ""))[0].Errs; len(errs) > 0 {
		t.Errorf("positive control: %v", errs)
	}
}

// A subscriber of $JS.SNAPSHOT.> receives the streams that others restore.
func TestRestoresAreHeard(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	spy, own := b.subscriber("$JS.SNAPSHOT.>"), b.subscriber("backups.>")
	spy.fires("A034", true)
	own.fires("A034", false)
	own.deaf("$JS.SNAPSHOT.RESTORE.>")
	info, err := b.js.Stream(t.Context(), "S")
	if err != nil {
		t.Fatal(err)
	}
	config := info.CachedInfo().Config
	config.Name, config.Subjects = "R", []string{"r.>"}
	body, err := json.Marshal(map[string]any{"config": config, "state": map[string]int{"messages": 1, "first_seq": 1, "last_seq": 1}})
	if err != nil {
		t.Fatal(err)
	}
	m, err := b.nc.RequestWithContext(t.Context(), "$JS.API.STREAM.RESTORE.R", body)
	var begun struct {
		Deliver string `json:"deliver_subject"`
	}
	if err != nil || json.Unmarshal(m.Data, &begun) != nil || !strings.HasPrefix(begun.Deliver, "$JS.SNAPSHOT.RESTORE.R.") {
		t.Fatalf("got %v, %v, want a subject to restore to", m, err)
	}
	if err := b.nc.Publish(begun.Deliver, []byte("a chunk of the stream")); err != nil {
		t.Fatal(err)
	}
	spy.hears(func(m natstest.Msg) bool { return m.Data == "a chunk of the stream" })
}

// Subscribers of $JS.M.> and $JS.S.> receive what mirrors and sources fetch.
func TestMirrorsAreHeard(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	origin := &jetstream.StreamSource{Name: "S"}
	for entry, config := range map[string]jetstream.StreamConfig{
		"$JS.M.>": {Name: "COPY", Mirror: origin}, "$JS.S.>": {Name: "PART", Sources: []*jetstream.StreamSource{origin}},
	} {
		spy, own := b.subscriber(entry), b.subscriber("copies.>")
		spy.fires("A034", true)
		own.fires("A034", false)
		own.deaf(entry)
		if _, err := b.js.CreateStream(t.Context(), config); err != nil {
			t.Fatal(err)
		}
		spy.hears(func(m natstest.Msg) bool { return m.Data == "data of o.a" })
	}
}

// A server maps its own domain to $JS.API before it checks permissions. No domain can be named like another tree below $JS.
func TestDomains(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t, func(o *natsserver.Options) { o.JetStreamDomain = "hub" })
	b.publisher("$JS.hub.API.>").refused("$JS.hub.API.STREAM.NAMES")
	if errs := b.publisher("$JS.API.STREAM.NAMES").raw.Do(natstest.PubOp("$JS.hub.API.STREAM.NAMES", "", ""))[0].Errs; len(errs) > 0 {
		t.Errorf("with a grant on the own API: %v", errs)
	}
	for name, want := range map[string]bool{"hub": true, "ACK": false, "EVENT": false, "FC": false, "SNAPSHOT": false} {
		s, err := natsserver.NewServer(&natsserver.Options{JetStream: true, JetStreamDomain: name, StoreDir: t.TempDir(), NoLog: true,
			NoSigs: true, DontListen: true})
		if (err == nil) != want {
			t.Errorf("domain %s: got %v, want taken: %t", name, err, want)
		}
		if s != nil {
			s.Shutdown()
		}
		if subject.OfDomain(subject.Pattern("$JS."+name+".>")) != want {
			t.Errorf("$JS.%s.>: want it of a domain: %t", name, want)
		}
	}
}
