package checks_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/nats-io/jwt/v2"
	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/audit"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// try runs a client's call with these grants, and ends it at the first refusal, which it returns.
func (b *powerBench) try(do func(context.Context, jetstream.JetStream) error, grants ...string) (denied string, err error) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), natstest.Patience)
	defer cancel()
	refusals := make(chan string, 16)
	perms := jwt.Permissions{Pub: jwt.Permission{Allow: grants}, Sub: jwt.Permission{Allow: jwt.StringList{"_INBOX_t.>"}}}
	nc := b.s.Connect(b.t, b.s.User(b.t, perms), nats.CustomInboxPrefix("_INBOX_t"),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			refusals <- err.Error()
			cancel()
		}))
	js, err := natstest.JetStream(nc)
	if err != nil {
		b.t.Fatal(err)
	}
	err = do(ctx, js)
	select {
	case denied = <-refusals:
	default:
	}
	return denied, err
}

// powerBench is a server with an unrestricted client and a stream S on o.> that holds o.a and o.b.
type powerBench struct {
	t       *testing.T
	s       *natstest.Server
	nc      *nats.Conn
	js      jetstream.JetStream
	holders int
}

func newPowerBench(t *testing.T, edit ...func(*natsserver.Options)) *powerBench {
	t.Helper()
	b := &powerBench{t: t, s: natstest.Start(t, edit...)}
	b.nc = b.s.Connect(t, b.s.User(t, jwt.Permissions{}))
	var err error
	if b.js, err = natstest.JetStream(b.nc); err != nil {
		t.Fatal(err)
	}
	if _, err := b.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S", Subjects: []string{"o.>"},
		AllowDirect: true}); err != nil {
		t.Fatal(err)
	}
	for _, subject := range []string{"o.a", "o.b"} {
		if _, err := b.js.Publish(t.Context(), subject, []byte("data of "+subject)); err != nil {
			t.Fatal(err)
		}
	}
	return b
}

// durable creates a consumer that belongs to another user.
func (b *powerBench) durable(name, filter string) {
	b.t.Helper()
	if _, err := b.js.CreateConsumer(b.t.Context(), "S", jetstream.ConsumerConfig{Durable: name, FilterSubject: filter,
		AckPolicy: jetstream.AckExplicitPolicy}); err != nil {
		b.t.Fatal(err)
	}
}

// liveUser is a connection with its permissions.
type liveUser struct {
	t     *testing.T
	inbox string
	raw   *natstest.Raw
	perms jwt.Permissions
}

func (b *powerBench) publisher(grants ...string) *liveUser {
	b.t.Helper()
	return b.publisherWith(jwt.Permission{Allow: grants})
}

// publisherWith is [powerBench.publisher] for a list that may have denies.
func (b *powerBench) publisherWith(pub jwt.Permission) *liveUser {
	b.t.Helper()
	b.holders++
	inbox := fmt.Sprintf("_INBOX_h%d", b.holders)
	perms := jwt.Permissions{Pub: pub, Sub: jwt.Permission{Allow: jwt.StringList{inbox + ".>"}}}
	h := &liveUser{t: b.t, inbox: inbox + ".r", raw: b.s.Raw(b.t, b.s.User(b.t, perms)), perms: perms}
	h.raw.Do(natstest.SubOp(inbox+".>", "", "1"))
	return h
}

// codes returns the codes of the user's findings, without a contract.
func (h *liveUser) codes() []string {
	h.t.Helper()
	uc := User(h.t, AppContract(h.t), "worker", Worker(), func(uc *jwt.UserClaims) { uc.Permissions, uc.Tags = h.perms, nil })
	r, err := audit.Bytes(audit.Config{}, "u", Signed(h.t, uc))
	if err != nil {
		h.t.Fatal(err)
	}
	return Codes(r)
}

// fires checks whether the audit finds a code in the user's permissions.
func (h *liveUser) fires(code string, want bool) {
	h.t.Helper()
	if got := h.codes(); slices.Contains(got, code) != want {
		h.t.Errorf("%v: codes %v, want %s among them: %t", h.perms.Pub.Allow, got, code, want)
	}
}

// ask sends a request and returns the answer.
func (h *liveUser) ask(subject, body string) natstest.Msg {
	h.t.Helper()
	return h.answer(natstest.PubOp(subject, h.inbox, body))
}

func (h *liveUser) answer(op string) natstest.Msg {
	h.t.Helper()
	reply := h.raw.Do(op)[0]
	if len(reply.Errs) > 0 {
		h.t.Fatalf("%.80s: %v", op, reply.Errs)
	}
	if len(reply.Msgs) == 0 {
		reply = h.raw.Await()
	}
	return reply.Msgs[0]
}

// refused expects the server to refuse a publish.
func (h *liveUser) refused(subject string) {
	h.t.Helper()
	if errs := h.raw.Do(natstest.PubOp(subject, h.inbox, ""))[0].Errs; len(errs) == 0 {
		h.t.Errorf("%v publishes %s too", h.perms.Pub.Allow, subject)
	}
}

// headerOp is a publish with one header.
func (h *liveUser) headerOp(subject, key, value string) string {
	head := "NATS/1.0\r\n" + key + ": " + value + "\r\n\r\n"
	return fmt.Sprintf("HPUB %s %s %d %d\r\n%s%s", subject, h.inbox, len(head), len(head)+1, head, "x")
}

// subscriber connects a user who may subscribe one entry and publish nothing.
func (b *powerBench) subscriber(entry string) *liveUser {
	b.t.Helper()
	perms := jwt.Permissions{Pub: jwt.Permission{Deny: jwt.StringList{">"}}, Sub: jwt.Permission{Allow: jwt.StringList{entry}}}
	h := &liveUser{t: b.t, raw: b.s.Raw(b.t, b.s.User(b.t, perms)), perms: perms}
	if errs := h.raw.Do(natstest.SubOp(entry, "", "1"))[0].Errs; len(errs) > 0 {
		b.t.Fatalf("SUB %s: %v", entry, errs)
	}
	return h
}

// deaf expects the server to refuse a subscription.
func (h *liveUser) deaf(sub string) {
	h.t.Helper()
	if errs := h.raw.Do(natstest.SubOp(sub, "", "9"))[0].Errs; len(errs) == 0 {
		h.t.Errorf("%v subscribes %s too", h.perms.Sub.Allow, sub)
	}
}

// hears waits for a matching message.
func (h *liveUser) hears(is func(natstest.Msg) bool) {
	h.t.Helper()
	for {
		for _, m := range h.raw.Await().Msgs {
			if is(m) {
				return
			}
		}
	}
}
