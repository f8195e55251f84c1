//go:build integration

package census_test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

// revoking revokes so many users, at times that are spread over three years.
func revoking(users int) func(*jwt.AccountClaims) {
	return func(c *jwt.AccountClaims) {
		dice := mathrand.NewChaCha8([32]byte{})
		key := make([]byte, 32)
		for range users {
			must.Get(dice.Read(key))
			c.RevokeAt(string(must.Get(nkeys.Encode(nkeys.PrefixByteUser, key))), time.Unix(1.6e9+int64(dice.Uint64()%1e8), 0))
		}
	}
}

// addConsumers makes consumers that have each delivered a message. Their names and filters are random, with 26 characters a part.
func addConsumers(t *testing.T, s *natstest.Server, a *natstest.Account, n, parts int) {
	t.Helper()
	nc := s.Connect(t, a.User(t, jwt.Permissions{}))
	js := must.Get(natstest.LegacyJetStream(nc))
	natstest.Must(js.AddStream(&nats.StreamConfig{Name: "S", Subjects: []string{"s.>"}, Storage: nats.MemoryStorage, MaxConsumers: n}))(t)
	for range n {
		name := ""
		for range parts {
			name += rand.Text()
		}
		filter := "s." + rand.Text()
		natstest.Must(js.AddConsumer("S", &nats.ConsumerConfig{Durable: name, FilterSubject: filter, AckPolicy: nats.AckExplicitPolicy}))(t)
		natstest.Must(js.Publish(filter, nil))(t)
		natstest.OK(t, natstest.Must(nc.Request("$JS.API.CONSUMER.MSG.NEXT.S."+name, nil, natstest.Patience))(t).Ack())
	}
}

// compressedSize returns the bytes of an answer as it is sent. The answer must have a word so many times.
func compressedSize(t *testing.T, nc *nats.Conn, kind, body, word string, times int) int {
	t.Helper()
	sub := must.Get(nc.SubscribeSync(nc.NewInbox()))
	must.OK(sysapi.Send(nc, sysapi.Ping+kind, sub.Subject, []byte(body)))
	msg := natstest.Must(sub.NextMsg(natstest.Patience))(t)
	if got := bytes.Count(sysapi.Body(msg), []byte(word)); got < times {
		t.Fatalf("%s: got %s %d times, want at least %d", kind, word, got, times)
	}
	return msg.Size()
}

func TestSizeBounds(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	nc := s.Connect(t, s.System.User(t, jwt.Permissions{}))
	within := func(what string, got, bound int) {
		t.Logf("%s: %d", what, got)
		if got > bound {
			t.Errorf("%s: got %d, want at most %d", what, got, bound)
		}
	}
	for _, users := range []int{600, 6000} {
		a := s.NewAccount(t, "REVOKED", revoking(users))
		natstest.Must(s.LookupAccount(a.PublicKey()))(t)
		size := compressedSize(t, nc, "ACCOUNTZ", fmt.Sprintf(`{"account":%q}`, a.PublicKey()), `"U`, users)
		within(fmt.Sprintf("percent of a JWT with %d revocations", users), 100*size/len(a.JWT(t)), census.PercentOfJWT)
	}
	const consumers = 200
	for _, parts := range []int{1, 3} {
		a := s.NewAccount(t, "READ")
		addConsumers(t, s, a, consumers, parts)
		request := fmt.Sprintf(`{"account":%q,"streams":true,"consumer":true,"config":true}`, a.PublicKey())
		size := compressedSize(t, nc, "JSZ", request, "durable_name", consumers)
		within(fmt.Sprintf("bytes of a consumer with a name of %d parts", parts), size/consumers, census.BytesPerAsset)
	}
}

// No question may close the connection of a leaf node in the system account.
func TestLeafIsSpared(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		revocations, consumers int
		memory                 bool // the resolvers answer no lookup
		spared                 []string
	}{
		"small":       {revocations: 10, consumers: 2},
		"revocations": {revocations: 330, consumers: 2, spared: []string{"leaf"}},
		"memory":      {revocations: 330, consumers: 2, memory: true, spared: []string{"leaf"}},
		"consumers":   {consumers: 500, spared: []string{"leaf"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			small := func(o *server.Options) {
				o.MaxPayload = 32 << 10
				o.JetStream, o.StoreDir, o.JetStreamDomain = true, t.TempDir(), o.ServerName
				if !c.memory {
					natstest.FullResolver(t)(o)
				}
			}
			hub := natstest.Start(t, natstest.LeafListener, small)
			leaf := hub.StartLeaf(t, hub.System, small)
			a := hub.NewAccount(t, "LARGE", revoking(c.revocations))
			for _, s := range []*natstest.Server{hub, leaf} {
				must.OK(s.AccountResolver().Store(a.PublicKey(), a.JWT(t)))
				natstest.Must(s.LookupAccount(a.PublicKey()))(t)
			}
			addConsumers(t, leaf, a, c.consumers, 1)
			natstest.Until(t, "the leaf's subscriptions", func() bool {
				return hub.SystemAccount().Interest(sysapi.Ping+"VARZ") > 1 && (c.memory || hub.SystemAccount().Interest(sysapi.Lookup(a.PublicKey())) > 1)
			})
			links := func() (ids []uint64) {
				for _, l := range must.Get(hub.Leafz(nil)).Leafs {
					ids = append(ids, l.ID)
				}
				return ids
			}
			before := links()
			askBesideALeaf(t, hub, leaf, a, c.spared, !c.memory)
			if diff := cmp.Diff(before, links()); diff != "" {
				t.Fatalf("leaf node connections (-before +after):\n%s", diff)
			}
			if c.spared != nil { // the control: without a census, the same questions close the connection
				log := natstest.Warnings(hub.Server)
				nc := hub.Connect(t, hub.System.User(t, jwt.Permissions{}))
				inbox := must.Get(nc.SubscribeSync(nc.NewInbox())).Subject
				for _, kind := range []string{"ACCOUNTZ", "JSZ"} {
					must.OK(sysapi.Send(nc, sysapi.Ping+kind, inbox, fmt.Appendf(nil, `{"account":%q,"consumer":true,"config":true}`, a.PublicKey())))
				}
				log.Await(t, "maximum payload exceeded")
			}
		})
	}
}

// askBesideALeaf reads an account as the writer and the doctor do. Only a full resolver confirms it for a spared server.
func askBesideALeaf(t *testing.T, hub, leaf *natstest.Server, a *natstest.Account, spared []string, confirms bool) {
	t.Helper()
	nc := hub.Connect(t, hub.System.User(t, jwt.Permissions{}))
	link := &accounts.Link{Pusher: nc, Doctor: nc}
	natstest.OK(t, link.Count(t.Context(), natstest.Patience, time.Now))
	held := natstest.Must(link.Read(t.Context(), a.PublicKey()))(t)
	if held.Only(a.JWT(t)) != confirms || (held.Enforced[leaf.ID()] != "") != confirms {
		t.Errorf("got %d JWTs from %d servers, and %v silent; want the leaf confirmed: %t", len(held.All()), len(held.Enforced), held.Silent, confirms)
	}
	snapshot := natstest.Must(doctor.Gather(t.Context(), nc, doctor.Options{Timeout: natstest.Patience,
		Accounts: []doctor.Account{{Name: "large", Key: a.PublicKey()}}, Health: &doctor.HealthOptions{Survey: true}}))(t)
	if diff := cmp.Diff(spared, snapshot.Spared); diff != "" {
		t.Errorf("servers that the doctor spares (-want +got):\n%s", diff)
	}
}
