package brokerfacts_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const (
	api      = "$JS.API."
	patience = natstest.Patience // reached only by a failing test
)

func equal[T any](t *testing.T, what string, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func contains(t *testing.T, what, want, got string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q in it", what, got, want)
	}
}

func newKey(t *testing.T, create func() (nkeys.KeyPair, error)) (key nkeys.KeyPair, public string) {
	t.Helper()
	key = natstest.Must(create())(t)
	return key, natstest.Must(key.PublicKey())(t)
}

// publishes returns permissions that allow these subjects and every subscription.
func publishes(subjects ...string) jwt.Permissions {
	return jwt.Permissions{Pub: jwt.Permission{Allow: subjects}}
}

// admitted sends one protocol operation and reports whether the server took it without an error.
func admitted(r *natstest.Raw, op string) bool { return len(r.Do(op)[0].Errs) == 0 }

// broker is a server with an unrestricted JetStream client, which prepares and inspects streams.
type broker struct {
	*natstest.Server
	t  *testing.T
	js jetstream.JetStream
}

func start(t *testing.T) *broker {
	t.Helper()
	s := natstest.Start(t)
	return inAccount(t, s, s.Account)
}

func inAccount(t *testing.T, s *natstest.Server, a *natstest.Account) *broker {
	t.Helper()
	return &broker{s, t, natstest.Must(natstest.JetStream(s.Connect(t, a.User(t, jwt.Permissions{}))))(t)}
}

// stream creates a memory stream that captures the subjects below its own name.
func (b *broker) stream(cfg jetstream.StreamConfig) jetstream.Stream {
	b.t.Helper()
	cfg.Subjects, cfg.Storage = []string{cfg.Name + ".>"}, jetstream.MemoryStorage
	return natstest.Must(b.js.CreateStream(b.t.Context(), cfg))(b.t)
}

// put stores the payload "data of SUBJECT".
func (b *broker) put(subject string, headers ...string) {
	b.t.Helper()
	natstest.Must(b.js.PublishMsg(b.t.Context(), message(subject, "data of "+subject, headers)))(b.t)
}

// stored waits for a message on the subject and returns the last one.
func (b *broker) stored(s jetstream.Stream, subject string) (m *jetstream.RawStreamMsg) {
	b.t.Helper()
	natstest.Await(b.t, func() string {
		var err error
		if m, err = s.GetLastMsgForSubject(b.t.Context(), subject); err != nil {
			return fmt.Sprintf("a message on %s: %v", subject, err)
		}
		return ""
	})
	return m
}

// subjects returns the number of stored messages by subject.
func (b *broker) subjects(s jetstream.Stream) map[string]uint64 {
	b.t.Helper()
	return natstest.Must(s.Info(b.t.Context(), jetstream.WithSubjectFilter(">")))(b.t).State.Subjects
}

// answer is a JetStream reply, as text and decoded.
type answer struct {
	Text      string `json:"-"`
	Duplicate bool
	Error     jetstream.APIError
}

// ask sends a request as a new user who may publish this subject and no other. Headers are "Name: value".
func (b *broker) ask(subject, body string, headers ...string) answer {
	b.t.Helper()
	nc := b.Connect(b.t, b.User(b.t, publishes(subject)))
	m := natstest.Must(nc.RequestMsg(message(subject, body, headers), patience))(b.t)
	a := answer{Text: string(m.Data)}
	if err := json.Unmarshal(m.Data, &a); err != nil && a.Text != "" {
		b.t.Fatalf("%s: got %q, want JSON: %v", subject, a.Text, err)
	}
	return a
}

// do is ask for a request that must succeed.
func (b *broker) do(subject, body string, headers ...string) answer {
	b.t.Helper()
	a := b.ask(subject, body, headers...)
	if a.Error.Code != 0 {
		b.t.Fatalf("%s: got %s, want success", subject, a.Text)
	}
	return a
}

func message(subject, body string, headers []string) *nats.Msg {
	m := &nats.Msg{Subject: subject, Data: []byte(body), Header: nats.Header{}}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		m.Header.Set(name, value)
	}
	return m
}
